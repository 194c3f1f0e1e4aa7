import { PointReads } from '@quorumlite/sql'
import { DiskSpaceMonitor } from '../../monitoring/disk-space-monitor.ts'
import { RaftMessageReceiver } from '../raft/message-receiver.ts'
import { Proposals } from '../raft/proposals.ts'
import { ReadIndexBatcher } from '../reads/read-index-batcher.ts'
import { CommitProposer } from '../writes/commit-proposer.ts'
import { CommitStages } from '../writes/commit-stages.ts'
import { PendingWrites } from '../writes/pending-writes.ts'
import { WriteAdmission } from '../writes/write-admission.ts'
import { WriteService } from '../writes/write-service.ts'
import { WriterEpochs } from '../writes/writer-epochs.ts'
import type { ReplicaCore } from './replica-core.ts'

/** Writes, and the confirmation of reads. */
export interface RequestComponents {
  readonly diskSpace: DiskSpaceMonitor
  readonly proposals: Proposals
  readonly epochs: WriterEpochs
  readonly writes: WriteService
  readonly readIndexes: ReadIndexBatcher
  readonly points: PointReads
  readonly messages: RaftMessageReceiver
}

export function createRequestComponents(core: ReplicaCore): RequestComponents {
  const { options, state, raft, clock, random, timing, limits, teardown, wake } = core
  const diskSpace = new DiskSpaceMonitor({ ...options, onChange: wake })
  const proposals = new Proposals(raft, wake)
  const epochs = new WriterEpochs()
  const pending = new PendingWrites(state)
  const admission = new WriteAdmission(state, pending, diskSpace, limits)
  const stages = new CommitStages(core.metrics, clock)
  const commits = new CommitProposer({ ...core, pending, stages, epochs, proposals, wake })
  const writes = new WriteService({ ...core, pending, stages, epochs, admission, commits })
  // Contexts must not repeat those of an earlier run of this node, which may still be answered.
  const firstContext = Math.floor(random.next() * 2 ** 51)
  const readIndexes = new ReadIndexBatcher(raft, clock, firstContext, timing.electionTimeoutMs)
  const points = new PointReads(core)
  const messages = new RaftMessageReceiver(core)
  teardown.add(() => diskSpace.stop())
  teardown.add((reason) => readIndexes.failAll(reason))
  teardown.add(() => points.close())
  return { diskSpace, proposals, epochs, writes, readIndexes, points, messages }
}
