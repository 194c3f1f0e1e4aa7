// The history of queries. It is stored in this browser, separately for each principal, until the
// user signs out or the token is refused.

/** `unknown` is for a script that is still running, or whose response has not arrived. */
export type QueryStatus = 'done' | 'failed' | 'stopped' | 'rolled back' | 'unknown'

export interface PastQuery {
  readonly sql: string
  readonly database: string
  readonly timeMs: number
  readonly status?: QueryStatus
}

const PREFIX = 'quorumlite.queries.'
const QUERIES_MAX = 50
const CHARS_MAX = 20_000

export function pastQueries(principal: string): PastQuery[] {
  return JSON.parse(localStorage.getItem(PREFIX + principal) ?? '[]') as PastQuery[]
}

/** Adds queries to the history. Only the latest run of each is kept. */
export function rememberQueries(principal: string, queries: readonly PastQuery[]): void {
  const all = [...queries, ...pastQueries(principal)]
    .filter(({ sql }) => sql.length <= CHARS_MAX)
    .toSorted((a, b) => b.timeMs - a.timeMs)
  const latest = all.filter(
    (query) => query === all.find((it) => it.sql === query.sql && it.database === query.database),
  )
  if (latest.length > 0)
    localStorage.setItem(PREFIX + principal, JSON.stringify(latest.slice(0, QUERIES_MAX)))
}

/** Records how a query has ended, unless it has been removed from the history meanwhile. */
export function recordStatus(principal: string, query: PastQuery, status: QueryStatus): void {
  if (pastQueries(principal).some(({ timeMs }) => timeMs === query.timeMs))
    rememberQueries(principal, [{ ...query, status }])
}

/** Deletes the history of one principal, or of all. */
export function forgetQueries(principal?: string): void {
  for (const key of Object.keys(localStorage))
    if (principal === undefined ? key.startsWith(PREFIX) : key === PREFIX + principal)
      localStorage.removeItem(key)
}
