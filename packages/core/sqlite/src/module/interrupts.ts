// Interrupts statements that run too long, or that the host cancels. WebAssembly cannot be stopped
// from outside, so SQLite calls `poll` after every thousand steps of its virtual machine, and
// `watchdog` from its loops.
import { type InterruptReason, SqliteError } from '../errors.ts'
import { SQLITE_INTERRUPT } from './abi.ts'
import type { RunObserver } from './run-observer.ts'

/**
 * An overdue run may continue for this many calls of `watchdog`, about a millisecond in all. Most
 * runs reach a poll by then, where SQLite ends them without losing the connection.
 */
const GRACE_CALLS = 8

export interface InterruptSources {
  readonly flag?: Int32Array | undefined
  readonly onPoll?: (() => boolean) | undefined
  readonly monotonicMs: () => number
}

export class Interrupts {
  readonly monotonicMs: () => number
  observer: RunObserver | undefined = undefined
  onPoll: (() => boolean) | undefined
  timeLimitMs: number | undefined = undefined
  timeLimitName: string | undefined = undefined
  /** A run that has exceeded its time limit continues while this returns true. */
  hasExtraTime: (() => boolean) | undefined = undefined
  /**
   * Whether the longest time between two polls is left out of the time of a run. With a limit of a
   * millisecond, a run would otherwise fail whenever the operating system preempts its thread.
   */
  ignoresLongestPause = false
  /** The number of polls, or of calls of `watchdog`, after which a run is interrupted. */
  pollLimit: number = Infinity
  /** The number of polls in all runs so far. */
  totalPolls = 0

  readonly #sources: InterruptSources
  #startedMs: number | undefined
  #lastPollMs = 0
  #longestPauseMs = 0
  #polls = 0
  #watchdogCalls = 0
  #overdueCalls = 0
  #reason: InterruptReason | undefined

  constructor(sources: InterruptSources) {
    this.#sources = sources
    this.monotonicMs = sources.monotonicMs
    this.onPoll = sources.onPoll
  }

  /**
   * Called when a run of SQLite begins. The clock is read at the first poll, so that short
   * statements do not pay for it.
   */
  begin(): void {
    this.#startedMs = undefined
    this.#longestPauseMs = 0
    this.#polls = 0
    this.#watchdogCalls = 0
    this.#overdueCalls = 0
    this.#reason = undefined
  }

  /** The error of a run that was interrupted. */
  error(): SqliteError {
    const interruptedBy = this.#reason
    this.#reason = undefined
    const limit = this.timeLimitName ? ` (limit ${this.timeLimitName})` : ''
    const message = {
      flag: 'interrupted',
      'step-limit': 'interrupted: the statement exceeded its step limit',
      'time-limit': `interrupted: the statement ran longer than ${this.timeLimitMs} ms without yielding${limit}`,
    }[interruptedBy ?? 'flag']
    return new SqliteError(message, { code: SQLITE_INTERRUPT, interruptedBy })
  }

  /** The error of a run that was ended within a function in JavaScript. */
  stoppedFunction(name: string): SqliteError {
    this.#reason = 'time-limit'
    const error = this.error()
    error.message += `, and function ${name}() was stopped`
    return error
  }

  /**
   * True if the last run had to be interrupted. SQLite's result code does not always tell, because
   * virtual tables report an interrupt with codes of their own.
   */
  get wasInterrupted(): boolean {
    return this.#reason !== undefined
  }

  /** Checks whether the run is cancelled or overdue. Returns nonzero to interrupt it. */
  poll(): number {
    this.totalPolls++
    this.#reason = this.#whyOverdue(++this.#polls)
    return this.#reason === undefined ? 0 : 1
  }

  /**
   * Ends a run that is overdue and does not poll.
   * @throws SqliteError SQLITE_INTERRUPT, which unwinds the stack frames of SQLite
   */
  watchdog(): void {
    const reason = this.#whyOverdue(++this.#watchdogCalls)
    if (reason === undefined || ++this.#overdueCalls <= GRACE_CALLS) return
    this.#reason = reason
    throw this.error()
  }

  #whyOverdue(calls: number): InterruptReason | undefined {
    const { flag, monotonicMs } = this.#sources
    if ((flag !== undefined && Atomics.load(flag, 0) !== 0) || this.onPoll?.() === true)
      return 'flag'
    if (calls >= this.pollLimit) return 'step-limit'
    if (this.timeLimitMs === undefined) return undefined
    const nowMs = monotonicMs()
    if (this.#startedMs === undefined) this.#startedMs = nowMs
    else if (this.ignoresLongestPause)
      this.#longestPauseMs = Math.max(this.#longestPauseMs, nowMs - this.#lastPollMs)
    this.#lastPollMs = nowMs
    const elapsedMs = nowMs - this.#startedMs - this.#longestPauseMs
    return elapsedMs < this.timeLimitMs || this.hasExtraTime?.() ? undefined : 'time-limit'
  }
}
