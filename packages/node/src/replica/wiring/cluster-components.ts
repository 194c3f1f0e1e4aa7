import { HeartbeatMonitor } from '../leadership/heartbeat-monitor.ts'
import { LeaderActivation } from '../leadership/leader-activation.ts'
import { LeaderFailureDetector } from '../leadership/leader-failure-detector.ts'
import { LeaderWaiters } from '../leadership/leader-waiters.ts'
import { LeadershipTransfer } from '../leadership/leadership-transfer.ts'
import { StepDown } from '../leadership/step-down.ts'
import { AdminQueue } from '../membership/admin-queue.ts'
import { ClusterUpgrade } from '../membership/cluster-upgrade.ts'
import { ConfChangeProposer } from '../membership/conf-change-proposer.ts'
import { Decommission } from '../membership/decommission.ts'
import { MemberObserver } from '../membership/member-observer.ts'
import { MembershipChanges } from '../membership/membership-changes.ts'
import { MembershipReconciler } from '../membership/membership-reconciler.ts'
import { SpareMode } from '../membership/spare-mode.ts'
import { ReplicaHealth } from '../replica-health.ts'
import { ChangeReporter } from '../reporting/change-reporter.ts'
import type { ReplicaCore } from './replica-core.ts'
import type { RequestComponents } from './request-components.ts'

/** Members and leadership. */
export interface ClusterComponents {
  readonly membership: MembershipChanges
  readonly reconciler: MembershipReconciler
  readonly leadership: LeadershipTransfer
  readonly upgrade: ClusterUpgrade
  readonly leader: LeaderActivation
  readonly stepDown: StepDown
  readonly detector: LeaderFailureDetector
  readonly heartbeats: HeartbeatMonitor
  readonly leaderWaiters: LeaderWaiters
  readonly decommission: Decommission
  readonly health: ReplicaHealth
  readonly changes: ChangeReporter
  readonly spare: SpareMode
}

export function createClusterComponents(core: ReplicaCore & RequestComponents): ClusterComponents {
  const { nodeId, network, state, raft, loop, clock, random, timing } = core
  const { writes, messages, databases, teardown, onFailure } = core
  const { electionTimeoutMs, tickMs } = timing
  const admin = { ...core, queue: new AdminQueue(clock), observer: new MemberObserver(core) }
  const leadership = new LeadershipTransfer(admin)
  const proposer = new ConfChangeProposer(admin)
  const transferLeadership = (): Promise<void> => leadership.transfer(0)
  const membership = new MembershipChanges({ ...admin, proposer, transferLeadership })
  const reconciler = new MembershipReconciler({ ...admin, membership })
  const leader = new LeaderActivation(raft, state, writes, databases)
  const stepDown = new StepDown({ ...core, leadership, electionTimeoutMs, tickMs })
  const detector = new LeaderFailureDetector(raft, clock, random, loop)
  const heartbeats = new HeartbeatMonitor({ raft, messages, detector, clock, timing })
  const leaderWaiters = new LeaderWaiters(raft, clock)
  const decommission = new Decommission(nodeId, state, network, clock, onFailure)
  const spare = new SpareMode(core)
  const health = new ReplicaHealth({ ...core, spare })
  teardown.add(() => detector.stop())
  return {
    membership,
    reconciler,
    leadership,
    upgrade: new ClusterUpgrade(admin),
    leader,
    stepDown,
    detector,
    heartbeats,
    leaderWaiters,
    decommission,
    health,
    changes: new ChangeReporter(core),
    spare,
  }
}
