// Runs the code of a mutation. A device and the server share this, so that a mutation meets the
// same rules on both.

import type { MutationTransaction, Row, SqlParameters, SqlValue } from '../api/mutations.ts'
import { refuseUnknownOptions, SyncError } from '../api/sync-error.ts'
import { firstKeyword, toSqlValues } from './sql-text.ts'

/** The open transaction in which a mutation runs. */
export interface StatementRunner {
  run(sql: string, params: SqlValue[]): Promise<{ changes: number; rows: Row[] }>
  /** Whether an error of `run` fails the mutation even if its code catches the error. */
  isFatal(error: unknown): boolean
}

/** Any other statement could end the transaction, or change the schema. */
const KEYWORDS = new Set(['select', 'values', 'with', 'insert', 'replace', 'update', 'delete'])
const ENDED_EARLY =
  'the mutation returned before its statements finished: await every function that uses `tx`'

/**
 * Runs `work`, whose statements run one after another. It throws what `work` throws, or the error
 * of a statement that is fatal or was not awaited. No statement runs after it has ended. So it also
 * throws if other code still waits for a statement then, because that code would be cut off midway.
 */
export async function runMutation(
  work: (tx: MutationTransaction) => Promise<unknown>,
  runner: StatementRunner,
): Promise<void> {
  const failures: { readonly call: Call<unknown>; readonly error: unknown }[] = []
  const running = new Set<Call<unknown>>()
  let fatal: { readonly error: unknown } | undefined
  let last: Promise<unknown> = Promise.resolve()
  let hasEnded = false

  const run: StatementRunner['run'] = async (sql, params) => {
    if (fatal) throw fatal.error
    if (!KEYWORDS.has(firstKeyword(sql)))
      throw new SyncError(
        'STATEMENT_REFUSED',
        'a mutation can run only statements that read or modify rows',
      )
    return runner.run(sql, params).catch((error: unknown) => {
      if (runner.isFatal(error)) fatal = { error }
      throw error
    })
  }
  const enqueue = <T>(
    sql: string,
    params: SqlParameters,
    isQuery: boolean,
    surplus: object = {},
  ): Promise<T> => {
    if (hasEnded) return Promise.reject(new SyncError('CLOSED', ENDED_EARLY))
    const result = last.then(async () => {
      refuseUnknownOptions(surplus)
      const { changes, rows } = await run(sql, toSqlValues(params))
      return (isQuery ? rows : { changes, rows }) as T
    })
    const call = new Call<T>((resolve, reject) => void result.then(resolve, reject))
    running.add(call)
    last = Promise.prototype.then.call(
      call,
      () => running.delete(call),
      (error) => {
        running.delete(call)
        failures.push({ call, error })
      },
    )
    return call
  }

  let thrown: { readonly error: unknown } | undefined
  try {
    await work({
      execute: (sql, params = [], surplus?: object) => enqueue(sql, params, false, surplus),
      query: (sql, params = [], surplus?: object) => enqueue(sql, params, true, surplus),
    })
  } catch (error) {
    thrown = { error }
  }
  hasEnded = true
  const unfinished = [...running]
  await last
  const failure = fatal ?? thrown ?? failures.find(({ call }) => !call.isAwaited)
  if (failure) throw failure.error
  if (unfinished.some((call) => call.isAwaited)) throw new SyncError('MUTATION_FAILED', ENDED_EARLY)
}

/** The promise of a statement. `await` calls the method `then` of a subclass, which notes that. */
class Call<T> extends Promise<T> {
  isAwaited = false

  // oxlint-disable-next-line unicorn/no-thenable
  override then<A = T, B = never>(
    onValue?: ((value: T) => A | PromiseLike<A>) | null,
    onError?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.isAwaited = true
    return super.then(onValue, onError)
  }
}
