// The node of this machine, as one process that has called `open` reaches it. If the process is the
// owner of the data directory, the node runs in it. Otherwise it is a guest, and takes the node over
// when the owner ends. Its client stays the same, so each write still runs once.

import assert from 'node:assert'
import type { Client } from '@quorumlite/client'
import {
  assertStorageExists,
  HealthMonitor,
  isStorageLost,
  type LocalAccess,
  type LocalDatabases,
  type NodeHealth,
  type NodeInfo,
  NodeLog,
  type StopOptions,
  storageLost,
} from '@quorumlite/node'
import {
  AbortScope,
  isDescriptorShortage,
  lacksDescriptors,
  sleep,
  systemClock,
} from '@quorumlite/runtime'
import { type Channel, dialLocally } from '@quorumlite/transport'
import { OptionError, QuorumliteError } from '@quorumlite/wire'
import type { FleetNode } from '../fleet/index.ts'
import { observeNodeMetrics } from '../open-telemetry-metrics.ts'
import type { CloseResult, OpenOptions } from '../open-types.ts'
import { awaitDescriptors } from './descriptor-wait.ts'
import { assertSameNode, followOwner, type OwnerState } from './directory-owner.ts'
import type { LocalNode } from '../services/in-process-transport.ts'
import { type NodeWithServices, startNodeWithServices } from './node-with-services.ts'

/** After these errors a takeover is tried again: the former owner may still be exiting. */
const BUSY_CODES: ReadonlySet<string> = new Set(['STORAGE_LOCKED', 'LISTEN_FAILED'])
const BUSY_PAUSE_MS = 500
/** A guest that lacks options of the former owner, such as `archive`, lets the others go first for this long. */
const INCOMPLETE_DELAY_MS = 3_000

interface NodeDescription {
  readonly info: NodeInfo
  readonly httpUrl: string | undefined
}

/**
 * The owners in this thread, by their ID. A hot reload calls `open` again in the owner's thread,
 * and that guest uses the owner's `db.local` engine.
 */
const THREAD_OWNERS = new Map<string | undefined, SharedNode>()

/** A data directory's node, which runs either in this process or in another one on this machine. */
export class SharedNode implements LocalNode {
  readonly #failure = Promise.withResolvers<Error>()
  readonly failed: Promise<Error> = this.#failure.promise
  /** The health of the node while it does not run in this process. */
  readonly monitor: HealthMonitor
  readonly #options: OpenOptions
  readonly #fleet: FleetNode | undefined
  readonly #opened = Promise.withResolvers<void>()
  /** Ends the wait for the owner, and a start of the node that is not complete. */
  readonly #seeking: AbortScope
  #seek: Promise<void> | undefined
  #isOpen = false
  #process: NodeWithServices | undefined
  /** What the node has last said about itself, in this process or in its owner. */
  #started: NodeDescription | undefined
  #isStarting = false
  /** Set if this process, as a guest, has learned that the data directory was lost. */
  #storageLoss: Error | undefined
  /** The options that the last owner had, and that this process lacks. */
  #missingServices: readonly string[] = []
  /** The ID of the owner that this guest follows. */
  #ownerId: string | undefined
  /** Whether this guest follows an owner outside this thread, whose node has become ready. */
  #hasRemoteOwner = false
  /** The last owner that was checked for unused options: its ID, or its PID if it has none. */
  #checkedOwner: string | undefined
  #local = this.#guestAccess()
  /** Settles when this owner has opened `#local`. */
  #attaching: Promise<void> | undefined
  #isClosed = false
  #stopObserving: (() => void) | undefined

  private constructor(options: OpenOptions, fleet?: FleetNode) {
    const { logger, onWaiting, signal } = options
    this.#options = options
    this.#fleet = fleet
    this.#seeking = new AbortScope(signal)
    const log = new NodeLog(systemClock, logger)
    const report = (reason: string): void => {
      log.onWaiting(reason)
      onWaiting?.(reason)
    }
    this.monitor = new HealthMonitor(systemClock, logger ? report : onWaiting)
  }

  /** Resolves when the node is ready, in this process or in another one. @throws the same errors as `open` */
  static async open(options: OpenOptions, fleet: FleetNode | undefined): Promise<SharedNode> {
    const node = new SharedNode(options, fleet)
    node.#seek = node.#seekOwnership().catch((cause: Error) => node.#giveUp(cause))
    await node.#opened.promise
    return node
  }

  /** Wraps a node that is running, and that no other process shares. */
  static async of(started: NodeWithServices, options: OpenOptions): Promise<SharedNode> {
    const node = new SharedNode(options)
    node.#adopt(started)
    await node.#attach(started)
    return node
  }

  get info(): NodeInfo {
    return this.#description.info
  }

  get httpUrl(): string | undefined {
    return this.#description.httpUrl
  }

  /** Undefined while another process runs the node. */
  get process(): NodeWithServices | undefined {
    return this.#process
  }

  get isGuest(): boolean {
    return !this.#process
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  get local(): LocalAccess {
    return this.#local
  }

  health(): NodeHealth {
    return this.#process ? this.#process.node.health() : this.monitor.health
  }

  connect(peerId: string): Channel | Promise<Channel> {
    if (this.#process) return this.#process.node.connect(peerId)
    // The node treats a client of its own process differently, so that one must not use the socket.
    if (this.#isStarting)
      throw new QuorumliteError('UNAVAILABLE', 'the node is starting in this process')
    return dialLocally(this.#options.dataDir, peerId, this.info.peerId)
  }

  /**
   * Closes the client, and stops the node if it runs in this process.
   *
   * @throws the same errors as `Quorumlite.close`
   */
  async stop(
    options: Required<StopOptions>,
    client: Pick<Client, 'close' | 'position'>,
  ): Promise<CloseResult> {
    // A process that is closing never becomes the owner.
    this.#seeking.abort()
    if (this.#process) this.#process.node.announceStop()
    else this.monitor.beginStop()
    await this.#seek
    const close: Client['close'] = async (drain) => {
      await client.close(drain)
      this.#isClosed = true
      this.#closeLocal()
      this.#stopObserving?.()
      this.monitor.end(new QuorumliteError('CLOSED', 'this process has closed the node'))
    }
    if (this.#process) {
      return this.#process.stop(options, {
        close,
        get position() {
          return client.position
        },
      })
    }
    await close({ drainMs: options.drainMs })
    if (this.#storageLoss) throw this.#storageLoss
    await assertStorageExists(this.#options.dataDir)
    if (!options.leave) return {}
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      'the node may still be a cluster member, because it is running in another process',
      {
        hint: `Pass the leave option in the last process to close, or run 'quorumlite remove ${this.info.nodeId}'.`,
      },
    )
  }

  /** Ends a process whose client could not connect. */
  async abort(): Promise<void> {
    this.#seeking.abort()
    await this.#seek
    this.#closeLocal()
    this.#stopObserving?.()
    this.monitor.end(new QuorumliteError('CLOSED', 'startup failed'))
    await this.#process?.abort()
  }

  get #description(): NodeDescription {
    assert(this.#started, '`open` resolves only after the node has started')
    return this.#started
  }

  /** Follows one owner after the other, until this process runs the node. */
  async #seekOwnership(): Promise<void> {
    const { dataDir, guest } = this.#options
    const { signal } = this.#seeking
    while (!signal.aborted) {
      try {
        // A takeover would create the directory again, and start an empty node in it.
        if (!guest && this.#isOpen) await assertStorageExists(dataDir)
        if (signal.aborted) break
        if (!guest && (await this.#startNode())) return
      } catch (error) {
        const { code, details, message } = error as QuorumliteError
        // If the node was removed while it was offline, it rejoins on its next startup.
        if (details?.mayRejoin) continue
        if (this.#isOpen && lacksDescriptors(error)) {
          await this.#awaitDescriptors(error as Error)
          continue
        }
        if (!this.#isOpen || !BUSY_CODES.has(code)) throw error
        this.#report(`this process cannot take over the node yet: ${message}`)
        await sleep(systemClock, BUSY_PAUSE_MS, signal)
        continue
      }
      if (!this.#isOpen)
        this.#report(`no node is running in ${dataDir}, or its process is not responding`)
      assert(this.isGuest, 'the owner must not wait for itself to exit')
      await followOwner(dataDir, !guest, signal, (state) => this.#onOwnerState(state))
      this.#hasRemoteOwner = false
      if (!signal.aborted) this.#report(`no node is running in ${dataDir}`)
      await sleep(systemClock, this.#takeoverDelayMs, signal)
    }
    throw new QuorumliteError('ABORTED', `startup was aborted: ${this.monitor.health.reason}`)
  }

  #giveUp(cause: Error): void {
    if (isStorageLost(cause)) this.#storageLoss = cause
    this.monitor.end(cause)
    this.#opened.reject(cause)
    if (!this.#seeking.signal.aborted) this.#failure.resolve(cause)
  }

  /** Gives up a node that has run out of descriptors, and takes it over again unless a guest does. */
  async #restart(failed: NodeWithServices, cause: Error): Promise<void> {
    this.#stopObserving?.()
    this.#stopObserving = undefined
    this.#process = undefined
    this.#local = this.#guestAccess()
    await Promise.all([failed.abort(), this.#awaitDescriptors(cause)])
    await this.#seekOwnership()
  }

  #awaitDescriptors(cause: Error): Promise<void> {
    this.#report('the node is waiting for free file descriptors')
    return awaitDescriptors(cause, this.#options.logger, this.#seeking.signal)
  }

  /** Returns false if another process runs the node. */
  async #startNode(): Promise<boolean> {
    assert(
      this.isGuest && !this.#isStarting,
      'this process is already running or starting the node',
    )
    const { signal } = this.#seeking
    this.#isStarting = true
    const starting = startNodeWithServices({ ...this.#options, signal }, this.#isOpen)
    const started = await starting.finally(() => (this.#isStarting = false))
    if (!started) return false
    // From now on the node itself reports what it waits for.
    this.monitor.stopReporting()
    this.#adopt(started)
    if (this.#missingServices.length > 0) {
      const message = `this process took over the node, but is missing options that the previous owner had: ${this.#missingServices.join(', ')}`
      this.#warn('takeover', message)
    }
    try {
      THREAD_OWNERS.set(started.ownerId, this)
      this.#attaching = started.whenReady(signal).then(() => this.#attach(started))
      await this.#attaching
      return true
    } catch (cause) {
      // If this process is closing, `stop` shuts the node down gracefully after the client's
      // requests finish.
      if (this.#isOpen && signal.aborted) return true
      this.#closeLocal()
      this.#process = undefined
      this.#local = this.#guestAccess()
      if (this.#isOpen) this.#report('the node failed to start')
      await started.abort()
      throw cause
    }
  }

  #adopt(started: NodeWithServices): void {
    this.#process = started
    this.#started = { info: started.node.info, httpUrl: started.httpUrl }
  }

  async #attach(started: NodeWithServices): Promise<void> {
    const { node } = started
    // If the node cannot share its memory, it works without local reads, and each throws the reason.
    this.#local = await node.openLocalDatabases(this.#options.local).catch((cause: unknown) => {
      if (!(cause instanceof QuorumliteError) || cause.code !== 'UNAVAILABLE') throw cause
      return noLocalAccess(() => cause)
    })
    this.#stopObserving = await observeNodeMetrics(node)
    void node.failed.then((cause) => {
      // Local reads end, because this copy gets no more commits, and would silently become stale.
      this.#closeLocal()
      if (this.#seek && !this.#seeking.signal.aborted && isDescriptorShortage(cause))
        this.#seek = this.#restart(started, cause).catch((error: Error) => this.#giveUp(error))
      else this.#failure.resolve(cause)
    })
    this.#markOpen()
  }

  #closeLocal(): void {
    THREAD_OWNERS.delete(this.#process?.ownerId)
    this.#local.databases.close()
  }

  /** A guest has local reads only while its owner runs in the same thread. */
  #guestAccess(): LocalAccess {
    const refused = noLocalAccess(() => (this.#hasRemoteOwner ? guestRefusal() : takeoverRefusal()))
    const current = (): LocalDatabases => {
      const owner = THREAD_OWNERS.get(this.#ownerId)
      return (owner ? owner.local : refused).databases
    }
    const databases: LocalDatabases = {
      connect: (database) => current().connect(database),
      touch: (database, owner) => current().touch?.(database, owner),
      idOf: (database) => current().idOf?.(database),
      countFailure: (...failed) => current().countFailure?.(...failed),
      close: () => undefined,
    }
    return { ...refused, databases }
  }

  #onOwnerState(state: OwnerState | 'silent'): void {
    if (state === 'silent') return this.#report('the process running the node is not responding')
    if (state.hasLostStorage && this.#isOpen) throw storageLost(this.#options.dataDir)
    const { pid, info, httpUrl, health, services } = state
    if (!this.#isOpen) assertSameNode({ ...this.#options, ...this.#fleet?.layout.node }, state)
    if (info) this.#started = { info, httpUrl }
    this.#ownerId = state.ownerId
    this.#missingServices = services.filter((name) => !this.#options[name])
    this.#warnOfUnusedOptions(state)
    // This process stays live if the node fails, because it then takes the node over.
    const reason = `the node in process ${pid} is not ready: ${health.reason}`
    this.monitor.update(health.ready ? health : { ...health, live: true, reason })
    if (!info || !health.ready) return
    const owner = THREAD_OWNERS.get(state.ownerId)
    this.#hasRemoteOwner = !owner
    // `db.local` has to work as soon as `open` resolves.
    if (owner)
      owner.#attaching?.then(
        () => this.#markOpen(),
        () => undefined,
      )
    else this.#markOpen()
  }

  /**
   * A rolling reload that adds an option starts as such a guest, and applies it in its takeover.
   *
   * @throws OptionError on startup, if this process never takes over
   */
  #warnOfUnusedOptions({ pid, ownerId, services }: OwnerState): void {
    if (this.#checkedOwner === ownerId) return
    this.#checkedOwner = ownerId
    const unused = (['archive', 'http'] as const).filter(
      (name) => this.#options[name] && !services.includes(name),
    )
    if (unused.length === 0) return
    if (this.#options.guest && !this.#isOpen) {
      const problem = `cannot take effect, because guest is set and process ${pid} runs the node without it. Set it in that process`
      throw new OptionError(unused[0]!, problem)
    }
    const message = `these options have no effect, because process ${pid} runs the node without them: ${unused.join(', ')}. Restart that process with the same options.`
    this.#warn('unusedOptions', message)
  }

  #warn(event: string, message: string): void {
    if (this.#options.logger) this.#options.logger.warn({ event }, message)
    else process.emitWarning(`quorumlite: ${message}`)
  }

  /** How long to let other guests try first, when the owner has ended. */
  get #takeoverDelayMs(): number {
    if (this.#options.guest) return BUSY_PAUSE_MS / 5
    if (this.#missingServices.length > 0) return INCOMPLETE_DELAY_MS
    // The youngest process tries first. During a reload, an older one would be the next to stop.
    return 10 * Math.log2(2 + process.uptime())
  }

  #markOpen(): void {
    this.#isOpen = true
    this.#seeking.detach()
    this.#opened.resolve()
  }

  #report(reason: string): void {
    this.monitor.update({ live: true, ready: false, leader: false, reason })
  }
}

function noLocalAccess(reason: () => Error): LocalAccess {
  const refuse = (): never => {
    throw reason()
  }
  return {
    databases: { connect: refuse, idOf: refuse, close: () => undefined },
    reader: { timelineId: undefined, query: () => 'node_unavailable', countPath: () => undefined },
  }
}

function takeoverRefusal(): QuorumliteError {
  const message =
    "db.local is unavailable because the node's owner has stopped, and no takeover has completed yet"
  return new QuorumliteError('UNAVAILABLE', message, {
    retryable: true,
    hint: 'Use db.query, which waits for the takeover. db.local works again if this process takes over the node.',
  })
}

function guestRefusal(): QuorumliteError {
  const message =
    "db.local is unavailable because it reads the node's memory, and the node is running in another process on this machine"
  return new QuorumliteError('UNAVAILABLE', message, {
    retryable: false,
    hint: 'Use db.query, which works in every process. If every process needs synchronous reads, use openReadReplica.',
  })
}
