import type { DiskSpace } from '../../monitoring/disk-space-monitor.ts'
import type { ReplicaContext, Collaborators } from '../raft/replica-context.ts'
import { type CommitProposerOptions, CommitProposer } from './commit-proposer.ts'
import { CommitStages } from './commit-stages.ts'
import { PendingWrites } from './pending-writes.ts'
import { WriteAdmission } from './write-admission.ts'
import { type WriteServiceOptions, WriteService } from './write-service.ts'

type Options = WriteServiceOptions & CommitProposerOptions & { readonly diskSpace: DiskSpace }

/** Builds the path of a write on the leader: admission, execution, proposal and answer. */
export function createWrites(
  { clock, limits, metrics }: Pick<ReplicaContext, 'clock' | 'limits' | 'metrics'>,
  others: Collaborators<Options, 'pending' | 'admission' | 'stages' | 'commits'>,
): WriteService {
  const { raft, state, sql, published, proposals, epochs, diskSpace, blank, wake } = others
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
    blank,
  })
}
