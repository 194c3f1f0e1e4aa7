/** The deadline of a wait. If it passes, `expire` is called instead of the waiting callback. */
export interface WaitTimeout {
  readonly deadlineMs: number
  readonly expire: () => void
}

interface Waiter {
  readonly index: number
  readonly run: () => void
  readonly timeout: WaitTimeout | undefined
}

/**
 * The log index up to which the SQL worker has published commits. Reads wait for a minimum index.
 */
export class PublishedIndex {
  readonly #onWait: (() => void) | undefined
  #index: number
  #waiters: Waiter[] = []

  /** `onWait` is called whenever a wait begins. */
  constructor(index: number, onWait?: () => void) {
    this.#onWait = onWait
    this.#index = index
  }

  get index(): number {
    return this.#index
  }

  get waiting(): number {
    return this.#waiters.length
  }

  /**
   * Calls `run` at once if `index` is published, otherwise when it is. Keeps the order of the
   * calls.
   */
  whenPublished(index: number, run: () => void, timeout?: WaitTimeout): void {
    if (index <= this.#index) return run()
    this.#waiters.push({ index, run, timeout })
    this.#onWait?.()
  }

  advance(index: number): void {
    if (index <= this.#index) return
    this.#index = index
    const ready = this.#waiters.filter((waiter) => waiter.index <= index)
    if (ready.length === 0) return
    this.#waiters = this.#waiters.filter((waiter) => waiter.index > index)
    for (const waiter of ready) waiter.run()
  }

  /**
   * Expires all waits that have a timeout at once. Called when all databases were discarded, or the
   * node is stalled.
   */
  abandon(): void {
    const abandoned = this.#waiters
    this.#waiters = abandoned.filter(({ timeout }) => !timeout)
    for (const { timeout } of abandoned) timeout?.expire()
  }

  /** Ends the waits whose deadline has passed. */
  expire(nowMs: number): void {
    const isLate = ({ timeout }: Waiter): boolean => !!timeout && timeout.deadlineMs <= nowMs
    if (!this.#waiters.some(isLate)) return
    const late = this.#waiters.filter(isLate)
    this.#waiters = this.#waiters.filter((waiter) => !isLate(waiter))
    for (const { timeout } of late) timeout?.expire()
  }
}
