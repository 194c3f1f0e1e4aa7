// The replica worker's side of a node that runs in threads: it starts the `NodeServer`, and
// offers its functions to the host thread. worker-node.ts is the host thread's side.

import assert from 'node:assert'
import type { MessagePort } from 'node:worker_threads'
import {
  createScopedClock,
  createThreadPort,
  startBufferCollector,
  systemClock,
  ThreadCalls,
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
import { errorToFailure } from '@quorumlite/wire'
import type { ResolvedNodeOptions } from '../api/options.ts'
import { openNodeStorage } from '../lifecycle/data-directory.ts'
import { NodeServer } from '../lifecycle/node-server.ts'
import { systemPlatform } from '../lifecycle/platform.ts'
import { SharedLease } from '../replica/leases/shared-lease.ts'
import { type HostFunctions, REPLICA_ERRORS, type ReplicaFunctions } from './replica-calls.ts'
import { SharedConfirmation } from './shared-confirmation.ts'
import { SharedTimeline } from './shared-timeline.ts'
import { type ConnectRequest, openPortChannel } from './thread-channel.ts'
import { ThreadHeartbeat } from './thread-heartbeat.ts'

/** The `workerData` of the replica worker. */
export interface ReplicaWorkerData {
  readonly options: ResolvedNodeOptions
  readonly sqlPort: MessagePort
  readonly hostPort: MessagePort
  /** Memory of a `SharedTimeline`. */
  readonly timelineMemory: SharedArrayBuffer
  /** Memory of a `SharedLease`. */
  readonly leaseMemory: SharedArrayBuffer
  /** Memory of a `SharedConfirmation`. */
  readonly confirmationMemory: SharedArrayBuffer
  /** Memory of a `ThreadHeartbeat`. */
  readonly heartbeatMemory: SharedArrayBuffer
}

/** Runs the node in this thread. Resolves when it has started, or has failed to. */
export async function startReplicaWorker(data: ReplicaWorkerData): Promise<void> {
  startBufferCollector(systemClock)
  const heartbeatClock = createScopedClock(systemClock)
  new ThreadHeartbeat(heartbeatClock, data.heartbeatMemory).beat()
  const starting = new AbortController()
  const confirmation = new SharedConfirmation(data.confirmationMemory)
  const functions: ReplicaFunctions = {
    async connect({ port, peerId }) {
      const server = await started
      const channel = openPortChannel(port, peerId)
      // If the handshake fails, the client gets the reason on its channel.
      if (server) await server.serveLocal(channel).catch(() => undefined)
      else channel.abort(new Error('the node did not start'))
    },
    acceptConnections(port) {
      port.on('message', (request: ConnectRequest) => void functions.connect(request)).unref()
    },
    async collectMetrics() {
      const server = await started
      assert(server, 'only a node that has started is asked for its metrics')
      return server.replica.collectMetrics()
    },
    countQueries: async (queries) => (await started)?.listener.countQueries(queries),
    countStatements: async (report) => (await started)?.replica.statements.add(report),
    async confirm(round) {
      const startMs = systemClock.nowMs()
      const server = await started
      server?.replica.reads.confirm((index) => {
        if (confirmation.answer(round, index)) return
        host.notify('onConfirmed', round, index, systemClock.nowMs() - startMs)
      })
    },
    abortStart: () => starting.abort(),
    announceStop: async () => (await started)?.announceStop(),
    endRemoteWrites: async (drainMs) => (await started)?.endRemoteWrites(drainMs).catch(onBug),
    drain: async (options) => (await started)?.drain(options),
    async stop() {
      starting.abort()
      const server = await started
      await server?.stop().catch((cause: unknown) => {
        reportFailure(host, cause)
        throw cause
      })
      data.sqlPort.close()
      heartbeatClock.close()
      return server?.isClosed ?? true
    },
  }
  const host: Host = new ThreadCalls(data.hostPort, functions, REPLICA_ERRORS)

  // An uncaught exception is a bug of this package. It ends the node, but not the process of the
  // application.
  function onBug(cause: unknown): void {
    reportFailure(host, cause)
    // An unhandled rejection would call this function again. The host's `stop` gets the error.
    void started.then((server) => server?.stop()).catch(() => undefined)
  }
  process.on('uncaughtException', onBug)

  const started = startServer(data, host, starting.signal).catch((cause: unknown) => {
    reportFailure(host, cause)
    return undefined
  })
  const running = await started
  running?.replica.statements.addSource(() => host.call('flushStatements'))
  if (running) host.notify('onReady', running.info)
}

type Host = ThreadCalls<HostFunctions, ReplicaFunctions>

function startServer(
  { options, sqlPort, timelineMemory, leaseMemory }: ReplicaWorkerData,
  host: Host,
  signal: AbortSignal,
): Promise<NodeServer> {
  const port = createThreadPort<SqlCommand, SqlReport>(sqlPort, systemClock, {
    out: SQL_COMMAND_PACKING,
    in: SQL_REPORT_PACKING,
  })
  const timeline = new SharedTimeline(timelineMemory)
  const openInHost = async (location: string): Promise<void> => {
    const failure = await host.call('openBlocks', location)
    if (failure) throw Object.assign(new Error(), failure)
  }
  const platform = {
    ...systemPlatform,
    openStorage: () => openNodeStorage(options, openInHost),
    openReader: readerOpener(options),
    sharedLease: new SharedLease(leaseMemory),
  }
  return NodeServer.start(
    options,
    port,
    {
      signal,
      askToBootstrap: (isBootstrapNode) => host.call('askToBootstrap', isBootstrapNode),
      askToRestart: (disk) => host.call('askToRestart', disk),
      onFailure: (cause) => reportFailure(host, cause),
      onHealth: (health) => host.notify('onHealth', health),
      onApplied: (state) => timeline.update(state.timelineId),
      onEvent: (event) => host.notify('onEvent', event),
    },
    platform,
  )
}

function reportFailure(host: Host, cause: unknown): void {
  host.notify('onFailure', errorToFailure(cause))
}

/**
 * The reader of this thread never calls the functions of the application. It only gets their names,
 * by which it recognizes the queries that it has to leave to the SQL worker.
 */
function readerOpener({ functions }: ResolvedNodeOptions): OpenReader {
  return async (attached) => {
    const engine = await openReader(attached)
    const error = new Error('user-defined functions cannot be called in the replica worker')
    engine.defineFunctions(toFailingFunctions(functions, error))
    return engine
  }
}
