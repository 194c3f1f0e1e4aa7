import type { Random } from '@quorumlite/runtime'
import type { Engine } from '@quorumlite/sqlite'
import type { NodeStorage } from '@quorumlite/storage'
import {
  decodeReplicatedState,
  encodeReplicatedState,
  nextTimeline,
  TIMELINE_RANDOM_BYTES,
  timelineOf,
} from '@quorumlite/wire'
import { awaitsFirstStart } from '../formation/first-start.ts'
import { FIRST_GROUP, TIMELINE_GAP } from '../replica/replica.ts'
import { isJoinToken } from '../replica/state-machine/access-table.ts'
import { StateMachine } from '../replica/state-machine/state-machine.ts'
import { installState, setOnlyVoter, type InstallOptions } from './install-state.ts'
import { LogReplay } from './log-replay.ts'

const TIMELINES_CLUSTER_VERSION = 2

/**
 * Makes a stopped member the only voter of a new timeline, with the content of its whole log. One
 * atomic write switches to it; the next start updates the identity. Returns the first state.
 *
 * @throws QuorumliteError STORAGE_DAMAGED, DISK_FULL, ABORTED; the node is on its old timeline then
 */
export async function beginTimeline(
  storage: NodeStorage,
  engine: Engine,
  random: Random,
  options: InstallOptions = {},
): Promise<StateMachine> {
  const group = storage.group(FIRST_GROUP)
  const replay = new LogReplay(group)
  // A repeated run must not raise the number, or this node would replace one that was recovered
  // separately and serves.
  if (awaitsFirstStart(storage)) return replay.state
  const state = toNextTimeline(replay.state, storage, random)
  await installState(
    group,
    engine,
    state,
    (database, store) => replay.build(database, store),
    options,
  )
  return state
}

/** Tables that are not named here stay as they are. */
function toNextTimeline(last: StateMachine, storage: NodeStorage, random: Random): StateMachine {
  const { nodeId, peerId } = storage.identity!
  const old = decodeReplicatedState(last.encode())
  const timeline = nextTimeline(timelineOf(old), random.bytes(TIMELINE_RANDOM_BYTES))
  const formerNodes = [...old.removedNodes, ...old.members.map((member) => member.nodeId)]
  const state = StateMachine.decode(
    encodeReplicatedState({
      ...old,
      // Nodes of the previous release would not keep timelines apart.
      clusterVersion: Math.max(old.clusterVersion, TIMELINES_CLUSTER_VERSION),
      timelineId: Buffer.from(timeline, 'hex'),
      appliedIndex: old.appliedIndex + TIMELINE_GAP,
      // Drivers ignore leaders of lower terms than they have seen.
      appliedTerm: old.appliedTerm + TIMELINE_GAP,
      // At 1, the leader still has to create the first database.
      nextDatabaseId: old.nextDatabaseId > 1 ? old.nextDatabaseId + TIMELINE_GAP : 1,
      nextNodeId: old.nextNodeId + TIMELINE_GAP,
      sessions: [],
      // A join token works once, and its use may be among the lost writes.
      tokens: old.tokens.filter((token) => !isJoinToken(token)),
      members: [],
      removedNodes: formerNodes.filter((id) => id !== nodeId),
    }),
  )
  // The node keeps its id, so that old members reach it and learn of the recovery. Its own log may
  // have removed it.
  setOnlyVoter(state, { ...last.members.get(nodeId), nodeId, peerId, storageId: storage.storageId })
  return state
}
