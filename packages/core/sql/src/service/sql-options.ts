import type { Engine } from '@quorumlite/sqlite'
import type { Clock, Port } from '@quorumlite/runtime'
import type { Failure, NodeLimits } from '@quorumlite/wire'
import type { StoreListener } from '../databases/page-addresses.ts'
import type { FunctionModule } from '../execution/function-module.ts'
import type { VersionHistory } from '../execution/version-history.ts'
import type { SqlCommand, SqlReport } from '../protocol/messages.ts'
import type { ReaderThreadsOptions } from '../reader/reader-threads.ts'
import type { WriteThreadsOptions } from '../writer/write-threads.ts'

/** The options of a node that concern its SQL worker. */
export interface SqlOptions {
  /** The data directory of the node, in which scratch files are created. */
  readonly dataDir: string
  /**
   * Whether writes may run on top of commits that are not published yet. If false, each commit is
   * published before the next request runs, which is slow and serves as a reference in tests.
   */
  readonly pipeline: boolean
  /** Threads for long queries. 0: they run in the SQL worker, in time slices. */
  readonly readerThreads: number
  readonly limits: NodeLimits
  readonly functions?: FunctionModule | undefined
}

export interface SqlServiceOptions {
  readonly port: Port<SqlReport, SqlCommand>
  /** The SQLite engine. The service disposes it when it closes. */
  readonly engine: Engine
  /**
   * The version history to use. It is passed in if `storeListener` shares it with another thread.
   */
  readonly versions?: VersionHistory
  readonly clock: Clock
  readonly limits: NodeLimits
  /**
   * Whether writes may run on top of commits that are not published yet. If false, each commit is
   * published before the next request runs, which is slow and serves as a reference in tests.
   */
  readonly pipeline?: boolean
  /**
   * Runs long reads in threads. Needs an engine with shared memory. Default: they run in time
   * slices.
   */
  readonly readerThreads?: ReaderThreadsOptions | undefined
  readonly startWriteThread: WriteThreadsOptions['start']
  /** Receives the store of each database, for reads in the host thread. */
  readonly storeListener?: StoreListener | undefined
  /** The built-in SQL functions that the node overrides, in lower case. */
  readonly overriddenFunctions?: readonly string[] | undefined
  /** The progress counter of the SQL worker: see `Started.steps`. */
  readonly steps?: Int32Array | undefined
  /** Why an earlier service has lost its databases. Commands are refused until `resetDatabases`. */
  readonly corruption?: Failure | undefined
  /**
   * Called when the engine has failed and this service has stopped. Another service has to serve
   * the port from now on.
   */
  readonly onEngineFailed?: (why: Failure) => void
}
