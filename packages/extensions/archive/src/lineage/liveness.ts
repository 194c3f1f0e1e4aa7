import { listHistories } from '../objects/histories.ts'
import type { Layout } from '../objects/object-layout.ts'
import type { ObjectStore } from '../stores/object-store.ts'
import { collect, mapAhead } from '../waiting.ts'
import {
  type Beat,
  heartbeatNameOf,
  listNodes,
  type NodeName,
  readLatestBeat,
} from './heartbeat.ts'
import type { History } from './history-marks.ts'

/** What the store shows of the clusters that may still write to it. */
export interface Liveness {
  /** A string that changes whenever one of these clusters, or a new cluster, writes anything. */
  readonly fingerprint: string
  /** The ids of the clusters that have not closed. */
  readonly unclosed: readonly string[]
  /** The longest `silenceTimeoutMs` of their nodes. */
  readonly timeoutMs: number
  /**
   * Whether one of them may run without heartbeats, so that only the rounds of its archiver show it.
   * That is the case if the archiver runs in a separate process.
   */
  readonly lacksHeartbeats: boolean
}

interface NodeBeat extends NodeName {
  readonly beat: Beat | undefined
}

export async function readLiveness(
  store: ObjectStore,
  histories: readonly History[],
): Promise<Liveness> {
  const clusters = new Set(histories.map(({ layout }) => layout.clusterId))
  const read = async (node: NodeName): Promise<NodeBeat> => ({
    ...node,
    beat: await readLatestBeat(store, heartbeatNameOf(node)),
  })
  const names = (await listNodes(store)).filter(({ clusterId }) => clusters.has(clusterId))
  const nodes = await collect(mapAhead(names, store.concurrency, read))
  const nodesOf = (id: string): NodeBeat[] => nodes.filter(({ clusterId }) => clusterId === id)
  const ends = await collect(mapAhead(histories, store.concurrency, (it) => listEnd(it.layout)))
  const prefixes = (await listHistories(store)).map(({ id }) => id)
  return {
    fingerprint: JSON.stringify([nodes, ends, prefixes]),
    unclosed: [...clusters].filter((id) => !hasClosed(nodesOf(id))),
    timeoutMs: nodes.reduce((most, { beat }) => Math.max(most, beat?.timeoutMs ?? 0), 0),
    lacksHeartbeats: histories.some(
      ({ state, layout }) =>
        state === 'archived' && !nodesOf(layout.clusterId).some(({ beat }) => beat),
    ),
  }
}

/** A cluster has closed when all its nodes have, including the members that have no heartbeat. */
function hasClosed(nodes: readonly NodeBeat[]): boolean {
  const ids = new Set(nodes.map(({ nodeId }) => nodeId))
  return ids.size > 0 && nodes.every(({ beat }) => beat?.closedAmong?.every((id) => ids.has(id)))
}

/** Lists the last catalog, and the idle marks and segments from there on. */
async function listEnd(layout: Layout): Promise<unknown> {
  const { catalogs, idleMarks } = await layout.listUncheckedCatalogs(1)
  const last = catalogs.at(-1)
  const index = last?.index ?? 0
  const marks = idleMarks.filter((mark) => mark.index >= index)
  return [last, marks, await collect(layout.listSegments(index))]
}
