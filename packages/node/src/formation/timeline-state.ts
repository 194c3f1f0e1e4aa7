import { createHash } from 'node:crypto'
import type { NodeIdentity, NodeStorage } from '@quorumlite/storage'
import {
  decodeReplicatedState,
  timelineOf,
  type TimelineStage,
  type TimelineState,
} from '@quorumlite/wire'
import { FIRST_GROUP, TIMELINE_GAP, type Replica } from '../replica/replica.ts'
import type { StateMachine } from '../replica/state-machine/state-machine.ts'

/** Whether the node has not served since a recovery or a restore. As the only voter, it votes for itself before it does. */
export function awaitsFirstStart(storage: NodeStorage): boolean {
  const group = storage.group(FIRST_GROUP)
  const { checkpoint } = group
  if (!checkpoint || checkpoint.index < TIMELINE_GAP) return false
  return (
    checkpoint.confState.voters.every((nodeId) => nodeId === storage.identity?.nodeId) &&
    group.lastIndex() === checkpoint.index &&
    group.initialState().hardState.vote === 0
  )
}

/**
 * A recovery takes effect with its checkpoint, in order to be atomic. Until the next start the
 * stored identity is that of the old timeline; this function returns the new one.
 */
export function currentIdentity(storage: NodeStorage): NodeIdentity | undefined {
  const { identity } = storage
  const { checkpoint } = storage.group(FIRST_GROUP)
  if (!identity || !checkpoint || checkpoint.term < TIMELINE_GAP) return identity
  const state = decodeReplicatedState(checkpoint.state)
  const timeline = timelineOf(state)
  if (timeline === identity.timeline) return identity
  const recovery = identity.nextRecovery?.timeline === timeline ? identity.nextRecovery : undefined
  return {
    ...identity,
    timeline,
    members: state.members,
    // A founder that starts only now has to join, instead of writing the first checkpoint of the
    // old timeline.
    founders: [],
    forks: recovery?.forks,
    recovery,
    nextRecovery: undefined,
    end: undefined,
    rivals: undefined,
  }
}

/** Makes `currentIdentity` the stored one. */
export async function adoptTimeline(storage: NodeStorage): Promise<void> {
  const identity = currentIdentity(storage)
  if (identity && identity !== storage.identity) await storage.writeIdentity(identity)
}

/** Changes with every write of a client, and with no other entry. */
export function hashContent({ databases, access }: StateMachine): string {
  const { principals, tokens } = access.encode()
  const catalog = databases.encode().map(({ id, sequence, pagesMax }) => [id, sequence, pagesMax])
  const tokenIds = tokens.map(({ id }) => id)
  const content = [databases.nextId, databases.pagesMax, catalog, principals, tokenIds]
  return createHash('sha256').update(JSON.stringify(content)).digest('hex')
}

/** Whether this node was recovered, no other has joined it, and it has accepted no write. */
export function isUnused({ timeline, recovery }: NodeIdentity, state: StateMachine): boolean {
  if (!recovery || recovery.timeline !== timeline || state.members.all().length > 1) return false
  return hashContent(state) === recovery.content
}

/** `replica` is undefined while the member is starting. */
export function describeTimeline(storage: NodeStorage, replica?: Replica): TimelineState {
  const group = storage.group(FIRST_GROUP)
  const index = group.lastIndex()
  return {
    stage: replica ? stageOf(storage.identity!, replica) : 'starting',
    hasLeader: replica !== undefined && replica.raft.leader !== 0,
    term: group.term(index),
    index,
  }
}

function stageOf(identity: NodeIdentity, { state, members, writes }: Replica): TimelineStage {
  // Only a leader that accepts writes has applied all earlier ones.
  if (isUnused(identity, state)) return writes.term > 0 ? 'unused' : 'starting'
  return members.all().length === 1 ? 'alone' : 'shared'
}
