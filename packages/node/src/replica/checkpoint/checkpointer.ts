import assert from 'node:assert'
import { checksumOf, DamagedBlockError, type PageChange } from '@quorumlite/pages'
import type { Checkpoint, CheckpointWriter, GroupStorage, PagePosition } from '@quorumlite/storage'
import type { Clock } from '@quorumlite/runtime'
import type { CorruptPage, DirtyLevel, PinnedDatabase, SqlClient } from '@quorumlite/sql'
import { PAGE_BYTES, QuorumliteError } from '@quorumlite/wire'
import type { NodeEventListener } from '../../api/events.ts'
import type { NodeLimits } from '../../api/limits.ts'
import type { Histogram, MetricRegistry } from '../../monitoring/metrics.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import { BackgroundThrottle } from './background-throttle.ts'
import { readChangedPages, toPageWrite, type ChangedPageSource } from './changed-page-reader.ts'
import { planCheckpoint, type ChangedDatabase } from './checkpoint-plan.ts'
import { CheckpointSchedule } from './checkpoint-schedule.ts'
import type { LogRetention } from './log-retention.ts'
import type { SharedRoots } from './shared-roots.ts'

export interface CheckpointerOptions {
  readonly nodeId: number
  readonly storage: GroupStorage
  readonly sql: SqlClient
  readonly state: StateMachine
  readonly retention: LogRetention
  readonly roots: SharedRoots
  readonly clock: Clock
  readonly limits: NodeLimits
  readonly metrics: MetricRegistry
  readonly onEvent: NodeEventListener
  readonly onFailure: (cause: unknown) => void
}

/** While clients write, a pause of this many times its duration follows each batch of pages. */
const PAUSE_RATIO = 3
/** Limits the pause after a batch that took very long, for example because the process was stopped. */
const PAUSE_MS_MAX = 1_000
/** After this share of the log that starts the next checkpoint, the present one is late and takes no more pauses. */
const LATE_LOG_RATIO = 1 / 4

const RETRY_MS = 2_000

/** Components during whose work no checkpoint may be written. */
export type Suspender = 'install' | 'repair'

interface Urgency {
  /** False: the checkpoint may pause while clients write. Default: true. */
  readonly isUrgent?: boolean
}

interface Rewrite {
  readonly pages: readonly PagePosition[]
  readonly onEnd: (isWritten: boolean) => void
}

/** The content of a checkpoint: tables and pages at one log position. */
interface Capture {
  readonly checkpoint: Checkpoint
  /** Ids of the databases in the tables. */
  readonly databases: readonly number[]
  readonly pin: number
  /** The pinned versions of the pages. */
  readonly pinned: Promise<{ readonly databases: readonly PinnedDatabase[] }>
}

/** Since the node started. */
export interface CheckpointMetrics {
  readonly checkpoints: number
  readonly checkpointPages: number
  readonly checkpointBytes: number
  readonly lastCheckpointMs: number
  readonly checkpointRunning: boolean
  readonly logBytesSinceCheckpoint: number
}

/**
 * Writes checkpoints: the pages that changed since the last one, read from a pinned version while
 * writes continue; then their roots, the tables and the log position in one batch. Afterwards the log is
 * truncated. The cost depends on what has changed.
 */
export class Checkpointer {
  readonly #options: CheckpointerOptions
  readonly #throttle: BackgroundThrottle
  readonly #schedule: CheckpointSchedule
  readonly #source: ChangedPageSource
  readonly #duration: Histogram
  #dirty: DirtyLevel = 'low'
  #onDamaged: (page: CorruptPage) => void = () => undefined
  /** After a damaged page map, checkpoints start only on request until then. */
  #retryAtMs = -Infinity
  #running: Promise<void> | undefined
  readonly #suspendedBy = new Set<Suspender>()
  #nextPin = 1
  readonly #written = { checkpoints: 0, checkpointPages: 0, checkpointBytes: 0 }
  #lastCheckpointMs = 0
  #rewrites: readonly Rewrite[] = []
  /** Infinity while a step of the garbage collection runs. */
  #nextCollectionMs = 0

  constructor(options: CheckpointerOptions) {
    this.#options = options
    const { sql, clock, limits, nodeId } = options
    this.#throttle = new BackgroundThrottle(clock, limits.checkpointLogBytes * LATE_LOG_RATIO)
    this.#schedule = new CheckpointSchedule(clock, limits, nodeId)
    this.#duration = options.metrics
      .histogram('checkpoint_duration_seconds', 'Time of a checkpoint, with its pauses.')
      .with()
    this.#source = {
      sql,
      clock,
      pagesPerBatch: limits.checkpointPagesPerBatch,
      isUrgent: () => this.#throttle.isUrgent,
      assertWanted: () => this.#assertNotSuspended(),
    }
    sql.on('dirtyPages', ({ level }) => {
      this.#dirty = level
      this.#startIfDue()
    })
  }

  /** `listener` gets page 0 of each database whose page map keeps a checkpoint from being written. */
  onDamaged(listener: (page: CorruptPage) => void): void {
    this.#onDamaged = listener
  }

  get isRunning(): boolean {
    return this.#running !== undefined
  }

  get metrics(): CheckpointMetrics {
    return {
      ...this.#written,
      lastCheckpointMs: this.#lastCheckpointMs,
      checkpointRunning: this.isRunning,
      logBytesSinceCheckpoint: this.#schedule.logBytes,
    }
  }

  /** Called after each applied entry. Starts a checkpoint when enough log has accumulated. */
  onApplied(logBytes: number): void {
    this.#schedule.onApplied(logBytes)
    this.#startIfDue()
  }

  /** Starts a checkpoint that is due by time, or for which enough log accumulated while the last one was written. */
  tick(): void {
    void this.#collectGarbage()
    const { roots, retention, state } = this.#options
    roots.tick()
    retention.tick(state.appliedIndex)
    this.#startIfDue(this.#schedule.isDueByTime || retention.isDue)
  }

  /** Starts a checkpoint of what is applied now, or joins the running one. Resolves when it has ended. */
  checkpoint({ isUrgent = true }: Urgency = {}): Promise<void> {
    const running = this.#start()
    if (isUrgent) this.#throttle.skipPauses()
    return running
  }

  /** Resolves when no checkpoint is running. */
  async idle({ isUrgent = true }: Urgency = {}): Promise<void> {
    if (isUrgent) this.#throttle.skipPauses()
    // A node that stops with a damaged page map could not start again.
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
   * Gives the SQL worker the databases of the last checkpoint, whose tables `state` has. Resolves
   * when it has opened or refused them.
   */
  openDatabases(state: StateMachine): Promise<void> {
    this.#schedule.reset()
    return this.#options.roots.openDatabases(state)
  }

  /**
   * Writes corrupt pages on disk again, from memory, with the next checkpoint. Resolves when that is
   * durable: with false if one of them was not in memory. Page 0, the page map, needs all pages of its
   * database.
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
    if (!isUrgent && !isDue && !this.#schedule.isDueByLog) return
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
        // Writes may wait for the next one.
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
    const pagesBefore = this.#written.checkpointPages
    await this.#write(capture)
    this.#written.checkpoints += 1
    this.#lastCheckpointMs = Math.round(clock.nowMs() - startMs)
    this.#duration.record(clock.nowMs() - startMs)
    const { index } = capture.checkpoint
    const pages = this.#written.checkpointPages - pagesBefore
    const message = `the checkpoint at index ${index} wrote ${pages} pages in ${this.#lastCheckpointMs} ms`
    onEvent({ kind: 'checkpointWritten', message, index })
    await retention.truncate(capture.checkpoint.index)
  }

  /**
   * Takes tables and pages at the same log position. This function must stay synchronous: messages
   * reach the SQL worker in order, so it pins the pages after all entries that are applied now, and
   * before any later one.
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
      // Databases that are not pinned are deleted from disk.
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
      const whole = await this.#rewriteMaps(writer, pin, versions, corrupt)
      const changed = planCheckpoint(versions).filter(({ database }) => !whole.has(database))
      await this.#writePages(writer, pin, changed)
      const rest = corrupt.filter(({ database }) => !whole.has(database))
      const absent = await this.#rewriteCorrupt(writer, pin, rest)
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
      // The level of dirty pages arrives before the answer.
      await roots.unpin(pin, written)
    }
  }

  async #writePages(
    writer: CheckpointWriter,
    pin: number,
    changed: readonly ChangedDatabase[],
  ): Promise<void> {
    const { clock } = this.#options
    let startMs = clock.nowMs()
    let batchMs: number | undefined
    for await (const changes of readChangedPages(this.#source, pin, changed)) {
      if (batchMs !== undefined) {
        const pauseMs = Math.min(batchMs * PAUSE_RATIO, PAUSE_MS_MAX)
        await this.#throttle.pause(pauseMs, this.#schedule.logBytes)
        startMs = clock.nowMs()
      }
      this.#assertNotSuspended()
      this.#count(changes)
      await writer.write(changes)
      batchMs = clock.nowMs() - startMs
    }
  }

  /** Writes the databases anew whose page maps are corrupt. Returns those that had all pages in memory. */
  async #rewriteMaps(
    writer: CheckpointWriter,
    pin: number,
    versions: readonly PinnedDatabase[],
    corrupt: readonly PagePosition[],
  ): Promise<Set<number>> {
    const whole = new Set<number>()
    for (const pinned of versions) {
      const { database, pageCount, checksum, root } = pinned
      if (!corrupt.some((page) => page.database === database && page.pgno === 0)) continue
      if (pageCount * PAGE_BYTES > this.#options.limits.pageMemoryBytes) continue
      const base = { database, pgno: 1, throughPgno: Infinity }
      await this.#writePages(writer, pin, [{ ...pinned, sinceVersion: 0, base }])
      if (checksumOf(writer.mapOf(database).root) === checksum) whole.add(database)
      else writer.setRoot(database, root)
    }
    return whole
  }

  /** Returns the pages that are not in memory. */
  async #rewriteCorrupt(
    writer: CheckpointWriter,
    pin: number,
    corrupt: readonly PagePosition[],
  ): Promise<Set<PagePosition>> {
    const absent = new Set<PagePosition>()
    for (const position of corrupt) {
      const { database, pgno } = position
      const { pages } = await this.#options.sql.request(
        { kind: 'readPinnedPages', pin, database, sinceVersion: 0, fromPgno: pgno, pagesMax: 1 },
        'pinnedPages',
      )
      // The answer is the first page in memory from `pgno` on.
      const changes = pages
        .filter((page) => page.pgno === pgno)
        .map((page) => toPageWrite(database, page))
      if (changes.length === 0) absent.add(position)
      this.#count(changes)
      await writer.write(changes)
    }
    return absent
  }

  /** Takes at most half of the time, since it shares the disk with the log. */
  async #collectGarbage(): Promise<void> {
    const { clock, storage, roots } = this.#options
    const startMs = clock.nowMs()
    // A pass that began now would keep the pages of dropped databases.
    if (startMs < this.#nextCollectionMs || roots.isListing) return
    this.#nextCollectionMs = Infinity
    await storage.collectGarbage()
    const endMs = clock.nowMs()
    this.#nextCollectionMs = endMs + Math.min(endMs - startMs, PAUSE_MS_MAX)
  }

  #count(changes: readonly PageChange[]): void {
    for (const change of changes) {
      if ('throughPgno' in change) continue
      this.#written.checkpointPages += 1
      this.#written.checkpointBytes += change.data?.length ?? 0
    }
  }

  #assertNotSuspended(): void {
    if (this.#suspendedBy.size === 0) return
    throw new QuorumliteError('ABORTED', 'the databases of this checkpoint are being replaced')
  }
}

/** The pinned versions are gone, because of a snapshot or of corruption. The next checkpoint includes their pages. */
function isAborted(cause: unknown): boolean {
  return cause instanceof QuorumliteError && (cause.code === 'ABORTED' || cause.code === 'DIVERGED')
}
