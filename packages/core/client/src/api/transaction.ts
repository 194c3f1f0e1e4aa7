import type { LogPosition, QuorumliteError, SqlParameters, SqlValue } from '@quorumlite/wire'
import type { ExecuteManyOptions, RowOptions } from './options.ts'
import type { ExecuteManyResult, ExecuteResult, Row, Rows, StatementDescription } from './result.ts'
import type { RowSource, StatementInput } from './sql-template.ts'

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
   * The log position that this transaction reads from. A concurrent transaction gets it with its
   * first statement, and also sees later commits.
   */
  readonly position: LogPosition

  /** With `values: true`, each row is an array in the order of the columns. */
  execute(
    statement: StatementInput,
    params: SqlParameters | undefined,
    options: RowOptions & { readonly values: true },
  ): Promise<ExecuteResult<SqlValue[]>>
  /**
   * Executes a statement. That takes one round trip, unless the transaction runs in the calling
   * thread. Others see its changes only after the commit.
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

  /**
   * Executes one INSERT, UPDATE or DELETE for each row of parameters, like `executeMany` of a
   * database. If a row fails, the changes of all rows are undone, and the transaction stays open.
   *
   * @throws QuorumliteError the error of the failed row, with `details.rowIndex`; INVALID_ARGUMENT
   * for an iterator or a stream that an earlier call has read
   * @example
   * await tx.executeMany('insert into account values (?, ?)', [[1, 100], [2, 0]])
   */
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
   * Like {@link Transaction.execute}, but returns only the rows. They include the changes that this
   * transaction has made so far.
   *
   * @throws QuorumliteError the error of the statement, such as SQL_ERROR; RESULT_TOO_LARGE
   * @example
   * const [account] = await tx.query('select balance from account where id = ?', [1])
   */
  query<T = Row>(
    statement: StatementInput,
    params?: SqlParameters,
    options?: RowOptions,
  ): Promise<Rows<T>>

  /**
   * Compiles one statement without running it, like `describe` of a database. It sees the changes
   * that this transaction has made to the schema.
   *
   * @throws QuorumliteError SQL_ERROR if the statement does not compile
   * @example
   * const { columns } = await tx.describe('select * from account')
   */
  describe(sql: string): Promise<StatementDescription>

  /**
   * Runs `work` in a nested transaction (a savepoint). If `work` throws, only its changes are
   * undone, and the error is passed on. Otherwise they are committed with this transaction. Other
   * calls of this transaction wait meanwhile; from within `work` they fail with INVALID_ARGUMENT.
   * SAVEPOINT, RELEASE and ROLLBACK TO can also be sent with {@link Transaction.execute}.
   *
   * @throws whatever `work` throws; QuorumliteError if the outer transaction has ended, as {@link
   * Transaction} lists
   * @example
   * await tx
   *   .transaction((nested) => nested.execute('insert into redeemed values (?)', ['WINTER']))
   *   .catch(() => tx.execute('insert into note values (?)', ['no coupon']))
   */
  transaction<T>(work: (tx: Transaction) => Promise<T>): Promise<T>

  /**
   * Ends the transaction and discards its changes. `transaction()` still resolves with the value
   * that its function returns.
   *
   * @throws QuorumliteError TRANSACTION_LOST if the leader was lost, in which case the rows that
   * the transaction has read may be outdated or uncommitted. The transaction is rolled back then
   * too.
   * @example
   * await db.transaction(async (tx) => {
   *   const { changes } = await tx.execute('delete from account where balance = 0')
   *   if (changes > 100) await tx.rollback()
   * })
   */
  rollback(): Promise<void>
}

/**
 * A transaction from `begin()`, which the caller must commit or roll back. Prefer `transaction()`,
 * which cannot be left open: an open transaction blocks other writers until it times out. This
 * client holds back its other writes to the database until the transaction ends. If the transaction
 * times out first, they fail with NOT_EXECUTED.
 *
 * @example
 * await using tx = await db.begin()
 * await tx.execute('update account set balance = 0 where id = 1')
 * await tx.commit() // without it the transaction is rolled back here
 */
export interface OpenTransaction extends Transaction, AsyncDisposable {
  /**
   * Why the transaction has ended, for example because its leader was lost; undefined while it is
   * open.
   */
  readonly ended: QuorumliteError | undefined

  /**
   * Commits the transaction after its pending statements have completed.
   *
   * @throws QuorumliteError TRANSACTION_LOST, TRANSACTION_CONFLICT or TRANSACTION_TIMEOUT if
   * nothing was committed; OUTCOME_UNKNOWN, as for any write, if the outcome could not be found out
   * @example
   * await using tx = await db.begin()
   * await tx.execute('delete from cart')
   * await tx.commit()
   */
  commit(): Promise<void>
}
