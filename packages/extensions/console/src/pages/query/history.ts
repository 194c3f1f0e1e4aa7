// The history of queries. It is stored in this browser, separately for each principal, until the
// user signs out.

export interface PastQuery {
  readonly sql: string
  readonly database: string
  readonly timeMs: number
}

const PREFIX = 'quorumlite.queries.'
const QUERIES_MAX = 50
const CHARS_MAX = 20_000

export function pastQueries(principal: string): PastQuery[] {
  return JSON.parse(localStorage.getItem(PREFIX + principal) ?? '[]') as PastQuery[]
}

export function rememberQuery(principal: string, database: string, sql: string): void {
  if (sql.length > CHARS_MAX) return
  const others = pastQueries(principal).filter((it) => it.sql !== sql || it.database !== database)
  const all = [{ sql, database, timeMs: Date.now() }, ...others].slice(0, QUERIES_MAX)
  localStorage.setItem(PREFIX + principal, JSON.stringify(all))
}

export function forgetQueries(): void {
  for (const key of Object.keys(localStorage))
    if (key.startsWith(PREFIX)) localStorage.removeItem(key)
}
