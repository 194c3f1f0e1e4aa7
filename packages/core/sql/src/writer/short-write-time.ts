import type { Clock } from '@quorumlite/runtime'
import type { Engine } from '@quorumlite/sqlite'
import type { NodeLimits } from '@quorumlite/wire'

/** Limits how long a write may run in the SQL worker before it starts again in a write thread. */
export class ShortWriteTime {
  readonly #engine: Engine
  readonly #clock: Clock
  readonly #limits: NodeLimits
  /** For the last write: its deadline, and the CPU time at which it has used half of its limit. */
  #deadlineMs = Infinity
  #halfCpuMs = -Infinity
  #cpuReadAtMs = -Infinity

  constructor(engine: Engine, clock: Clock, limits: NodeLimits) {
    this.#engine = engine
    this.#clock = clock
    this.#limits = limits
  }

  /**
   * Whether the last write timed out even though the process got little CPU time, as in a throttled
   * container. It should then be retried here, because starting a write thread takes seconds on
   * such a machine.
   */
  get wasStarved(): boolean {
    const clock = this.#clock
    return clock.nowMs() >= this.#deadlineMs && (clock.cpuMs?.() ?? Infinity) < this.#halfCpuMs
  }

  /** Calls `run` under the time and step limits of a short write, and passes it the time limit. */
  limit<T>(startedMs: number, run: (ms: number) => T): T {
    const engine = this.#engine
    const { shortWriteMs, shortWriteSteps, statementTimeLimitMs } = this.#limits
    this.#deadlineMs = startedMs + shortWriteMs
    // Reading the CPU time is a system call, so a recent reading is used again.
    if (startedMs - this.#cpuReadAtMs >= shortWriteMs / 10) {
      this.#cpuReadAtMs = startedMs
      this.#halfCpuMs = (this.#clock.cpuMs?.() ?? -Infinity) + shortWriteMs / 2
    }
    engine.setTimeLimit(shortWriteMs)
    engine.setStepLimit(shortWriteSteps)
    try {
      return run(shortWriteMs)
    } finally {
      if (!engine.closed) {
        engine.setTimeLimit(statementTimeLimitMs, 'statementTimeLimitMs')
        engine.setStepLimit(undefined)
      }
    }
  }
}
