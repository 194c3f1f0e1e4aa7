// The query parameters of rqlite's API. Each one is either honored or rejected.

import { checkQuery } from '../routing/check-query.ts'
import type { RequestContext } from '../routing/route-context.ts'
import { badRequest } from '../exchange/http-error.ts'

/**
 * Every request already gets what these ask for. It reaches the leader without a redirect, and is
 * retried until its timeout. Its SQL is not rewritten, and its writes are committed before the
 * response.
 */
const ALWAYS_MET = ['redirect', 'retries', 'noparse', 'norwrandom', 'norwtime', 'wait', 'noleader']
const OF_WRITES = ['transaction', 'atomic', 'queue', 'hex_strings', 'timeout', 'db_timeout']
const OF_READS = ['level', 'freshness', 'freshness_strict', 'linearizable_timeout', 'attach']
const OF_RESULTS = ['associative', 'blob_array', 'pretty', 'timings', 'raft_index', 'errors']
const OF_STATEMENTS = [...OF_WRITES, ...OF_READS, ...OF_RESULTS]

const SUPPORTED = {
  statements: OF_STATEMENTS,
  statementInUrl: ['q', ...OF_STATEMENTS],
  backup: ['fmt', 'compress', 'tables', 'timeout'],
  load: ['replace', 'timeout'],
  nodes: ['pretty', 'timeout', 'ver', 'nonvoters'],
  ready: ['timeout'],
}

const UNITS_MS: Readonly<Record<string, number>> = {
  ns: 1e-6,
  us: 1e-3,
  µs: 1e-3,
  ms: 1,
  s: 1e3,
  m: 6e4,
  h: 36e5,
}

/** Returns a middleware that rejects unknown and repeated query parameters with status 400. */
export function acceptParameters(
  endpoint: keyof typeof SUPPORTED,
): (c: RequestContext, next: () => Promise<void>) => Promise<void> {
  const known = [...SUPPORTED[endpoint], ...ALWAYS_MET]
  return (c, next) => {
    checkQuery(c, known)
    return next()
  }
}

/**
 * Returns the shortest of the named durations in milliseconds. They have Go's syntax, such as
 * `1m30s`, and zero means no limit.
 */
export function limitMs(c: RequestContext, ...names: string[]): number | undefined {
  const limits = names.map((name) => toMs(name, c.req.query(name) || '0')).filter((ms) => ms > 0)
  return limits.length > 0 ? Math.min(...limits) : undefined
}

function toMs(name: string, duration: string): number {
  let ms = 0
  const rest = duration
    .slice(0, 64)
    .replaceAll(/(\d+(?:\.\d+)?)(ns|us|µs|ms|s|m|h)/g, (_, count, unit: string) => {
      ms += Number(count) * UNITS_MS[unit]!
      return ''
    })
  if (rest !== '' && duration !== '0')
    throw badRequest(`invalid ${name}: expected a duration such as 1s`)
  return Math.min(Math.ceil(ms), 2 ** 31 - 1)
}
