import type { Clock } from '@quorumlite/runtime'
import type { Engine } from '@quorumlite/sqlite'
import type { NodeLimits } from '@quorumlite/wire'

/** A thread that waits for a core or a disk still ends its write after this many times the limit. */
const ELAPSED_RATIO = 4
/**
 * Beside a long write, the limit is this many times longer. A small write that happens to merge
 * segments of a full-text index would otherwise wait until the long write has ended. So would all
 * later writes to that table, because each of them tries the same merge.
 */
const BESIDE_LONG_RATIO = 10

/**
 * Limits how long a write may run in the SQL worker before it starts again in a write thread. CPU
 * time counts, because a busy machine would otherwise turn small writes into long ones, which cost
 * much more and run one at a time.
 */
export class ShortWriteTime {
  readonly #engine: Engine
  readonly #clock: Clock
  readonly #limits: NodeLimits
  /** These describe the last write. */
  #limitMs = Infinity
  #startedMs = 0
  #startedCpuMs = 0
  #cpuReadAtMs = -Infinity

  constructor(engine: Engine, clock: Clock, limits: NodeLimits) {
    this.#engine = engine
    this.#clock = clock
    this.#limits = limits
  }

  /**
   * Whether the last write timed out even though the thread got little CPU time, as in a throttled
   * container. It should then be retried here, because starting a write thread takes seconds on
   * such a machine.
   */
  get wasStarved(): boolean {
    return this.#elapsedMs >= this.#limitMs && this.#cpuMs < this.#limitMs / 2
  }

  /** The time that counts against the limit of the running write. */
  nowMs(): number {
    const elapsedMs = this.#elapsedMs
    if (elapsedMs < this.#limitMs || elapsedMs >= this.#limits.statementTimeLimitMs) return elapsedMs
    return Math.min(elapsedMs, Math.max(this.#cpuMs, elapsedMs / ELAPSED_RATIO))
  }

  /** Calls `run` under the time and step limits of a short write, and passes it the time limit. */
  limit<T>(startedMs: number, isBesideLongWrite: boolean, run: (ms: number) => T): T {
    const engine = this.#engine
    const { shortWriteMs, shortWriteSteps, statementTimeLimitMs } = this.#limits
    this.#limitMs = shortWriteMs * (isBesideLongWrite ? BESIDE_LONG_RATIO : 1)
    this.#startedMs = startedMs
    // Reading the CPU time is a system call, so a recent reading is used again.
    if (startedMs - this.#cpuReadAtMs >= shortWriteMs / 10) {
      this.#cpuReadAtMs = startedMs
      this.#startedCpuMs = this.#clock.cpuMs?.() ?? 0
    }
    engine.setTimeLimit(this.#limitMs, undefined, this.#hasTimeLeft)
    engine.setStepLimit(shortWriteSteps)
    try {
      return run(this.#limitMs)
    } finally {
      if (!engine.closed) {
        engine.setTimeLimit(statementTimeLimitMs, 'statementTimeLimitMs')
        engine.setStepLimit(undefined)
      }
    }
  }

  get #elapsedMs(): number {
    return this.#clock.nowMs() - this.#startedMs
  }

  /** Infinity if the clock does not measure CPU time. */
  get #cpuMs(): number {
    return (this.#clock.cpuMs?.() ?? Infinity) - this.#startedCpuMs
  }

  /** Without a CPU time, only the engine's own clock decides. */
  readonly #hasTimeLeft = (): boolean =>
    this.#clock.cpuMs !== undefined && this.nowMs() < this.#limitMs
}
