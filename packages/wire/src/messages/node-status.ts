// What a node reports about itself.

import type { ConfState } from '@quorumlite/raft'
import type { DatabaseState, Member } from './replicated-state.ts'
import type { RoleRecords } from '../roles/roles.ts'

export interface NodeStatus extends RoleRecords {
  readonly nodeId: number
  readonly peerId: string
  /** Of the cluster secrets that the node accepts, the oldest first. Empty for a node of protocol version 2. */
  readonly secretFingerprints: readonly string[]
  readonly clusterId: Uint8Array
  readonly timelineId: Uint8Array
  /** The role in Raft: 'leader', 'follower', 'candidate' or 'pre-candidate'. */
  readonly role: string
  readonly leaderId: number
  readonly term: number
  readonly commitIndex: number
  readonly appliedIndex: number
  readonly firstIndex: number
  readonly lastIndex: number
  readonly confState: ConfState
  readonly members: readonly Member[]
  /** The number of voters that the leader maintains. */
  readonly voterTarget: number
  /** At `appliedIndex`. */
  readonly databases: readonly DatabaseState[]
  /** The default size limit. */
  readonly databasePagesMax: number
  /** Ids of databases that were evicted from memory. The next access loads them from disk. */
  readonly evictedDatabases: readonly number[]
  /** On the leader: the progress of each peer. */
  readonly peers: readonly PeerStatus[]
  readonly sessions: number
  /** How much is used of the limits that clients share. Empty with `withoutDatabases`. */
  readonly limits: readonly LimitUsage[]
  readonly uptimeMs: number
  readonly version: string
  readonly clusterVersion: ClusterVersions
  readonly checkpointIndex: number
  /** Why the node has stopped; empty while it runs. */
  readonly failure: string
  readonly storage: StorageStatus
  readonly memory: MemoryStatus
  /** Set while the node receives a snapshot. */
  readonly receiving: SnapshotProgress | undefined
  readonly integrity: IntegrityStatus
}

export interface ClusterVersions {
  /** At `appliedIndex`. */
  readonly current: number
  /** The highest one of the node's release. */
  readonly supported: number
  /** The highest one that its limit `clusterVersionMax` allows. */
  readonly accepted: number
}

/** Results of integrity checks since the start. */
export interface IntegrityStatus {
  /** Why the node accepts no requests, and what prevents its repair; empty while it accepts them. */
  readonly outOfService: string
  /** Pages and commits with a wrong checksum. */
  readonly mismatches: number
  readonly repairs: number
  /** Pages that the scrubber has checked, including repetitions. */
  readonly memoryPagesScrubbed: number
  readonly diskPagesScrubbed: number
  /** Undefined if there was none. */
  readonly lastRepair: LastRepair | undefined
}

export interface LastRepair {
  /** The source of the correct pages: 'disk', 'memory' or 'peer'. */
  readonly from: string
  /** The id of the peer; 0 for other sources. */
  readonly nodeId: number
  /** The end of the repair, in milliseconds since 1970 by the node's clock. */
  readonly atMs: number
  readonly tookMs: number
}

/** Use of the disk since the start, and its free space. */
export interface StorageStatus {
  /** Completed ones. */
  readonly checkpoints: number
  /** Pages written by checkpoints, and their bytes without the overhead of LevelDB. */
  readonly checkpointPages: number
  readonly checkpointBytes: number
  readonly lastCheckpointMs: number
  readonly checkpointRunning: boolean
  /** Log that a restart would replay. */
  readonly logBytesSinceCheckpoint: number
  /** Undefined if it is not known. */
  readonly diskFreeBytes: number | undefined
  /** A leader with less free space accepts no writes. */
  readonly diskReserveBytes: number
  /** How often an evicted database was loaded. */
  readonly databaseLoads: number
}

/** Use of WebAssembly memory by all databases, and of memory by the process. */
export interface MemoryStatus {
  /** Allocated from the system. Never shrinks. */
  readonly wasmBytes: number
  /** Maximum of `wasmBytes`. */
  readonly wasmLimitBytes: number
  /** Page versions that are visible to readers. */
  readonly pageBytes: number
  /** Free space for page versions. */
  readonly freePageBytes: number
  /** Part of `pageBytes` that is only kept for open snapshots. */
  readonly pinnedBytes: number
  /** Other use: connections, page tables, statements, caches. */
  readonly otherBytes: number
  /** Capacity by which databases may still grow. */
  readonly growthBytes: number
  /** Resident memory of the process; undefined if it is not known. */
  readonly residentBytes: number | undefined
  /** JavaScript heap of the replica. */
  readonly heapBytes: number | undefined
}

export interface PeerStatus {
  readonly nodeId: number
  readonly match: number
  /** 'probe', 'replicate' or 'snapshot'. */
  readonly state: string
  readonly connected: boolean
  /** Bytes of Raft messages that were sent to this peer, without snapshots. */
  readonly sentBytes: number
  /** Set while a snapshot is sent to this peer. */
  readonly snapshot: SnapshotProgress | undefined
}

/** Progress of a snapshot transfer. */
export interface SnapshotProgress {
  /** The id of the other node. */
  readonly nodeId: number
  /** Compared pages so far and in total. Only changed ones are sent. */
  readonly pagesDone: number
  readonly pagesTotal: number
  /** Transferred bytes. */
  readonly bytes: number
  /** Since the transfer began. */
  readonly elapsedMs: number
  /** How often the transfer was resumed. */
  readonly resumed: number
}

export interface LimitUsage {
  /** As in docs/limits.md. */
  readonly name: string
  /** In the unit of the limit. For a limit of each client or stream: by the one that uses most. */
  readonly used: number
  readonly max: number
}
