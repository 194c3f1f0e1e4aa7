// No operation may take longer than its timeout allows.

/** Timeout of each request of a read. */
export const READ_MS = 3_000
/** After the timeout of a write, the client asks for its outcome for at most so long. */
const OUTCOME_MS = 3_000
/** Of a transaction: BEGIN, statements, COMMIT. */
const TRANSACTION_REQUESTS = 8
/** After conflicts. */
const CONCURRENT_RUNS = 3
/** Requests that a read makes one after the other. Reads that are not listed have no limit. */
const READ_REQUESTS: Readonly<Record<string, number>> = {
  'bank read': 1,
  'counter read': 1,
  'journal read': 1,
  'list read': 3,
  'read-only BEGIN': 1,
  'register read': 1,
  'session read': 1,
  'stale read': 1,
}
const TRANSACTIONS: ReadonlySet<string> = new Set(['list transaction', 'transfer'])
/** Time that the workload itself spends between requests and after a failure. */
const SLACK_MS = 1_000

/** Returns the violation, if the read took too long. */
export function checkReadDuration(name: string, durationMs: number): string | undefined {
  const requests = READ_REQUESTS[name]
  return requests === undefined ? undefined : check(name, durationMs, requests * READ_MS)
}

/** As `checkReadDuration`, for a write whose requests have this timeout. */
export function checkWriteDuration(
  name: string,
  durationMs: number,
  timeoutMs: number,
): string | undefined {
  const runs = name.startsWith('concurrent ') ? CONCURRENT_RUNS : TRANSACTIONS.has(name) ? 1 : 0
  const requests = runs * TRANSACTION_REQUESTS || 1
  return check(name, durationMs, requests * timeoutMs + Math.max(1, runs) * OUTCOME_MS)
}

function check(name: string, durationMs: number, limitMs: number): string | undefined {
  if (durationMs <= limitMs + SLACK_MS) return undefined
  return `${name} took ${durationMs.toFixed(0)} ms, and may take at most ${limitMs} ms`
}
