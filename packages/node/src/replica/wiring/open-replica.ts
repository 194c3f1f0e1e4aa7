import { type PublishedIndex, SqlClient } from '@quorumlite/sql'
import { encodeRaftFrames } from '@quorumlite/wire'
import { MemoryMonitor } from '../../monitoring/memory-monitor.ts'
import { ReadConsistency } from '../reads/read-consistency.ts'
import { describeStatus } from '../replica-status.ts'
import { FOUNDING_TERM, type Replica } from '../replica.ts'
import { SlowStatementLog } from '../reporting/slow-statement-log.ts'
import { registerStateMetrics } from '../reporting/state-metrics.ts'
import { Teardown } from '../teardown.ts'
import { createClusterComponents, type ClusterComponents } from './cluster-components.ts'
import { createPageComponents, type PageComponents } from './page-components.ts'
import { restoreCore, type ReplicaCore } from './replica-core.ts'
import type { ReplicaOptions } from './replica-options.ts'
import { createRequestComponents, type RequestComponents } from './request-components.ts'

type Components = ReplicaCore & RequestComponents & ClusterComponents & PageComponents

/**
 * Opens one Raft group on this node: restores the last checkpoint, replays the log and connects the peers. `Replica.start` has to be
 * called afterwards. Every object is complete when its constructor returns, and uses only those that are built before it.
 * @throws the cause if the state on disk cannot be restored
 */
export async function openReplica(options: ReplicaOptions): Promise<Replica> {
  const sql = new SqlClient(options.sqlPort)
  const teardown = new Teardown(sql, options.onFailure)
  try {
    return await Promise.race([teardown.failed, open(options, sql, teardown)])
  } catch (cause) {
    await teardown.stop()
    throw cause
  }
}

async function open(options: ReplicaOptions, sql: SqlClient, teardown: Teardown): Promise<Replica> {
  const core = await restoreCore(options, sql, teardown)
  const withRequests = { ...core, ...createRequestComponents(core) }
  const withCluster = { ...withRequests, ...createClusterComponents(withRequests) }
  const components = { ...withCluster, ...createPageComponents(withCluster) }
  await replayLog(components)
  await connectPeers(components)
  await components.diskSpace.start()
  return createReplica(components)
}

/** Starts the Ready loop. Resolves when the databases are consistent and published. */
async function replayLog(components: Components): Promise<void> {
  const { sql, state, published, restart, loop, wake, group, network } = components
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
      components.changes.checkLeader()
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
  restart.checkFinished(state)
  await restart.finished
  // If the SQL worker finds corruption instead, the node fails.
  await whenPublished(published, state.appliedIndex)
}

async function connectPeers(components: Components): Promise<void> {
  const { network, raft, teardown, messages, snapshots, detector, decommission } = components
  components.onMembersChanged()
  await network.connect({
    onFrame: (peer, frame) => {
      if (!teardown.hasBegun) messages.onFrame(peer, frame)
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
      else if (error.code === 'STORAGE_ID_MISMATCH' || error.code === 'TIMELINE_CHANGED')
        teardown.fail(error)
    },
  })
}

function createReplica(components: Components): Replica {
  const { options, clock, sql, teardown, messages, snapshots, databases, checkpointer } = components
  const memory = new MemoryMonitor(sql, clock, options.readProcessMemory)
  const reads = new ReadConsistency({
    ...components,
    stalenessMs: () => messages.stalenessMs,
    outOfService: () => databases.corruption,
    refusal: () => components.spare.refusal,
    whenLoaded: (run) => snapshots.whenLoaded(run),
  })
  const sources = { ...components, memory }
  registerStateMetrics(sources)
  const slow = new SlowStatementLog(components)
  return {
    ...components,
    reads,
    memory,
    get outOfService() {
      return databases.corruption
    },
    status: ({ withoutDatabases = false } = {}) => describeStatus(sources, withoutDatabases),
    collectMetrics: async () => {
      await new Promise<void>((resolve) => memory.refresh(resolve))
      return { metrics: options.metrics.collect(), slowStatements: slow.statements }
    },
    start: () => Promise.race([teardown.failed, start(components)]),
    checkpoint: () => checkpointer.checkpoint(),
    beforeClose: (close) => teardown.add(close),
    stop: () => teardown.stop(),
  }
}

async function start(components: Components): Promise<void> {
  const { nodeId, raft, state, published, serving, repair, scrubber, teardown } = components
  serving.hasBegun = true
  repair.start()
  scrubber.start()
  tick(components)
  const { voters } = state.confState
  // No other node can win an election.
  if (voters.length === 1 && voters.includes(nodeId)) raft.campaign()
  await whenPublished(published, raft.commit)
  // A removed node runs only until the others know of the removal. `Decommission` ends it.
  if (state.members.isRemoved(nodeId)) await teardown.failed
}

/** Runs periodic work, now and at each interval. If the process was paused, there is one tick afterwards, not many. */
function tick(components: Components): void {
  const { options, clock, raft, checkpointer, stepDown, decommission, teardown } = components
  if (teardown.hasBegun) return
  const failure = options.storageFailure()
  if (failure) return teardown.fail(failure)
  clock.setTimer(options.timing.tickMs, () => tick(components))
  raft.tick()
  components.heartbeats.tick()
  checkpointer.tick()
  components.upgrade.tick()
  stepDown.tick()
  decommission.tick()
  components.reconciler.tick()
  components.spare.tick()
  components.health.refresh()
  components.changes.tick()
  components.readIndexes.expire()
  components.published.expire(clock.nowMs())
  components.wake()
}

function whenPublished(published: PublishedIndex, index: number): Promise<void> {
  return new Promise((resolve) => published.whenPublished(index, resolve))
}
