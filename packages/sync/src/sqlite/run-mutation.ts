// Runs the code of a mutation. A device and the server share this, so that a mutation meets the
// same rules on both.

import type { MutationTransaction, Row, SqlParameters, SqlValue } from '../api/mutations.ts'
import { SyncError } from '../api/sync-error.ts'
import { firstKeyword, toSqlValues } from './sql-text.ts'

/** The open transaction in which a mutation runs. */
export interface StatementRunner {
  run(sql: string, params: SqlValue[]): Promise<{ changes: number; rows: Row[] }>
  /** Whether an error of `run` fails the mutation even if its code catches the error. */
  isFatal(error: unknown): boolean
}

/** Any other statement could end the transaction, or change the schema. */
const KEYWORDS = new Set(['select', 'values', 'with', 'insert', 'replace', 'update', 'delete'])

/**
 * Runs `work`, whose statements run one after another. It throws what `work` throws, or the error
 * of a statement that is fatal or was not awaited. No statement runs after it has ended.
 */
export async function runMutation(
  work: (tx: MutationTransaction) => Promise<unknown>,
  runner: StatementRunner,
): Promise<void> {
  const failures: { readonly call: Call<unknown>; readonly error: unknown }[] = []
  let fatal: { readonly error: unknown } | undefined
  let last: Promise<unknown> = Promise.resolve()
  let hasEnded = false

  const run: StatementRunner['run'] = async (sql, params) => {
    if (fatal) throw fatal.error
    if (!KEYWORDS.has(firstKeyword(sql)))
      throw new SyncError('STATEMENT_REFUSED', 'a mutation may only read and change rows')
    return runner.run(sql, params).catch((error: unknown) => {
      if (runner.isFatal(error)) fatal = { error }
      throw error
    })
  }
  const enqueue = <T>(sql: string, params: SqlParameters, isQuery: boolean): Promise<T> => {
    if (hasEnded) return Promise.reject(new SyncError('CLOSED', 'the mutation has ended'))
    const result = last.then(async () => {
      const { changes, rows } = await run(sql, toSqlValues(params))
      return (isQuery ? rows : { changes, rows }) as T
    })
    const call = new Call<T>((resolve, reject) => void result.then(resolve, reject))
    last = Promise.prototype.then.call(call, undefined, (error) => failures.push({ call, error }))
    return call
  }

  let thrown: { readonly error: unknown } | undefined
  try {
    await work({
      execute: (sql, params = []) => enqueue(sql, params, false),
      query: (sql, params = []) => enqueue(sql, params, true),
    })
  } catch (error) {
    thrown = { error }
  }
  hasEnded = true
  await last
  const failure = fatal ?? thrown ?? failures.find(({ call }) => !call.isAwaited)
  if (failure) throw failure.error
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
