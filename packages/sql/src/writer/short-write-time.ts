import type { Clock } from '@quorumlite/runtime'
import type { Engine } from '@quorumlite/sqlite'
import type { NodeLimits } from '@quorumlite/wire'

/** For so long after requests for different databases, the SQL worker counts as shared. */
const SHARED_MS = 10_000

/**
 * The time that a write gets in the SQL worker, before it starts again in a write thread. That
 * time is lost, so it is longer while no other database would wait for it.
 */
export class ShortWriteTime {
  readonly #engine: Engine
  readonly #clock: Clock
  readonly #limits: NodeLimits
  #lastDatabase: number | undefined
  #sharedUntilMs = -Infinity

  constructor(engine: Engine, clock: Clock, limits: NodeLimits) {
    this.#engine = engine
    this.#clock = clock
    this.#limits = limits
  }

  onRequest(database: number): void {
    if (database !== (this.#lastDatabase ?? database))
      this.#sharedUntilMs = this.#clock.nowMs() + SHARED_MS
    this.#lastDatabase = database
  }

  /** Interrupts the statements of `run` at that time, which it is given. */
  limit<T>(startedMs: number, run: (ms: number) => T): T {
    const engine = this.#engine
    const limits = this.#limits
    const ms = startedMs < this.#sharedUntilMs ? limits.shortWriteMs : limits.loneWriteMs
    engine.setTimeLimit(ms)
    engine.setStepLimit(limits.shortWriteSteps)
    try {
      return run(ms)
    } finally {
      if (!engine.closed) {
        engine.setTimeLimit(limits.statementTimeLimitMs, 'statementTimeLimitMs')
        engine.setStepLimit(undefined)
      }
    }
  }
}
