import type { Scheduler } from '../../execution/scheduler.ts'

/** A long write's use of the write lock. It gets the lock before all queued tasks. */
export class LongWriteLock {
  isHeld = false
  readonly #scheduler: Scheduler
  readonly #resume: () => void
  #onGranted: (() => void) | undefined
  #isPaused = false

  /** @param resume makes the writer look at its queue, and at this lock */
  constructor(scheduler: Scheduler, resume: () => void) {
    this.#scheduler = scheduler
    this.#resume = resume
  }

  get isWanted(): boolean {
    return this.#onGranted !== undefined
  }

  /** Whether the writer must not start other tasks. */
  get stopsWriter(): boolean {
    return this.isHeld || this.isWanted || this.#isPaused
  }

  /** Calls `onGranted` when no transaction is open, and all commits are published. */
  acquire(onGranted: () => void): void {
    if (this.isHeld) return onGranted()
    const earlier = this.#onGranted
    this.#onGranted = earlier ? () => (earlier(), this.acquire(onGranted)) : onGranted
    this.#resume()
  }

  grant(): void {
    const onGranted = this.#onGranted!
    this.#onGranted = undefined
    this.isHeld = true
    onGranted()
  }

  release(): void {
    this.isHeld = false
    this.#resume()
  }

  pause(ms: number): void {
    if (ms === 0 || this.#isPaused) return
    this.#isPaused = true
    this.#scheduler.setTimer(ms, () => {
      this.#isPaused = false
      this.#resume()
    })
  }
}
