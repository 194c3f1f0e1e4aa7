import type { Rows } from '@quorumlite/client'
import type { LiveQuery } from '@quorumlite/feed'
import { vi } from 'vitest'
import { RemoteDatabase } from '../../../../packages/core/client/src/remote-database.ts'

/** Reads a live query as fast as it yields. */
export class Observer<T> {
  readonly results: Rows<T>[] = []
  /** The code of its error, or `done`. */
  end: string | undefined

  constructor(query: LiveQuery<T>) {
    const read = async (): Promise<void> => {
      for await (const rows of query) this.results.push(rows)
    }
    read().then(
      () => (this.end = 'done'),
      (error: Error & { code?: string }) => (this.end = error.code ?? error.message),
    )
  }

  get last(): Rows<T> | undefined {
    return this.results.at(-1)
  }
}

/** Returns a function that takes the texts of the live queries that have run since its last call. */
export function recordRuns(): () => string[] {
  const query = vi.spyOn(RemoteDatabase.prototype, 'query')
  query.mockClear()
  return () => {
    const texts = query.mock.calls.flatMap(([it]) => (typeof it === 'string' ? [] : [it.sql]))
    query.mockClear()
    return texts
  }
}
