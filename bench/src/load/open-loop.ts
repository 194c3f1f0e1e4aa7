import { setTimeout as sleep } from 'node:timers/promises'

export interface OpenLoopSecond {
  /** The calls that have succeeded in this second. */
  served: number
  failed: number
  /** The longest latency of those that have succeeded. */
  slowestMs: number
}

/** Starts calls at a given rate, whether or not earlier ones have ended. */
export class OpenLoop {
  readonly seconds: OpenLoopSecond[] = []
  started = 0
  /** The calls that have failed with OUTCOME_UNKNOWN. */
  unknown = 0
  /** The longest time until a call has succeeded or failed. */
  longestCallMs = 0
  readonly #call: () => Promise<unknown>
  readonly #pending = new Set<Promise<unknown>>()
  readonly #beganMs = performance.now()

  constructor(call: () => Promise<unknown>) {
    this.#call = call
  }

  async offer(perSecond: number, seconds: number): Promise<void> {
    const startMs = performance.now()
    for (let sent = 0, ms = 0; ms < seconds * 1000; ms = performance.now() - startMs) {
      for (; sent < (perSecond * ms) / 1000; sent++) this.#start()
      this.#currentSecond()
      await sleep(2)
    }
  }

  async drain(): Promise<void> {
    await Promise.all(this.#pending)
  }

  #start(): void {
    const startMs = performance.now()
    this.started++
    const onEnded = (): void => {
      this.longestCallMs = Math.max(this.longestCallMs, performance.now() - startMs)
      this.#pending.delete(ended)
    }
    const onServed = (): void => {
      const second = this.#currentSecond()
      second.served++
      second.slowestMs = Math.max(second.slowestMs, performance.now() - startMs)
      onEnded()
    }
    const onFailed = (error: { readonly code?: unknown }): void => {
      this.#currentSecond().failed++
      if (error.code === 'OUTCOME_UNKNOWN') this.unknown++
      onEnded()
    }
    const ended = this.#call().then(onServed, onFailed)
    this.#pending.add(ended)
  }

  #currentSecond(): OpenLoopSecond {
    const index = Math.floor((performance.now() - this.#beganMs) / 1000)
    while (this.seconds.length <= index) this.seconds.push({ served: 0, failed: 0, slowestMs: 0 })
    return this.seconds[index]!
  }
}
