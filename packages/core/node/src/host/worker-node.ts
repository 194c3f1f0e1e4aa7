import { MessageChannel, type Worker, type MessagePort } from 'node:worker_threads'
import { type OpenBlocks, openBlocks } from '@quorumlite/pages'
import {
  DESCRIPTOR_HINT,
  isDescriptorShortage,
  onAbort,
  startWorker,
  systemClock,
  ThreadCalls,
} from '@quorumlite/runtime'
import { Publications, startSqlWorker, StatementRecorder } from '@quorumlite/sql'
import type { Channel } from '@quorumlite/transport'
import { QuorumliteError, failureToError, type NodeMetrics } from '@quorumlite/wire'
import type {
  LocalAccess,
  LocalAccessKey,
  LocalDatabasesOptions,
  Node,
  NodeInfo,
} from '../api/node.ts'
import type { ResolvedNodeOptions } from '../api/options.ts'
import {
  resolveStopOptions,
  type ResolvedStopOptions,
  type StopOptions,
} from '../api/stop-options.ts'
import { isStorageLost } from '../lifecycle/lost-storage.ts'
import type { NodeServerEvents } from '../lifecycle/node-server.ts'
import type { CallingThreadQueries } from '../monitoring/request-metrics.ts'
import { SharedLease } from '../replica/leases/shared-lease.ts'
import { QueryTally } from './query-tally.ts'
import { type ConfirmationLink, ReadConfirmations } from './read-confirmations.ts'
import { SharedConfirmation } from './shared-confirmation.ts'
import { SharedTimeline } from './shared-timeline.ts'
import { installationFault } from './installed-files.ts'
import { restrictionFault } from './process-restrictions.ts'
import { openLocalAccess } from './local-access.ts'
import {
  type HostFunctions,
  type LevelFailure,
  REPLICA_ERRORS,
  type ReplicaFunctions,
} from './replica-calls.ts'
import type { ReplicaWorkerData } from './replica-worker.ts'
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
  readonly #start = Promise.withResolvers<void>()
  readonly ready: Promise<void> = this.#start.promise
  readonly #failure = Promise.withResolvers<Error>()
  readonly failed: Promise<Error> = this.#failure.promise
  #info: NodeInfo | undefined
  readonly #hostPort: MessagePort
  readonly #accessKey: LocalAccessKey
  readonly #heartbeat = new ThreadHeartbeat(systemClock)
  /** Undefined if the node has no metrics. */
  readonly #tally: QueryTally | undefined
  readonly #statements: StatementRecorder
  readonly #confirmations: ReadConfirmations
  readonly #sqlWorker: Worker
  readonly #replicaWorker: Worker
  readonly #replica: ThreadCalls<ReplicaFunctions, HostFunctions>
  #blocks: Promise<OpenBlocks | undefined> | undefined
  /** Resolves when both workers have ended. */
  readonly #exited: Promise<unknown>
  #draining: Promise<void> | undefined
  #stopping: Promise<void> | undefined

  constructor(options: ResolvedNodeOptions, listeners: Listeners) {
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
    this.#statements = new StatementRecorder({
      limits: options.limits,
      isCallingThread: true,
      report: (report) => this.#replica.notify('countStatements', report),
    })
    const confirmation = new SharedConfirmation()
    const link = this.#confirmationLink(confirmation)
    this.#confirmations = new ReadConfirmations(link, systemClock, options.readLeases)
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
      confirmationMemory: confirmation.memory,
      heartbeatMemory: this.#heartbeat.memory,
    }
    this.#replicaWorker = startReplicaWorker(data)
    // The replica worker will wait for this thread to open the blocks, which reports any error.
    import('classic-level').catch(() => undefined)
    const functions = this.#hostFunctions(options, listeners)
    this.#replica = new ThreadCalls(this.#hostPort, functions, REPLICA_ERRORS)
    void this.failed.then(this.#start.reject)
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
    this.#replica.notifyWithPorts([port], 'connect', { port, peerId })
    return openPortChannel(port1, this.info.peerId)
  }

  acceptConnections(port: MessagePort): void {
    this.#replica.notifyWithPorts([port], 'acceptConnections', port)
  }

  async openLocalDatabases(options: LocalDatabasesOptions = {}): Promise<LocalAccess> {
    const pages = (await this.#blocks)?.pages
    const own = { pages, tally: this.#tally, confirmations: this.#confirmations }
    return openLocalAccess(this.#accessKey, systemClock, {
      ...options,
      ...own,
      statements: this.#statements,
    })
  }

  collectMetrics(): Promise<NodeMetrics> {
    this.#tally?.flush()
    return this.#replica.call('collectMetrics')
  }

  abortStart(): void {
    this.#replica.notify('abortStart')
  }

  announceStop(): void {
    this.#replica.notify('announceStop')
  }

  async endRemoteWrites(drainMs: number): Promise<void> {
    // The call fails only if the worker has ended, and then it takes no writes either.
    const ended = this.#replica.call('endRemoteWrites', drainMs).catch(() => undefined)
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
    const drained = this.#replica.call('drain', options).catch((cause: Error) => cause)
    const error = await this.#heartbeat.unlessStalled(
      Promise.race([drained, this.failed]),
      new QuorumliteError(
        'NODE_STALLED',
        'could not confirm that the node left the cluster: its replica thread is blocked',
      ),
    )
    if (error && options.leave && (error as QuorumliteError).code !== 'REMOVED') throw error
  }

  async #stop(): Promise<void> {
    this.#tally?.flush()
    let failure: unknown
    // If the call fails, a worker has exited or the node has failed, so no disk is being waited for.
    const stopped = this.#replica.call('stop').catch((cause: unknown) => {
      failure = cause
      return true
    })
    const isClosed = await this.#heartbeat.unlessStalled(stopped, false)
    this.#replica.close(new QuorumliteError('CLOSED', 'the node has stopped'))
    // A thread cannot be terminated while it waits for a disk.
    if (isClosed) void this.#replicaWorker.terminate()
    void this.#sqlWorker.terminate()
    const released = this.#exited.then(async () => (await this.#blocks)?.close())
    if (isClosed) await released
    else for (const worker of [this.#sqlWorker, this.#replicaWorker]) worker.unref()
    this.#hostPort.close()
    this.#accessKey.port.close()
    if (isStorageLost(failure)) throw failure
  }

  readonly #countQueries = (queries: CallingThreadQueries): void =>
    this.#replica.notify('countQueries', queries)

  #confirmationLink(shared: SharedConfirmation): ConfirmationLink {
    const request = (round: number): void => this.#replica.notify('confirm', round)
    return {
      request,
      block: (round, timeoutMs, resume) =>
        resume(shared.wait(round, () => request(round), timeoutMs, systemClock)),
    }
  }

  #hostFunctions({ timing }: ResolvedNodeOptions, listeners: Listeners): HostFunctions {
    return {
      openBlocks: (location) => this.#openBlocks(location),
      askToBootstrap: async (isBootstrapNode) => listeners.askToBootstrap?.(isBootstrapNode),
      askToRestart: async (disk) => listeners.askToRestart?.(disk),
      flushStatements: async () => this.#statements.flush(),
      onReady: (info) => {
        this.#info = info
        this.#heartbeat.watch(timing.electionTimeoutMs)
        this.#start.resolve()
      },
      onConfirmed: (round, index, tookMs) => this.#confirmations.onAnswer(round, index, tookMs),
      onHealth: (health) => listeners.onHealth?.(health),
      onEvent: (event) => listeners.onEvent?.(event),
      onFailure: (failure) => {
        const fault = restrictionFault(failureToError(failure))
        this.#failure.resolve(failureToError({ ...failure, ...fault }))
      },
    }
  }

  async #openBlocks(location: string): Promise<LevelFailure | undefined> {
    const opening = openBlocks(location)
    this.#blocks = opening.catch(() => undefined)
    try {
      await opening
      this.#sqlWorker.postMessage(location)
      return undefined
    } catch (error) {
      const { message, code } = ((error as Error).cause ?? error) as NodeJS.ErrnoException
      return { message, code }
    }
  }

  /**
   * Fails the node if `worker` exits unexpectedly; the process of the application continues.
   * Resolves when the worker has exited.
   */
  #watch(worker: Worker): Promise<unknown> {
    const onExit = (cause: Error): void => {
      const error = new QuorumliteError('NODE_FAILED', `a worker thread exited: ${cause.message}`, {
        cause,
        ...(restrictionFault(cause) ?? installationFault(cause)),
        ...(isDescriptorShortage(cause) && { hint: DESCRIPTOR_HINT }),
      })
      if (this.#stopping) return this.#replica.close(error)
      this.#failure.resolve(error)
      // After the end of the SQL worker, the replica worker still has to answer `stop`.
      if (worker === this.#replicaWorker) this.#replica.close(error)
    }
    worker.on('error', onExit)
    worker.on('exit', (code) => onExit(new Error(`exit code ${code}`)))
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
  const code = new URL('../../bundle/replica-worker-code/replica-worker.js', import.meta.url)
  return startWorker(entry, {
    argv: [code.href],
    workerData: data,
    transferList: [data.sqlPort, data.hostPort],
    resourceLimits: RESOURCE_LIMITS,
  })
}
