import type { Clock, Timer } from '@quorumlite/runtime'

/**
 * Runs the work of a thread in time slices, so that new messages are read while queues are long.
 * Errors of any work go to `onError`.
 */
export class Scheduler {
  readonly clock: Clock
  readonly #sliceMs: number
  readonly #onError: (error: unknown) => void
  readonly #afterTask: () => void
  #sliceEndsAtMs = 0
  #atSliceEnd: (() => void)[] = []
  #isStopped = false

  constructor(
    clock: Clock,
    sliceMs: number,
    onError: (error: unknown) => void,
    afterTask: () => void,
  ) {
    this.#afterTask = afterTask
    this.clock = clock
    this.#sliceMs = sliceMs
    this.#onError = onError
  }

  /** True if the current slice has run long enough. Remaining work should then go to `defer`. */
  get isSliceOver(): boolean {
    return this.clock.nowMs() > this.#sliceEndsAtMs
  }

  get isStopped(): boolean {
    return this.#isStopped
  }

  /** Runs `work` on each message in one time slice, then the work left for the end of the slice. */
  runAll<Message>(messages: readonly Message[], work: (message: Message) => void): void {
    this.#sliceEndsAtMs = this.clock.nowMs() + this.#sliceMs
    for (const message of messages) this.#run(work, message)
    while (this.#atSliceEnd.length > 0) {
      const left = this.#atSliceEnd
      this.#atSliceEnd = []
      for (const work of left) this.#run(work, undefined)
    }
  }

  /** Runs `work` in a time slice of its own. */
  run(work: () => void): void {
    this.runAll(ONCE, work)
  }

  /** Runs `work` at the end of the current slice, after the messages that arrived together. */
  atSliceEnd(work: () => void): void {
    this.#atSliceEnd.push(work)
  }

  /** Runs `work` in a later slice, after the messages that have arrived. */
  defer(work: () => void): void {
    this.clock.setImmediate(() => this.run(work))
  }

  setTimer(delayMs: number, work: () => void): Timer {
    return this.clock.setTimer(delayMs, () => this.run(work))
  }

  /** Stops the scheduler: no work runs after this call. */
  stop(): void {
    this.#isStopped = true
  }

  #run<Message>(work: (message: Message) => void, message: Message): void {
    if (this.#isStopped) return
    try {
      work(message)
      this.#afterTask()
    } catch (error) {
      this.#onError(error)
    }
  }
}

const ONCE = [undefined]
