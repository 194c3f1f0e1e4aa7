import type { ReplicaContext, Collaborators } from '../raft/replica-context.ts'
import { type ConfChangeProposerOptions, ConfChangeProposer } from './conf-change-proposer.ts'
import { Decommission } from './decommission.ts'
import { type MemberObserverOptions, MemberObserver } from './member-observer.ts'
import { type MembershipChangesOptions, MembershipChanges } from './membership-changes.ts'
import { MembershipReconciler } from './membership-reconciler.ts'
import { type SpareModeOptions, SpareMode } from './spare-mode.ts'

/** Changes the members and their roles on the leader, and follows this node's own role. */
export interface Membership {
  readonly changes: MembershipChanges
  readonly spare: SpareMode
  readonly decommission: Decommission
  tick(): void
}

type Options = ConfChangeProposerOptions &
  MemberObserverOptions &
  MembershipChangesOptions &
  SpareModeOptions

export function createMembership(
  { nodeId, clock, timing, limits, onFailure }: ReplicaContext,
  others: Collaborators<Options, 'observer' | 'proposer'>,
): Membership {
  const { raft, state, network, messages, published, adminQueue, peers, size } = others
  const observer = new MemberObserver({ raft, state, network, messages, clock, timing, peers })
  const proposer = new ConfChangeProposer({
    raft,
    state,
    adminQueue,
    network,
    messages,
    published,
    proposals: others.proposals,
    loop: others.loop,
    clock,
    limits,
  })
  const changes = new MembershipChanges({
    raft,
    state,
    adminQueue,
    proposer,
    observer,
    network,
    writes: others.writes,
    timing,
    size,
    transferLeadership: others.transferLeadership,
  })
  const reconciler = new MembershipReconciler({ state, observer, changes, size, timing, limits })
  const decommission = new Decommission(nodeId, state, network, clock, onFailure)
  const spare = new SpareMode({
    raft,
    state,
    network,
    published,
    messages,
    readIndexes: others.readIndexes,
    clock,
    knownMembers: others.knownMembers,
    onMembersChanged: others.onMembersChanged,
  })
  const tick = (): void => {
    decommission.tick()
    reconciler.tick()
    spare.tick()
  }
  return { changes, spare, decommission, tick }
}
