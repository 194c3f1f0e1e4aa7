import type { LogPosition, QuorumliteError, SqlParameters, SqlValue } from '@quorumlite/wire'
import type { ExecuteManyOptions, RowOptions } from './options.ts'
import type { ExecuteManyResult, ExecuteResult, Row, Rows, StatementDescription } from './result.ts'
import type { RowSource, StatementInput } from './statement.ts'

/**
 * An open transaction. Its statements run one after another, in the order of the calls.
 *
 * A failed statement leaves the transaction open, as in SQLite: catch the error to continue, or let
 * it pass to roll back. If the promise of a failed statement was not awaited, the transaction fails
 * with that error instead of being committed.
 *
 * After the transaction has ended, all calls reject with TRANSACTION_LOST, TRANSACTION_CONFLICT,
 * TRANSACTION_ROLLED_BACK, TRANSACTION_TIMEOUT or CLOSED.
 */
export interface Transaction {
  /**
   * The log position that this transaction reads from. One that writes gets it with its first
   * statement, and a concurrent one also sees later commits.
   */
  readonly position: LogPosition

  /** With `values: true`, each row is an array in the order of the columns. */
  execute(
    statement: StatementInput,
    params: SqlParameters | undefined,
    options: RowOptions & { readonly values: true },
  ): Promise<ExecuteResult<SqlValue[]>>
  /**
   * Executes a statement, in one round trip. Others see its changes only after the commit.
   *
   * @throws QuorumliteError the error of the statement, such as SQL_ERROR or CONSTRAINT_UNIQUE
   * @example
   * const { changes } = await tx.execute('update account set balance = 0 where id = ?', [1])
   */
  execute<T = Row>(
    statement: StatementInput,
    params?: SqlParameters,
    options?: RowOptions,
  ): Promise<ExecuteResult<T>>

  /** As `executeMany` of a database. If a row fails, none is kept, and the transaction stays open. */
  executeMany(
    sql: string,
    rows: RowSource,
    options?: Pick<ExecuteManyOptions, 'chunkRows'>,
  ): Promise<Omit<ExecuteManyResult, 'position'>>

  /** With `values: true`, each row is an array in the order of the columns. */
  query(
    statement: StatementInput,
    params: SqlParameters | undefined,
    options: RowOptions & { readonly values: true },
  ): Promise<Rows<SqlValue[]>>
  /**
   * As {@link Transaction.execute}, but returns only the rows. They include the changes that this
   * transaction has made so far.
   *
   * @example
   * const [account] = await tx.query('select balance from account where id = ?', [1])
   */
  query<T = Row>(
    statement: StatementInput,
    params?: SqlParameters,
    options?: RowOptions,
  ): Promise<Rows<T>>

  /** As `describe` of a database. It sees the changes that this transaction has made to the schema. */
  describe(sql: string): Promise<StatementDescription>

  /**
   * Runs `work` in a nested transaction (a savepoint). If `work` throws, only its changes are
   * undone, and the error is passed on. Otherwise they are committed with this transaction. Other
   * calls of this transaction wait meanwhile; from within `work` they fail with INVALID_ARGUMENT.
   * SAVEPOINT, RELEASE and ROLLBACK TO can also be sent with {@link Transaction.execute}.
   *
   * @example
   * await tx.transaction((tx) => redeem(tx, coupon)).catch(() => tx.execute('insert into note values (?)', ['no coupon']))
   */
  transaction<T>(work: (tx: Transaction) => Promise<T>): Promise<T>

  /**
   * Ends the transaction without changes. `transaction()` still resolves with the value that `work` returns.
   *
   * @throws QuorumliteError TRANSACTION_LOST if the leader was lost, so that what the transaction has read may be outdated or not committed. It is rolled back also then.
   */
  rollback(): Promise<void>
}

/**
 * A transaction that the caller ends. Prefer `transaction()`, which cannot leave it open: an open
 * transaction blocks other writers until its time is over. Other writes of this client to the
 * database are sent when it ends. If its time is over first, they fail with NOT_EXECUTED.
 *
 * @example
 * await using tx = await db.begin()
 * await tx.execute('update account set balance = 0 where id = 1')
 * await tx.commit() // without it the transaction is rolled back here
 */
export interface OpenTransaction extends Transaction, AsyncDisposable {
  /** Why the transaction has ended, for example because its leader was lost; undefined while it is open. */
  readonly ended: QuorumliteError | undefined

  /**
   * @throws QuorumliteError TRANSACTION_LOST, TRANSACTION_CONFLICT, TRANSACTION_TIMEOUT: nothing was committed;
   *   OUTCOME_UNKNOWN, as for any write, if the outcome could not be found out
   */
  commit(): Promise<void>
}
