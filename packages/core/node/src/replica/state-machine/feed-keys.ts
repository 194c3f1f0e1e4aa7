// The secrets with which the change feed's cursors of a principal are made. A key is as old as the
// access that it belongs to: it stays while the principal gains permissions, and ends when it loses
// any. See feed-views.ts in @quorumlite/sql.

import { isDeepStrictEqual } from 'node:util'
import { type AccessChange, ALL_DATABASES } from '@quorumlite/wire'

interface Access {
  readonly grants: ReadonlyMap<string, unknown>
  readonly tableGrants: ReadonlyMap<string, unknown>
  readonly feedKeys: ReadonlyMap<string, string>
}

/** Returns the key for a database, or an empty string if the access needs or has none. */
export function feedKeyOf({ grants, feedKeys }: Access, database: string): string {
  const isByAll = !grants.has(database) && grants.has(ALL_DATABASES)
  return feedKeys.get(isByAll ? ALL_DATABASES : database) ?? ''
}

/** Returns the principal with the keys that it has after a change. */
export function withFeedKeys<T extends Access>(
  before: T | undefined,
  after: T,
  change: AccessChange,
): T {
  const { kind, value } = change
  if (kind !== 'grant' && kind !== 'grantTable' && kind !== 'revokeTable') return after
  const { database, feedKey: fresh } = value
  const hadRole = before?.grants.has(database) ?? false
  const withKey = (key: string | undefined): T => {
    const feedKeys = new Map(after.feedKeys)
    if (key) feedKeys.set(database, key)
    else feedKeys.delete(database)
    return { ...after, feedKeys }
  }
  if (!fresh) return after
  if (!after.grants.has(database) && !after.tableGrants.has(database)) return withKey('')
  if (kind === 'revokeTable') return isDeepStrictEqual(before, after) ? after : withKey(fresh)
  if (kind === 'grantTable')
    return hadRole || before?.tableGrants.has(database) ? after : withKey(fresh)
  if (hadRole) return after
  if (before?.grants.has(ALL_DATABASES)) return withKey(before.feedKeys.get(ALL_DATABASES))
  // An administrator may read the whole feed, so it needs no key even after its role is lowered.
  return withKey(value.role === 'admin' ? '' : fresh)
}
