// What a node reports about itself.

import type * as pb from '../../generated/messages.js'
import type { DatabaseState } from './replicated-state.ts'
import type { RoleRecords } from './roles.ts'

export type {
  ArchiveCheck,
  ArchiveReport,
  ArchiveStatus,
  ClusterVersions,
  IntegrityStatus,
  LastRepair,
  LimitUsage,
  MemoryStatus,
  PeerStatus,
  SnapshotProgress,
  StorageStatus,
} from '../../generated/messages.js'

export interface NodeStatus
  extends Omit<pb.NodeStatus, 'databases' | keyof RoleRecords>, RoleRecords {
  /** At `appliedIndex`. */
  readonly databases: readonly DatabaseState[]
}
