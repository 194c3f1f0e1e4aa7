import { StallDetector } from '../../monitoring/stall-detector.ts'
import type { DatabaseAvailability } from '../checkpoint/database-availability.ts'
import type { ReplicaContext } from '../raft/replica-context.ts'
import type { ReplicaCore } from './replica-core.ts'
import type { ReplicaOptions } from './replica-options.ts'

/** Builds the stall detector, connected to the components whose progress it watches. */
export function createStallDetector(
  { nodeId, timing, onEvent }: ReplicaContext,
  { raft, state, sql, published, checkpointer, blank }: ReplicaCore,
  { disk, storage }: Pick<ReplicaOptions, 'disk' | 'storage'>,
  databases: DatabaseAvailability,
): StallDetector {
  return new StallDetector({
    nodeId,
    disk,
    sql,
    steps: blank.steps,
    readApplyProgress: () => ({
      commitIndex: raft.commit,
      appliedIndex: state.appliedIndex,
      publishedIndex: published.index,
      durableIndex: storage.lastIndex(),
      pageTransfers: checkpointer.isRunning ? disk.writes : 0,
      isReplacingDatabases: databases.state !== 'serving' || databases.corruption !== undefined,
    }),
    timing,
    onEvent,
  })
}
