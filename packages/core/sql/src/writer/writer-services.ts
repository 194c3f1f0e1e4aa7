import type { Engine } from '@quorumlite/sqlite'
import type { NodeLimits } from '@quorumlite/wire'
import type { Deficits } from '../execution/deficit-round-robin.ts'
import type { MemoryReclaimer } from '../execution/heap-usage.ts'
import type { OpenTransactions } from '../execution/open-transactions.ts'
import type { PrivateConnections } from '../execution/private-connections.ts'
import type { RecentCommits } from '../execution/recent-commits.ts'
import type { RunningRequest } from '../execution/running-request.ts'
import type { Scheduler } from '../execution/scheduler.ts'
import type { SizeLimits } from '../execution/size-limit-settings.ts'
import type { SendReport } from '../protocol/messages.ts'
import type { SnapshotRegistry } from '../reader/snapshot-registry.ts'
import type { ShortWriteTime } from './short-write-time.ts'
import type { WriteThreads } from './write-threads.ts'
import type { UnsentResults } from './unsent-results.ts'

/** Objects that the writers of all databases share. */
export interface WriterServices {
  readonly engine: Engine
  readonly scheduler: Scheduler
  readonly running: RunningRequest
  readonly memory: MemoryReclaimer
  readonly transactions: OpenTransactions
  readonly privateConnections: PrivateConnections
  readonly snapshots: SnapshotRegistry
  readonly deficits: Deficits
  readonly unsentResults: UnsentResults
  readonly shortWrites: ShortWriteTime
  readonly threads: WriteThreads
  readonly recentCommits: RecentCommits
  /** The built-in SQL functions that the node overrides, in lower case. */
  readonly overriddenFunctions: readonly string[]
  readonly limits: NodeLimits
  readonly sizeLimits: SizeLimits
  /**
   * `term` is the term in which this node leads. It is 0 if the node does not lead, and writer
   * queues then pause. `allowsOnlineWrites` is false while an older node could not follow them.
   */
  readonly leadership: { readonly term: number; readonly allowsOnlineWrites: boolean }
  /**
   * Whether writes may run on top of commits that are not published yet. If false, each commit is
   * published before the next request runs, which is slow and serves as a reference in tests.
   */
  readonly pipeline: boolean
  readonly report: SendReport
}
