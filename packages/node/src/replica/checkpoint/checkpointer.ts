import assert from 'node:assert'
import type { Checkpoint, GroupStorage, PagePosition, PageWrite } from '@quorumlite/storage'
import type { Clock } from '@quorumlite/runtime'
import type { PinnedDatabase, SqlClient } from '@quorumlite/sql'
import { QuorumliteError } from '@quorumlite/wire'
import type { NodeEventListener } from '../../api/events.ts'
import type { NodeLimits } from '../../api/limits.ts'
import type { Histogram, MetricRegistry } from '../../monitoring/metrics.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import { BackgroundThrottle } from './background-throttle.ts'
import { readChangedPages, toPageWrite, type ChangedPageSource } from './changed-page-reader.ts'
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

/**
 * LevelDB is asked to free deleted space if at most this much was written since the last check.
 * Under heavier writes, its own compaction does so: with 4 MiB/s to 100 MiB of pages, a directory
 * stayed at 300 to 560 MiB.
 */
const SPACE_CHECK_MS = 5_000
const SPACE_WRITTEN_BYTES_MAX = 4 << 20

/** Components during whose work no checkpoint may be written. */
export type Suspender = 'receiver' | 'install' | 'repair'

interface Urgency {
  /** False: the checkpoint may pause while clients write. Default: true. */
  readonly isUrgent?: boolean
}

interface Rewrite {
  readonly pages: readonly PagePosition[]
  readonly onWritten: () => void
}

/** The content of a checkpoint: tables and pages at one log position. */
interface Capture {
  readonly checkpoint: Checkpoint
  /** Ids of the databases in the tables. */
  readonly databases: readonly number[]
  /** Databases that no checkpoint has yet. */
  readonly created: ReadonlySet<number>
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
 * writes continue; then the tables and the log position in one batch. Afterwards the log is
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
  /** Databases with pages on disk that belong to no completed checkpoint. */
  #unfinished = new Set<number>()
  #running: Promise<void> | undefined
  readonly #suspendedBy = new Set<Suspender>()
  #nextPin = 1
  readonly #written = { checkpoints: 0, checkpointPages: 0, checkpointBytes: 0 }
  #lastCheckpointMs = 0
  #rewrites: readonly Rewrite[] = []
  #spaceCheckedMs = 0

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
    if (this.#schedule.isDueByLog || this.#isInterrupted()) void this.#start()
  }

  /** Starts a checkpoint that is due by time, or for which enough log accumulated while the last one was written. */
  tick(): void {
    this.#freeSpace()
    if (this.#rewrites.length > 0) void this.checkpoint()
    if (this.#schedule.isDueByTime || this.#schedule.isDueByLog || this.#isInterrupted()) {
      void this.#start()
    }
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
   * be called before further entries are applied. `unfinished`: databases of which the disk has
   * pages of an interrupted checkpoint only.
   */
  async adopt(unfinished: readonly number[] = []): Promise<void> {
    const { sql } = this.#options
    this.#schedule.reset()
    this.#unfinished = new Set(unfinished)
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
    this.#running ??= this.#run()
      .catch((cause: unknown) => {
        if (!isAborted(cause)) this.#options.onFailure(cause)
      })
      .finally(() => {
        this.#running = undefined
      })
    return this.#running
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
      created: this.#createdSinceCheckpoint(state),
      pin,
      pinned: sql.request({ kind: 'pinDatabases', pin }, 'pinned'),
    }
  }

  async #write({ checkpoint, databases, created, pin, pinned }: Capture): Promise<void> {
    const { sql, storage } = this.#options
    let durable = false
    try {
      const { databases: versions } = await pinned
      const living = new Set(versions.map(({ database }) => database))
      // Databases that are not pinned are deleted from disk.
      assert(
        databases.every((database) => living.has(database)),
        'a checkpoint has every database of its state',
      )
      const isCreated = ({ database }: PinnedDatabase): boolean => created.has(database)
      await this.#writeCreated(pin, checkpoint.index, versions.filter(isCreated))
      await storage.beginCheckpoint(checkpoint.index)
      const others = versions.filter((version) => !isCreated(version))
      await this.#writePages(pin, others, (pages) => storage.writePages(pages))
      const rewritten = await this.#rewriteCorrupt(pin, versions)
      await storage.finishCheckpoint(checkpoint)
      durable = true
      for (const { pages, onWritten } of rewritten) {
        storage.reclaimReplacedPages(pages)
        onWritten()
      }
      await this.#deleteDropped(living)
      this.#checkpointed = versionsOf(versions)
      this.#unfinished.clear()
    } finally {
      sql.send({ kind: 'unpinDatabases', pin, durable })
    }
  }

  /**
   * Whether the disk has pages of an interrupted checkpoint. No snapshot can be sent from it, so
   * the next checkpoint starts at the first possible moment: soon the log may end inside a
   * fragmented commit whose rest needs the peer that waits for the snapshot.
   */
  #isInterrupted(): boolean {
    const { storage, state } = this.#options
    return state.appliedIndex >= (storage.checkpointTarget ?? Infinity)
  }

  #freeSpace(): void {
    const { clock, storage } = this.#options
    if (clock.nowMs() - this.#spaceCheckedMs < SPACE_CHECK_MS) return
    this.#spaceCheckedMs = clock.nowMs()
    storage.reclaimSpace(SPACE_WRITTEN_BYTES_MAX)
  }

  /**
   * Databases that no checkpoint on disk has. They are written completely before `beginCheckpoint`:
   * recovery cannot copy a database again after the pages of its source have changed
   * (`restoreUnfinishedDatabases`). Databases that an interrupted checkpoint has written are not
   * among them.
   */
  #createdSinceCheckpoint({ databases }: StateMachine): ReadonlySet<number> {
    const { checkpoint, checkpointTarget } = this.#options.storage
    const index = Math.max(checkpoint?.index ?? 0, checkpointTarget ?? 0)
    const created = [...databases.all()].filter(({ createdIndex }) => createdIndex > index)
    return new Set(created.map(({ id }) => id))
  }

  async #writeCreated(
    pin: number,
    index: number,
    databases: readonly PinnedDatabase[],
  ): Promise<void> {
    const { storage } = this.#options
    for (const { database } of databases) {
      // An earlier attempt may have written pages that the database does not have any more.
      if (this.#unfinished.has(database)) await storage.dropDatabasePages(database)
      this.#unfinished.add(database)
    }
    await this.#writePages(pin, databases, (pages) => storage.writeNewPages(index, pages))
  }

  /** If the node ends before this, the next start deletes them. */
  async #deleteDropped(living: ReadonlySet<number>): Promise<void> {
    for (const database of new Set([...this.#checkpointed.keys(), ...this.#unfinished])) {
      if (!living.has(database)) await this.#options.storage.dropDatabasePages(database)
    }
  }

  async #writePages(
    pin: number,
    databases: readonly PinnedDatabase[],
    write: (pages: readonly PageWrite[]) => Promise<void>,
  ): Promise<void> {
    const { clock } = this.#options
    // Most of many databases have not changed, and each request costs a message to the SQL worker
    // and one back.
    const changed = databases.flatMap((pinned) => {
      const sinceVersion = this.#checkpointed.get(pinned.database) ?? 0
      return sinceVersion === pinned.version ? [] : [{ ...pinned, sinceVersion }]
    })
    let startMs = clock.nowMs()
    let batchMs: number | undefined
    for await (const pages of readChangedPages(this.#source, pin, changed)) {
      if (batchMs !== undefined) {
        const pauseMs = Math.min(batchMs * PAUSE_RATIO, PAUSE_MS_MAX)
        await this.#throttle.pause(pauseMs, this.#schedule.logBytes)
        startMs = clock.nowMs()
      }
      this.#assertNotSuspended()
      this.#count(pages)
      await write(pages)
      batchMs = clock.nowMs() - startMs
    }
  }

  async #rewriteCorrupt(
    pin: number,
    databases: readonly PinnedDatabase[],
  ): Promise<readonly Rewrite[]> {
    const { sql, storage } = this.#options
    const byId = new Map(databases.map((pinned) => [pinned.database, pinned]))
    const ready = this.#rewrites.filter(({ pages }) => !this.#loadEvicted(pages, byId))
    for (const { database, pgno } of ready.flatMap(({ pages }) => pages)) {
      if (!byId.has(database)) continue
      const { pages } = await sql.request(
        { kind: 'readPinnedPages', pin, database, sinceVersion: 0, fromPgno: pgno, pagesMax: 1 },
        'pinnedPages',
      )
      // The answer is the first page from `pgno` on. If it is another one, this page does not
      // exist.
      const page = toPageWrite(database, pages.find((found) => found.pgno === pgno) ?? { pgno })
      this.#count([page])
      await storage.writePages([page])
    }
    this.#rewrites = this.#rewrites.filter((rewrite) => !ready.includes(rewrite))
    return ready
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

  #count(pages: readonly PageWrite[]): void {
    this.#written.checkpointPages += pages.length
    for (const { data } of pages) this.#written.checkpointBytes += data?.length ?? 0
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
