import type { Clock } from '@quorumlite/runtime'
import type { Engine } from '@quorumlite/sqlite'
import type { NodeLimits } from '@quorumlite/wire'

/** A thread that waits for a core or a disk still ends its write after this many times the limit. */
const ELAPSED_RATIO = 4
/**
 * A write that has taken fewer steps than this is no bulk write. It is slow by chance, usually because
 * it merges segments of a full-text index, and a thread would only repeat that while others wait.
 */
const SMALL_WRITE_STEPS = 100_000
/** Such a write gets this many times the limit, unless requests for other databases would wait. */
const SMALL_WRITE_RATIO = 10
/** The SQL worker counts as shared for this long after requests for different databases. */
const SHARED_MS = 10_000

/**
 * Limits how long a write may run in the SQL worker before it starts again in a write thread. CPU
 * time counts, because a busy machine would otherwise turn small writes into long ones, which cost
 * much more and run one at a time.
 */
export class ShortWriteTime {
  readonly #engine: Engine
  readonly #clock: Clock
  readonly #limits: NodeLimits
  #lastDatabase: number | undefined
  #sharedUntilMs = -Infinity
  /** These describe the last write. */
  #smallUntilStep = 0
  #startedMs = 0
  #startedCpuMs = 0
  #cpuReadAtMs = -Infinity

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
    if (elapsedMs < this.#limitMs || elapsedMs >= this.#limits.statementTimeLimitMs)
      return elapsedMs
    const usedMs = Math.min(elapsedMs, Math.max(this.#cpuMs, elapsedMs / ELAPSED_RATIO))
    return this.#engine.steps < this.#smallUntilStep ? usedMs / SMALL_WRITE_RATIO : usedMs
  }

  /**
   * Calls `run` under the time and step limits of a short write, and passes it the time limit.
   * @param isBesideLongWrite if so, a small write gets its extra time in any case, because it could
   * not move before the long write has ended
   */
  limit<T>(startedMs: number, isBesideLongWrite: boolean, run: (ms: number) => T): T {
    const engine = this.#engine
    const { shortWriteMs, shortWriteSteps, statementTimeLimitMs } = this.#limits
    const mayTakeLonger = isBesideLongWrite || startedMs >= this.#sharedUntilMs
    this.#smallUntilStep = mayTakeLonger ? engine.steps + SMALL_WRITE_STEPS : 0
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

  get #limitMs(): number {
    return this.#limits.shortWriteMs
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
