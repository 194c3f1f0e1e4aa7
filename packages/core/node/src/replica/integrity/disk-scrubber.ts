import { BlockSet } from '@quorumlite/pages'
import type { ReplicaStorage, PagePosition } from '@quorumlite/storage'
import type { Clock, Timer } from '@quorumlite/runtime'
import { packPages, type SqlClient } from '@quorumlite/sql'
import { PAGE_BYTES, QuorumliteError, type IntegrityStatus } from '@quorumlite/wire'
import type { NodeLimits } from '../../api/resolve-limits.ts'
import type { Checkpointer } from '../checkpoint/checkpointer.ts'
import type { DatabaseAvailability } from '../checkpoint/database-availability.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { Repair } from './corruption-repair.ts'

/**
 * Stores the last page on disk that was checked, so that the scrubber continues after a restart.
 */
export interface ScrubPosition {
  read(): PagePosition | undefined
  store(after: PagePosition | undefined): Promise<void>
}

export interface ScrubberOptions {
  readonly position: ScrubPosition
  readonly storage: ReplicaStorage
  readonly sql: SqlClient
  readonly state: StateMachine
  readonly checkpointer: Checkpointer
  readonly databases: DatabaseAvailability
  readonly repair: Repair
  readonly clock: Clock
  readonly limits: Pick<NodeLimits, 'scrubBytesPerSecond' | 'scrubCycleMs'>
  readonly onFailure: (cause: unknown) => void
}

/**
 * The number of pages that are checked at a time, both in memory and on disk. A slice takes half a
 * millisecond in memory and some milliseconds on disk.
 */
const SLICE_PAGES = 256
/**
 * The position is stored after this many slices, so a restart repeats at most that many. That is a
 * minute at the default rate, or one cycle if there is less data.
 */
const UNSTORED_SLICES_MAX = 64

/**
 * Checks all pages in memory and on disk against their hashes, in a cycle and at a limited rate. So
 * corruption of pages that are rarely read is found while other nodes still have intact ones.
 * With little data it pauses longer between slices, so that an idle node has little to do.
 */
export class Scrubber {
  readonly #options: ScrubberOptions
  /** The pause between two slices at the highest rate. */
  readonly #pauseMsMin: number
  #timer: Timer | undefined
  #isStopped = false
  /** The last page on disk that was checked. */
  #after: PagePosition | undefined
  #unstoredSlices = 0
  /** The blocks that were checked in this cycle, so that blocks that clones share are read once. */
  #checked = new BlockSet()
  #isRewriting = false
  readonly #scrubbed = { memoryPagesScrubbed: 0, diskPagesScrubbed: 0 }

  constructor(options: ScrubberOptions) {
    this.#options = options
    this.#after = options.position.read()
    this.#pauseMsMin = (SLICE_PAGES * PAGE_BYTES * 1_000) / options.limits.scrubBytesPerSecond
  }

  get status(): Pick<IntegrityStatus, 'memoryPagesScrubbed' | 'diskPagesScrubbed'> {
    return this.#scrubbed
  }

  start(): void {
    this.#checkAfter(this.#pauseMsMin)
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
  }

  /**
   * Repairs corrupt pages on disk. Pages that are in memory need no peer: they are written again,
   * after their hashes are checked. If any is not in memory, that is left to `Repair`.
   */
  async rewrite(pages: readonly PagePosition[]): Promise<void> {
    const { clock, repair, checkpointer } = this.#options
    const corrupt = pages.filter((page) => !repair.isKnown(page))
    if (corrupt.length === 0 || this.#isRewriting) return
    this.#isRewriting = true
    const startMs = clock.nowMs()
    repair.reportDiskDamage(corrupt)
    const isWritten = await checkpointer.rewrite(corrupt)
    this.#isRewriting = false
    if (!isWritten) return repair.onDamaged(corrupt, true)
    repair.reportRepair({ from: 'memory', tookMs: Math.round(clock.nowMs() - startMs) })
  }

  #checkAfter(pauseMs: number): void {
    const { clock, limits } = this.#options
    if (this.#isStopped || limits.scrubBytesPerSecond === 0) return
    this.#timer = clock.setTimer(pauseMs, () => void this.#checkSlice())
  }

  async #checkSlice(): Promise<void> {
    const { databases, state, limits, onFailure } = this.#options
    try {
      if (!databases.corruption) await this.#checkMemory()
      if (!databases.corruption && !this.#isRewriting) await this.#checkDisk()
    } catch (cause) {
      // Corruption in memory (DIVERGED) is no failure here, since `Repair` handles it.
      const code = cause instanceof QuorumliteError ? cause.code : undefined
      if (code !== 'DIVERGED' && code !== 'CLOSED' && !this.#isStopped) onFailure(cause)
    }
    const slices = Math.max(1, Math.ceil(state.databases.pageCount / SLICE_PAGES))
    this.#checkAfter(Math.max(this.#pauseMsMin, limits.scrubCycleMs / slices))
  }

  async #checkMemory(): Promise<void> {
    const command = { kind: 'scrubMemory', pagesMax: SLICE_PAGES } as const
    const { pages } = await this.#options.sql.request(command, 'scrubbed')
    this.#scrubbed.memoryPagesScrubbed += pages
  }

  async #checkDisk(): Promise<void> {
    const { storage, sql } = this.#options
    const {
      pages,
      corrupt: unreadable,
      next,
    } = await storage.inspectPages(this.#after, SLICE_PAGES, this.#checked)
    await this.#advance(next)
    this.#scrubbed.diskPagesScrubbed += pages.length + unreadable.length
    const corrupt = [...unreadable]
    if (pages.length > 0) {
      const packed = packPages(pages)
      const command = { kind: 'checkPages', pages: packed } as const
      const answer = await sql.request(command, 'checkedPages', [packed.bytes.buffer])
      for (const position of answer.corrupt) {
        const { database, pgno } = pages[position]!
        corrupt.push({ database, pgno })
      }
    }
    void this.rewrite(corrupt)
  }

  /**
   * Moves on to the next slice, and stores the position from time to time. Nothing is stored if a
   * cycle is so short that restarts do not matter.
   */
  async #advance(next: PagePosition | undefined): Promise<void> {
    const { position } = this.#options
    this.#after = next
    if (!next) this.#checked = new BlockSet()
    const isDue = next ? ++this.#unstoredSlices >= UNSTORED_SLICES_MAX : position.read()
    if (isDue || !next) this.#unstoredSlices = 0
    if (isDue) await position.store(next)
  }
}
