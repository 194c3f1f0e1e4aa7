// Fills a large database, and measures how long a node takes to catch up with it.

import { setTimeout as pause } from 'node:timers/promises'
import { clusterOf } from '@quorumlite/cluster'
import type { Client, Database } from '@quorumlite/client'
import type { NodeStatus, SnapshotProgress } from '@quorumlite/wire'

const PAGE_BYTES = 4096
/** One row for each page. */
const ROW_BYTES = 4000
/** Few enough for the time limit of a statement on a busy machine. */
const ROWS_PER_WRITE = 1_024

export const MIB: number = 2 ** 20

export function rowsOf(databaseMib: number): number {
  return (databaseMib * MIB) / PAGE_BYTES
}

/** Creates `kv(k, v)` with keys from 0 and incompressible values. Each row fills a page. */
export async function fillDatabase(
  client: Database,
  databaseMib: number,
  progress: (words: string) => void,
): Promise<void> {
  const rows = rowsOf(databaseMib)
  await client.execute('CREATE TABLE kv(k INTEGER PRIMARY KEY, v BLOB)')
  for (let from = 0; from < rows; from += ROWS_PER_WRITE) {
    if (from % (64 * ROWS_PER_WRITE) === 0)
      progress(`filling: ${Math.round((100 * from) / rows)} %`)
    const last = Math.min(from + ROWS_PER_WRITE, rows) - 1
    await client.execute(
      `INSERT INTO kv(k,v) WITH RECURSIVE n(i) AS (SELECT ${from} UNION ALL SELECT i+1 FROM n WHERE i<${last})
       SELECT i, randomblob(${ROW_BYTES}) FROM n`,
    )
  }
}

const POLL_MS = 100

/** Waits until no node is writing a checkpoint. The log is trimmed then. */
export async function untilCheckpointed(client: Client): Promise<void> {
  for (;;) {
    const { nodes } = await clusterOf(client).status()
    if (!nodes.some(({ status }) => status?.storage.checkpointRunning)) return
    await pause(POLL_MS)
  }
}

/** Measurements while a node catches up. */
export interface CatchingUp {
  readonly seconds: number
  /** Bytes of snapshots and Raft messages from the leader. */
  readonly bytes: number
  readonly snapshotBytes: number
  /** Highest term during that time. */
  readonly term: number
}

export interface CatchingUpEvents {
  readonly onPoll?: (leader: NodeStatus) => void
}

/** Polling interval. Each status request takes processor time from what is measured. */
const CATCH_UP_POLL_MS = 200

/** Resolves when the node has applied everything that was committed at the start. */
export async function untilCaughtUp(
  client: Client,
  nodeId: number,
  sinceMs: number,
  { onPoll }: CatchingUpEvents = {},
): Promise<CatchingUp> {
  const snapshots = new Transfers()
  let term = 0
  let target: number | undefined
  for (;;) {
    const status = await clusterOf(client).status()
    const leader = status.nodes.find(({ member }) => member.nodeId === status.leaderId)?.status
    const report = status.nodes.find(({ member }) => member.nodeId === nodeId)
    term = Math.max(term, status.term)
    if (leader) onPoll?.(leader)
    target ??= leader?.commitIndex
    const peer = leader?.peers.find((each) => each.nodeId === nodeId)
    snapshots.see(peer?.snapshot)
    snapshots.see(report?.status?.receiving)
    const applied = report?.status?.appliedIndex ?? 0
    const isClose = leader && applied + CAUGHT_UP_ENTRIES >= leader.commitIndex
    if (peer && isClose && target !== undefined && applied >= target) {
      const seconds = (performance.now() - sinceMs) / 1000
      const { bytes: snapshotBytes } = snapshots
      return { seconds, bytes: snapshotBytes + peer.sentBytes, snapshotBytes, term }
    }
    await pause(CATCH_UP_POLL_MS)
  }
}

/** Under load, a follower's last report is always some entries behind. */
const CAUGHT_UP_ENTRIES = 100

/** Adds up the bytes of several snapshot transfers. */
class Transfers {
  #ended = 0
  #current = 0

  get bytes(): number {
    return this.#ended + this.#current
  }

  see(progress: SnapshotProgress | undefined): void {
    if (!progress) return
    if (progress.bytes < this.#current / 2) {
      this.#ended += this.#current
      this.#current = 0
    }
    this.#current = Math.max(this.#current, progress.bytes)
  }
}
