import { RawNode } from '@quorumlite/raft'
import { PublishedIndex, type SqlClient, type Started } from '@quorumlite/sql'
import {
  MESSAGE_BYTES_MAX,
  PEER_QUEUE_BYTES_MAX,
  QuorumliteError,
  failureToError,
} from '@quorumlite/wire'
import { DiskSpaceMonitor } from '../../monitoring/disk-space-monitor.ts'
import { CommitHistory } from '../apply/commit-history.ts'
import { Checkpointer } from '../checkpoint/checkpointer.ts'
import { LogRetention } from '../checkpoint/log-retention.ts'
import { readState, SharedRoots } from '../checkpoint/shared-roots.ts'
import { LeaseRegistry } from '../leases/lease-registry.ts'
import { ReadyLoop, type LogStorage } from '../raft/ready-loop.ts'
import type { ReplicaContext } from '../raft/replica-context.ts'
import { RollbackRecorder } from '../raft/rollback-recorder.ts'
import { SpareFeeds } from '../raft/spare-feeds.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { ReplicaOptions } from './replica-options.ts'

/**
 * After startup, a node waits this many election timeouts for all voters before a majority may
 * elect a leader. A voter that starts within this time can show that another was rolled back.
 */
const PROBATION_TIMEOUTS = 4

/** The basic components of a replica, on which all others build. */
export interface ReplicaCore {
  readonly sql: SqlClient
  readonly state: StateMachine
  readonly raft: RawNode
  readonly rollbacks: RollbackRecorder
  readonly spareFeeds: SpareFeeds
  readonly leaseRegistry: LeaseRegistry
  readonly loop: ReadyLoop
  readonly published: PublishedIndex
  readonly blank: Started
  readonly diskSpace: DiskSpaceMonitor
  readonly retention: LogRetention
  readonly history: CommitHistory
  readonly checkpointer: Checkpointer
  readonly startMs: number
  /** Corruption fails the node until `isOver` returns true. `Replica.start` sets that function. */
  readonly startup: { isOver: () => boolean }
}

/**
 * Opens the last checkpoint, its databases in the SQL worker, and a Raft node that continues from
 * there.
 */
export async function restoreCore(
  context: ReplicaContext,
  options: ReplicaOptions,
  sql: SqlClient,
): Promise<ReplicaCore> {
  const { nodeId, clock, limits, metrics, onFailure } = context
  const { storage } = options
  const startMs = clock.nowMs()
  // Corruption that is found during the start fails the node, because peers can only help a node
  // that serves requests. From then on, `Repair` handles it.
  const startup = { isOver: () => false }
  sql.on('corruption', ({ failure, isUnreadable }) => {
    if (startup.isOver()) return
    const error = failureToError(failure)
    const hint =
      'Move the data directory aside and let the node rejoin the cluster. If the node has no peers, restore from a backup.'
    onFailure(
      isUnreadable ? new QuorumliteError('STORAGE_DAMAGED', error.message, { hint }) : error,
    )
  })
  sql.on('sqlFailed', ({ failure }) => onFailure(failureToError(failure)))
  sql.on('workerExited', ({ cause }) => onFailure(cause))
  const started = new Promise<Started>((resolve) => sql.on('started', resolve))
  const published = new PublishedIndex(0, () => sql.publishNow())
  sql.on('applied', ({ index }) => published.advance(index))
  const blank = await started
  const state = readState(storage, options.clusterId)
  options.onApplied(state)
  const spareFeeds = new SpareFeeds(clock)
  const leaseRegistry = new LeaseRegistry(clock)
  const raft = createRaftNode(context, options, state, spareFeeds, leaseRegistry)
  const rollbacks = new RollbackRecorder(raft, options.rollbackStore, clock)
  const log: LogStorage = {
    initialState: () => storage.initialState(),
    append: (write) => rollbacks.beforeLogWrite(() => storage.append(write)),
  }
  const loop = new ReadyLoop(raft, log, clock, metrics, onFailure)
  const { readFreeBytes } = options
  const onChange = (): void => loop.wake()
  const diskSpace = new DiskSpaceMonitor({ clock, readFreeBytes, limits, onChange })
  const retention = new LogRetention(storage, raft, clock, limits, diskSpace)
  const checkpointer = new Checkpointer({
    nodeId,
    storage,
    sql,
    state,
    retention,
    roots: new SharedRoots(storage, sql, clock),
    diskSpace,
    clock,
    limits,
    metrics,
    // Unlike `context.onEvent`, this listener is also called during the teardown. A stop waits for
    // the running checkpoint, whose end is still reported.
    onEvent: options.onEvent,
    onFailure,
  })
  await checkpointer.openDatabases(state)
  sql.send({ kind: 'markApplied', index: state.appliedIndex })
  return {
    state,
    raft,
    rollbacks,
    spareFeeds,
    leaseRegistry,
    loop,
    published,
    blank,
    diskSpace,
    retention,
    history: new CommitHistory(state, storage, clock),
    checkpointer,
    sql,
    startMs,
    startup,
  }
}

/** From this cluster version on, all members know the Raft message `termCheck`. */
const DIRECT_READS_VERSION = 7

function createRaftNode(
  { nodeId, random, timing, limits }: ReplicaContext,
  { storage, rollbackStore, isNewMember }: ReplicaOptions,
  state: StateMachine,
  spareFeeds: SpareFeeds,
  leaseRegistry: LeaseRegistry,
): RawNode {
  const electionTicks = Math.round(timing.electionTimeoutMs / timing.tickMs)
  return new RawNode({
    id: nodeId,
    storage,
    random: () => random.next(),
    applied: state.appliedIndex,
    isSpare: (id) => state.members.get(id)?.spare === true && !spareFeeds.has(id),
    holdsLease: (id) => leaseRegistry.has(id),
    mayEarlierLeasesLast: () => leaseRegistry.guardMs > 0,
    hasDirectReads: () => state.clusterVersion >= DIRECT_READS_VERSION,
    electionTicks,
    rollbackState: rollbackStore.read(),
    probationTicks: isNewMember ? 0 : PROBATION_TIMEOUTS * electionTicks,
    heartbeatTicks: Math.max(1, Math.round(timing.heartbeatMs / timing.tickMs)),
    maxUncommittedBytes: limits.uncommittedBytesMax,
    deferCommits: true,
    maxBytesPerMessage: MESSAGE_BYTES_MAX,
    // Entries in flight have to fit into the peer's outbox. Otherwise a peer that catches up would
    // lose them repeatedly.
    maxInflightBytes: PEER_QUEUE_BYTES_MAX / 2,
  })
}
