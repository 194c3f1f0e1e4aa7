import type { Deadline } from './deadline.ts'

/** Limits how many operations run at once. Others wait, first come, first served. */
export class Semaphore {
  readonly #permits: number
  #running = 0
  readonly #waiters: (() => void)[] = []

  constructor(permits: number) {
    this.#permits = permits
  }

  get isIdle(): boolean {
    return this.#running === 0
  }

  /** Runs `work` once a permit is free. @throws the deadline's reason if it ends before that */
  async run<T>(work: () => Promise<T>, deadline: Deadline): Promise<T> {
    if (this.#running < this.#permits) this.#running++
    else await this.#acquire(deadline)
    try {
      return await work()
    } finally {
      this.#release()
    }
  }

  #acquire(deadline: Deadline): Promise<void> {
    return new Promise((resolve, reject) => {
      if (deadline.reason) return reject(deadline.reason)
      const begin = (): void => {
        unsubscribe()
        resolve()
      }
      const unsubscribe = deadline.onEnd(() => {
        this.#waiters.splice(this.#waiters.indexOf(begin), 1)
        reject(deadline.reason!)
      })
      this.#waiters.push(begin)
    })
  }

  /** Passes the permit on to the first waiter. */
  #release(): void {
    const next = this.#waiters.shift()
    if (next) next()
    else this.#running--
  }
}
