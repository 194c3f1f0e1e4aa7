import type { WritePhase } from '@quorumlite/wire'

/**
 * The number of slots for cancelled requests. One for each thread is not enough, because requests
 * are also cancelled while they wait behind a long one.
 */
const CANCELLED_SLOTS = 16_384
/**
 * The number of threads that can run SQL: the SQL worker, and the 32 readers that its engine can
 * have.
 */
const THREADS_MAX = 33
/**
 * Each thread has this many 64-bit fields. They fill a cache line, so that threads do not slow each
 * other down.
 */
const THREAD_FIELDS = 8
const RUNNING = 0
const SINCE = 1
/** The request that a write thread has begun last. The following fields describe its progress. */
const WRITE = 2
const PHASE = 3
const STATEMENT = 4
const STATEMENTS = 5
const WRITTEN = 6
const SCANNED = 7
const PHASES: readonly WritePhase[] = [
  'executing',
  'checking',
  'replicating',
  'catching up',
  'committing',
]
const HEADER_BYTES = 8 * THREAD_FIELDS * THREADS_MAX

export const NO_REQUEST = 0
export const SQL_WORKER_THREAD = 0

/** How far a request in a write thread has come. */
export interface LongWriteProgress {
  readonly phase: WritePhase
  /** The index of the statement that runs, or has run last. */
  readonly statementIndex: number
  /** The number of statements in the batch. 0 for any other request. */
  readonly statementCount: number
  /** The bytes that were written to scratch files: changed pages, journals and sorts. */
  readonly bytesWritten: number
  /** How much of a table the running statement has scanned. 0 if it scans none. */
  readonly scanPercent: number
}

/** The thread of the reader with this number. */
export function threadOfReader(reader: number): number {
  return reader + 1
}

/**
 * Memory that the replica shares with all threads that run SQL, because a thread handles no
 * messages while a statement runs. It tells which request each thread runs, how far long writes
 * have come, and which requests are cancelled.
 */
export class ThreadSignals {
  readonly buffer: SharedArrayBuffer
  /**
   * For each thread, the request that it runs and since when. Access is not atomic, because a wrong
   * value only makes a read go to another thread, or be listed as waiting.
   */
  readonly #threads: Float64Array
  /**
   * The cancelled requests. An id modulo the number of slots selects the slot, which stores the
   * quotient (see `markOf`). That way ids above 2^32 stay distinct.
   */
  readonly #cancelled: Int32Array

  constructor(
    buffer: SharedArrayBuffer = new SharedArrayBuffer(HEADER_BYTES + 4 * CANCELLED_SLOTS),
  ) {
    this.buffer = buffer
    this.#threads = new Float64Array(buffer, 0, THREAD_FIELDS * THREADS_MAX)
    this.#cancelled = new Int32Array(buffer, HEADER_BYTES)
  }

  /** The id of the request whose statement runs in a thread, or `NO_REQUEST`. */
  running(thread: number): number {
    return this.#threads[thread * THREAD_FIELDS + RUNNING]!
  }

  /** The ids of the requests that run in any thread. */
  allRunning(): number[] {
    const ids = Array.from({ length: THREADS_MAX }, (_, thread) => this.running(thread))
    return ids.filter((id) => id !== NO_REQUEST)
  }

  /**
   * When a reader thread began its current request. The time is by the wall clock, which is the
   * same in all threads.
   */
  runningSinceMs(thread: number): number {
    return this.#threads[thread * THREAD_FIELDS + SINCE]!
  }

  setRunning(thread: number, requestId: number, sinceMs: number): void {
    this.#threads[thread * THREAD_FIELDS + SINCE] = sinceMs
    this.#threads[thread * THREAD_FIELDS + RUNNING] = requestId
  }

  /** Shows the progress of this request, until the thread begins another one. */
  beginProgress(thread: number, requestId: number, statementCount: number): void {
    const at = thread * THREAD_FIELDS
    this.#threads.fill(0, at + WRITE, at + THREAD_FIELDS)
    this.#threads[at + STATEMENTS] = statementCount
    this.#threads[at + WRITE] = requestId
  }

  setStatementIndex(thread: number, index: number): void {
    this.#threads[thread * THREAD_FIELDS + STATEMENT] = index
  }

  setWorkDone(thread: number, bytesWritten: number, scanPercent: number): void {
    this.#threads[thread * THREAD_FIELDS + WRITTEN] = bytesWritten
    this.#threads[thread * THREAD_FIELDS + SCANNED] = scanPercent
  }

  /** Any thread may call this. It has no effect unless a write thread has begun the request. */
  setPhase(requestId: number, phase: WritePhase): void {
    const at = this.#fieldsOfWrite(requestId)
    if (at !== undefined) this.#threads[at + PHASE] = PHASES.indexOf(phase)
  }

  /** Undefined unless a write thread has begun the request, and no other one since. */
  progressOf(requestId: number): LongWriteProgress | undefined {
    const at = this.#fieldsOfWrite(requestId)
    if (at === undefined) return undefined
    return {
      phase: PHASES[this.#threads[at + PHASE]!]!,
      statementIndex: this.#threads[at + STATEMENT]!,
      statementCount: this.#threads[at + STATEMENTS]!,
      bytesWritten: this.#threads[at + WRITTEN]!,
      scanPercent: this.#threads[at + SCANNED]!,
    }
  }

  #fieldsOfWrite(requestId: number): number | undefined {
    if (requestId === NO_REQUEST) return undefined
    for (let at = 0; at < this.#threads.length; at += THREAD_FIELDS)
      if (this.#threads[at + WRITE] === requestId) return at
    return undefined
  }

  /** Whether this request must not start, and its statement has to be interrupted. */
  isCancelled(requestId: number): boolean {
    return Atomics.load(this.#cancelled, requestId % CANCELLED_SLOTS) === markOf(requestId)
  }

  cancel(requestId: number): void {
    Atomics.store(this.#cancelled, requestId % CANCELLED_SLOTS, markOf(requestId))
  }
}

/**
 * Returns the value that marks a request as cancelled in its slot. It is never 0, which is the
 * value of an unused slot.
 */
function markOf(requestId: number): number {
  return Math.floor(requestId / CANCELLED_SLOTS) + 1
}
