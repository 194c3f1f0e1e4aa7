import type { NodeStorage } from '@quorumlite/storage'
import {
  QuorumliteError,
  roleOf,
  timelineNumber,
  timelineOf,
  type Role,
  type TokenDescription,
} from '@quorumlite/wire'
import { currentIdentity, isUnused } from '../formation/timeline-state.ts'
import { FIRST_GROUP } from '../replica/replica.ts'
import { isJoinToken } from '../replica/state-machine/access-table.ts'
import { LogReplay } from '../lifecycle/log-replay.ts'

/** The data directory of a stopped member. */
export interface Survivor {
  readonly dataDir: string
  readonly nodeId: number
  readonly name: string
  /** A spare has only the writes from before it became one. */
  readonly role: Role
  /** Hexadecimal. */
  readonly clusterId: string
  readonly timelineId: string
  /** 1 before the first recovery. */
  readonly timeline: number
  /** It was recovered, and has had no write and no other member since. */
  readonly isUnused: boolean
  /**
   * Of the last log entry; with `isUnused`, of the last one before the recovery. The best log has
   * the highest term, and among those the highest index.
   */
  readonly term: number
  readonly index: number
  /** Entries up to here are known to be committed. Later ones may have been acknowledged too, and are kept. */
  readonly commitIndex: number
  readonly databases: number
  /** At the end of its log. */
  readonly voters: readonly { readonly nodeId: number; readonly name: string }[]
  /** Of clients, at the end of its log. Some may have been revoked later. */
  readonly tokens: readonly TokenDescription[]
  /** Why the node does not serve any more: its removal, or another timeline. */
  readonly end?: string
}

export interface RecoveryPlan {
  /** The best log first. Directories without the data of a cluster are not listed. */
  readonly survivors: readonly [Survivor, ...Survivor[]]
  /** Voters according to the best log whose directories were not given. Writes that only they have will be missing. */
  readonly absentVoters: Survivor['voters']
  /** The survivors are a majority of these voters: if they are started, they continue without a recovery. */
  readonly hasMajority: boolean
}

/** Undefined if the node has not received the state of a cluster. */
export function describeSurvivor(dataDir: string, storage: NodeStorage): Survivor | undefined {
  const group = storage.group(FIRST_GROUP)
  const identity = currentIdentity(storage)
  if (!identity || !group.checkpoint) return undefined
  const { nodeId, clusterId, members, forks, end } = identity
  const { state } = new LogReplay(group)
  // A founder that has received no entry, such as a spare.
  if (state.appliedIndex === 1) return undefined
  // The log of a spare may end before its demotion.
  const isSpare = members.some((each) => each.nodeId === nodeId && each.spare)
  // The new term would make a mistaken recovery the best log.
  const fork = isUnused(identity, state) ? forks?.at(-1) : undefined
  const nameOf = (id: number): string => state.members.get(id)?.name ?? ''
  return {
    dataDir,
    nodeId,
    name: nameOf(nodeId),
    role: isSpare
      ? 'spare'
      : roleOf(state.members.get(nodeId) ?? { nodeId }, state.confState.voters),
    clusterId,
    timelineId: Buffer.from(state.timelineId).toString('hex'),
    timeline: timelineNumber(timelineOf(state)),
    isUnused: fork !== undefined,
    term: fork?.term ?? state.appliedTerm,
    index: fork?.index ?? state.appliedIndex,
    commitIndex: fork?.commitIndex ?? group.initialState().hardState.commit,
    databases: state.databases.size,
    voters: state.confState.voters.map((id) => ({ nodeId: id, name: nameOf(id) })),
    tokens: state.access.list().tokens.filter((token) => !isJoinToken(token)),
    ...(end && { end: end.message }),
  }
}

/**
 * Orders logs as an election does (Raft paper, 5.4.1). Later timelines have higher terms.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if there is no log, or if the logs cannot be compared
 */
export function planRecovery(found: readonly Survivor[]): RecoveryPlan {
  const [best, ...others] = found.toSorted(
    (a, b) => b.term - a.term || b.index - a.index || b.timeline - a.timeline,
  )
  if (!best) {
    throw new QuorumliteError('INVALID_ARGUMENT', 'no directory has the data of a cluster', {
      hint: "Name the directory of a surviving voter or standby. Without one, use 'quorumlite restore'.",
    })
  }
  for (const other of others) assertComparable(best, other)
  const present = found.filter(
    ({ timelineId, role }) => timelineId === best.timelineId && role !== 'spare',
  )
  const absentVoters = best.voters.filter(({ nodeId }) =>
    present.every((survivor) => survivor.nodeId !== nodeId),
  )
  const startable = best.voters.filter(({ nodeId }) =>
    present.some((survivor) => survivor.nodeId === nodeId && !survivor.end),
  )
  const hasMajority = startable.length * 2 > best.voters.length
  return { survivors: [best, ...others], absentVoters, hasMajority }
}

function assertComparable(a: Survivor, b: Survivor): void {
  const both = `${a.dataDir} and ${b.dataDir}`
  if (a.clusterId !== b.clusterId) {
    throw new QuorumliteError('INVALID_ARGUMENT', `${both} belong to different clusters`, {
      hint: 'Name the directories of one cluster.',
    })
  }
  if (a.timeline === b.timeline && a.timelineId !== b.timelineId && !a.isUnused && !b.isUnused) {
    throw new QuorumliteError('INVALID_ARGUMENT', `${both} were recovered separately`, {
      hint: "Choose one of them, and run 'quorumlite recover --rejoin' on the other.",
    })
  }
}
