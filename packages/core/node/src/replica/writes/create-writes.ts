import type { ReplicaContext, Collaborators } from '../raft/replica-context.ts'
import { type CommitProposerOptions, CommitProposer } from './commit-proposer.ts'
import { CommitStages } from './commit-stages.ts'
import { DirtyPageBudget, type CheckpointCount } from './dirty-page-budget.ts'
import { DraftMembers, type DraftMembersOptions } from './draft-members.ts'
import { DraftProposer } from './draft-proposer.ts'
import { PlacementGate } from './fleet.ts'
import { PendingWrites } from './pending-writes.ts'
import { WriteAdmission } from './write-admission.ts'
import { type WriteServiceOptions, WriteService } from './write-service.ts'

type Options = WriteServiceOptions &
  CommitProposerOptions &
  DraftMembersOptions & { readonly checkpointer: CheckpointCount }

/** Builds the path of a write on the leader: admission, execution, proposal and answer. */
export function createWrites(
  {
    clock,
    limits,
    timing,
    metrics,
    onFailure,
  }: Omit<ReplicaContext, 'nodeId' | 'random' | 'onEvent'>,
  others: Collaborators<
    Options,
    'pending' | 'admission' | 'stages' | 'commits' | 'drafts' | 'gate'
  >,
): WriteService {
  const { raft, state, sql, published, proposals, epochs, diskSpace, network, blank, wake } = others
  const pending = new PendingWrites(state)
  const admission = new WriteAdmission(state, pending, diskSpace, limits)
  const stages = new CommitStages(metrics, clock)
  const commits = new CommitProposer({
    state,
    pending,
    stages,
    epochs,
    proposals,
    sql,
    clock,
    limits,
    wake,
  })
  const members = new DraftMembers({
    raft,
    state,
    network,
    diskSpace,
    clock,
    timing,
    limits,
  })
  const drafts = new DraftProposer({
    state,
    sql,
    published,
    pending,
    epochs,
    commits,
    members,
    dirtyPages: new DirtyPageBudget(sql, others.checkpointer, limits),
    limits,
    blank,
    onFailure,
  })
  return new WriteService({
    raft,
    state,
    sql,
    published,
    epochs,
    pending,
    stages,
    admission,
    commits,
    drafts,
    gate: new PlacementGate({ state, commits, members, pending, clock }),
    clock,
    writeRefusal: others.writeRefusal,
    blank,
    onFailure,
  })
}
