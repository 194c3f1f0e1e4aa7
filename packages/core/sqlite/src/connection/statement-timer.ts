import type { Interrupts, TimedStatement } from '../module/interrupts.ts'

/** Adds up the time that one run of a statement spends in SQLite, over all calls that step it. */
export class StatementTimer {
  readonly #interrupts: Interrupts
  readonly #statement: Omit<TimedStatement, 'durationMs'>
  #durationMs = 0

  constructor(interrupts: Interrupts, statement: Omit<TimedStatement, 'durationMs'>) {
    this.#interrupts = interrupts
    this.#statement = statement
  }

  /**
   * Adds the time of a call of SQLite that has just returned or thrown. Reports the total unless
   * the statement is still running.
   */
  afterCall(isRunning: boolean): void {
    if (!this.#interrupts.onTimed) return
    this.#durationMs += this.#interrupts.elapsedMs
    if (!isRunning) this.endRun()
  }

  endRun(): void {
    const durationMs = this.#durationMs
    this.#durationMs = 0
    if (durationMs > 0) this.#interrupts.onTimed?.({ ...this.#statement, durationMs })
  }
}
