import { type Clock, settlesWithin } from '@quorumlite/runtime'
import type { SqlClient } from '@quorumlite/sql'
import type { DiskQueue } from '@quorumlite/storage'
import { QuorumliteError } from '@quorumlite/wire'
import type { NodeEventListener, StalledPart } from '../api/events.ts'

/**
 * A node is stalled after this many election timeouts without progress. The number is this high
 * because single disk writes of three seconds were measured under heavy load.
 */
export const STALL_TIMEOUTS = 5
/**
 * An SQL worker is pinged when it has work and has been silent for this fraction of an election
 * timeout.
 */
const PING_TIMEOUTS = 1 / 4

export interface Stall {
  readonly part: StalledPart
  /** The time since the part last made progress. */
  readonly ms: number
}

/** The state of the apply loop. */
export interface ApplyProgress {
  readonly commitIndex: number
  /**
   * The last entry that the state machine has applied. The SQL worker has been sent all changes up
   * to this index.
   */
  readonly appliedIndex: number
  readonly publishedIndex: number
  /** The last entry on disk. Later ones cannot be applied yet. */
  readonly durableIndex: number
  /**
   * A counter that grows while a checkpoint is written. It counts as progress, because applying may
   * have to wait for the checkpoint.
   */
  readonly pageTransfers: number
  /** True while a snapshot or a repair replaces the databases. Nothing is published meanwhile. */
  readonly isReplacingDatabases: boolean
}

export interface StallDetectorOptions {
  readonly nodeId: number
  readonly disk: Pick<DiskQueue, 'progress'> & Partial<Pick<DiskQueue, 'waitsForPool'>>
  readonly sql: Pick<SqlClient, 'on' | 'send' | 'pending'>
  /**
   * A counter in shared memory that the SQL worker raises while it runs a statement. Undefined if
   * the SQL worker has no thread of its own.
   */
  readonly steps: Int32Array | undefined
  readonly readApplyProgress: () => ApplyProgress
  readonly timing: { readonly tickMs: number; readonly electionTimeoutMs: number }
  readonly onEvent: NodeEventListener
}

/**
 * Detects that this node answers but does not work: its disk, its SQL worker or its apply loop has
 * work and makes no progress. After one election timeout, reads that depend on that part are
 * refused, since another node can answer them sooner. After `STALL_TIMEOUTS` election timeouts, the
 * node is stalled: it is not ready, does not lead, and the leader treats it like a node that does
 * not answer.
 */
export class StallDetector {
  readonly #options: StallDetectorOptions
  readonly #disk: StallTimer
  readonly #worker: StallTimer
  readonly #apply: StallTimer
  /**
   * The time without publishing a committed entry. Unlike `#apply`, it includes the time spent
   * waiting for other parts, because the reason makes no difference to a read.
   */
  readonly #published: StallTimer
  readonly #blockedListeners: ((error: QuorumliteError) => void)[] = []
  #reports = 0
  /** The time for which the SQL worker has had work and sent no report. */
  readonly #silence: StallTimer
  #isPinging = false
  #stall: Stall | undefined
  #blockage: QuorumliteError | undefined

  constructor(options: StallDetectorOptions) {
    this.#options = options
    const { tickMs } = options.timing
    this.#disk = new StallTimer(tickMs)
    this.#worker = new StallTimer(tickMs)
    this.#apply = new StallTimer(tickMs)
    this.#published = new StallTimer(tickMs)
    this.#silence = new StallTimer(tickMs)
    options.sql.on('batchEnd', () => this.#reports++)
    options.sql.on('pong', () => (this.#isPinging = false))
  }

  get stall(): Stall | undefined {
    return this.#stall
  }

  /** For how long this node has known of committed entries without publishing any. */
  get behindMs(): number {
    return this.#published.ms
  }

  /**
   * The error for reads while the SQL worker cannot answer them: it makes no progress, or waits for
   * pages from a disk that makes none. Undefined at other times.
   */
  get blockage(): QuorumliteError | undefined {
    return this.#blockage
  }

  /** Calls `listener` at each tick for as long as there is a `blockage`. */
  onBlocked(listener: (error: QuorumliteError) => void): void {
    this.#blockedListeners.push(listener)
  }

  /**
   * The error for a read that has to go to another node: NODE_STALLED, or UNAVAILABLE while this
   * node may only be slow.
   */
  refusal(why: string): QuorumliteError {
    const node = `node ${this.#options.nodeId}`
    if (this.#stall)
      return new QuorumliteError(
        'NODE_STALLED',
        `${node} is stalled: ${describeStall(this.#stall)}`,
      )
    const hint =
      "Read from another node, or try again. Run 'quorumlite status' to check this node's progress."
    return new QuorumliteError('UNAVAILABLE', `${node} is temporarily unavailable: ${why}`, {
      hint,
    })
  }

  tick(): void {
    const { readApplyProgress, timing } = this.#options
    const progress = readApplyProgress()
    this.#observe(progress)
    this.#report(this.#findStall())
    const { electionTimeoutMs } = timing
    if (this.#worker.ms >= electionTimeoutMs)
      this.#block(describeStall({ part: 'SQL worker', ms: this.#worker.ms }))
    else this.#blockage = undefined
  }

  /**
   * Waits for `work`, but resolves early if one of the parts in `needs` is stalled. It has its own
   * timer, because it is used while the node stops and `tick` is no longer called.
   */
  async unlessStalled(
    work: Promise<void>,
    needs: readonly StalledPart[],
    clock: Clock,
  ): Promise<void> {
    const { readApplyProgress, timing } = this.#options
    while (!(await settlesWithin(clock, timing.tickMs, work))) {
      this.#observe(readApplyProgress())
      const part = this.#findStall()?.part
      if (part && needs.includes(part)) return
    }
    await work
  }

  #observe(progress: ApplyProgress): void {
    const { disk, sql, steps, timing } = this.#options
    const { commitIndex, appliedIndex, publishedIndex, pageTransfers } = progress
    const waitsForPool = disk.waitsForPool?.() ?? false
    this.#disk.tick(waitsForPool ? undefined : disk.progress)

    const hasWork = sql.pending > 0 || appliedIndex > publishedIndex || this.#isPinging
    this.#silence.tick(hasWork ? this.#reports : undefined)
    this.#worker.tick(hasWork ? this.#reports + (steps ? Atomics.load(steps, 0) : 0) : undefined)

    const isBehind = commitIndex > publishedIndex
    this.#published.tick(isBehind ? publishedIndex : undefined)
    // The apply loop is not at fault while it waits for another part. An SQL worker that has not
    // answered the ping is running a long statement, or is stalled itself. Entries are applied only
    // when they are on disk, and one append of a backlog can take many journal records.
    const waitsForAppend = publishedIndex >= progress.durableIndex && disk.progress !== undefined
    const waitsForOtherPart = this.#isPinging || this.#disk.ms > 0 || waitsForPool || waitsForAppend
    if (!isBehind || progress.isReplacingDatabases) this.#apply.tick(undefined)
    else this.#apply.tick(publishedIndex + pageTransfers, waitsForOtherPart)

    // A ping tells a stalled worker from an idle one, in which requests may also be pending, for
    // example behind an open transaction.
    if (this.#isPinging || this.#silence.ms < timing.electionTimeoutMs * PING_TIMEOUTS) return
    this.#isPinging = true
    sql.send({ kind: 'ping' })
  }

  /**
   * Returns the part that is stalled, if any. The apply loop is checked last, because it also makes
   * no progress if one of the other parts is stalled.
   */
  #findStall(): Stall | undefined {
    if (this.#isOverdue(this.#disk)) return { part: 'disk', ms: this.#disk.ms }
    if (this.#isOverdue(this.#worker)) return { part: 'SQL worker', ms: this.#worker.ms }
    return this.#isOverdue(this.#apply) ? { part: 'apply loop', ms: this.#apply.ms } : undefined
  }

  #isOverdue({ ms }: StallTimer): boolean {
    return ms >= STALL_TIMEOUTS * this.#options.timing.electionTimeoutMs
  }

  #report(stall: Stall | undefined): void {
    const { onEvent } = this.#options
    const before = this.#stall
    this.#stall = stall
    if (stall && !before) {
      const message = `this node is stalled: ${describeStall(stall)}`
      onEvent({ kind: 'stalled', message, part: stall.part })
    } else if (before && !stall) {
      const message = `this node's ${before.part} recovered after stalling for ${toSeconds(before.ms)} s`
      onEvent({ kind: 'stallEnded', message, part: before.part })
    }
  }

  #block(why: string): void {
    const error = this.refusal(why)
    this.#blockage = error
    for (const listener of this.#blockedListeners) listener(error)
  }
}

export function describeStall({ part, ms }: Stall): string {
  return `its ${part} has made no progress for ${toSeconds(ms)} s`
}

function toSeconds(ms: number): number {
  return Math.round(ms / 100) / 10
}

/**
 * Measures for how long a part has had work without progress. It counts ticks instead of reading a
 * clock, so that a pause of the whole process is not blamed on that part.
 */
class StallTimer {
  readonly #tickMs: number
  #progress: number | undefined
  #ticks = 0

  constructor(tickMs: number) {
    this.#tickMs = tickMs
  }

  get ms(): number {
    return this.#ticks * this.#tickMs
  }

  /**
   * Counts one tick. `progress` is a number that changes with each step of the part, or undefined
   * if the part has no work. With `isExempt`, a tick without progress is not counted.
   */
  tick(progress: number | undefined, isExempt = false): void {
    if (progress === undefined || progress !== this.#progress) this.#ticks = 0
    else if (!isExempt) this.#ticks++
    this.#progress = progress
  }
}
