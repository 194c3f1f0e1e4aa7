// Builds the components of a replica on top of its core. Every object is complete when its
// constructor returns, and uses only those that are built before it. open-replica.ts starts and
// stops them.

import { ReplicaReader } from '@quorumlite/sql'
import type { DiskSpaceMonitor } from '../../monitoring/disk-space-monitor.ts'
import type { StallDetector } from '../../monitoring/stall-detector.ts'
import { Applier } from '../apply/applier.ts'
import { ApplyQueue } from '../apply/apply-queue.ts'
import { PageApplier } from '../apply/page-applier.ts'
import { DatabaseAvailability } from '../checkpoint/database-availability.ts'
import { createIntegrity, type Integrity } from '../integrity/create-integrity.ts'
import { createLeadership, type Leadership } from '../leadership/create-leadership.ts'
import type { ReadLeases } from '../leases/read-leases.ts'
import { AdminQueue } from '../membership/admin-queue.ts'
import { ClusterUpgrade } from '../membership/cluster-upgrade.ts'
import { createMembership, type Membership } from '../membership/create-membership.ts'
import { HistoryCheck } from '../raft/history-check.ts'
import { RaftMessageReceiver } from '../raft/message-receiver.ts'
import { Proposals } from '../raft/proposals.ts'
import type { ReplicaContext } from '../raft/replica-context.ts'
import { ReadIndexBatcher } from '../reads/read-index-batcher.ts'
import { ReplicaHealth } from '../replica-health.ts'
import { ChangeReporter } from '../reporting/change-reporter.ts'
import { SnapshotExchange } from '../snapshot/snapshot-exchange.ts'
import { SnapshotReceiver } from '../snapshot/snapshot-receiver.ts'
import type { WriteService } from '../writes/write-service.ts'
import { WriterEpochs } from '../writes/writer-epochs.ts'
import { createWrites } from '../writes/create-writes.ts'
import { createReadLeases } from './create-read-leases.ts'
import { createStallDetector } from './create-stall-detector.ts'
import type { ReplicaCore } from './replica-core.ts'
import type { ReplicaOptions } from './replica-options.ts'
import { createStatistics } from './create-statistics.ts'
import type { StatementStatistics } from '../../monitoring/statement-statistics.ts'

export interface ReplicaComponents {
  readonly requests: RequestComponents
  readonly cluster: ClusterComponents
  readonly pages: PageComponents
}

interface RequestComponents {
  readonly databases: DatabaseAvailability
  readonly diskSpace: DiskSpaceMonitor
  readonly proposals: Proposals
  readonly epochs: WriterEpochs
  readonly writes: WriteService
  readonly readIndexes: ReadIndexBatcher
  readonly leases: ReadLeases
  readonly reader: ReplicaReader
  readonly statistics: StatementStatistics
  readonly messages: RaftMessageReceiver
  readonly stalls: StallDetector
}

interface ClusterComponents {
  readonly leadership: Leadership
  readonly membership: Membership
  readonly upgrade: ClusterUpgrade
  readonly health: ReplicaHealth
  readonly reporter: ChangeReporter
}

interface PageComponents extends Integrity {
  readonly applier: Applier
  readonly snapshots: SnapshotExchange
}

export function buildComponents(
  context: ReplicaContext,
  options: ReplicaOptions,
  core: ReplicaCore,
): ReplicaComponents {
  const requests = buildRequests(context, options, core)
  const cluster = buildCluster(context, options, core, requests)
  const pages = buildPages(context, options, core, requests, cluster)
  return { requests, cluster, pages }
}

/** Builds the components that handle writes, reads and the Raft messages of peers. */
function buildRequests(
  context: ReplicaContext,
  options: ReplicaOptions,
  core: ReplicaCore,
): RequestComponents {
  const { network, disk, storage, openReader, isTakeover, writeRefusal, clearConflict } = options
  const { raft, state, sql, loop, published, checkpointer, diskSpace, blank } = core
  const { clock, random, timing, onFailure } = context
  const wake = (): void => loop.wake()
  const databases = new DatabaseAvailability(checkpointer)
  const proposals = new Proposals(raft, wake)
  const epochs = new WriterEpochs()
  const writes = createWrites(context, {
    raft,
    state,
    sql,
    published,
    proposals,
    epochs,
    diskSpace,
    network,
    checkpointer,
    blank,
    writeRefusal,
    wake,
  })
  // A context identifies a read index request. The first one is random, because the answer to a
  // request of an earlier run of this node may still arrive.
  const firstContext = Math.floor(random.next() * 2 ** 51)
  const readIndexes = new ReadIndexBatcher(raft, clock, firstContext, timing.electionTimeoutMs)
  const { statistics, statements } = createStatistics(context, core)
  const reader = new ReplicaReader({
    sql,
    openReader,
    limits: context.limits,
    clock,
    statements,
    onFailure,
  })
  const stalls = createStallDetector(context, core, { disk, storage }, databases)
  const leases = createReadLeases(context, options, core, { readIndexes, stalls, databases })
  const storeConflict = async (nodeId: number): Promise<void> => {
    const member = state.members.get(nodeId)
    if (member) await options.storeConflict(member)
  }
  const messages = new RaftMessageReceiver({
    raft,
    history: new HistoryCheck({ raft, state, network, storeConflict, clearConflict, onFailure }),
    loop,
    leases,
    network,
    clock,
    isTakeover,
    onFailure,
  })
  return {
    databases,
    diskSpace,
    proposals,
    epochs,
    writes,
    readIndexes,
    leases,
    reader,
    statistics,
    messages,
    stalls,
  }
}

/** Builds the components that manage leadership and members, and that report their changes. */
function buildCluster(
  context: ReplicaContext,
  { network, peers, size, knownMembers, onMembersChanged, onHealth, writeRefusal }: ReplicaOptions,
  { raft, state, loop, published }: ReplicaCore,
  { databases, diskSpace, proposals, writes, readIndexes, messages, stalls }: RequestComponents,
): ClusterComponents {
  const { clock, limits, metrics, onEvent, onFailure } = context
  const adminQueue = new AdminQueue(clock, onFailure)
  const leadership = createLeadership(context, {
    raft,
    state,
    loop,
    network,
    messages,
    writes,
    databases,
    diskSpace,
    stalls,
    adminQueue,
  })
  const membership = createMembership(context, {
    raft,
    state,
    loop,
    network,
    messages,
    published,
    proposals,
    writes,
    readIndexes,
    adminQueue,
    peers,
    size,
    knownMembers,
    onMembersChanged,
    transferLeadership: () => leadership.transfers.transfer(0),
  })
  const upgrade = new ClusterUpgrade({
    raft,
    state,
    network,
    writes,
    adminQueue,
    clock,
    limits,
    onEvent,
  })
  const health = new ReplicaHealth({
    raft,
    state,
    spare: membership.spare,
    messages,
    network,
    readIndexes,
    published,
    databases,
    clock,
    stalls,
    writeRefusal,
    wake: () => loop.wake(),
    onHealth,
  })
  const reporter = new ChangeReporter({
    raft,
    state,
    network,
    diskSpace,
    health,
    clock,
    tickMs: context.timing.tickMs,
    metrics,
    onEvent,
  })
  return { leadership, membership, upgrade, health, reporter }
}

/** Builds the components that change this node's pages: by entries, repairs and snapshots. */
function buildPages(
  context: ReplicaContext,
  { storage, network, compression, scrubPosition, onApplied, onMembersChanged }: ReplicaOptions,
  { raft, state, sql, loop, published, retention, history, checkpointer }: ReplicaCore,
  { databases, proposals, epochs, writes, readIndexes, messages }: RequestComponents,
  { leadership, membership, reporter }: ClusterComponents,
): PageComponents {
  const { clock, limits, onEvent, onFailure } = context
  const onStateChanged = (membersChanged: boolean): void => {
    onApplied(state)
    if (membersChanged) onMembersChanged(membership.spare.view)
  }
  const queue = new ApplyQueue(sql, storage, limits)
  const applier = new Applier({
    raft,
    state,
    queue,
    epochs,
    history,
    pages: new PageApplier({ state, sql, queue, proposals, epochs }),
    leader: leadership.activation,
    checkpointer,
    onStateChanged,
    onFailure,
  })
  const receiver = new SnapshotReceiver({
    history: messages.history,
    raft,
    loop,
    state,
    storage,
    network,
    clock,
    compression,
  })
  const { repair, scrubber } = createIntegrity(context, {
    raft,
    state,
    sql,
    storage,
    published,
    checkpointer,
    databases,
    queue,
    writes,
    readIndexes,
    network,
    peerPages: receiver,
    position: scrubPosition,
    leader: leadership.activation,
    stepDown: leadership.stepDown,
  })
  const snapshots = new SnapshotExchange({
    raft,
    state,
    storage,
    loop,
    network,
    checkpointer,
    retention,
    databases,
    queue,
    applier,
    receiver,
    repair,
    compression,
    clock,
    limits,
    onEvent,
    onStateRestored: () => {
      reporter.onSnapshot()
      onStateChanged(true)
    },
  })
  return { applier, repair, scrubber, snapshots }
}
