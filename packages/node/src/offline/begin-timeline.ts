import type { Random } from '@quorumlite/runtime'
import type { Engine } from '@quorumlite/sqlite'
import type { NodeStorage, SnapshotStaging } from '@quorumlite/storage'
import { withoutPeer } from '@quorumlite/transport'
import {
  createTimeline,
  decodeReplicatedState,
  encodeReplicatedState,
  TIMELINE_FORKS_MAX,
  TIMELINE_RANDOM_BYTES,
  timelineNumber,
  timelineOf,
} from '@quorumlite/wire'
import {
  adoptTimeline,
  awaitsFirstStart,
  hashContent,
  isUnused,
} from '../formation/timeline-state.ts'
import { FIRST_GROUP, TIMELINE_GAP } from '../replica/replica.ts'
import { isJoinToken } from '../replica/state-machine/access-table.ts'
import { StateMachine } from '../replica/state-machine/state-machine.ts'
import { installState, setOnlyVoter, type InstallOptions } from '../lifecycle/install-state.ts'
import { LogReplay } from '../lifecycle/log-replay.ts'

export interface TimelineOptions extends InstallOptions {
  /**
   * The tokens of clients stay valid, also those whose revocation is among the lost writes. By
   * default all tokens end; principals and their grants stay.
   */
  readonly keepTokens?: boolean | undefined
}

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
  options: TimelineOptions = {},
): Promise<StateMachine> {
  await storage.convert()
  await adoptTimeline(storage)
  const { nodeId, timeline: last, forks = [], recovery, members, end } = storage.identity!
  const group = storage.group(FIRST_GROUP)
  const replay = new LogReplay(group)
  // A repeated run takes the place of the earlier one. With a higher number, this node would
  // replace one that was recovered separately and serves.
  const isRepeated = last !== undefined && awaitsFirstStart(storage)
  // Clients that have seen the timeline which has ended this node follow only to a later one.
  const known = Math.max(timelineNumber(last), timelineNumber(end?.timeline))
  const timeline = createTimeline(
    isRepeated ? known : known + 1,
    random.bytes(TIMELINE_RANDOM_BYTES),
  )
  const state = toTimeline(timeline, replay.state, storage, options.keepTokens ?? false)
  const { appliedTerm: term, appliedIndex: index } = replay.state
  const fork = { timeline: last, term, index, commitIndex: group.initialState().hardState.commit }
  // The last fork is that of the log which has the data. A timeline without writes has added none.
  const hasWrites = !isUnused(storage.identity!, replay.state)
  const allForks = hasWrites ? [...forks, fork] : forks.toSpliced(-1, 0, fork)
  const addresses = [...members, ...replay.state.members.all()]
    .filter((member) => member.nodeId !== nodeId)
    .flatMap((member) => member.addresses.map(withoutPeer))
  const earlier = isRepeated ? (recovery?.formerAddresses ?? []) : []
  await storage.updateIdentity({
    nextRecovery: {
      timeline,
      forks: isRepeated ? forks : allForks.slice(-TIMELINE_FORKS_MAX),
      content: hashContent(state),
      formerAddresses: [...new Set([...earlier, ...addresses])],
    },
  })
  const stage = (staging: SnapshotStaging) => replay.stage(staging, engine, state.appliedIndex)
  await installState(group, state, stage, options)
  return state
}

/** Tables that are not named here stay as they are. */
function toTimeline(
  timeline: string,
  last: StateMachine,
  storage: NodeStorage,
  keepTokens: boolean,
): StateMachine {
  const { nodeId, peerId } = storage.identity!
  const old = decodeReplicatedState(last.encode())
  // A checkpoint replaces only an earlier one.
  const gap = (timelineNumber(timeline) - timelineNumber(timelineOf(old))) * TIMELINE_GAP || 1
  const formerNodes = [...old.removedNodes, ...old.members.map((member) => member.nodeId)]
  const state = StateMachine.decode(
    encodeReplicatedState({
      ...old,
      // Nodes of the previous release would not keep timelines apart.
      clusterVersion: Math.max(old.clusterVersion, TIMELINES_CLUSTER_VERSION),
      timelineId: Buffer.from(timeline, 'hex'),
      appliedIndex: old.appliedIndex + gap,
      // Drivers ignore leaders of lower terms than they have seen.
      appliedTerm: old.appliedTerm + gap,
      // At 1, the leader still has to create the first database.
      nextDatabaseId: old.nextDatabaseId > 1 ? old.nextDatabaseId + gap : 1,
      nextNodeId: old.nextNodeId + gap,
      // With the time of the last write, the new timeline would seem to have run beside the old one.
      timeMs: undefined,
      sessions: [],
      drafts: [],
      // A join token works once, and its use may be among the lost writes.
      tokens: keepTokens ? old.tokens.filter((token) => !isJoinToken(token)) : [],
      members: [],
      removedNodes: formerNodes.filter((id) => id !== nodeId),
    }),
  )
  // The node keeps its id, so that old members reach it and learn of the recovery. Its own log may
  // have removed it.
  setOnlyVoter(state, { ...last.members.get(nodeId), nodeId, peerId, storageId: storage.storageId })
  return state
}
