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
  /** Scratch files are created there. */
  readonly dataDir: string
  /** False: each commit is published before the next request runs. Slow; a reference for tests. */
  readonly pipeline: boolean
  /** Threads for long queries. 0: they run in the SQL worker, in time slices. */
  readonly readerThreads: number
  readonly limits: NodeLimits
  readonly functions?: FunctionModule | undefined
}

export interface SqlServiceOptions {
  readonly port: Port<SqlReport, SqlCommand>
  /** The service closes it. */
  readonly engine: Engine
  /** Given if `storeListener` shares it with another thread. */
  readonly versions?: VersionHistory
  readonly clock: Clock
  readonly limits: NodeLimits
  /** False: each commit is published before the next request runs. Slow; a reference for tests. */
  readonly pipeline?: boolean
  /** Runs long reads in threads. Needs an engine with shared memory. Default: they run in time slices. */
  readonly readerThreads?: ReaderThreadsOptions | undefined
  readonly startWriteThread: WriteThreadsOptions['start']
  /** Reads the databases in the host thread. */
  readonly storeListener?: StoreListener | undefined
  /** See `Started`. */
  readonly steps?: Int32Array | undefined
  /** Why an earlier service has lost its databases. Commands are refused until `resetDatabases`. */
  readonly corruption?: Failure | undefined
  /** The engine has failed, and this service has stopped. Another one has to continue on the port. */
  readonly onEngineFailed?: (why: Failure) => void
}
