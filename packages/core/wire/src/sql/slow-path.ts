// Why a query or a transaction of a process that embeds a node has not run in its thread. The names
// appear in metrics, spans and the status, and docs/reference/monitoring.md explains each.

/** For each reason, the end of a sentence that begins with "because", and what an operator can do. */
export const SLOW_PATHS = {
  option: 'an option of the call asks for that',
  guest: 'another process runs the node, and answers their reads',
  slow_statement:
    'a statement takes too long for that: find it with limits.slowStatementMs set to 1, and add an index; or give the process more processor time',
  large_result: 'a result or a value is too large for that: select fewer rows or columns',
  large_request:
    'their SQL and parameters are too large for that: write large values with execute() or batch()',
  unsuitable_sql:
    'they have a script, a pragma, a change of the schema, local time or a function in JavaScript: keep those out of frequent calls',
  error: 'a statement fails: see the errors that the application gets',
  open_too_long: 'they stay open for more than 250 ms: wait for other services outside of them',
  many_snapshots:
    'read-only transactions keep too many versions of a database open: end them sooner',
  schema_unread:
    'the schema has to be read again and again: change it less often, or raise limits.experimental.connectionMemoryBytes',
  large_schema: 'the schema is too large for that: spread the tables over several databases',
  slow_disk: 'they need pages from a slow disk: raise limits.pageMemoryBytes, or use a faster disk',
  no_lease: 'the node has no read lease: check the option readLeases, and the load of the node',
  node_behind: 'the node applies commits late: check its processor time, its disk and its network',
  node_unavailable: 'the node is not ready, or is a spare without data: check its role and its log',
  other_release: 'the leader runs another release: complete the upgrade',
  mismatch: 'a statement has had another outcome on the leader: please report that as a bug',
} as const

export type SlowPath = keyof typeof SLOW_PATHS

/** The calls that can run in the thread of an application. */
export type LocalCall = 'query' | 'transaction'

/** Tells the reason from the result, which is never a string, of an attempt in the calling thread. */
export function isSlowPath(attempt: unknown): attempt is SlowPath {
  return typeof attempt === 'string'
}

/** Reads a reason from another process, whose release may know further ones. */
export function parseSlowPath(name: string = 'node_unavailable'): SlowPath {
  return Object.hasOwn(SLOW_PATHS, name) ? (name as SlowPath) : 'other_release'
}
