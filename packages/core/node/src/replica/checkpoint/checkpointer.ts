import assert from 'node:assert'
import { checksumOf, DamagedBlockError } from '@quorumlite/pages'
import type { Checkpoint, ReplicaStorage, PagePosition } from '@quorumlite/storage'
import type { Clock } from '@quorumlite/runtime'
import type { CorruptPage, DirtyLevel, PinnedDatabase, SqlClient } from '@quorumlite/sql'
import { QuorumliteError } from '@quorumlite/wire'
import type { NodeEventListener } from '../../api/events.ts'
import type { NodeLimits } from '../../api/resolve-limits.ts'
import type { DiskSpace } from '../../monitoring/disk-space-monitor.ts'
import type { Histogram, MetricRegistry } from '../../monitoring/metric-registry.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import { BackgroundThrottle } from './background-throttle.ts'
import { CheckpointPages, PAUSE_MS_MAX } from './checkpoint-pages.ts'
import { planCheckpoint } from './checkpoint-plan.ts'
import { CheckpointSchedule } from './checkpoint-schedule.ts'
import type { LogRetention } from './log-retention.ts'
import type { SharedRoots } from './shared-roots.ts'

export interface CheckpointerOptions {
  readonly nodeId: number
  readonly storage: ReplicaStorage
  readonly sql: SqlClient
  readonly state: StateMachine
  readonly retention: LogRetention
  readonly roots: SharedRoots
  readonly diskSpace: DiskSpace
  readonly clock: Clock
  readonly limits: NodeLimits
  readonly metrics: MetricRegistry
  readonly onEvent: NodeEventListener
  readonly onFailure: (cause: unknown) => void
}

/**
 * A running checkpoint takes no more pauses once the log has grown by this share of
 * `checkpointLogBytes`, at which the next one is due.
 */
const LATE_LOG_RATIO = 1 / 4

const RETRY_MS = 2_000

/** Components during whose work no checkpoint may be written. */
export type Suspender = 'install' | 'repair'

interface Urgency {
  /** If false, the checkpoint may pause while clients write. Default: true. */
  readonly isUrgent?: boolean
}

interface Rewrite {
  readonly pages: readonly PagePosition[]
  readonly onEnd: (isWritten: boolean) => void
}

/** The content of a checkpoint: the state machine and the pages at one log position. */
interface Capture {
  readonly checkpoint: Checkpoint
  /** The ids of the databases and drafts in the state machine. */
  readonly databases: readonly number[]
  readonly pin: number
  /** The pinned versions of the pages. */
  readonly pinned: Promise<{ readonly databases: readonly PinnedDatabase[] }>
}

/** Checkpoint metrics. The counters are reset when the node starts. */
export interface CheckpointMetrics {
  readonly checkpoints: number
  readonly checkpointPages: number
  readonly checkpointBytes: number
  readonly lastCheckpointMs: number
  readonly checkpointRunning: boolean
  readonly logBytesSinceCheckpoint: number
}

/**
 * Writes checkpoints. First come the pages that changed since the last checkpoint, read from a
 * pinned version while writes continue. Then their roots, the state machine and the log position
 * are stored in one batch, and the log is truncated. The cost depends on how much has changed.
 */
export class Checkpointer {
  readonly #options: CheckpointerOptions
  readonly #throttle: BackgroundThrottle
  readonly #schedule: CheckpointSchedule
  readonly #pages: CheckpointPages
  readonly #duration: Histogram
  #dirty: DirtyLevel = 'low'
  #onDamaged: (page: CorruptPage) => void = () => undefined
  /**
   * After a checkpoint has failed on a damaged page map, none starts by itself before this time.
   */
  #retryAtMs = -Infinity
  #running: Promise<void> | undefined
  readonly #suspendedBy = new Set<Suspender>()
  #nextPin = 1
  #checkpoints = 0
  #lastCheckpointMs = 0
  #rewrites: readonly Rewrite[] = []
  /** When the next step of the garbage collection may start; Infinity while one runs. */
  #nextCollectionMs = 0

  constructor(options: CheckpointerOptions) {
    this.#options = options
    const { sql, clock, limits, nodeId } = options
    this.#throttle = new BackgroundThrottle(clock, limits.checkpointLogBytes * LATE_LOG_RATIO)
    this.#schedule = new CheckpointSchedule(clock, limits, nodeId)
    this.#duration = options.metrics
      .histogram('checkpoint_duration_seconds', 'Checkpoint duration, including throttling pauses.')
      .with()
    this.#pages = new CheckpointPages({
      sql,
      clock,
      limits,
      throttle: this.#throttle,
      schedule: this.#schedule,
      assertWanted: () => this.#assertNotSuspended(),
    })
    sql.on('dirtyPages', ({ level }) => {
      this.#dirty = level
      this.#startIfDue()
    })
  }

  /**
   * Calls `listener` when a damaged page map keeps a checkpoint from being written. It gets page 0
   * of that database, which stands for the map.
   */
  onDamaged(listener: (page: CorruptPage) => void): void {
    this.#onDamaged = listener
  }

  get isRunning(): boolean {
    return this.#running !== undefined
  }

  get metrics(): CheckpointMetrics {
    return {
      checkpoints: this.#checkpoints,
      checkpointPages: this.#pages.writtenPages,
      checkpointBytes: this.#pages.writtenBytes,
      lastCheckpointMs: this.#lastCheckpointMs,
      checkpointRunning: this.isRunning,
      logBytesSinceCheckpoint: this.#schedule.logBytes,
    }
  }

  /** Called after each applied entry. Starts a checkpoint when enough log has accumulated. */
  onApplied(logBytes: number, isDraftPart: boolean = false): void {
    const { retention, state } = this.#options
    if (isDraftPart) retention.onDraftPart(state.appliedIndex, logBytes)
    this.#schedule.onApplied(logBytes, isDraftPart)
    this.#startIfDue()
  }

  /**
   * Starts a checkpoint that is due by time, or for which enough log accumulated while the last one
   * was written.
   */
  tick(): void {
    void this.#collectGarbage()
    const { roots, retention, state } = this.#options
    roots.tick()
    retention.tick(state.appliedIndex)
    this.#startIfDue(this.#schedule.isDueByTime || retention.isDue)
  }

  /**
   * Starts a checkpoint of what is applied now, or joins the running one. Resolves when it has
   * ended.
   */
  checkpoint({ isUrgent = true }: Urgency = {}): Promise<void> {
    const running = this.#start()
    if (isUrgent) this.#throttle.skipPauses()
    return running
  }

  /** Resolves when no checkpoint is running. */
  async idle({ isUrgent = true }: Urgency = {}): Promise<void> {
    if (isUrgent) this.#throttle.skipPauses()
    // This also waits for checkpoints that rewrite damaged blocks, because a node that stops with a
    // damaged page map could not start again.
    do await this.#running
    while (this.#running && this.#rewrites.length > 0)
  }

  /** Resolves when the running checkpoint has ended. No other one starts before `resume`. */
  async suspend(by: Suspender): Promise<void> {
    this.#suspendedBy.add(by)
    this.#throttle.skipPauses()
    await this.#running
  }

  resume(by: Suspender): void {
    this.#suspendedBy.delete(by)
  }

  /**
   * Gives the SQL worker the databases of the last checkpoint. `state` has to be the state of that
   * checkpoint. Resolves when the worker has opened or refused them.
   */
  openDatabases(state: StateMachine): Promise<void> {
    this.#schedule.reset()
    return this.#options.roots.openDatabases(state)
  }

  /**
   * Has the next checkpoint replace corrupt pages on disk by their copies in memory. Resolves with
   * true when that is durable, and with false if one of the pages was not in memory. Page 0 stands
   * for the page map, whose repair needs all pages of the database.
   */
  rewrite(pages: readonly PagePosition[]): Promise<boolean> {
    return new Promise((resolve) => {
      this.#rewrites = [...this.#rewrites, { pages, onEnd: resolve }]
      this.#retryAtMs = -Infinity
      this.#startIfDue()
    })
  }

  #startIfDue(isDue = false): void {
    const isUrgent = this.#dirty !== 'low' || this.#rewrites.length > 0
    if (!isUrgent && !isDue && !this.#schedule.isDueByLog(this.#options.diskSpace)) return
    if (this.#options.clock.nowMs() >= this.#retryAtMs) void this.checkpoint({ isUrgent })
  }

  #start(): Promise<void> {
    const { state, clock, onFailure } = this.#options
    if (this.#suspendedBy.size > 0) return Promise.resolve()
    if (this.#running) return this.#running
    // A node that has just joined has no state yet. A checkpoint inside a fragmented commit would
    // lose its first fragments.
    if (state.appliedIndex === 0 || !state.isAtCommitBoundary) return Promise.resolve()
    this.#running = this.#run().then(
      () => {
        this.#running = undefined
        // If there are still many dirty pages, writes may be waiting for the next checkpoint.
        if (this.#dirty !== 'low') this.#startIfDue()
      },
      (cause: unknown) => {
        this.#running = undefined
        if (!(cause instanceof DamagedBlockError))
          return isAborted(cause) ? undefined : onFailure(cause)
        this.#retryAtMs = clock.nowMs() + RETRY_MS
        for (const { onEnd } of this.#rewrites) onEnd(false)
        this.#rewrites = []
        this.#onDamaged({ database: cause.database, pgno: 0 })
      },
    )
    return this.#running
  }

  async #run(): Promise<void> {
    const { clock, retention, onEvent } = this.#options
    const startMs = clock.nowMs()
    this.#throttle.start()
    this.#schedule.start()
    const capture = this.#capture()
    const pagesBefore = this.#pages.writtenPages
    await this.#write(capture)
    this.#checkpoints += 1
    this.#lastCheckpointMs = Math.round(clock.nowMs() - startMs)
    this.#duration.record(clock.nowMs() - startMs)
    const { index } = capture.checkpoint
    const pages = this.#pages.writtenPages - pagesBefore
    const message = `checkpoint at index ${index} wrote ${pages} ${pages === 1 ? 'page' : 'pages'} in ${this.#lastCheckpointMs} ms`
    onEvent({ kind: 'checkpointWritten', message, index })
    await retention.truncate(capture.checkpoint.index)
  }

  /**
   * Captures the state machine and the pages at the same log position. This function must stay
   * synchronous: messages reach the SQL worker in order, so it pins the pages after all entries
   * that are applied now, and before any later one.
   */
  #capture(): Capture {
    const { sql, state } = this.#options
    const databases = state.databases.stored()
    const pin = this.#nextPin++
    return {
      checkpoint: {
        index: state.appliedIndex,
        term: state.appliedTerm,
        confState: state.confState,
        state: state.encode(),
      },
      databases: databases.map(({ id }) => id),
      pin,
      pinned: sql.request({ kind: 'pinDatabases', pin }, 'pinned'),
    }
  }

  async #write({ checkpoint, databases, pin, pinned }: Capture): Promise<void> {
    const { roots, storage } = this.#options
    let written: readonly number[] = []
    try {
      const { databases: versions } = await pinned
      const ids = new Set(versions.map(({ database }) => database))
      // A database that is not pinned would be deleted from disk, by `keepOnly` below.
      assert(
        databases.every((database) => ids.has(database)),
        'a checkpoint has every database of its state',
      )
      using writer = storage.beginCheckpoint(checkpoint.index)
      for (const { database, root } of versions) writer.setRoot(database, root)
      const rewrites = this.#rewrites
      const corrupt = rewrites
        .flatMap(({ pages }) => pages)
        .filter(({ database }) => ids.has(database))
      const whole = await this.#pages.rewriteMaps(writer, pin, versions, corrupt)
      const changed = planCheckpoint(versions).filter(({ database }) => !whole.has(database))
      await this.#pages.writeChanged(writer, pin, changed)
      const rest = corrupt.filter(({ database }) => !whole.has(database))
      const absent = await this.#pages.rewriteCorrupt(writer, pin, rest)
      assert(
        versions.every(
          ({ database, checksum }) => checksumOf(writer.mapOf(database).root) === checksum,
        ),
        'the pages of a checkpoint match the checksums',
      )
      writer.keepOnly(ids)
      await writer.finish(checkpoint)
      written = [...changed, ...corrupt].map(({ database }) => database)
      this.#rewrites = this.#rewrites.slice(rewrites.length)
      if (rewrites.length > 0) storage.requestCollection()
      for (const { pages, onEnd } of rewrites) onEnd(!pages.some((page) => absent.has(page)))
    } finally {
      // The SQL worker reports its new level of dirty pages before it answers, so `#dirty` is up to
      // date when the checkpoint ends.
      await roots.unpin(pin, written)
    }
  }

  /**
   * Runs one step of the garbage collection. A pause follows that is as long as the step, up to
   * `PAUSE_MS_MAX`, since the collection shares the disk with the log.
   */
  async #collectGarbage(): Promise<void> {
    const { clock, storage, roots } = this.#options
    const startMs = clock.nowMs()
    // While the SQL worker is asked for its roots, old ones are still retained. A pass that began
    // then would keep the pages of dropped databases.
    if (startMs < this.#nextCollectionMs || roots.isListing) return
    this.#nextCollectionMs = Infinity
    await storage.collectGarbage()
    const endMs = clock.nowMs()
    this.#nextCollectionMs = endMs + Math.min(endMs - startMs, PAUSE_MS_MAX)
  }

  #assertNotSuspended(): void {
    if (this.#suspendedBy.size === 0) return
    throw new QuorumliteError(
      'ABORTED',
      "checkpoint aborted because this node's databases are being replaced",
    )
  }
}

/**
 * Whether a checkpoint failed because a snapshot or corruption discarded its pinned versions. This
 * is not fatal, because the next checkpoint includes their pages.
 */
function isAborted(cause: unknown): boolean {
  return cause instanceof QuorumliteError && (cause.code === 'ABORTED' || cause.code === 'DIVERGED')
}
