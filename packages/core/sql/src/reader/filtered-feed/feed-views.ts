// A *view* is what the change feed shows to a principal: which changes, and under which tags.
//
// A principal has to present the tag of a row to read the rows after it, and learns only the tags of
// the newest row and of rows that it has read. Its tags are a keyed hash of the stored ones, and the key
// is replaced whenever it loses access. So it can only start from a row that was the newest while it
// had the access that it has now.

import { createHash, createHmac } from 'node:crypto'
import type { Connection } from '@quorumlite/sqlite'
import { earlierRestrictions, type FeedAccess, KEYED_TAGS_MIN } from '@quorumlite/wire'
import { type GrantedFeed, grantedFeedOf, toGrantedFeed } from './granted-feed.ts'

export interface FeedView {
  /** Undefined if all changes are delivered. */
  readonly granted: GrantedFeed | undefined
  /** Whether the tags are the stored ones. */
  readonly isPlain: boolean
  tagOf(history: number, number: number, stored: number): number
}

/** A cursor stays valid while this many table grants, or granted tables, are added before it is used. */
const ADDITIONS_MAX = 8

const PLAIN: FeedView = { granted: undefined, isPlain: true, tagOf: (_, __, stored) => stored }

/** Returns the view in which new cursors are issued. */
export function currentView(connection: Connection, access: FeedAccess): FeedView {
  if (access.scope === 'tables')
    return grantedView(grantedFeedOf(connection, access.restriction), access)
  // Roles from before cluster version 8 have no key, and their consumers have stored tags.
  const [key] = access.keys
  return access.scope === 'admin' || key === undefined ? PLAIN : keyedView(key)
}

/** Yields the narrower views whose cursors the principal can continue from. */
export function* earlierViews(connection: Connection, access: FeedAccess): Generator<FeedView> {
  if (access.scope === 'admin') yield* access.keys.map(keyedView)
  if (access.scope !== 'tables') return
  // A role covers tables that are created later. They are the last ones in the schema.
  const granted = grantedFeedOf(connection, access.restriction)
  const { tables } = granted.description
  for (let count = 1; count <= Math.min(ADDITIONS_MAX, tables.length); count++)
    yield grantedView(
      toGrantedFeed({ ...granted.description, tables: tables.slice(0, -count) }),
      access,
    )
  for (const restriction of earlierRestrictions(access.restriction).take(ADDITIONS_MAX))
    yield grantedView(grantedFeedOf(connection, restriction), { ...access, restriction })
}

function keyedView(key: string): FeedView {
  return { granted: undefined, isPlain: false, tagOf: hashedTags(key, KEYED_TAGS_MIN) }
}

/** The names are a part of the key, because the filter relies on what they meant at the cursor. */
function grantedView(granted: GrantedFeed, { keys: [key], restriction }: FeedAccess): FeedView {
  // Table grants from before cluster version 8 have no key, but their restriction has secret nonces.
  const secret = createHash('sha256')
    .update(key ?? restriction)
    .update(granted.names)
    .digest()
  return { granted, isPlain: false, tagOf: hashedTags(secret, key ? KEYED_TAGS_MIN : 1) }
}

function hashedTags(secret: string | Uint8Array, lowest: number): FeedView['tagOf'] {
  return (history, number, stored) =>
    createHmac('sha256', secret)
      .update(`${history}-${number}-${stored}`)
      .digest()
      .readUIntBE(0, 6) + lowest
}
