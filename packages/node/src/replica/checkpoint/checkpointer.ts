import assert from 'node:assert'
import { checksumOf, DamagedBlockError, type PageChange } from '@quorumlite/pages'
import type { Checkpoint, CheckpointWriter, GroupStorage, PagePosition } from '@quorumlite/storage'
import type { Clock } from '@quorumlite/runtime'
import type { PinnedDatabase, SqlClient } from '@quorumlite/sql'
import { QuorumliteError } from '@quorumlite/wire'
import type { NodeEventListener } from '../../api/events.ts'
import type { NodeLimits } from '../../api/limits.ts'
import type { Histogram, MetricRegistry } from '../../monitoring/metrics.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import { BackgroundThrottle } from './background-throttle.ts'
import { readChangedPages, toPageWrite, type ChangedPageSource } from './changed-page-reader.ts'
import { asWhole, planCheckpoint, type ChangedDatabase } from './checkpoint-plan.ts'
import { CheckpointSchedule } from './checkpoint-schedule.ts'
import type { LogRetention } from './log-retention.ts'

export interface CheckpointerOptions {
  readonly nodeId: number
  readonly storage: GroupStorage
  readonly sql: SqlClient
  readonly state: StateMachine
  readonly retention: LogRetention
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

/** Components during whose work no checkpoint may be written. */
export type Suspender = 'install' | 'repair'

interface Urgency {
  /** False: the checkpoint may pause while clients write. Default: true. */
  readonly isUrgent?: boolean
}

interface Rewrite {
  /** Page 0 stands for the page map. */
  readonly pages: readonly PagePosition[]
  readonly onWritten: () => void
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
  /** Version of each database at the last completed checkpoint of this process. */
  #checkpointed = new Map<number, number>()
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
    const assertWanted = (): void => this.#assertNotSuspended()
    this.#source = { sql, clock, pagesPerBatch: limits.checkpointPagesPerBatch, assertWanted }
  }

  get metrics(): CheckpointMetrics {
    return {
      ...this.#written,
      lastCheckpointMs: this.#lastCheckpointMs,
      checkpointRunning: this.#running !== undefined,
      logBytesSinceCheckpoint: this.#schedule.logBytes,
    }
  }

  /** Called after each applied entry. Starts a checkpoint when enough log has accumulated. */
  onApplied(logBytes: number): void {
    this.#schedule.onApplied(logBytes)
    if (this.#schedule.isDueByLog) void this.#start()
  }

  /** Starts a checkpoint that is due by time, or for which enough log accumulated while the last one was written. */
  tick(): void {
    void this.#collectGarbage()
    if (this.#rewrites.length > 0) void this.checkpoint()
    if (this.#schedule.isDueByTime || this.#schedule.isDueByLog) void this.#start()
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
    await this.#running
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
   * The SQL worker was just filled with the pages on disk: they need not be written again. Has to
   * be called before further entries are applied.
   */
  async adopt(): Promise<void> {
    const { sql } = this.#options
    this.#schedule.reset()
    const pin = this.#nextPin++
    const { databases } = await sql.request({ kind: 'pinDatabases', pin }, 'pinned')
    this.#checkpointed = versionsOf(databases)
    sql.send({ kind: 'unpinDatabases', pin, durable: true })
  }

  /**
   * Writes corrupt pages on disk again, from memory, with the next checkpoint. Resolves when they
   * are durable. Never resolves if the pages in memory are corrupt, too.
   */
  rewrite(pages: readonly PagePosition[]): Promise<void> {
    return new Promise((resolve) => {
      this.#rewrites = [...this.#rewrites, { pages, onWritten: resolve }]
      void this.checkpoint()
    })
  }

  #start(): Promise<void> {
    if (this.#suspendedBy.size > 0) return Promise.resolve()
    this.#running ??= this.#runAndRepair()
      .catch((cause: unknown) => {
        if (!isAborted(cause)) this.#options.onFailure(cause)
      })
      .finally(() => {
        this.#running = undefined
      })
    return this.#running
  }

  /**
   * Begins again at once after a damaged page map: a node that is stopping has no further tick, and
   * could not start from that map.
   */
  async #runAndRepair(): Promise<void> {
    const damaged = new Set<number>()
    while (this.#suspendedBy.size === 0) {
      try {
        return await this.#run()
      } catch (cause) {
        if (!(cause instanceof DamagedBlockError) || damaged.has(cause.database)) throw cause
        damaged.add(cause.database)
        this.#onDamagedMap(cause)
      }
    }
  }

  async #run(): Promise<void> {
    const { state, clock, retention, onEvent } = this.#options
    // A node that has just joined has no state yet.
    if (state.appliedIndex === 0) return
    // A checkpoint inside a fragmented commit would lose its first fragments.
    if (!state.isAtCommitBoundary) return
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
    const databases = [...state.databases.all()]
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
    const { sql, storage } = this.#options
    let durable = false
    try {
      const { databases: versions } = await pinned
      const byId = new Map(versions.map((version) => [version.database, version]))
      // Databases that are not pinned are deleted from disk.
      assert(
        databases.every((database) => byId.has(database)),
        'a checkpoint has every database of its state',
      )
      const rewrites = this.#rewrites.filter(({ pages }) => !this.#loadEvicted(pages, byId))
      const corrupt = rewrites
        .flatMap(({ pages }) => pages)
        .filter(({ database }) => byId.has(database))
      using writer = storage.beginCheckpoint(checkpoint.index)
      await this.#writeChanged(writer, pin, versions, corrupt)
      await this.#rewriteCorrupt(writer, pin, corrupt)
      writer.keepOnly(new Set(byId.keys()))
      await writer.finish(checkpoint)
      durable = true
      this.#checkpointed = versionsOf(versions)
      this.#rewrites = this.#rewrites.filter((rewrite) => !rewrites.includes(rewrite))
      if (rewrites.length > 0) storage.requestCollection()
      for (const { onWritten } of rewrites) onWritten()
    } finally {
      sql.send({ kind: 'unpinDatabases', pin, durable })
    }
  }

  async #writeChanged(
    writer: CheckpointWriter,
    pin: number,
    versions: readonly PinnedDatabase[],
    corrupt: readonly PagePosition[],
  ): Promise<void> {
    const damaged = new Set(corrupt.flatMap(({ database, pgno }) => (pgno === 0 ? [database] : [])))
    const { forks, changed } = planCheckpoint(versions, this.#checkpointed, damaged)
    await writer.write(forks)
    await this.#writePages(writer, pin, changed)
    const differs = ({ database, checksum }: PinnedDatabase): boolean =>
      checksumOf(writer.mapOf(database).root) !== checksum
    // A fork keeps a page that its source had deleted and left as a hole, which is rare.
    const newForks = changed.filter(
      ({ database, origin }) => origin && !this.#checkpointed.has(database),
    )
    await this.#writePages(writer, pin, newForks.filter(differs).map(asWhole))
    assert(!changed.some(differs), 'the pages of a checkpoint match the checksums')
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

  async #rewriteCorrupt(
    writer: CheckpointWriter,
    pin: number,
    corrupt: readonly PagePosition[],
  ): Promise<void> {
    for (const { database, pgno } of corrupt) {
      if (pgno === 0) continue
      const { pages } = await this.#options.sql.request(
        { kind: 'readPinnedPages', pin, database, sinceVersion: 0, fromPgno: pgno, pagesMax: 1 },
        'pinnedPages',
      )
      // The answer is the first page from `pgno` on. If it is another one, this page does not
      // exist.
      const page = toPageWrite(database, pages.find((found) => found.pgno === pgno) ?? { pgno })
      this.#count([page])
      await writer.write([page])
    }
  }

  /** The next checkpoint writes the whole database. It has changed, so it is in memory. */
  #onDamagedMap({ database, message }: DamagedBlockError): void {
    const { state, clock, onEvent } = this.#options
    const name = state.databases.get(database)?.name ?? `#${database}`
    onEvent({ kind: 'damaged', where: 'disk', message, pages: [{ database: name, pgno: 0 }] })
    const startMs = clock.nowMs()
    const onWritten = (): void => {
      const tookMs = Math.round(clock.nowMs() - startMs)
      const repaired = `the page map of database '${name}' was repaired from memory in ${tookMs} ms`
      onEvent({ kind: 'repaired', message: repaired, from: 'memory', tookMs })
    }
    this.#rewrites = [...this.#rewrites, { pages: [{ database, pgno: 0 }], onWritten }]
  }

  /** Takes at most half of the time, since it shares the disk with the log. */
  async #collectGarbage(): Promise<void> {
    const { clock, storage } = this.#options
    const startMs = clock.nowMs()
    if (startMs < this.#nextCollectionMs) return
    this.#nextCollectionMs = Infinity
    await storage.collectGarbage()
    const endMs = clock.nowMs()
    this.#nextCollectionMs = endMs + Math.min(endMs - startMs, PAUSE_MS_MAX)
  }

  /**
   * Has evicted databases loaded, whose pages are not in memory. If a page turns out to be intact,
   * the next checkpoint writes it; otherwise the SQL worker reports the corruption. Returns whether
   * there are any.
   */
  #loadEvicted(
    pages: readonly PagePosition[],
    databases: ReadonlyMap<number, PinnedDatabase>,
  ): boolean {
    const evicted = pages.filter(({ database }) => databases.get(database)?.evicted)
    for (const { database } of evicted) this.#options.sql.send({ kind: 'loadDatabase', database })
    return evicted.length > 0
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

function versionsOf(databases: readonly PinnedDatabase[]): Map<number, number> {
  return new Map(databases.map(({ database, version }) => [database, version]))
}

/** The pinned versions are gone, because of a snapshot or of corruption. The next checkpoint includes their pages. */
function isAborted(cause: unknown): boolean {
  return cause instanceof QuorumliteError && (cause.code === 'ABORTED' || cause.code === 'DIVERGED')
}
