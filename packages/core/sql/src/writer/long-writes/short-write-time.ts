import type { Clock } from '@quorumlite/runtime'
import type { Engine } from '@quorumlite/sqlite'
import type { NodeLimits } from '@quorumlite/wire'

/**
 * The SQL worker counts as shared for this long after it has received requests for different
 * databases.
 */
const SHARED_MS = 10_000

/**
 * Determines how long a write may run in the SQL worker before it starts again in a write thread.
 * The work done until then is lost, so the limit is longer while no other database would have to
 * wait.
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

  /** Calls `run` under the time and step limits of a short write, and passes it the time limit. */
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
