// The two sources of pages for a transaction in the calling thread: the memory of the node in this
// process, and the driver's page cache.

import type { Clock } from '@quorumlite/runtime'
import {
  type FetchPages,
  type GrantWriter,
  isSlowPath,
  type LocalTransactions,
  type PageCache,
  type SlowPath,
} from '@quorumlite/wire'
import type { NodeConnection } from '../connections/node-connection.ts'
import { LEADER_FETCH_MS, LOCAL_FETCH_MS } from '../limits.ts'
import type { EmbeddedReads } from '../reads/embedded-reads.ts'
import { Deadline } from '../timing/deadline.ts'
import type { NodeTransaction } from './transaction-sites.ts'

/** What runs the statements of a write lock grant. */
export interface LocalWriting {
  readonly thread: Pick<LocalTransactions, 'inTimeSlice' | 'tablesOf'>
  readonly writer: GrantWriter
}

/** Begins to write on the state for which the leader has granted the write lock to `node`. */
export type BeginWriting = (
  database: string,
  node: NodeTransaction,
) => Promise<LocalWriting | SlowPath>

export function writingOnNodeMemory(embedded: EmbeddedReads): BeginWriting {
  return async (database, { begun: { grant, position } }) => {
    const thread = embedded.transactions
    if (!thread || !grant || !position) return 'node_unavailable'
    const writer = await embedded.beginWriting(database, position, grant)
    return isSlowPath(writer) ? writer : { thread, writer }
  }
}

export function writingOnPageCache(
  cache: PageCache,
  embedded: EmbeddedReads | undefined,
  clock: Clock,
): BeginWriting {
  return async (database, { begun: { grant }, connection, pool }) => {
    if (!grant) return 'node_unavailable'
    const nearest = embedded?.isGuestOfReadyNode ? pool.getOrDial(embedded.nodeId) : undefined
    const writer = cache.beginWriting(database, grant, {
      local: nearest && fetchingFrom(nearest, clock, LOCAL_FETCH_MS),
      leader: fetchingFrom(connection, clock, LEADER_FETCH_MS),
    })
    return isSlowPath(writer) ? writer : { thread: cache, writer }
  }
}

function fetchingFrom(connection: NodeConnection, clock: Clock, timeoutMs: number): FetchPages {
  return async (value) => {
    using deadline = new Deadline({ clock, timeoutMs })
    try {
      return await connection.request({ kind: 'fetchPages', value }, 'fetchedPages', deadline)
    } catch {
      // The transaction moves to the leader, where any lasting problem causes an error.
      return undefined
    }
  }
}
