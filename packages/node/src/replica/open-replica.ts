import { RawNode, type RaftStorage } from '@quorumlite/raft'
import type { Clock, Port, Random } from '@quorumlite/runtime'
import {
  PointReads,
  PublishedIndex,
  SqlClient,
  type OpenReader,
  type SqlCommand,
  type SqlReport,
  type Started,
} from '@quorumlite/sql'
import type { GroupStorage } from '@quorumlite/storage'
import {
  MESSAGE_BYTES_MAX,
  PEER_QUEUE_BYTES_MAX,
  encodeRaftFrames,
  failureToError,
} from '@quorumlite/wire'
import type { NodeEventListener } from '../api/events.ts'
import type { NodeLimits } from '../api/limits.ts'
import type { NodeHealth } from '../api/node.ts'
import type { RaftTiming } from '../api/options.ts'
import { DiskSpaceMonitor, type ReadFreeBytes } from '../monitoring/disk-space-monitor.ts'
import { MemoryMonitor, type ProcessMemory } from '../monitoring/memory-monitor.ts'
import { Applier } from './apply/applier.ts'
import { ApplyQueue } from './apply/apply-queue.ts'
import { MemoryAdmission } from './apply/memory-admission.ts'
import { PageApplier } from './apply/page-applier.ts'
import { Checkpointer } from './checkpoint/checkpointer.ts'
import { DatabaseAvailability } from './checkpoint/database-availability.ts'
import type { OnRestoreProgress } from './checkpoint/database-restore.ts'
import { EvictedDatabaseLoader } from './checkpoint/evicted-database-loader.ts'
import { LogRetention } from './checkpoint/log-retention.ts'
import { Recovery } from './checkpoint/recovery.ts'
import { DatabaseRebuild } from './integrity/database-rebuild.ts'
import { Repair } from './integrity/repair.ts'
import { Scrubber } from './integrity/scrubber.ts'
import { HeartbeatMonitor } from './leadership/heartbeat-monitor.ts'
import { LeaderActivation } from './leadership/leader-activation.ts'
import { LeaderFailureDetector } from './leadership/leader-failure-detector.ts'
import { LeaderWaiters } from './leadership/leader-waiters.ts'
import { LeadershipTransfer } from './leadership/leadership-transfer.ts'
import { StepDown } from './leadership/step-down.ts'
import { AdminQueue } from './membership/admin-queue.ts'
import { Decommission } from './membership/decommission.ts'
import { MembershipChanges } from './membership/membership-changes.ts'
import { MembershipReconciler } from './membership/membership-reconciler.ts'
import { RaftMessageReceiver } from './raft/message-receiver.ts'
import type { PeerNetwork } from './raft/peer-network.ts'
import { Proposals } from './raft/proposals.ts'
import { ReadyLoop } from './raft/ready-loop.ts'
import { ReadConsistency } from './reads/read-consistency.ts'
import { ReadIndexBatcher } from './reads/read-index-batcher.ts'
import { ReplicaHealth } from './replica-health.ts'
import { describeStatus } from './replica-status.ts'
import { FIRST_GROUP, FOUNDING_TERM, type Replica } from './replica.ts'
import { Shutdown } from './shutdown.ts'
import type { Compression } from './snapshot/compression.ts'
import { SnapshotExchange } from './snapshot/snapshot-exchange.ts'
import { SnapshotReceiver } from './snapshot/snapshot-receiver.ts'
import type { StateMachine } from './state-machine/state-machine.ts'
import { CommitProposer } from './writes/commit-proposer.ts'
import { PendingWrites } from './writes/pending-writes.ts'
import { WriteAdmission } from './writes/write-admission.ts'
import { WriteService } from './writes/write-service.ts'
import { WriterEpochs } from './writes/writer-epochs.ts'

export interface ReplicaOptions {
  readonly nodeId: number
  readonly clusterId: Uint8Array
  readonly storage: GroupStorage
  readonly sqlPort: Port<SqlCommand, SqlReport>
  /** Connected by `openReplica`, once this node has recovered its state. */
  readonly network: PeerNetwork
  readonly clock: Clock
  readonly random: Random
  readonly compression: Compression
  readonly timing: RaftTiming
  readonly limits: NodeLimits
  /** Entries and size of the list in the options of this node. */
  readonly peers: readonly string[]
  readonly size: number
  /** Undefined if this thread shares no memory with the SQL worker. */
  readonly openReader: OpenReader | undefined
  readonly readFreeBytes: ReadFreeBytes | undefined
  readonly readProcessMemory: (() => ProcessMemory) | undefined
  /** The error with which a write to disk failed, also if nothing waits for that write. */
  readonly storageFailure: () => Error | undefined
  readonly onProgress: OnRestoreProgress | undefined
  /** Entries were applied, or a snapshot was installed. Called before any of it is published. */
  readonly onApplied: (state: StateMachine) => void
  readonly onMembersChanged: (state: StateMachine) => void
  readonly onEvent: NodeEventListener
  readonly onHealth: (health: NodeHealth) => void
  /** The replica has failed and is closed. Called at most once. */
  readonly onFailure: (cause: Error) => void
}

/**
 * Opens one Raft group on this node: restores the last checkpoint, replays the log and connects the peers. `Replica.start` has to be
 * called afterwards. Every object is complete when its constructor returns, and uses only those that are built before it.
 * @throws the cause if the state on disk cannot be restored
 */
export async function openReplica(options: ReplicaOptions): Promise<Replica> {
  const sql = new SqlClient(options.sqlPort)
  const shutdown = new Shutdown(sql, options.onFailure)
  try {
    return await Promise.race([shutdown.failed, open(options, sql, shutdown)])
  } catch (cause) {
    await shutdown.stop()
    throw cause
  }
}

async function open(options: ReplicaOptions, sql: SqlClient, shutdown: Shutdown): Promise<Replica> {
  const restored = await restoreCheckpoint(options, sql, shutdown)
  const components = createComponents(restored)
  await replayLog(components)
  await connectPeers(components)
  await components.diskSpace.start()
  return createReplica(components)
}

/** Loads the last checkpoint, with its pages into the SQL worker, and a Raft node that continues from there. */
async function restoreCheckpoint(options: ReplicaOptions, sql: SqlClient, shutdown: Shutdown) {
  const { storage, clock, limits } = options
  const onFailure = shutdown.fail
  const startMs = clock.nowMs()
  // Peers can only help a node that serves requests: `Repair` handles corruption from then on.
  const serving = { hasBegun: false }
  sql.on('corruption', ({ failure }) => {
    if (!serving.hasBegun) onFailure(failureToError(failure))
  })
  sql.on('sqlFailed', ({ failure }) => onFailure(failureToError(failure)))
  sql.on('workerExited', ({ cause }) => onFailure(cause))
  const started = new Promise<Started>((resolve) => sql.on('started', resolve))
  const published = new PublishedIndex(0)
  sql.on('applied', ({ index }) => published.advance(index))
  const loader = new EvictedDatabaseLoader(storage, sql, onFailure)
  const blank = await started
  const recovery = new Recovery(storage, sql)
  const state = recovery.readState(options.clusterId)
  const unfinished = await recovery.loadPages(state, options.onProgress)
  options.onApplied(state)
  sql.send({ kind: 'markApplied', index: state.appliedIndex })
  const raft = createRaftNode(options, recovery.log, state.appliedIndex)
  const loop = new ReadyLoop(raft, storage, clock, onFailure)
  const retention = new LogRetention(storage, raft, clock, limits)
  const core = { ...options, group: FIRST_GROUP, sql, state, raft, loop, published, onFailure }
  const checkpointer = new Checkpointer({ ...core, retention })
  await checkpointer.adopt(unfinished)
  const databases = new DatabaseAvailability(checkpointer)
  const restored = { loader, blank, recovery, retention, checkpointer, databases }
  return { ...core, ...restored, options, shutdown, serving, startMs }
}
type Restored = Awaited<ReturnType<typeof restoreCheckpoint>>

function createComponents(restored: Restored) {
  const { nodeId, options, network, sql, state, raft, loop, storage } = restored
  const { clock, random, limits, databases, shutdown, onFailure } = restored
  const wake = (): void => loop.wake()

  // Writes, and the confirmation of reads.
  const diskSpace = new DiskSpaceMonitor({ ...options, onChange: wake })
  const proposals = new Proposals(raft, wake)
  const epochs = new WriterEpochs()
  const pending = new PendingWrites(state)
  const admission = new WriteAdmission(state, pending, diskSpace, limits)
  const commits = new CommitProposer({ ...restored, pending, epochs, proposals, wake })
  const writes = new WriteService({ ...restored, pending, epochs, admission, commits })
  // Contexts must not repeat those of an earlier run of this node, which may still be answered.
  const firstContext = Math.floor(random.next() * 2 ** 51)
  const { timing } = options
  const { electionTimeoutMs, tickMs } = timing
  const readIndexes = new ReadIndexBatcher(raft, clock, firstContext, electionTimeoutMs)
  const points = new PointReads(restored)
  const messages = new RaftMessageReceiver(restored)

  // Members and leadership.
  const admin = { ...restored, queue: new AdminQueue(clock), writes }
  const membership = new MembershipChanges({ ...admin, proposals })
  const reconciler = new MembershipReconciler({
    raft,
    state,
    network,
    membership,
    clock,
    electionTimeoutMs,
    peers: options.peers,
    size: options.size,
    joinExpiryMs: limits.joinExpiryMs,
  })
  const leadership = new LeadershipTransfer(admin)
  const leader = new LeaderActivation(raft, state, writes, databases)
  const leading = { writes, leadership, diskSpace, electionTimeoutMs, tickMs }
  const stepDown = new StepDown({ ...restored, ...leading })
  const detector = new LeaderFailureDetector(raft, clock, random, loop)
  const heartbeats = new HeartbeatMonitor({ raft, messages, detector, clock, timing })
  const leaderWaiters = new LeaderWaiters(raft, clock)
  const decommission = new Decommission(nodeId, state, network, clock, onFailure)
  const { published, onHealth } = restored
  const health = new ReplicaHealth({
    raft,
    state,
    network,
    readIndexes,
    published,
    databases,
    wake,
    onHealth,
  })
  const onMembersChanged = (): void => {
    network.setMembers(state.members)
    options.onMembersChanged(state)
  }

  // Committed entries, and their pages.
  const queue = new ApplyQueue(sql, storage, limits)
  const pages = new PageApplier({ state, sql, queue, proposals, epochs })
  const memory = new MemoryAdmission(state, epochs, sql, storage, limits)
  const onApplied = (membersChanged: boolean): void => {
    options.onApplied(state)
    if (membersChanged) onMembersChanged()
  }
  const applier = new Applier({ ...restored, queue, pages, memory, leader, onApplied })

  // Pages from and for other nodes.
  const onEvent: NodeEventListener = (event) => {
    if (!shutdown.hasBegun) options.onEvent(event)
  }
  const receiver = new SnapshotReceiver(restored)
  const paging = { ...restored, queue, receiver, peerPages: receiver, onEvent }
  const rebuild = new DatabaseRebuild(paging)
  const repair = new Repair({ ...paging, writes, readIndexes, rebuild, leader, stepDown })
  const scrubber = new Scrubber({ ...paging, repair })
  const onStateRestored = (): void => onApplied(true)
  const snapshots = new SnapshotExchange({ ...paging, applier, repair, onStateRestored })

  for (const component of [loop, diskSpace, detector, scrubber, repair]) {
    shutdown.add(() => component.stop())
  }
  shutdown.add((reason) => readIndexes.failAll(reason))
  shutdown.add(() => points.close())
  shutdown.add(() => restored.checkpointer.idle())
  const writing = { proposals, writes, readIndexes, points, messages, diskSpace }
  const members = {
    membership,
    reconciler,
    health,
    leadership,
    leader,
    stepDown,
    detector,
    heartbeats,
    leaderWaiters,
    decommission,
  }
  const applying = { applier, repair, scrubber, snapshots, onMembersChanged }
  return { ...restored, ...writing, ...members, ...applying, wake }
}
type Components = ReturnType<typeof createComponents>

/** Starts the Ready loop. Resolves when the databases are consistent and published. */
async function replayLog(components: Components): Promise<void> {
  const { sql, state, published, recovery, loop, wake, group, network } = components
  const { proposals, writes, readIndexes, leader, leaderWaiters, applier, snapshots } = components
  sql.on('batchEnd', wake)
  loop.start({
    propose: () => {
      leader.endIfLost()
      proposals.flush()
      readIndexes.flush()
    },
    expectsEntries: () => writes.isBusy,
    onSoftState: () => {
      leader.endIfLost()
      leaderWaiters.refresh()
      components.health.refresh()
    },
    send: (to, messages) => {
      for (const frame of encodeRaftFrames({ group, messages })) network.send(to, frame)
    },
    sendSnapshot: (message) => snapshots.send(message),
    apply: (entries) => applier.apply(entries),
    whenApplied: (acknowledge) => applier.whenApplied(acknowledge),
    onReadStates: (states) => {
      if (readIndexes.onReadStates(states)) wake()
    },
    onDroppedReads: (contexts) => readIndexes.onDroppedReads(contexts),
    install: (snapshot, hardState) => {
      applier.clear()
      return snapshots.install(snapshot, hardState)
    },
  })
  recovery.checkFinished(state)
  await recovery.finished
  // If the SQL worker finds corruption instead, the node fails.
  await whenPublished(published, state.appliedIndex)
}

async function connectPeers(components: Components): Promise<void> {
  const { network, raft, shutdown, messages, snapshots, detector, decommission } = components
  components.onMembersChanged()
  await network.connect({
    onFrame: (peer, frame) => {
      if (!shutdown.hasBegun) messages.onFrame(peer, frame)
    },
    onConnected: () => {
      // A new cluster need not wait for an election timeout. Only one founder campaigns, so that the votes are not split.
      if (raft.term !== FOUNDING_TERM || components.state.confState.voters[0] !== raft.id) return
      raft.campaign()
      components.wake()
    },
    onDisconnected: (peer) => {
      raft.reportUnreachable(peer)
      snapshots.onDisconnected(peer)
    },
    onProcessGone: (peer) => detector.suspect(peer),
    onRefused: (peer, error) => {
      if (error.code === 'REMOVED') decommission.onRefused(peer)
      else if (error.code === 'STORAGE_ID_MISMATCH') shutdown.fail(error)
    },
  })
}

function createReplica(components: Components): Replica {
  const { options, clock, sql, shutdown, messages, snapshots, databases, checkpointer } = components
  const memory = new MemoryMonitor(sql, clock, options.readProcessMemory)
  const reads = new ReadConsistency({
    ...components,
    stalenessMs: () => messages.stalenessMs,
    outOfService: () => databases.corruption,
    whenLoaded: (run) => snapshots.whenLoaded(run),
  })
  const sources = { ...components, memory }
  return {
    ...components,
    reads,
    memory,
    get outOfService() {
      return databases.corruption
    },
    status: ({ withoutDatabases = false } = {}) => describeStatus(sources, withoutDatabases),
    start: () => Promise.race([shutdown.failed, start(components)]),
    checkpoint: () => checkpointer.checkpoint(),
    beforeClose: (close) => shutdown.add(close),
    stop: () => shutdown.stop(),
  }
}

async function start(components: Components): Promise<void> {
  const { nodeId, raft, state, published, serving, repair, scrubber, shutdown } = components
  serving.hasBegun = true
  repair.start()
  scrubber.start()
  tick(components)
  const { voters } = state.confState
  // No other node can win an election.
  if (voters.length === 1 && voters.includes(nodeId)) raft.campaign()
  await whenPublished(published, raft.commit)
  // A removed node runs only until the others know of the removal. `Decommission` ends it.
  if (state.members.isRemoved(nodeId)) await shutdown.failed
}

/** Runs periodic work, now and at each interval. If the process was paused, there is one tick afterwards, not many. */
function tick(components: Components): void {
  const { options, clock, raft, checkpointer, stepDown, decommission, shutdown } = components
  if (shutdown.hasBegun) return
  const failure = options.storageFailure()
  if (failure) return shutdown.fail(failure)
  clock.setTimer(options.timing.tickMs, () => tick(components))
  raft.tick()
  components.heartbeats.tick()
  checkpointer.tick()
  stepDown.tick()
  decommission.tick()
  components.reconciler.tick()
  components.health.refresh()
  components.readIndexes.expire()
  components.published.expire(clock.nowMs())
  components.wake()
}

function createRaftNode(
  { nodeId, random, timing, limits }: ReplicaOptions,
  storage: RaftStorage,
  applied: number,
): RawNode {
  return new RawNode({
    id: nodeId,
    storage,
    random: () => random.next(),
    applied,
    electionTicks: Math.round(timing.electionTimeoutMs / timing.tickMs),
    heartbeatTicks: Math.max(1, Math.round(timing.heartbeatMs / timing.tickMs)),
    maxUncommittedBytes: limits.uncommittedBytesMax,
    deferCommits: true,
    maxBytesPerMessage: MESSAGE_BYTES_MAX,
    // Entries in flight have to fit into the peer's outbox. Otherwise a peer that catches up would lose them repeatedly.
    maxInflightBytes: PEER_QUEUE_BYTES_MAX / 2,
  })
}

function whenPublished(published: PublishedIndex, index: number): Promise<void> {
  return new Promise((resolve) => published.whenPublished(index, resolve))
}
