// The functions that the host thread and the replica worker offer each other.

import type { MessagePort } from 'node:worker_threads'
import type { ErrorCodec } from '@quorumlite/runtime'
import type { StatementCountsReport } from '@quorumlite/sql'
import { errorToFailure, type Failure, failureToError, type NodeMetrics } from '@quorumlite/wire'
import type { NodeEvent } from '../api/events.ts'
import type { BootstrapDelay, DiskState, NodeHealth, NodeInfo } from '../api/node.ts'
import type { ResolvedStopOptions } from '../api/stop-options.ts'
import type { CallingThreadQueries } from '../monitoring/request-metrics.ts'
import type { ConnectRequest } from './thread-channel.ts'

/** The functions of the replica worker. Most of them implement the method of `Node` with their name. */
export interface ReplicaFunctions {
  connect(request: ConnectRequest): Promise<void>
  /** Lets another thread open client streams. Each message on `port` is a `ConnectRequest`. */
  acceptConnections(port: MessagePort): void
  collectMetrics(): Promise<NodeMetrics>
  countQueries(queries: CallingThreadQueries): Promise<void>
  countStatements(report: StatementCountsReport): Promise<void>
  /** Begins a round of `ReadConfirmations`. Its answer goes to `SharedConfirmation` or `onConfirmed`. */
  confirm(round: number): Promise<void>
  /** Ends the wait for other nodes. */
  abortStart(): void
  announceStop(): Promise<void>
  endRemoteWrites(drainMs: number): Promise<void>
  drain(options: ResolvedStopOptions): Promise<void>
  /**
   * Resolves with false if the storage is still open because the disk hangs. The worker then exits
   * by itself, once it has closed the storage and the host thread has closed its port.
   */
  stop(): Promise<boolean>
}

/** The functions of the host thread. */
export interface HostFunctions {
  /**
   * Opens the LevelDB of the page blocks before the worker does. The first handle has to be closed
   * last (see `openBlockLevel`), and the host thread outlives all workers.
   */
  openBlocks(location: string): Promise<LevelFailure | undefined>
  /** See `FormationOptions.askToBootstrap`. */
  askToBootstrap(isBootstrapNode: boolean): Promise<BootstrapDelay | undefined>
  /** See `BeforeRestart`. */
  askToRestart(disk: DiskState): Promise<void>
  /** Passes the counts of this thread to `countStatements`. */
  flushStatements(): Promise<void>
  onReady(info: NodeInfo): void
  onConfirmed(round: number, index: number, tookMs: number): void
  onHealth(health: NodeHealth): void
  onEvent(event: NodeEvent): void
  /** The node did not start, or has failed since. */
  onFailure(failure: Failure): void
}

/** An error of LevelDB. The storage needs its code, which a `Failure` would not keep. */
export interface LevelFailure {
  readonly message: string
  readonly code: string | undefined
}

export const REPLICA_ERRORS: ErrorCodec<Failure> = {
  encode: errorToFailure,
  decode: failureToError,
}
