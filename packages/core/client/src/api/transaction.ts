import type { LogPosition, QuorumliteError, SqlParameters, SqlValue } from '@quorumlite/wire'
import type { ExecuteManyOptions, OperationOptions, StatementOptions } from './options.ts'
import type { ExecuteManyResult, ExecuteResult, Row, Rows, StatementDescription } from './result.ts'
import type { RowSource, StatementInput } from './sql-template.ts'

/**
 * An open transaction. Its statements run sequentially, in the order in which they are issued.
 *
 * As in SQLite, a failed statement leaves the transaction open: catch the error to continue, or let
 * it propagate to roll back. If a statement fails and was not awaited, the transaction fails with
 * that error instead of committing.
 *
 * A statement accepts its own `timeoutMs` and `signal`. If either ends a running statement, the
 * transaction is rolled back.
 *
 * After the transaction has ended, all calls reject with TRANSACTION_LOST, TRANSACTION_CONFLICT,
 * TRANSACTION_ROLLED_BACK, TRANSACTION_TIMEOUT or CLOSED.
 */
export interface Transaction {
  /**
   * The log position that this transaction reads from. A concurrent transaction is assigned its
   * position at its first statement, and also sees later commits.
   */
  readonly position: LogPosition

  /** With `values: true`, each row is an array of values in column order. */
  execute(
    statement: StatementInput,
    params: SqlParameters | undefined,
    options: StatementOptions & { readonly values: true },
  ): Promise<ExecuteResult<SqlValue[]>>
  /**
   * Executes a statement. This takes one round trip, unless the transaction runs in the calling
   * thread. The changes are not visible outside the transaction until it commits.
   *
   * @throws QuorumliteError the statement's error, such as SQL_ERROR or CONSTRAINT_UNIQUE
   * @example
   * const { changes } = await tx.execute('update account set balance = 0 where id = ?', [1])
   */
  execute<T = Row>(
    statement: StatementInput,
    params?: SqlParameters,
    options?: StatementOptions,
  ): Promise<ExecuteResult<T>>

  /**
   * Executes an INSERT, UPDATE or DELETE once for each row of parameters, like
   * `Database.executeMany`. If a row fails, the changes for all rows are undone, and the
   * transaction stays open.
   *
   * @throws QuorumliteError the failed row's error, with `details.rowIndex`; INVALID_ARGUMENT if an
   * earlier call already consumed the iterator or stream
   * @example
   * await tx.executeMany('insert into account values (?, ?)', [[1, 100], [2, 0]])
   */
  executeMany(
    sql: string,
    rows: RowSource,
    options?: Pick<ExecuteManyOptions, 'chunkRows' | 'timeoutMs' | 'signal'>,
  ): Promise<Omit<ExecuteManyResult, 'position'>>

  /** With `values: true`, each row is an array of values in column order. */
  query(
    statement: StatementInput,
    params: SqlParameters | undefined,
    options: StatementOptions & { readonly values: true },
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
    options?: StatementOptions,
  ): Promise<Rows<T>>

  /**
   * Compiles one statement without running it, like `Database.describe`, but sees this
   * transaction's schema changes.
   *
   * @throws QuorumliteError SQL_ERROR if the statement does not compile
   * @example
   * const { columns } = await tx.describe('select * from account')
   */
  describe(sql: string, options?: OperationOptions): Promise<StatementDescription>

  /**
   * Runs `work` in a nested transaction (a savepoint). If `work` throws, only its changes are
   * undone, and the error is rethrown. Otherwise, its changes are committed with the outer
   * transaction.
   *
   * Other calls on the outer transaction wait for `work` to finish, or fail with INVALID_ARGUMENT
   * if they are made from inside `work`. You can also run SAVEPOINT, RELEASE and ROLLBACK TO with
   * {@link Transaction.execute}.
   *
   * @throws whatever `work` throws; QuorumliteError if the outer transaction has ended (see
   * {@link Transaction})
   * @example
   * await tx
   *   .transaction((nested) => nested.execute('insert into redeemed values (?)', ['WINTER']))
   *   .catch(() => tx.execute('insert into note values (?)', ['no coupon']))
   */
  transaction<T>(work: (tx: Transaction) => Promise<T>): Promise<T>

  /**
   * Ends the transaction and discards its changes. `transaction()` still resolves with the
   * callback's return value.
   *
   * @throws QuorumliteError TRANSACTION_LOST if the leader was lost. The transaction is still
   * rolled back, but the rows that it read may be stale.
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
  /** The reason the transaction ended, such as a leader failure, or undefined while it is open. */
  readonly ended: QuorumliteError | undefined

  /**
   * Commits the transaction after its pending statements have completed.
   *
   * @throws QuorumliteError TRANSACTION_LOST, TRANSACTION_CONFLICT or TRANSACTION_TIMEOUT if
   * nothing was committed; OUTCOME_UNKNOWN if the outcome could not be determined, as with any
   * write
   * @example
   * await using tx = await db.begin()
   * await tx.execute('delete from cart')
   * await tx.commit()
   */
  commit(): Promise<void>
}
