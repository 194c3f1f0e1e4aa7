// A node tells the SQL worker who reads the change feed in the restriction of the feed's queries. A
// client cannot forge that, because the node puts its own restriction in front of any that it sends.

import { FEED_QUERIES } from './feed-queries.ts'
import { RESTRICTION_START, withoutRestriction } from './table-grants.ts'

export interface FeedAccess {
  /** `tables` if the principal may read only what the restriction allows. */
  readonly scope: 'admin' | 'database' | 'tables'
  /**
   * The secret for the tags of the principal's cursors, if it has one. For an administrator, the secrets
   * of all principals, so that it can continue from their cursors.
   */
  readonly keys: readonly string[]
  readonly restriction: string
}

/** No schema has a name that begins like this section, so SQLite skips it. */
const SECTION = /;-(admin|database|tables)-([\w,]*)\*\/$/
const NONCE = /_([0-9a-f]{16})(?=[,;*])/g

/** `mayBeFeedQuery` needs this many bytes of a text. */
export const FEED_QUERY_START_BYTES: number = RESTRICTION_START.length
const STARTS: ReadonlySet<string> = new Set(
  [RESTRICTION_START, ...FEED_QUERIES].map((sql) => sql.slice(0, FEED_QUERY_START_BYTES)),
)

/** Rules out most texts by their start. */
export function mayBeFeedQuery(start: string): boolean {
  return STARTS.has(start)
}

/** Whether the text is a query of the change feed, perhaps after a restriction that a client has made up. */
export function isFeedQuery(sql: string): boolean {
  return FEED_QUERIES.includes(withoutRestriction(sql))
}

export function formatFeedAccess({ scope, keys, restriction }: FeedAccess): string {
  return `${restriction.slice(0, -2)};-${scope}-${keys.join()}*/`
}

/** Returns undefined unless the text is a query of the feed after the result of `formatFeedAccess`. */
export function parseFeedQuery(sql: string): { query: string; access: FeedAccess } | undefined {
  const query = withoutRestriction(sql)
  if (query === sql || !FEED_QUERIES.includes(query)) return undefined
  const match = SECTION.exec(sql.slice(0, -query.length))
  if (!match) return undefined
  const restriction = `${sql.slice(0, match.index)}*/`
  const keys = match[2] ? match[2].split(',') : []
  return { query, access: { scope: match[1] as FeedAccess['scope'], keys, restriction } }
}

/**
 * Yields the restriction without its last table grant, then without the last two, and so on. The items
 * that one request has added share a nonce.
 */
export function* earlierRestrictions(restriction: string): Generator<string, undefined> {
  const nonces = new Set(restriction.matchAll(NONCE).map(([, nonce]) => nonce))
  for (const nonce of [...nonces].slice(1).reverse())
    yield (restriction = restriction.replaceAll(new RegExp(`,\\w+_${nonce}`, 'g'), ''))
}
