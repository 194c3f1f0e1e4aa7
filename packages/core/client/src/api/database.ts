import type { LogPosition, SqlParameters, SqlValue } from '@quorumlite/wire'
import type {
  BeginOptions,
  DescribeOptions,
  ExecuteManyOptions,
  ExecuteOptions,
  ExportOptions,
  OperationOptions,
  QueryOptions,
  StreamOptions,
  TransactionOptions,
} from './options.ts'
import type { ExecuteManyResult, ExecuteResult, Row, Rows, StatementDescription } from './result.ts'
import type { RowSource, StatementInput } from './sql-template.ts'
import type { ExportStream, RowStream } from './stream-types.ts'
import type { OpenTransaction, Transaction } from './transaction.ts'

/**
 * A database in the cluster.
 *
 * A write is executed exactly once or not at all, even if the connection drops or the leader fails.
 * It can fail with the following errors:
 * - A statement error (SQL_ERROR, CONSTRAINT_UNIQUE, STATEMENT_REFUSED and others): nothing was
 *   changed.
 * - RESULT_TOO_LARGE: the returned rows exceed `rowsBytesMax`. Nothing was changed.
 * - NOT_EXECUTED: the write was not executed before its timeout, and never will be.
 * - ABORTED or CLOSED: `WriteError.outcome` is `executed`, `not-executed` or `unknown`.
 * - RESULT_NOT_KEPT: the write was committed, but the response was lost and the result was too
 *   large to store.
 * - OUTCOME_UNKNOWN: the write may have been executed, but the client could not reach a leader to
 *   find out. Call the error's `ask()` method to check again.
 *
 * Concurrent writes are not necessarily executed in the order in which they were issued.
 */
export interface Database {
  readonly name: string

  /** With `values: true`, each row is an array of values in column order. */
  execute(
    statement: StatementInput,
    params: SqlParameters | undefined,
    options: ExecuteOptions & { readonly values: true },
  ): Promise<ExecuteResult<SqlValue[]>>
  /**
   * Executes one statement, or a script without parameters, as a transaction on the leader.
   * Resolves once a majority of voters have the commit on disk.
   *
   * @throws QuorumliteError any of the write errors listed under {@link Database}
   * @example
   * const text = 'update account set balance = balance - ? where id = ?'
   * const { changes } = await db.execute(text, [100, 1])
   */
  execute<T = Row>(
    statement: StatementInput,
    params?: SqlParameters,
    options?: ExecuteOptions,
  ): Promise<ExecuteResult<T>>

  /** With `values: true`, each row is an array of values in column order. */
  batch(
    statements: readonly StatementInput[],
    options: ExecuteOptions & { readonly values: true },
  ): Promise<ExecuteResult<SqlValue[]>[]>
  /**
   * Executes statements as one transaction, in one round trip, and returns one result per
   * statement. If a statement fails, nothing is changed, and the error's `details.statementIndex`
   * identifies the statement.
   *
   * @throws QuorumliteError INVALID_ARGUMENT if the batch is too large, or any of the write errors
   * listed under {@link Database}
   * @example
   * await db.batch([
   *   sql`update account set balance = balance - ${100} where id = ${1}`,
   *   sql`update account set balance = balance + ${100} where id = ${2}`,
   * ])
   */
  batch(statements: readonly StatementInput[], options?: ExecuteOptions): Promise<ExecuteResult[]>

  /**
   * Executes an INSERT, UPDATE or DELETE once for each row of parameters. The statement is compiled
   * once, and the rows are sent in packed chunks. If a row fails, the error's `details.rowIndex` is
   * the index of that row.
   *
   * @throws QuorumliteError TRANSACTION_TOO_LARGE if the rows don't fit in one transaction (use
   * `commit: 'chunk'`), or any write error
   * @example
   * await db.executeMany('insert into account values (?, ?)', [[1, 100], [2, 0]])
   * await db.executeMany('insert into event values (:at, :what)', readEvents(), {
   *   commit: 'chunk',
   * })
   */
  executeMany(
    sql: string,
    rows: RowSource,
    options?: ExecuteManyOptions,
  ): Promise<ExecuteManyResult>

  /** With `values: true`, each row is an array of values in column order. */
  query(
    statement: StatementInput,
    params: SqlParameters | undefined,
    options: QueryOptions & { readonly values: true },
  ): Promise<Rows<SqlValue[]>>
  /**
   * Runs a read-only statement on a snapshot and returns all its rows, without waiting for writers.
   * For large results, use {@link Database.stream}.
   *
   * @throws QuorumliteError RESULT_TOO_LARGE if the rows exceed `rowsBytesMax`; TIMEOUT, ABORTED,
   * SQL_ERROR and others
   * @example
   * const text = 'select * from account where balance > ?'
   * const rows = await db.query(text, [0], { consistency: 'session' })
   */
  query<T = Row>(
    statement: StatementInput,
    params?: SqlParameters,
    options?: QueryOptions,
  ): Promise<Rows<T>>

  /** With `values: true`, each row is an array of values in column order. */
  stream(
    statement: StatementInput,
    params: SqlParameters | undefined,
    options: StreamOptions & { readonly values: true },
  ): RowStream<SqlValue[]>
  /**
   * Like {@link Database.query}, but yields rows as they arrive, so memory usage is bounded
   * regardless of the number of rows.
   *
   * @throws QuorumliteError for invalid parameters; StreamError during iteration
   * @example
   * for await (const { id, name } of db.stream('select id, name from account order by id')) {
   *   console.log(id, name)
   * }
   */
  stream<T = Row>(
    statement: StatementInput,
    params?: SqlParameters,
    options?: StreamOptions,
  ): RowStream<T>

  /**
   * Compiles one statement without running it, and reports its columns and parameters. The
   * statement may be a write. Like a query, this call does not see schema changes made by open
   * transactions.
   *
   * @throws QuorumliteError SQL_ERROR if the statement does not compile, STATEMENT_REFUSED,
   * INVALID_ARGUMENT for multiple statements, or any query error
   * @example
   * const text = 'select id from account where owner = :owner'
   * const { columns, parameters, readOnly } = await db.describe(text)
   * // [{ name: 'id', type: 'INTEGER', table: 'account', column: 'id' }], [':owner'], true
   */
  describe(sql: string, options?: DescribeOptions): Promise<StatementDescription>

  /**
   * Streams a snapshot of the whole database as the bytes of an SQLite file. Writers are not
   * blocked. Free space in the file is zeroed, and the change feed and the samples of ANALYZE are
   * left out, because they contain deleted rows.
   *
   * @throws StreamError during iteration
   * @example
   * await fs.promises.writeFile('backup.db', db.export(), { flag: 'wx' })
   */
  export(options?: ExportOptions): ExportStream

  /**
   * Runs `work` between BEGIN IMMEDIATE and COMMIT, blocking other writes to the database in the
   * meantime. If `work` throws, the transaction is rolled back. A `readOnly` transaction reads from
   * a single snapshot and does not block writers.
   *
   * If the process embeds a node or has a page cache, short statements run in the calling thread.
   * `work` sees only committed data and its own changes. A transaction survives a failover if
   * replaying its statements produces the same results.
   *
   * Always use `tx` inside `work`. A write through the outer database object fails with
   * INVALID_ARGUMENT, and a read through it does not see the transaction's changes.
   *
   * @throws QuorumliteError TRANSACTION_LOST if the transaction could not be resumed after a
   * failover (nothing was committed); TRANSACTION_CONFLICT if it deadlocked with a transaction on
   * another database; TRANSACTION_TIMEOUT; OUTCOME_UNKNOWN if the outcome of COMMIT could not be
   * determined, as with any write
   * @example
   * await db.transaction(async (tx) => {
   *   const [account] = await tx.query('select balance from account where id = ?', [1])
   *   if (Number(account?.balance) < 100) return
   *   await tx.execute('update account set balance = balance - 100 where id = ?', [1])
   * }, { retries: 3 })
   */
  transaction<T>(work: (tx: Transaction) => Promise<T>, options?: TransactionOptions): Promise<T>

  /**
   * Opens a transaction that you commit or roll back explicitly. Prefer
   * {@link Database.transaction} unless the work does not fit in a single callback.
   *
   * @throws QuorumliteError TIMEOUT, NO_LEADER, DATABASE_NOT_FOUND and others
   * @example
   * await using tx = await db.begin()
   * await tx.execute('update account set balance = 0 where id = ?', [1])
   * await tx.commit()
   */
  begin(options?: BeginOptions): Promise<OpenTransaction>

  /**
   * Waits until a node that this client reads from has applied the log up to `position`. Subsequent
   * `session` reads by this client see data at least that recent.
   *
   * @throws QuorumliteError TIMEOUT, ABORTED; TIMELINE_CHANGED if the position predates a cluster
   * recovery
   * @example
   * await using otherClient = await connect({ addresses, secret })
   * const { position } = await otherClient.execute('delete from cart')
   * await db.waitFor(position)
   */
  waitFor(position: LogPosition, options?: OperationOptions): Promise<void>
}
