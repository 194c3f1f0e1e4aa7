// The node's part in deciding which entries of a change feed a principal may read.

import {
  type AccessChange,
  type Attachment,
  decodeStatement,
  FEED_FILTER_SQL,
  FEED_KEYS_VERSION,
  FEED_PAGE_SQL,
  FEED_QUERY_START_BYTES,
  FEED_STATE_SQL,
  type FeedAccess,
  formatFeedAccess,
  formatRestriction,
  hasKeyedCursor,
  isFeedQuery,
  mayBeFeedQuery,
  peekSql,
  toHex,
} from '@quorumlite/wire'
import type { Replica } from '../../replica/replica.ts'
import type { AccessTable, Principal } from '../../replica/state-machine/access-table.ts'
import { feedKeyOf } from '../../replica/state-machine/feed-keys.ts'
import { hasRole, isAdminOf } from './login-identity.ts'

/** Who reads, and what the read can name. */
export interface Reader {
  readonly principal: Principal
  readonly database: string
  readonly attach: readonly Attachment[] | undefined
  readonly access: Pick<AccessTable, 'principals'>
}

const KEY_BYTES = 16
/** A request for a page of the feed has at most this much besides its text. Others are not decoded. */
const PAGE_EXTRA_BYTES_MAX = 64
const READS_ALL = formatRestriction([{ schema: 'main', readsAll: true, grants: [] }])

/** Returns the restriction for a statement of a read. It is `restriction` unless that reads the feed. */
export function withFeedAccess(reader: Reader, restriction: string, statement: Uint8Array): string {
  const { principal, database, attach, access } = reader
  const format = (scope: FeedAccess['scope'], principals: Iterable<Principal>): string => {
    const keys = Array.from(principals, (it) => feedKeyOf(it, database)).filter(Boolean)
    return formatFeedAccess({ scope, keys, restriction: restriction || READS_ALL })
  }
  if (isAdminOf(principal, database, attach)) {
    const extraBytes = statement.length - FEED_PAGE_SQL.length
    const mayBePage = extraBytes > 0 && extraBytes <= PAGE_EXTRA_BYTES_MAX
    const isKeyed = mayBePage && hasKeyedCursor(decodeStatement(statement))
    return isKeyed ? format('admin', access.principals()) : restriction
  }
  if (!mayBeFeedQuery(peekSql(statement, FEED_QUERY_START_BYTES))) return restriction
  const { sql } = decodeStatement(statement)
  const isOrdinary = restriction === '' && (sql === FEED_STATE_SQL || sql === FEED_FILTER_SQL)
  if (isOrdinary || !isFeedQuery(sql)) return restriction
  return format(hasRole(principal, 'read', database) ? 'database' : 'tables', [principal])
}

/** Adds the key that the principal gets if the change begins or reduces its access. */
export function withNewFeedKey(
  change: AccessChange,
  { random, state }: Pick<Replica, 'random' | 'state'>,
): AccessChange {
  if (change.kind !== 'grant' && change.kind !== 'grantTable' && change.kind !== 'revokeTable')
    return change
  const feedKey =
    state.clusterVersion >= FEED_KEYS_VERSION ? toHex(random.bytes(KEY_BYTES)) : undefined
  return { ...change, value: { ...change.value, feedKey } } as AccessChange
}
