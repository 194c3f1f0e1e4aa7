/** Requests are also cancelled while they wait behind a long one, so each needs its own slot. A power of two. */
const CANCELLED_SLOTS = 16_384
/** Indexes of 64-bit numbers. */
const RUNNING = 0
const SINCE = 1
const HEADER_BYTES = 16

export const NO_REQUEST = 0

/** Memory that a reader thread shares with the SQL worker, because it handles no messages while a statement runs. */
export class ThreadSignals {
  readonly buffer: SharedArrayBuffer
  /** Not atomic: a wrong value only makes a read go to another thread. */
  readonly #header: Float64Array
  readonly #cancelled: Int32Array

  constructor(
    buffer: SharedArrayBuffer = new SharedArrayBuffer(HEADER_BYTES + 4 * CANCELLED_SLOTS),
  ) {
    this.buffer = buffer
    this.#header = new Float64Array(buffer, 0, 2)
    this.#cancelled = new Int32Array(buffer, HEADER_BYTES)
  }

  /** The id of the request whose statement runs, or `NO_REQUEST`. */
  get running(): number {
    return this.#header[RUNNING]!
  }

  /** By the wall clock, which is the same in all threads. */
  get runningSinceMs(): number {
    return this.#header[SINCE]!
  }

  /** Whether the statement of this request has to be interrupted. */
  isCancelled(requestId: number): boolean {
    if (requestId === NO_REQUEST) return false
    return Atomics.load(this.#cancelled, requestId & (CANCELLED_SLOTS - 1)) === (requestId | 0)
  }

  setRunning(requestId: number, wallMs: number): void {
    this.#header[SINCE] = wallMs
    this.#header[RUNNING] = requestId
  }

  cancel(requestId: number): void {
    Atomics.store(this.#cancelled, requestId & (CANCELLED_SLOTS - 1), requestId | 0)
  }
}
