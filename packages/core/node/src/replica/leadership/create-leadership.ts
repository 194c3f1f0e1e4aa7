import type { ReplicaContext, Collaborators } from '../raft/replica-context.ts'
import { type HeartbeatMonitorOptions, HeartbeatMonitor } from './heartbeat-monitor.ts'
import { LeaderActivation } from './leader-activation.ts'
import { LeaderFailureDetector } from './leader-failure-detector.ts'
import { LeaderWaiters } from './leader-waiters.ts'
import { type LeadershipTransferOptions, LeadershipTransfer } from './leadership-transfer.ts'
import { type StepDownOptions, StepDown } from './step-down-if-unhealthy.ts'

/**
 * The components with which this node gains and gives up the leadership, and detects the failure of
 * another leader.
 */
export interface Leadership {
  readonly activation: LeaderActivation
  readonly transfers: LeadershipTransfer
  readonly stepDown: StepDown
  readonly detector: LeaderFailureDetector
  readonly heartbeats: HeartbeatMonitor
  readonly waiters: LeaderWaiters
}

type Options = LeadershipTransferOptions & StepDownOptions & HeartbeatMonitorOptions

export function createLeadership(
  { clock, random, timing, limits }: ReplicaContext,
  others: Collaborators<Options, 'transfers' | 'detector'>,
): Leadership {
  const { raft, state, loop, network, messages, writes, databases, diskSpace, adminQueue } = others
  const { stalls } = others
  const activation = new LeaderActivation(raft, state, writes, databases, limits.clusterVersionMax)
  const transfers = new LeadershipTransfer({
    raft,
    state,
    adminQueue,
    writes,
    loop,
    network,
    messages,
    timing,
    limits,
  })
  const stepDown = new StepDown({
    raft,
    state,
    writes,
    databases,
    transfers,
    diskSpace,
    stalls,
    messages,
    loop,
    clock,
    timing,
  })
  const detector = new LeaderFailureDetector(raft, clock, random, loop)
  const heartbeats = new HeartbeatMonitor({ raft, messages, detector, clock, timing })
  const waiters = new LeaderWaiters(raft, clock)
  return { activation, transfers, stepDown, detector, heartbeats, waiters }
}
