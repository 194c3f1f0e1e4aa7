import type { NodeStorage } from '@quorumlite/storage'
import type { DiskState } from '../api/node.ts'
import { awaitsFirstStart } from '../formation/timeline-state.ts'
import { LogReplay } from './log-replay.ts'

/**
 * Reads the state that the only member of a cluster is about to serve. Its log must contain every
 * entry that was ever committed. Returns undefined for any other node, whose log may lag behind its
 * peers or end in uncommitted entries.
 */
export function readSingleNodeState(storage: NodeStorage): DiskState | undefined {
  const { identity, replica } = storage
  if (!identity || !replica.checkpoint) return undefined
  const isPeer = ({ nodeId }: { readonly nodeId: number }): boolean => nodeId !== identity.nodeId
  if (identity.members.some(isPeer)) return undefined
  const { state } = new LogReplay(replica)
  if (state.members.all().some(isPeer)) return undefined
  return {
    clusterId: state.clusterId,
    timelineId: state.timelineId,
    position: { index: state.appliedIndex },
    termStarts: state.termStarts,
    databases: state.databases.encode(),
    nextDatabaseId: state.databases.nextId,
    awaitsFirstStart: awaitsFirstStart(storage),
  }
}
