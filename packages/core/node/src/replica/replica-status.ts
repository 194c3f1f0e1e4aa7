import { LogTrust, type RawNode } from '@quorumlite/raft'
import type { ReplicaStorage } from '@quorumlite/storage'
import type { Clock } from '@quorumlite/runtime'
import { CLUSTER_VERSION, type NodeStatus, PRODUCT_VERSION } from '@quorumlite/wire'
import type { NodeLimits } from '../api/resolve-limits.ts'
import type { RaftTiming } from '../api/options.ts'
import type { DiskSpaceMonitor } from '../monitoring/disk-space-monitor.ts'
import type { MemoryMonitor } from '../monitoring/memory-monitor.ts'
import { describeStall, type StallDetector } from '../monitoring/stall-detector.ts'
import type { Checkpointer } from './checkpoint/checkpointer.ts'
import type { Repair } from './integrity/corruption-repair.ts'
import type { Scrubber } from './integrity/disk-scrubber.ts'
import type { ReadLeases } from './leases/read-leases.ts'
import type { MemberObserver } from './membership/member-observer.ts'
import { roleSettingsOf } from './membership/role-settings.ts'
import type { SpareMode } from './membership/spare-mode.ts'
import type { PeerNetwork } from './raft/peer-network.ts'
import type { SnapshotExchange } from './snapshot/snapshot-exchange.ts'
import type { StateMachine } from './state-machine/state-machine.ts'

export interface StatusSources {
  readonly raft: RawNode
  readonly state: StateMachine
  readonly storage: ReplicaStorage
  readonly network: PeerNetwork
  readonly checkpointer: Checkpointer
  readonly snapshots: SnapshotExchange
  readonly repair: Repair
  readonly observer: MemberObserver
  readonly spare: SpareMode
  readonly leases: ReadLeases
  readonly timing: RaftTiming
  readonly scrubber: Scrubber
  readonly diskSpace: DiskSpaceMonitor
  readonly memory: MemoryMonitor
  readonly stalls: StallDetector
  readonly clock: Clock
  readonly limits: NodeLimits
  readonly startMs: number
}

/** Returns the status of this node. On the leader, it includes the progress of the peers. */
export function describeStatus(sources: StatusSources, withoutDatabases: boolean): NodeStatus {
  const { raft, state, storage, network, snapshots, repair, diskSpace } = sources
  const { id, role, leader, term, commit, firstIndex, lastIndex, peers } = raft.status()
  const { stall } = sources.stalls
  return {
    nodeId: id,
    peerId: network.peerId,
    secretFingerprints: network.secrets.fingerprints,
    clusterId: state.clusterId,
    timelineId: state.timelineId,
    role,
    leaderId: leader,
    term,
    commitIndex: commit,
    appliedIndex: state.appliedIndex,
    firstIndex,
    lastIndex,
    confState: sources.spare.view.confState,
    members: sources.spare.view.members.all(),
    departedMembers: sources.observer.departed(),
    voterTarget: state.members.voterTarget,
    roleSettings: roleSettingsOf(state.members, sources.timing),
    roleChanges: withoutDatabases ? [] : state.members.roleChanges,
    databases: withoutDatabases ? [] : state.databases.list(),
    // The drops may be thousands, and only a list of the copies needs them.
    ...(state.fleet && { fleet: { ...state.fleet, drops: [] } }),
    databasePagesMax: state.databases.defaultPagesMax,
    peers: peers
      .filter((peer) => peer.id !== id)
      .map((peer) => ({
        nodeId: peer.id,
        match: peer.match,
        state: peer.state,
        connected: network.isConnected(peer.id),
        sentBytes: network.sentBytes(peer.id),
        snapshot: snapshots.sending(peer.id),
      })),
    sessions: state.sessions.count,
    // The server fills in the limits.
    limits: [],
    uptimeMs: Math.floor(sources.clock.nowMs() - sources.startMs),
    version: PRODUCT_VERSION,
    clusterVersion: {
      current: sources.spare.view.clusterVersion,
      supported: CLUSTER_VERSION,
      accepted: sources.limits.clusterVersionMax,
    },
    checkpointIndex: storage.checkpoint?.index ?? 0,
    failure: '',
    // A spare never catches up, and nothing relies on its log.
    ...(raft.trust === LogTrust.rolledBack && !sources.spare.isActive && { isRolledBack: true }),
    ...(stall && { stall: describeStall(stall) }),
    ...(sources.leases.holder.isValid && { hasReadLease: true }),
    storage: {
      ...sources.checkpointer.metrics,
      diskFreeBytes: diskSpace.freeBytes,
      diskReserveBytes: diskSpace.reserveBytes,
    },
    memory: sources.memory.status,
    receiving: snapshots.receiving,
    integrity: { ...repair.status, ...sources.scrubber.status },
  }
}
