// The reasons why a query or transaction could not run in the application thread of a process that
// embeds a node or has a page cache. The names appear in metrics, spans and the status, and are documented in
// docs/reference/monitoring.md.

/** For each reason, the end of a sentence that begins with "because", and what an operator can do. */
export const SLOW_PATHS = {
  option: 'they use an option that prevents it',
  guest: 'the node runs in another process, which serves their reads',
  slow_statement:
    'a statement is too slow; find it with `quorumlite statements --sort mean` and add an index, or give the process more CPU',
  large_result: 'a result or value is too large; select fewer rows or columns',
  large_request:
    'their SQL and parameters are too large; write large values with execute() or batch()',
  unsuitable_sql:
    'they use a script, pragma, schema change, local time or JavaScript function; avoid these in frequently run code',
  error: 'a statement failed; check the errors that the application receives',
  open_too_long:
    'they stay open for more than 250 ms; avoid waiting for other services inside a transaction',
  slow_commit:
    'they wait for earlier transactions that are slow to commit; check the disks and the network',
  many_snapshots:
    'read-only transactions are keeping too many snapshots open; close those transactions sooner',
  schema_unread:
    'the schema is being reloaded repeatedly; change it less often, or increase limits.experimental.connectionMemoryBytes',
  large_schema: 'the schema is too large; spread the tables across several databases',
  slow_disk:
    'they read pages from a slow disk; increase limits.pageMemoryBytes, or use a faster disk',
  cache_miss:
    'they need pages that are not in the page cache; increase pageCacheBytes, or add an index to avoid a scan',
  no_lease:
    'no majority confirmed them in time, or the node had no read lease; check its network, and whether it is overloaded',
  node_behind: 'the node is slow to apply commits; check its CPU, disk and network',
  node_unavailable: 'the node is not ready, or is a spare with no data; check its role and its log',
  other_release: 'the leader is running a different release; complete the upgrade',
  mismatch: 'a statement produced a different result on the leader; please report this as a bug',
} as const

export type SlowPath = keyof typeof SLOW_PATHS

/** The calls that can run in the thread of an application. */
export type LocalCall = 'query' | 'transaction'

/**
 * Whether an attempt in the calling thread returned a slow path reason. Results are never strings.
 */
export function isSlowPath(attempt: unknown): attempt is SlowPath {
  return typeof attempt === 'string'
}

/** Parses a reason from another process, whose release may define additional reasons. */
export function parseSlowPath(name: string): SlowPath {
  return Object.hasOwn(SLOW_PATHS, name) ? (name as SlowPath) : 'other_release'
}
