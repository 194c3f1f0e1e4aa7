import assert from 'node:assert'
import { MessageChannel, type Worker, type MessagePort } from 'node:worker_threads'
import { type OpenBlocks, openBlocks } from '@quorumlite/pages'
import { createThreadPort, onAbort, startWorker, systemClock } from '@quorumlite/runtime'
import { type AddedHostThread, Publications, startSqlWorker } from '@quorumlite/sql'
import type { Channel } from '@quorumlite/transport'
import { errorToFailure, QuorumliteError, failureToError, type NodeMetrics } from '@quorumlite/wire'
import type {
  LocalAccess,
  LocalAccessKey,
  LocalDatabasesOptions,
  Node,
  NodeInfo,
  ThreadAccessKey,
} from '../api/node.ts'
import type { ResolvedNodeOptions } from '../api/options.ts'
import {
  resolveStopOptions,
  type ResolvedStopOptions,
  type StopOptions,
} from '../api/stop-options.ts'
import type { NodeServerEvents } from '../lifecycle/node-server.ts'
import type { CallingThreadQueries } from '../monitoring/request-metrics.ts'
import { SharedLease } from '../replica/leases/shared-lease.ts'
import { QueryTally } from './query-tally.ts'
import { SharedTimeline } from './shared-timeline.ts'
import { installationFault } from './installed-files.ts'
import { restrictionFault } from './process-restrictions.ts'
import { openLocalAccess } from './local-access.ts'
import type { HostCommand, HostReport, ReplicaWorkerData } from './replica-worker.ts'
import { openPortChannel } from './thread-channel.ts'
import { ThreadHeartbeat } from './thread-heartbeat.ts'

type Listeners = Omit<NodeServerEvents, 'onFailure' | 'onApplied'>

/**
 * Opens a node in two worker threads, one for the replica and one for SQL. So neither a busy
 * application nor a long query delays heartbeats.
 */
export async function openWorkerNode(
  options: ResolvedNodeOptions,
  listeners: Listeners = {},
): Promise<Node> {
  const node = new WorkerNode(options, listeners)
  using _listener = onAbort(listeners.signal, () => node.abortStart())
  try {
    await node.ready
  } catch (cause) {
    await node.stop()
    throw cause
  }
  return node
}

class WorkerNode implements Node {
  readonly ready: Promise<void>
  readonly failed: Promise<Error>
  readonly #listeners: Listeners
  #info: NodeInfo | undefined
  readonly #hostPort: MessagePort
  readonly #accessKey: LocalAccessKey
  readonly #heartbeat = new ThreadHeartbeat(systemClock)
  /** Undefined if the node has no metrics. */
  readonly #tally: QueryTally | undefined
  readonly #sqlWorker: Worker
  readonly #replicaWorker: Worker
  readonly #metricsWaiters: ((metrics: NodeMetrics) => void)[] = []
  #blocks: Promise<OpenBlocks | undefined> | undefined
  #blocksLocation: string | undefined
  /** Resolves when both workers have ended. */
  readonly #exited: Promise<unknown>
  #fail: (cause: Error) => void = () => undefined
  #onStopped: (isClosed: boolean) => void = () => undefined
  #onDrained: (error: Error | undefined) => void = () => undefined
  #onRemoteWritesEnded: () => void = () => undefined
  #draining: Promise<void> | undefined
  #stopping: Promise<void> | undefined

  constructor(options: ResolvedNodeOptions, listeners: Listeners) {
    this.#listeners = listeners
    const sql = new MessageChannel()
    const host = new MessageChannel()
    const local = new MessageChannel()
    this.#hostPort = host.port1
    this.#accessKey = {
      port: local.port2,
      timelineMemory: new SharedTimeline().memory,
      publicationsMemory: new Publications().memory,
      leaseMemory: new SharedLease().memory,
      connectionMemoryBytes: options.limits.connectionMemoryBytes,
      functions: options.functions,
    }
    const { timelineMemory, publicationsMemory, leaseMemory } = this.#accessKey
    this.#tally = options.metrics ? new QueryTally(systemClock, this.#countQueries) : undefined
    this.#sqlWorker = startSqlWorker(
      {
        options,
        port: sql.port1,
        localPort: local.port1,
        publicationsMemory,
      },
      RESOURCE_LIMITS,
    )
    const data = {
      options,
      sqlPort: sql.port2,
      hostPort: host.port2,
      timelineMemory,
      leaseMemory,
      heartbeatMemory: this.#heartbeat.memory,
    }
    this.#replicaWorker = startReplicaWorker(data)
    this.failed = new Promise((resolve) => (this.#fail = resolve))
    this.ready = new Promise((resolve, reject) => {
      const onReady = (): void => {
        this.#heartbeat.watch(options.timing.electionTimeoutMs)
        resolve()
      }
      createThreadPort<HostCommand, HostReport>(this.#hostPort, systemClock).onBatch((batch) => {
        for (const report of batch) this.#onReport(report, onReady)
      })
      void this.failed.then(reject)
    })
    this.#exited = Promise.all([this.#sqlWorker, this.#replicaWorker].map((it) => this.#watch(it)))
  }

  get info(): NodeInfo {
    if (!this.#info) throw new QuorumliteError('CLOSED', 'the node has not started')
    return this.#info
  }

  get isBlocked(): boolean {
    return this.#heartbeat.isStalled
  }

  connect(peerId: string): Channel {
    const { port1, port2: port } = new MessageChannel()
    this.#hostPort.postMessage([{ kind: 'connect', port, peerId } satisfies HostCommand], [port])
    return openPortChannel(port1, this.info.peerId)
  }

  acceptConnections(port: MessagePort): void {
    this.#hostPort.postMessage([{ kind: 'acceptConnections', port } satisfies HostCommand], [port])
  }

  async openLocalDatabases(options: LocalDatabasesOptions = {}): Promise<LocalAccess> {
    const pages = (await this.#blocks)?.pages
    return openLocalAccess(this.#accessKey, systemClock, { ...options, pages, tally: this.#tally })
  }

  createThreadAccess(): ThreadAccessKey {
    const blocksLocation = this.#blocksLocation
    assert(blocksLocation, 'a node that has started has opened its blocks')
    const { port1: localPort, port2: port } = new MessageChannel()
    const publicationsMemory = new Publications().memory
    const added: AddedHostThread = { localPort, publicationsMemory }
    this.#sqlWorker.postMessage(added, [localPort])
    const key = { ...this.#accessKey, port, publicationsMemory, blocksLocation }
    if (!this.#tally) return key
    const { port1, port2: tallyPort } = new MessageChannel()
    port1.on('message', this.#countQueries).unref()
    return { ...key, tallyPort }
  }

  collectMetrics(): Promise<NodeMetrics> {
    this.#tally?.flush()
    this.#hostPort.postMessage([{ kind: 'collectMetrics' } satisfies HostCommand])
    return new Promise((resolve) => this.#metricsWaiters.push(resolve))
  }

  abortStart(): void {
    this.#hostPort.postMessage([{ kind: 'abortStart' } satisfies HostCommand])
  }

  announceStop(): void {
    this.#hostPort.postMessage([{ kind: 'announceStop' } satisfies HostCommand])
  }

  async endRemoteWrites(drainMs: number): Promise<void> {
    const ended = new Promise<void>((resolve) => (this.#onRemoteWritesEnded = resolve))
    this.#hostPort.postMessage([{ kind: 'endRemoteWrites', drainMs } satisfies HostCommand])
    await this.#heartbeat.unlessStalled(Promise.race([ended, this.failed]), undefined)
  }

  drain(options?: StopOptions): Promise<void> {
    this.#draining ??= this.#drain(resolveStopOptions(options))
    return this.#draining
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop()
    return this.#stopping
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop()
  }

  async #drain(options: ResolvedStopOptions): Promise<void> {
    const drained = new Promise<Error | undefined>((resolve) => (this.#onDrained = resolve))
    this.#hostPort.postMessage([{ kind: 'drain', options } satisfies HostCommand])
    const error = await this.#heartbeat.unlessStalled(
      Promise.race([drained, this.failed]),
      new QuorumliteError(
        'NODE_STALLED',
        'the node may still be a member: its replica thread is blocked',
      ),
    )
    if (error && options.leave && (error as QuorumliteError).code !== 'REMOVED') throw error
  }

  async #stop(): Promise<void> {
    this.#tally?.flush()
    const stopped = new Promise<boolean>((resolve) => (this.#onStopped = resolve))
    this.#hostPort.postMessage([{ kind: 'stop' } satisfies HostCommand])
    // A worker that has exited has the thread id -1, and would never answer.
    const isClosed =
      this.#replicaWorker.threadId === -1 || (await this.#heartbeat.unlessStalled(stopped, false))
    // A thread cannot be terminated while it waits for a disk.
    if (isClosed) void this.#replicaWorker.terminate()
    void this.#sqlWorker.terminate()
    const released = this.#exited.then(async () => (await this.#blocks)?.close())
    if (isClosed) await released
    else for (const worker of [this.#sqlWorker, this.#replicaWorker]) worker.unref()
    this.#hostPort.close()
    this.#accessKey.port.close()
  }

  readonly #countQueries = (queries: CallingThreadQueries): void =>
    this.#hostPort.postMessage([{ kind: 'countQueries', queries } satisfies HostCommand])

  #onReport(report: HostReport, onReady: () => void): void {
    switch (report.kind) {
      case 'openBlocks':
        this.#blocksLocation = report.location
        this.#blocks = this.#openBlocks(report.location)
        return
      case 'mayFound':
        return void this.#decideFounding(report.isFounder)
      case 'remoteWritesEnded':
        return this.#onRemoteWritesEnded()
      case 'ready':
        this.#info = report.info
        return onReady()
      case 'failed':
        return this.#fail(
          failureToError({
            ...report.failure,
            ...restrictionFault(failureToError(report.failure)),
          }),
        )
      case 'drained':
        return this.#onDrained(report.failure && failureToError(report.failure))
      case 'stopped':
        return this.#onStopped(report.isClosed)
      case 'health':
        return this.#listeners.onHealth?.(report.health)
      case 'metrics':
        return this.#metricsWaiters.shift()?.(report.metrics)
      case 'event':
        return this.#listeners.onEvent?.(report.event)
    }
  }

  async #decideFounding(isFounder: boolean): Promise<void> {
    const obstacle = await this.#listeners.askToFound?.(isFounder).catch(errorToFailure)
    this.#hostPort.postMessage([{ kind: 'foundingDecided', obstacle } satisfies HostCommand])
  }

  async #openBlocks(location: string): Promise<OpenBlocks | undefined> {
    const answer = (command: HostCommand): void => this.#hostPort.postMessage([command])
    try {
      const blocks = await openBlocks(location)
      this.#sqlWorker.postMessage(location)
      answer({ kind: 'blocksOpened' })
      return blocks
    } catch (error) {
      const { message, code } = ((error as Error).cause ?? error) as NodeJS.ErrnoException
      answer({ kind: 'blocksOpened', error: { message, code } })
      return undefined
    }
  }

  /**
   * Fails the node if `worker` exits unexpectedly; the process of the application continues.
   * Resolves when the worker has exited.
   */
  #watch(worker: Worker): Promise<unknown> {
    const onExit = (cause: Error): void => {
      if (this.#stopping) return this.#onStopped(true)
      this.#fail(
        new QuorumliteError('NODE_FAILED', `a worker exited: ${cause.message}`, {
          cause,
          ...(restrictionFault(cause) ?? installationFault(cause)),
        }),
      )
    }
    worker.on('error', onExit)
    worker.on('exit', (code) => onExit(new Error(`its exit code is ${code}`)))
    return new Promise((resolve) => worker.once('exit', resolve))
  }
}

const RESOURCE_LIMITS = {
  /** SQLite's recursion on deeply nested SQL needs up to a megabyte of stack. */
  stackSizeMb: 32,
  /**
   * V8 collects the whole heap as soon as the room below the heap limit is smaller than the young
   * generation, and buffers count towards that limit. With the default semi-spaces of 16 MiB, a
   * busy follower did a full collection every second, which took a tenth of its time.
   */
  maxYoungGenerationSizeMb: 24,
}

/** Starts the replica worker from its built bundle, even if a test runs this file from source. */
function startReplicaWorker(data: ReplicaWorkerData): Worker {
  const entry = new URL('../../bundle/replica-worker/replica-worker-entry.js', import.meta.url)
  return startWorker(entry, {
    workerData: data,
    transferList: [data.sqlPort, data.hostPort],
    resourceLimits: RESOURCE_LIMITS,
  })
}
