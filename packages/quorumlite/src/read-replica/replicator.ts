import {
  type Client,
  type CommitEvent,
  type OperationOptions,
  type PageBatch,
  type PageStream,
  StreamError,
} from '@quorumlite/client'
import {
  CopyFeed,
  type DatabaseOrigin,
  Deadline,
  hasLeft,
  READ_RULES,
  REPORT,
  originOf,
  Semaphore,
} from '@quorumlite/client/internal'
import { AGAIN, Retries, retry } from '@quorumlite/runtime'
import { ClosedError, PageStoreError } from '@quorumlite/sqlite'
import {
  checkOption,
  type ErrorCode,
  isSameTimeline,
  type LogPosition,
  PAGE_BYTES,
  QuorumliteError,
} from '@quorumlite/wire'
import { type DatabaseCopy, notFound } from './database-copy.ts'
import { LeaderProbe, nextProbeNumber, type Probe } from './leader-probe.ts'
import type { ReadReplicaOptions } from './read-replica-types.ts'
import { type Follower, SharedCommits } from './shared-commits.ts'

type LoadOptions = Pick<ReadReplicaOptions, 'onProgress'> & { readonly timeoutMs: number }

/** What the replicas of one client of a cluster share. */
interface Shared {
  readonly reads: DatabaseOrigin['background']
  readonly commits: SharedCommits
  readonly probe: LeaderProbe
  readonly loads: Semaphore
}

const SHARED = new WeakMap<Client, Shared>()
/**
 * The most replicas of a client that load at once. It is half of the streams of pages that a node
 * allows a client.
 */
const LOADS_MAX = 4
const RELOAD: LoadOptions = { timeoutMs: 60_000 }
const PROBE_INTERVAL_MS = 1_000
/** The most probes that are remembered while the replica has not reached their positions. */
const AHEAD_MAX = 64
const RETRY_BACKOFF = { firstMs: 50, maxMs: 2_000 }
/** Opening a replica fails after this many broken streams of pages. */
const OPEN_ATTEMPTS = 5
/** These errors end the replica, because trying again would not help, or is not wanted. */
const FINAL_CODES: ReadonlySet<ErrorCode> = new Set([
  'CANCELLED',
  'MEMORY_LOW',
  'PERMISSION_DENIED',
  'AUTHENTICATION_FAILED',
  'WRONG_CLUSTER',
])
/** The errors that a fleet cluster returns after it has been drained or restored. */
const FORMER_CLUSTER_CODES: ReadonlySet<ErrorCode> = new Set([
  'AUTHENTICATION_FAILED',
  'WRONG_CLUSTER',
])

/**
 * Keeps the copy of a read replica current, and knows how current it is. It loads the pages, and
 * then follows the commits. Whenever following ends, it loads again: the changed pages, or all
 * pages if the copy cannot be trusted, or the database has moved to another cluster of a fleet.
 */
export class Replicator implements Follower {
  readonly name: string
  readonly failed: Promise<QuorumliteError>
  position: LogPosition = { timelineId: new Uint8Array(0), index: 0 }
  readonly #origin: DatabaseOrigin
  readonly #copy: DatabaseCopy
  readonly #maxStalenessMs: number
  /** The cluster from which the copy was loaded. */
  #shared: Shared
  #stopProbes: (() => void) | undefined
  /** Ends when the replica does. Its reason is the error that later reads throw. */
  readonly #lifetime: Deadline
  readonly #waiters = new Set<() => void>()
  /** The newest probe whose position the copy has. */
  #reached: Pick<Probe, 'number' | 'atMs'> = { number: 0, atMs: -Infinity }
  #ahead: Probe[] = []
  /** The error that currently keeps the replica from following, if any. */
  #error: unknown
  #isClosed = false

  constructor(origin: DatabaseOrigin, copy: DatabaseCopy, maxStalenessMs: number) {
    this.name = copy.name
    this.#origin = origin
    this.#copy = copy
    this.#maxStalenessMs = maxStalenessMs
    this.#shared = sharedOf(origin)
    this.#lifetime = new Deadline({ clock: origin.clock, parent: origin.closing })
    this.#lifetime.onEnd(() => copy.close())
    this.#lifetime.onEnd(() => this.#stopProbes?.())
    this.failed = new Promise((resolve) => {
      this.#lifetime.onEnd(() => this.#isClosed || resolve(this.#lifetime.reason!))
    })
  }

  get ids(): number[] {
    const { databaseId, draftIds } = this.#copy
    return databaseId === undefined ? [] : [databaseId, ...draftIds]
  }

  get lagMs(): number {
    return this.#origin.clock.nowMs() - this.#reached.atMs
  }

  /**
   * Loads the database, starts following, and waits until the copy is current. If that fails, the
   * replica is closed.
   */
  async open({
    signal,
    ...options
  }: LoadOptions & Pick<ReadReplicaOptions, 'signal'>): Promise<void> {
    try {
      using scope = new Deadline({ clock: this.#origin.clock, signal, parent: this.#lifetime })
      await this.#loadFirst(scope, options)
      scope.throwIfEnded()
      if (!this.#copy.exists) throw notFound(this.name)
      void this.#run()
      await this.sync({ timeoutMs: options.timeoutMs, ...(signal && { signal }) })
    } catch (error) {
      this.close()
      throw error instanceof PageStoreError ? toLoadError(error, this.name) : error
    }
  }

  close(): void {
    this.#isClosed = true
    this.#lifetime.end(
      new QuorumliteError('CLOSED', `the read replica of '${this.name}' was closed`),
    )
  }

  assertReadable(): void {
    if (!this.#isUsable) throw this.#lifetime.reason?.copy() ?? this.#reloading()
    if (this.lagMs > this.#maxStalenessMs) throw this.#stale()
    if (!this.#copy.exists) throw notFound(this.name)
  }

  async waitFor(given: LogPosition | undefined, options: OperationOptions = {}): Promise<void> {
    const { client, routing } = this.#origin
    if (routing) {
      // Only a position of the database's present cluster can be compared with that of the copy.
      checkOption('position', given, READ_RULES.position)
      const isReached = (): boolean => given !== undefined && this.#has(given)
      return this.#untilProbed(isReached, options)
    }
    const position = given ?? client.position ?? this.position
    checkOption('position', position, READ_RULES.position)
    // Index 0 is the position of a call that needed no node, so there is no commit to wait for.
    if (position.index === 0) return this.#until(() => true, options)
    // Either the given position or the replica's may be from before a recovery. The nodes know
    // which, and reject an outdated position.
    if (!isSameTimeline(position, this.position) || this.#shared.reads.isRolledBack(position))
      await client.waitFor(position, options)
    let wasOnTimeline = false
    await this.#until(() => {
      const isOnTimeline = isSameTimeline(position, this.position)
      wasOnTimeline ||= isOnTimeline
      return isOnTimeline ? position.index <= this.position.index : wasOnTimeline
    }, options)
    if (isSameTimeline(position, this.position)) return
    throw new QuorumliteError(
      'TIMELINE_CHANGED',
      'the log position belongs to a different timeline',
    )
  }

  async sync(options?: OperationOptions): Promise<void> {
    await this.#untilProbed(() => false, REPORT.pick('sync()', options))
  }

  apply(event: CommitEvent): void {
    // The positions of this cluster say nothing about a database that is elsewhere, or may be soon.
    if (this.#origin.routing && hasLeft(event)) throw isGone()
    if (this.#copy.apply(event)) return this.advance(event.position)
    throw new QuorumliteError(
      'UNAVAILABLE',
      'the read replica must reload, because its database was created as a copy of another database',
    )
  }

  advance(position: LogPosition): void {
    this.position = position
    this.#error = undefined
    while (this.#ahead[0] && this.#has(this.#ahead[0].position))
      this.#reached = this.#ahead.shift()!
    for (const check of this.#waiters) check()
  }

  async #run(): Promise<void> {
    const lifetime = this.#lifetime
    const { clock } = this.#origin
    const retries = new Retries({
      sleeper: lifetime,
      backoff: RETRY_BACKOFF,
      isFirstImmediate: true,
    })
    while (!lifetime.reason) {
      const startedMs = clock.nowMs()
      // PERMISSION_DENIED is not final here: the shared stream serves several databases, and the
      // error may be about another one. The next load finds out.
      await this.#shared.commits.follow(this, lifetime).catch((error: unknown) => {
        const isLeft = this.#origin.routing && FORMER_CLUSTER_CODES.has(codeOf(error)!)
        if (isLeft || codeOf(error) === 'PERMISSION_DENIED') this.#error = error
        else this.#onError(error)
      })
      if (clock.nowMs() - startedMs > RETRY_BACKOFF.maxMs) retries.reset()
      for (let isLoaded = false; !isLoaded && !lifetime.reason;) {
        try {
          await retries.after(AGAIN)
          await this.#load(lifetime, RELOAD)
          isLoaded = true
        } catch (error) {
          const isTooLarge = !this.#copy.isLoaded && isOutOfMemory(error)
          this.#onError(isTooLarge ? toLoadError(error, this.name) : error)
        }
      }
    }
  }

  #onError(error: unknown): void {
    this.#error = error
    const code = codeOf(error)
    if (code === undefined || code === 'TIMELINE_CHANGED') this.#copy.close()
    const isOfCopy = error instanceof PageStoreError || error instanceof ClosedError
    if (this.#lifetime.reason || isOfCopy || (code && !FINAL_CODES.has(code))) return
    const reason = code
      ? (error as QuorumliteError)
      : new QuorumliteError('INTERNAL', `the read replica failed: ${String(error)}`, {
          cause: error,
        })
    this.#lifetime.end(reason)
  }

  /**
   * Makes the first load, with retries. The driver tries other nodes only until one has sent the
   * catalog. After that, the loss of this node breaks the stream.
   */
  #loadFirst(scope: Deadline, options: LoadOptions): Promise<void> {
    return retry(() => this.#load(scope, options), {
      retryIf: (error, { failures }) => {
        const cause = error instanceof StreamError ? error.cause : undefined
        const isLost =
          cause instanceof QuorumliteError && cause.retryable && cause.code !== 'TIMEOUT'
        return (isLost || codeOf(error) === 'DATABASE_MOVED') && failures + 1 < OPEN_ATTEMPTS
      },
    })
  }

  async #load(scope: Deadline, { timeoutMs, onProgress }: LoadOptions): Promise<void> {
    const copy = this.#copy
    const shared = await this.#findCluster(scope, timeoutMs)
    const isSame = shared === this.#shared
    await shared.loads.run(async () => {
      if (!copy.isLoaded) copy.close()
      const { databaseId } = copy
      const { position } = this
      const since = isSame && databaseId !== undefined && new Map([[databaseId, position.index]])
      const feed = new CopyFeed(shared.reads, since ? position : undefined, scope)
      const options = {
        database: this.name,
        timeoutMs,
        ...(since && { since, unlisted: 'all' as const }),
      }
      try {
        await feed.readPages(options, (catalog, batches) => {
          if (this.#origin.routing && catalog.databases.length === 0) throw isGone()
          return copy.load(catalog, reporting(batches, onProgress), isSame, () => {
            if (!isSame || !this.#stopProbes) this.#startProbes(shared)
            this.advance(catalog.position)
          })
        })
      } catch (error) {
        throw scope.reason ?? explainRefusal(error, this.name)
      } finally {
        // The replica may have been closed while the copy's engine was starting.
        if (this.#lifetime.reason) copy.close()
      }
    }, scope)
  }

  async #findCluster(scope: Deadline, timeoutMs: number): Promise<Shared> {
    const { routing, clock } = this.#origin
    if (!routing) return this.#shared
    const asked = { number: nextProbeNumber(), atMs: clock.nowMs() }
    using deadline = new Deadline({ clock, timeoutMs, parent: scope })
    try {
      return sharedOf(originOf(await routing.clientOf(this.name, deadline)))
    } catch (error) {
      if (codeOf(error) !== 'DATABASE_NOT_FOUND') throw error
      // This answer is linearizable, so it counts as a probe.
      this.#copy.dropDatabase()
      this.#reached = asked
      for (const check of this.#waiters) check()
      throw error
    }
  }

  #startProbes(shared: Shared): void {
    if (this.#lifetime.reason) return
    this.#stopProbes?.()
    this.#shared = shared
    this.#ahead = []
    const intervalMs = Math.min(PROBE_INTERVAL_MS, this.#maxStalenessMs / 4)
    const onProbe = (probe: Probe): void => this.#onProbe(probe)
    this.#stopProbes = shared.probe.subscribe({ intervalMs, onProbe })
    if (this.#waiters.size > 0) shared.probe.request()
  }

  #onProbe(probe: Probe): void {
    if (this.#ahead.length === AHEAD_MAX) this.#ahead.pop()
    // Probes of an earlier timeline, or from before a rollback, are dropped, because their positions
    // will never be reached.
    this.#ahead = this.#ahead.filter(
      ({ position }) =>
        isSameTimeline(position, probe.position) && !this.#shared.reads.isRolledBack(position),
    )
    this.#ahead.push(probe)
    if (this.#has(this.#ahead[0]!.position)) this.advance(this.position)
  }

  #has(position: LogPosition): boolean {
    return position.index <= this.position.index && isSameTimeline(position, this.position)
  }

  /** Waits until the copy has all writes that were acknowledged before, or until `isEnough`. */
  async #untilProbed(isEnough: () => boolean, options: OperationOptions): Promise<void> {
    const number = isEnough() ? 0 : this.#shared.probe.request()
    await this.#until(() => isEnough() || this.#reached.number >= number, options)
  }

  /** Waits until `isReached` holds, and reads do not throw STALE or UNAVAILABLE. */
  async #until(isReached: () => boolean, options: OperationOptions): Promise<void> {
    const isDone = (): boolean =>
      isReached() && this.#isUsable && this.lagMs <= this.#maxStalenessMs
    if (isDone()) return
    const { clock, timeoutMs: byDefault } = this.#origin
    const { timeoutMs = byDefault, signal } = options
    using deadline = new Deadline({ clock, timeoutMs, signal, parent: this.#lifetime })
    let check!: () => void
    const done = new Promise<void>(
      (resolve) =>
        (check = () => {
          if (isDone()) resolve()
        }),
    )
    this.#waiters.add(check)
    try {
      await deadline.race(done)
    } catch {
      deadline.throwIfEnded(deadline.reason?.code === 'TIMEOUT' ? this.#cause : undefined)
    } finally {
      this.#waiters.delete(check)
    }
  }

  /** After a rollback, the copy has commits that the node lacks, and is about to be discarded. */
  get #isUsable(): boolean {
    return this.#copy.isLoaded && !this.#shared.reads.isRolledBack(this.position)
  }

  get #cause(): unknown {
    return this.#error ?? this.#shared.probe.error
  }

  #stale(): QuorumliteError {
    const message = `the read replica of '${this.name}' may be missing writes from the last ${Math.round(this.lagMs)} ms, more than the ${this.#maxStalenessMs} ms allowed`
    const hint =
      'The replica catches up automatically once it can reach a majority and the event loop is not blocked. Call sync() to wait for it, or raise maxStalenessMs.'
    return new QuorumliteError('STALE', message, { hint, cause: this.#cause })
  }

  #reloading(): QuorumliteError {
    const message = `the read replica of '${this.name}' has discarded its pages and is reloading them`
    const hint =
      'Call sync() to wait for the reload, or read from the cluster with query() in the meantime.'
    return new QuorumliteError('UNAVAILABLE', message, { hint, cause: this.#cause })
  }
}

function sharedOf(origin: DatabaseOrigin): Shared {
  const shared = SHARED.get(origin.client) ?? {
    reads: origin.background,
    commits: new SharedCommits(origin),
    probe: new LeaderProbe(origin),
    loads: new Semaphore(LOADS_MAX),
  }
  SHARED.set(origin.client, shared)
  return shared
}

async function* reporting(
  stream: PageStream,
  onProgress: LoadOptions['onProgress'],
): AsyncGenerator<PageBatch> {
  const { databases } = await stream.catalog()
  const bytesTotal = databases.reduce((sum, { pageCount }) => sum + pageCount * PAGE_BYTES, 0)
  let bytes = 0
  for await (const batch of stream) {
    yield batch
    bytes += batch.holes.reduce((sum, { count }) => sum + count, batch.pages.length) * PAGE_BYTES
    onProgress?.({ bytes, bytesTotal })
  }
}

function isGone(): QuorumliteError {
  return new QuorumliteError('DATABASE_MOVED', 'the database was dropped or moved')
}

function codeOf(error: unknown): ErrorCode | undefined {
  return error instanceof QuorumliteError ? error.code : undefined
}

function isOutOfMemory(error: unknown): error is PageStoreError {
  return error instanceof PageStoreError && error.code === 'NO_MEMORY'
}

function explainRefusal(cause: unknown, name: string): unknown {
  if (codeOf(cause) !== 'PERMISSION_DENIED') return cause
  const message = `a read replica of '${name}' requires the 'admin' role on that database, because its pages contain deleted rows: ${(cause as Error).message}`
  return new QuorumliteError('PERMISSION_DENIED', message, { cause })
}

function toLoadError(cause: PageStoreError, name: string): QuorumliteError {
  const message = `the read replica of '${name}' could not be loaded: ${cause.message}`
  if (cause.code !== 'NO_MEMORY')
    return new QuorumliteError('DIVERGED', message, { cause, hint: 'Reopen the read replica.' })
  const hint = 'Give the process more memory, or read this database with query().'
  return new QuorumliteError('MEMORY_LOW', message, { cause, hint })
}
