// The replica worker's side of a node that runs in threads: it starts the `NodeServer`, and
// exchanges the messages below with the host thread. worker-node.ts is the host thread's side.

import type { MessagePort } from 'node:worker_threads'
import {
  createScopedClock,
  createThreadPort,
  startBufferCollector,
  systemClock,
} from '@quorumlite/runtime'
import {
  type OpenReader,
  openReader,
  SQL_COMMAND_PACKING,
  SQL_REPORT_PACKING,
  type SqlCommand,
  type SqlReport,
  toFailingFunctions,
} from '@quorumlite/sql'
import { errorToFailure, failureToError, type Failure, type NodeMetrics } from '@quorumlite/wire'
import type { NodeEvent } from '../api/events.ts'
import type { NodeHealth, NodeInfo } from '../api/node.ts'
import type { ResolvedNodeOptions } from '../api/options.ts'
import type { ResolvedStopOptions } from '../api/stop-options.ts'
import { openNodeStorage } from '../lifecycle/data-directory.ts'
import { NodeServer } from '../lifecycle/node-server.ts'
import { systemPlatform } from '../lifecycle/platform.ts'
import type { CallingThreadQueries } from '../monitoring/request-metrics.ts'
import { SharedLease } from '../replica/leases/shared-lease.ts'
import { SharedTimeline } from './shared-timeline.ts'
import { type ConnectRequest, openPortChannel } from './thread-channel.ts'
import { ThreadHeartbeat } from './thread-heartbeat.ts'

/** Messages from the host thread to the replica worker. */
export type HostCommand =
  /** Opens a client stream. Its frames travel on `port`, which is transferred. */
  | { readonly kind: 'connect'; readonly port: MessagePort; readonly peerId: string }
  /** Lets another thread open client streams. Each message on `port` is a `ConnectRequest`. */
  | { readonly kind: 'acceptConnections'; readonly port: MessagePort }
  /** Asks for a `metrics` report. The reports come in the order of the commands. */
  | { readonly kind: 'collectMetrics' }
  | { readonly kind: 'countQueries'; readonly queries: CallingThreadQueries }
  /** Answers the report `openBlocks`. `error` is the error of LevelDB if opening has failed. */
  | { readonly kind: 'blocksOpened'; readonly error?: { message: string; code: unknown } }
  /** Answers the report `mayFound`, with a refusal, a reason to wait, or undefined if it may. */
  | { readonly kind: 'foundingDecided'; readonly obstacle: FoundingObstacle }
  /** Calls `Node.endRemoteWrites`. The worker answers with the report `remoteWritesEnded`. */
  | { readonly kind: 'endRemoteWrites'; readonly drainMs: number }
  /** Ends the wait for other nodes. */
  | { readonly kind: 'abortStart' }
  | { readonly kind: 'announceStop' }
  | { readonly kind: 'drain'; readonly options: ResolvedStopOptions }
  | { readonly kind: 'stop' }

/** Messages from the replica worker to the host thread. */
export type HostReport =
  /**
   * Asks the host thread to open the LevelDB of the page blocks first. The first handle has to be
   * closed last (see `openBlockLevel`), and the host thread outlives all workers.
   */
  | { readonly kind: 'openBlocks'; readonly location: string }
  | { readonly kind: 'mayFound'; readonly isFounder: boolean }
  | { readonly kind: 'remoteWritesEnded' }
  | { readonly kind: 'ready'; readonly info: NodeInfo }
  | { readonly kind: 'health'; readonly health: NodeHealth }
  | { readonly kind: 'event'; readonly event: NodeEvent }
  | { readonly kind: 'metrics'; readonly metrics: NodeMetrics }
  /** The node did not start, or has failed since. No other report follows. */
  | { readonly kind: 'failed'; readonly failure: Failure }
  | { readonly kind: 'drained'; readonly failure: Failure | undefined }
  /**
   * The node has stopped. `isClosed` is false if the storage is still open because the disk hangs.
   * The worker then exits by itself once it has closed the storage.
   */
  | { readonly kind: 'stopped'; readonly isClosed: boolean }

/** The `workerData` of the replica worker. */
export interface ReplicaWorkerData {
  readonly options: ResolvedNodeOptions
  readonly sqlPort: MessagePort
  readonly hostPort: MessagePort
  /** Memory of a `SharedTimeline`. */
  readonly timelineMemory: SharedArrayBuffer
  /** Memory of a `SharedLease`. */
  readonly leaseMemory: SharedArrayBuffer
  /** Memory of a `ThreadHeartbeat`. */
  readonly heartbeatMemory: SharedArrayBuffer
}

/** Runs the node in this thread. */
export function startReplicaWorker({
  options,
  sqlPort,
  hostPort,
  timelineMemory,
  leaseMemory,
  heartbeatMemory,
}: ReplicaWorkerData): void {
  startBufferCollector(systemClock)
  const heartbeatClock = createScopedClock(systemClock)
  new ThreadHeartbeat(heartbeatClock, heartbeatMemory).beat()
  const host = createThreadPort<HostReport, HostCommand>(hostPort, systemClock)
  const fail = (cause: unknown): void =>
    host.post({ kind: 'failed', failure: errorToFailure(cause) })

  // An uncaught exception is a bug of this package. It ends the node, but not the process of the
  // application.
  process.on('uncaughtException', (cause) => {
    fail(cause)
    void started.then((server) => server?.stop())
  })

  const port = createThreadPort<SqlCommand, SqlReport>(sqlPort, systemClock, {
    out: SQL_COMMAND_PACKING,
    in: SQL_REPORT_PACKING,
  })
  const timeline = new SharedTimeline(timelineMemory)
  let onBlocksOpened: (error: object | undefined) => void = () => undefined
  const openInHost = async (location: string): Promise<void> => {
    host.post({ kind: 'openBlocks', location })
    const error = await new Promise<object | undefined>((resolve) => (onBlocksOpened = resolve))
    if (error) throw Object.assign(new Error(), error)
  }
  let onFoundingDecided: (obstacle: FoundingObstacle) => void = () => undefined
  const askToFound = async (isFounder: boolean): Promise<string | undefined> => {
    host.post({ kind: 'mayFound', isFounder })
    const obstacle = await new Promise<FoundingObstacle>((done) => (onFoundingDecided = done))
    if (typeof obstacle === 'object') throw failureToError(obstacle)
    return obstacle
  }
  const openStorage = () => openNodeStorage(options, openInHost)
  const platform = {
    ...systemPlatform,
    openStorage,
    openReader: readerOpener(options),
    sharedLease: new SharedLease(leaseMemory),
  }
  const starting = new AbortController()
  const started = NodeServer.start(
    options,
    port,
    {
      signal: starting.signal,
      askToFound,
      onFailure: fail,
      onHealth: (health) => host.post({ kind: 'health', health }),
      onApplied: (state) => timeline.update(state.timelineId),
      onEvent: (event) => host.post({ kind: 'event', event }),
    },
    platform,
  ).catch((cause: unknown) => {
    fail(cause)
    return undefined
  })

  host.onBatch((batch) => {
    for (const command of batch) void handle(command)
  })
  void started.then((server) => server && host.post({ kind: 'ready', info: server.info }))

  async function handle(command: HostCommand): Promise<void> {
    if (command.kind === 'blocksOpened') return onBlocksOpened(command.error)
    if (command.kind === 'foundingDecided') return onFoundingDecided(command.obstacle)
    if (command.kind === 'acceptConnections') {
      const connect = (request: ConnectRequest): void =>
        void handle({ kind: 'connect', ...request })
      return command.port.on('message', connect).unref()
    }
    if (command.kind === 'stop' || command.kind === 'abortStart') starting.abort()
    if (command.kind === 'abortStart') return
    const server = await started
    if (command.kind === 'announceStop') return server?.announceStop()
    if (command.kind === 'endRemoteWrites') {
      await server?.endRemoteWrites(command.drainMs)
      return host.post({ kind: 'remoteWritesEnded' })
    }
    if (command.kind === 'drain') {
      const failure = await server?.drain(command.options).then(() => undefined, errorToFailure)
      return host.post({ kind: 'drained', failure })
    }
    if (command.kind === 'stop') {
      await server?.stop()
      sqlPort.close()
      host.post({ kind: 'stopped', isClosed: server?.isClosed ?? true })
      host.close()
      heartbeatClock.close()
      return
    }
    if (command.kind === 'countQueries') return server?.listener.countQueries(command.queries)
    if (command.kind === 'collectMetrics') {
      if (server) host.post({ kind: 'metrics', metrics: await server.replica.collectMetrics() })
      return
    }
    const channel = openPortChannel(command.port, command.peerId)
    // If the handshake fails, the client gets the reason on its channel.
    if (server) await server.serveLocal(channel).catch(() => undefined)
    else channel.abort(new Error('the node did not start'))
  }
}

/**
 * The reader of this thread never calls the functions of the application. It only gets their names,
 * by which it recognizes the queries that it has to leave to the SQL worker.
 */
function readerOpener({ functions }: ResolvedNodeOptions): OpenReader {
  return async (attached) => {
    const engine = await openReader(attached)
    const error = new Error('the replica worker calls no functions')
    engine.defineFunctions(toFailingFunctions(functions, error))
    return engine
  }
}

type FoundingObstacle = Failure | string | undefined
