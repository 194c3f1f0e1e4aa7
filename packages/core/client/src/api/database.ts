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
 * One database of the cluster.
 *
 * A write is executed exactly once or not at all, also when connections or leaders are lost. It
 * fails with
 * - the error of its statement (SQL_ERROR, CONSTRAINT_UNIQUE, STATEMENT_REFUSED and others):
 *   nothing was changed;
 * - RESULT_TOO_LARGE: its rows take more than `rowsBytesMax`, and nothing was changed;
 * - NOT_EXECUTED: it was not executed within its time limit, and never will be;
 * - ABORTED or CLOSED: `outcome` of the `WriteError` is `executed`, `not-executed` or `unknown`;
 * - RESULT_NOT_KEPT: it is committed, but the response was lost, and the result was too large to be
 *   stored;
 * - OUTCOME_UNKNOWN: it may have been executed, and no leader could be asked. `ask()` of the error
 *   asks again.
 *
 * Concurrent writes may be executed in another order than that of their calls.
 */
export interface Database {
  readonly name: string

  /** With `values: true`, each row is an array in the order of the columns. */
  execute(
    statement: StatementInput,
    params: SqlParameters | undefined,
    options: ExecuteOptions & { readonly values: true },
  ): Promise<ExecuteResult<SqlValue[]>>
  /**
   * Executes one statement, or a script without parameters, as a transaction on the leader.
   * Resolves when a majority of the voters has the commit on disk.
   *
   * @throws QuorumliteError the errors of any write, which {@link Database} lists
   * @example
   * const text = 'update account set balance = balance - ? where id = ?'
   * const { changes } = await db.execute(text, [100, 1])
   */
  execute<T = Row>(
    statement: StatementInput,
    params?: SqlParameters,
    options?: ExecuteOptions,
  ): Promise<ExecuteResult<T>>

  /** With `values: true`, each row is an array in the order of the columns. */
  batch(
    statements: readonly StatementInput[],
    options: ExecuteOptions & { readonly values: true },
  ): Promise<ExecuteResult<SqlValue[]>[]>
  /**
   * Executes statements as one transaction, in one round trip, and returns one result for each. If
   * a statement fails, nothing is changed, and `details.statementIndex` of the error is its index.
   *
   * @throws QuorumliteError INVALID_ARGUMENT if the batch is too large, and the errors of any
   * write, which {@link Database} lists
   * @example
   * await db.batch([
   *   sql`update account set balance = balance - ${100} where id = ${1}`,
   *   sql`update account set balance = balance + ${100} where id = ${2}`,
   * ])
   */
  batch(statements: readonly StatementInput[], options?: ExecuteOptions): Promise<ExecuteResult[]>

  /**
   * Executes one INSERT, UPDATE or DELETE for each row of parameters. The statement is compiled
   * once, and the rows are sent in packed chunks. `details.rowIndex` of an error is the index of
   * the row that failed.
   *
   * @throws QuorumliteError TRANSACTION_TOO_LARGE if the rows need `commit: 'chunk'`, and the
   * errors of any write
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

  /** With `values: true`, each row is an array in the order of the columns. */
  query(
    statement: StatementInput,
    params: SqlParameters | undefined,
    options: QueryOptions & { readonly values: true },
  ): Promise<Rows<SqlValue[]>>
  /**
   * Runs a read-only statement on a snapshot and returns all its rows. It does not wait for
   * writers. For large results, use {@link Database.stream}.
   *
   * @throws QuorumliteError RESULT_TOO_LARGE if the rows take more than `rowsBytesMax`, TIMEOUT,
   * ABORTED, SQL_ERROR and others
   * @example
   * const text = 'select * from account where balance > ?'
   * const rows = await db.query(text, [0], { consistency: 'session' })
   */
  query<T = Row>(
    statement: StatementInput,
    params?: SqlParameters,
    options?: QueryOptions,
  ): Promise<Rows<T>>

  /** With `values: true`, each row is an array in the order of the columns. */
  stream(
    statement: StatementInput,
    params: SqlParameters | undefined,
    options: StreamOptions & { readonly values: true },
  ): RowStream<SqlValue[]>
  /**
   * Like {@link Database.query}, but for any number of rows: they are yielded as they arrive, and
   * take bounded memory.
   *
   * @throws QuorumliteError for invalid parameters; StreamError while the rows are read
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
   * statement may be a write. The call reads the schema as a query does, so it does not see the
   * changes of open transactions.
   *
   * @throws QuorumliteError SQL_ERROR if it does not compile, STATEMENT_REFUSED, INVALID_ARGUMENT
   * for several statements, and the errors of a query
   * @example
   * const text = 'select id from account where owner = :owner'
   * const { columns, parameters, readOnly } = await db.describe(text)
   * // [{ name: 'id', type: 'INTEGER', table: 'account', column: 'id' }], [':owner'], true
   */
  describe(sql: string, options?: DescribeOptions): Promise<StatementDescription>

  /**
   * Streams a snapshot of the whole database as the bytes of an SQLite file. Writers are not
   * blocked.
   *
   * @throws StreamError while the bytes are read
   * @example
   * await fs.promises.writeFile('backup.db', db.export(), { flag: 'wx' })
   */
  export(options?: ExportOptions): ExportStream

  /**
   * Runs `work` between BEGIN IMMEDIATE and COMMIT, and blocks other writers of the database during
   * that time. If `work` throws, the transaction is rolled back. With `readOnly` it reads from one
   * snapshot and blocks no writer.
   *
   * In a process that embeds a node, short statements run in the calling thread. `work` may then see
   * earlier transactions of its client that are not acknowledged yet ({@link BeginOptions.pipelined}).
   * After a failover, the transaction goes on if its statements have the same results again.
   *
   * Within `work`, use `tx`. A write through the database itself fails with INVALID_ARGUMENT, and a
   * read does not see the changes.
   *
   * @throws QuorumliteError TRANSACTION_LOST: it could not go on after a failover, and nothing was
   *   committed;
   *   TRANSACTION_CONFLICT: it was in a deadlock with a transaction in another database;
   *   TRANSACTION_TIMEOUT; OUTCOME_UNKNOWN, as for any write, if the outcome of COMMIT could not be
   *   found out
   * @example
   * await db.transaction(async (tx) => {
   *   const [account] = await tx.query('select balance from account where id = ?', [1])
   *   if (Number(account?.balance) < 100) return
   *   await tx.execute('update account set balance = balance - 100 where id = ?', [1])
   * }, { retries: 3 })
   */
  transaction<T>(work: (tx: Transaction) => Promise<T>, options?: TransactionOptions): Promise<T>

  /**
   * Opens a transaction that the caller commits or rolls back, for work that is not one function.
   * Otherwise prefer {@link Database.transaction}.
   *
   * @throws QuorumliteError TIMEOUT, NO_LEADER, DATABASE_NOT_FOUND and others
   * @example
   * await using tx = await db.begin()
   * await tx.execute('update account set balance = 0 where id = ?', [1])
   * await tx.commit()
   */
  begin(options?: BeginOptions): Promise<OpenTransaction>

  /**
   * Waits until a node that this client reads from has applied the log up to `position`. Later
   * `session` reads of this client see at least that state.
   *
   * @throws QuorumliteError TIMEOUT, ABORTED; TIMELINE_CHANGED if the position is from before a
   * recovery of the cluster
   * @example
   * await using otherClient = await connect({ addresses, secret })
   * const { position } = await otherClient.execute('delete from cart')
   * await db.waitFor(position)
   */
  waitFor(position: LogPosition, options?: OperationOptions): Promise<void>
}
