import { type PublishedIndex, SqlClient } from '@quorumlite/sql'
import { encodeRaftFrames } from '@quorumlite/wire'
import type { NodeEventListener } from '../../api/events.ts'
import { MemoryMonitor } from '../../monitoring/memory-monitor.ts'
import type { ReplicaContext } from '../raft/replica-context.ts'
import { ReadConsistency } from '../reads/read-consistency.ts'
import { describeStatus } from '../replica-status.ts'
import { BOOTSTRAP_TERM, type Replica } from '../replica.ts'
import { type MetricSources, registerStateMetrics } from '../reporting/state-metrics.ts'
import { Teardown } from '../teardown.ts'
import { createPurges } from './create-purges.ts'
import { buildComponents, type ReplicaComponents } from './replica-components.ts'
import { type ReplicaCore, restoreCore } from './replica-core.ts'
import type { ReplicaOptions } from './replica-options.ts'

/**
 * A member that closes its connection is considered gone unless it reconnects within this time.
 * When a container exits, its name and address disappear too, so the next dial is never refused.
 */
const RECONNECT_MS = 500

/**
 * Opens the replica of this node: restores the last checkpoint, replays the log and connects the
 * peers. `Replica.start` has to be called afterwards.
 * @throws the cause if the state on disk cannot be restored
 */
export async function openReplica(options: ReplicaOptions): Promise<Replica> {
  const sql = new SqlClient(options.sqlPort, options.clock)
  const teardown = new Teardown(sql, options.onFailed)
  try {
    return await Promise.race([teardown.failed, open(options, sql, teardown)])
  } catch (cause) {
    await teardown.stop()
    throw cause
  }
}

async function open(options: ReplicaOptions, sql: SqlClient, teardown: Teardown): Promise<Replica> {
  const { nodeId, clock, random, limits, timing, metrics } = options
  const onEvent: NodeEventListener = (event) => {
    if (!teardown.hasBegun) options.onEvent(event)
  }
  const onFailure = teardown.fail
  const context = { nodeId, clock, random, limits, timing, metrics, onEvent, onFailure }
  const core = await restoreCore(context, options, sql)
  const parts = { context, options, teardown, core, ...buildComponents(context, options, core) }
  addTeardownSteps(parts)
  await startLoop(parts)
  await connectPeers(parts)
  await parts.requests.diskSpace.start()
  return createReplica(parts)
}

interface Parts extends ReplicaComponents {
  readonly context: ReplicaContext
  readonly options: ReplicaOptions
  readonly teardown: Teardown
  readonly core: ReplicaCore
}

/** Defines the order in which the components shut down. */
function addTeardownSteps({ teardown, core, requests, cluster, pages }: Parts): void {
  teardown.add(() => core.loop.stop())
  teardown.add(() => requests.leases.stop())
  teardown.add(() => requests.diskSpace.stop())
  teardown.add((reason) => requests.readIndexes.failAll(reason))
  teardown.add(() => requests.reader.close())
  teardown.add(() => cluster.leadership.detector.stop())
  teardown.add(() => cluster.leadership.heartbeats.stop())
  teardown.add(() => pages.scrubber.stop())
  teardown.add(() => pages.repair.stop())
  teardown.add(() => core.checkpointer.idle())
  // The storage finishes this write before it closes.
  teardown.add(() => void core.rollbacks.flush().catch(() => undefined))
}

/** Starts the Ready loop. Resolves when the databases of the checkpoint are published. */
async function startLoop(parts: Parts): Promise<void> {
  const { options, core, requests, cluster, pages } = parts
  const { network } = options
  const { sql, state, published, loop } = core
  const { proposals, writes, readIndexes, leases } = requests
  const { activation, waiters } = cluster.leadership
  const { applier, snapshots } = pages
  sql.on('batchEnd', () => loop.wake())
  // Under a lease, queries wait for publications in the host thread, where this one cannot see them.
  sql.batchPublications(() => published.waiting > 0 || leases.holder.isValid)
  loop.start({
    propose: () => {
      activation.endIfLost()
      proposals.flush()
      readIndexes.flush()
      leases.grantor.watchCommits()
    },
    expectsEntries: () => writes.isBusy || writes.openTransactions.size > 0,
    beforeReady: () => {
      leases.beforeReady()
      cluster.reporter.checkRollback()
    },
    onSoftState: () => {
      activation.endIfLost()
      waiters.refresh()
      shareFreshness(parts)
      cluster.reporter.checkLeader()
      cluster.health.refresh()
    },
    send: (to, messages) => {
      const { history } = requests.messages
      if (history.hasDivergedFrom(to)) return
      history.share(to)
      const stalledMs = Math.ceil(requests.stalls.stall?.ms ?? 0)
      const leaseGuardMs = leases.beforeSend(messages)
      const isStopping = requests.messages.isStopping(options.nodeId)
      const mayBeLeaving = requests.messages.mayBeLeaving(options.nodeId)
      const awaitsCommits = loop.demand.isOwn
      const whole = {
        messages,
        stalledMs,
        isStopping,
        mayBeLeaving,
        awaitsCommits,
        leaseGuardMs,
      }
      for (const frame of encodeRaftFrames(whole)) network.send(to, frame)
    },
    sendSnapshot: (message) => snapshots.send(message),
    apply: (entries) => applier.apply(entries),
    whenApplied: (acknowledge) => applier.whenApplied(acknowledge),
    onReadStates: (states) => {
      if (readIndexes.onReadStates(states)) loop.wake()
    },
    onDroppedReads: (contexts) => readIndexes.onDroppedReads(contexts),
    install: (snapshot, hardState) => {
      applier.clear()
      return snapshots.install(snapshot, hardState)
    },
  })
  // If the SQL worker finds corruption instead of publishing, the node fails, which ends this wait.
  await whenPublished(published, state.appliedIndex)
}

async function connectPeers({
  options,
  teardown,
  core,
  requests,
  cluster,
  pages,
}: Parts): Promise<void> {
  const { raft, state, loop } = core
  const { spare, decommission } = cluster.membership
  options.onMembersChanged(spare.view)
  await options.network.connect({
    onFrame: (peer, frame) => {
      if (!teardown.hasBegun) requests.messages.onFrame(peer, frame)
    },
    onConnected: (peer) => {
      requests.messages.onConnected(peer)
      raft.reportReachable(peer)
      // A new cluster need not wait for an election timeout. Only one initial member campaigns, so that
      // the votes are not split.
      if (raft.term !== BOOTSTRAP_TERM || state.confState.voters[0] !== raft.id) return
      raft.campaign()
      loop.wake()
    },
    onDisconnected: (peer) => {
      raft.reportUnreachable(peer)
      pages.snapshots.onDisconnected(peer)
    },
    onClosedByPeer: (peer) => requests.messages.noteGone(peer, RECONNECT_MS),
    onProcessGone: (peer) => {
      requests.messages.noteGone(peer, 0)
      cluster.leadership.detector.suspect(peer)
    },
    onRefused: (peer, error) => {
      if (error.code === 'REMOVED') decommission.onRefused(peer, error.details.mayRejoin)
      else if (error.code === 'STORAGE_ID_MISMATCH') teardown.fail(error)
    },
  })
}

function createReplica(parts: Parts): Replica {
  const { options, teardown, core } = parts
  const { nodeId, clock, random, limits, timing, metrics } = parts.context
  const { raft, state, sql, published, checkpointer } = core
  const { databases, diskSpace, proposals, writes, readIndexes, reader, messages } = parts.requests
  const { stalls, leases, statistics } = parts.requests
  const { leadership, membership } = parts.cluster
  const { snapshots, repair, scrubber } = parts.pages
  const memory = new MemoryMonitor(sql, clock, options.readProcessMemory)
  const reads = new ReadConsistency({
    nodeId,
    state,
    published,
    readIndexes,
    lease: leases.holder,
    confirm: (done) => leases.confirm(done),
    raft,
    trustsClocks: options.readLeases === true,
    clock,
    limits,
    timing,
    term: () => raft.term,
    stalls,
    stalenessMs: () => messages.stalenessMs,
    isAlone: () => isAlone(core),
    outOfService: () => databases.corruption,
    refusal: () => membership.spare.refusal,
  })
  const sources: MetricSources = {
    raft,
    state,
    sql,
    published,
    storage: options.storage,
    network: options.network,
    checkpointer,
    proposals,
    writes,
    readIndexes,
    leases,
    snapshots,
    repair,
    scrubber,
    spare: membership.spare,
    observer: membership.observer,
    diskSpace,
    memory,
    stalls,
    clock,
    limits,
    timing,
    metrics,
    startMs: core.startMs,
  }
  registerStateMetrics(sources)
  const currentMetrics: Replica['currentMetrics'] = () => ({
    metrics: metrics.collect(),
    slowStatements: statistics.slowStatements,
  })
  return {
    nodeId,
    clock,
    random,
    limits,
    metrics,
    raft,
    state,
    sql,
    published,
    writes,
    reads,
    reader,
    messages,
    membership,
    leadership,
    snapshots,
    ...createPurges(options, core, { writes, reads, snapshots, membership }),
    history: core.history,
    memory,
    stalls,
    get members() {
      return membership.spare.view.members
    },
    get outOfService() {
      return databases.corruption
    },
    status: ({ withoutDatabases = false } = {}) => ({
      ...describeStatus(sources, withoutDatabases),
      ...options.nodeStatus(),
      unlistedVoters: withoutDatabases ? [] : membership.unlistedMajority(),
    }),
    statements: statistics,
    currentMetrics,
    collectMetrics: () =>
      new Promise<void>((resolve) => memory.refresh(resolve)).then(currentMetrics),
    wake: () => core.loop.wake(),
    start: () => Promise.race([teardown.failed, start(parts)]),
    checkpoint: () => checkpointer.checkpoint(),
    holdCommitHistory: () => core.retention.holdForStream(),
    endCommitHistory: () => core.retention.endHistory(),
    beforeClose: (close) => teardown.add(close),
    fail: teardown.fail,
    stop: () => teardown.stop(),
  }
}

function isAlone({ state: { confState } }: ReplicaCore): boolean {
  return confState.voters.length + confState.learners.length === 1
}

function shareFreshness({ context, options, core, requests }: Parts): void {
  const stalenessMs = Math.max(requests.messages.stalenessMs, requests.stalls.behindMs)
  options.sharedLease.freshness.update(context.clock, stalenessMs, isAlone(core))
}

async function start(parts: Parts): Promise<void> {
  const { raft, state, published, startup } = parts.core
  if (parts.options.wasRemoved) parts.cluster.membership.decommission.resume()
  // The tail of the log is applied only after an election. If that hits a corrupt page and there is
  // no other member, the node must fail, or `open()` would wait forever for a repair.
  const lastIndex = parts.options.storage.lastIndex()
  startup.isOver = () => state.members.all().length > 1 || published.index >= lastIndex
  parts.pages.repair.start()
  parts.pages.scrubber.start()
  tick(parts)
  const { voters } = state.confState
  // The only voter need not wait for an election timeout, since no other node can win.
  if (voters.length === 1 && voters.includes(raft.id)) raft.campaign()
  await whenPublished(published, raft.commit)
  // A removed node never finishes its start. It runs only until the others know of the removal, and
  // then `Decommission` ends it.
  if (parts.cluster.membership.decommission.isRemoved) await parts.teardown.failed
}

/**
 * Runs periodic work, now and at each interval. If the process was paused, there is one tick
 * afterwards, not many.
 */
function tick(parts: Parts, previousWallMs = Infinity): void {
  const { context, options, teardown, core, requests, cluster } = parts
  if (teardown.hasBegun) return
  const failure = options.storageFailure()
  if (failure) return teardown.fail(failure)
  // Only the wall clock continues while a machine is suspended.
  const wallMs = context.clock.wallMs()
  context.clock.setTimer(context.timing.tickMs, () => tick(parts, wallMs))
  if (wallMs - previousWallMs > context.timing.electionTimeoutMs) core.raft.reportPause()
  core.raft.tick()
  core.rollbacks.tick()
  requests.messages.history.tick()
  requests.stalls.tick()
  shareFreshness(parts)
  requests.writes.tick()
  cluster.leadership.heartbeats.tick()
  core.checkpointer.tick()
  cluster.upgrade.tick()
  cluster.leadership.stepDown.tick()
  cluster.membership.tick()
  cluster.health.refresh()
  cluster.reporter.tick()
  requests.readIndexes.expire()
  requests.leases.tick()
  // On a former leader, answers may be waiting without a deadline for the SQL worker to publish
  // their entries. A stalled node may never publish them, so the waits are ended.
  if (requests.stalls.stall && core.raft.role !== 'leader') core.published.abandon()
  core.published.expire(context.clock.nowMs())
  core.loop.wake()
}

function whenPublished(published: PublishedIndex, index: number): Promise<void> {
  return new Promise((resolve) => published.whenPublished(index, resolve))
}
