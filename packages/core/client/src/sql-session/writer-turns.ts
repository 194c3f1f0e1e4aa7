// A plain BEGIN holds the writer while it is not known whether it will write. If the plain BEGINs of
// a client all waited on the node, a write would wait for each of them. So they wait in the client,
// and ask for the writer one at a time (docs/reference/pragmas.md#a-plain-begin).

import { withResolvers } from '@quorumlite/runtime'
import type { Database } from '../api/database.ts'
import { RemoteDatabase } from '../remote-database.ts'

/**
 * After this time, a BEGIN asks for the writer without its turn. Otherwise, during an outage, the
 * timeouts of all BEGINs before it would add up.
 */
export const TURN_WAIT_MS_MAX = 10_000

/** What the sessions of one client have in common for one database. */
interface Shared {
  /** Resolves when all turns so far have ended. */
  lastTurn: Promise<void>
  turns: number
  writes: number
  /** The number of turns and writes. The entry is removed when none is left. */
  users: number
}

const sharedByClient = new WeakMap<object, Map<string, Shared>>()

/** The right of a plain BEGIN to hold the writer although it has not written. */
export interface WriterTurn {
  /** Resolves when the earlier turns have ended. Undefined if there were none. */
  readonly reached: Promise<void> | undefined
  /** Whether another session of the client has sent a write, or a BEGIN IMMEDIATE, and waits. */
  readonly isWriteWaiting: () => boolean
  /** Lets the next plain BEGIN ask for the writer. Idempotent. */
  readonly end: () => void
}

/** Takes the place behind the earlier turns. */
export function takeTurn(database: Database): WriterTurn {
  const { shared, leave } = enter(database)
  const { promise, resolve } = withResolvers<void>()
  const reached = shared.turns++ > 0 ? shared.lastTurn : undefined
  shared.lastTurn = reached ? reached.then(() => promise) : promise
  let isEnded = false
  const end = (): void => {
    if (isEnded) return
    isEnded = true
    shared.turns--
    leave()
    resolve()
  }
  return { reached, isWriteWaiting: () => shared.writes > 0, end }
}

/** Until `write` has settled, a plain BEGIN that only reads gives up the writer early. */
export async function announcingWrite<R>(database: Database, write: Promise<R>): Promise<R> {
  const { shared, leave } = enter(database)
  shared.writes++
  try {
    return await write
  } finally {
    shared.writes--
    leave()
  }
}

function enter(database: Database): { shared: Shared; leave: () => void } {
  // All handles and views of a client have the same transaction runner.
  const client = RemoteDatabase.contextOf(database)?.transactions ?? database
  const byName = sharedByClient.get(client) ?? new Map<string, Shared>()
  const shared = byName.get(database.name) ?? {
    lastTurn: Promise.resolve(),
    turns: 0,
    writes: 0,
    users: 0,
  }
  sharedByClient.set(client, byName.set(database.name, shared))
  shared.users++
  return { shared, leave: () => void (--shared.users === 0 && byName.delete(database.name)) }
}
