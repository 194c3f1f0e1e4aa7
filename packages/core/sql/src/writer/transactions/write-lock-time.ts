import type { Clock } from '@quorumlite/runtime'
import type { StatementCounter } from '../../execution/statement-counter.ts'
import type { StatementRecorder } from '../../execution/statement-recorder.ts'

/** Attributes the time for which a transaction holds the write lock between its statements. */
export class WriteLockTime {
  readonly #statements: StatementRecorder
  readonly #clock: Pick<Clock, 'nowMs'>
  readonly #database: number
  #last: StatementCounter | undefined
  /** Time that no statement has got yet, because none preceded it. */
  #unattributedMs = 0
  /** Undefined while a statement runs, and while the transaction does not hold the lock. */
  #idleSinceMs: number | undefined

  constructor(
    statements: StatementRecorder,
    clock: Pick<Clock, 'nowMs'>,
    database: number,
    isLocked: boolean,
  ) {
    this.#statements = statements
    this.#clock = clock
    this.#database = database
    if (isLocked) this.#idleSinceMs = clock.nowMs()
  }

  /** Attributes the time since the end of the latest statement to that statement. */
  endIdle(): void {
    const sinceMs = this.#idleSinceMs
    this.#idleSinceMs = undefined
    if (sinceMs === undefined) return
    this.#unattributedMs += this.#clock.nowMs() - sinceMs
    if (!this.#last) return
    this.#statements.addLockTime(this.#last, this.#unattributedMs)
    this.#unattributedMs = 0
  }

  /** @param error the message with which the statement has failed */
  afterStatement(sql: string, error?: string): void {
    this.#last = this.#statements.find(this.#database, sql, error) ?? this.#last
    this.#idleSinceMs = this.#clock.nowMs()
  }

  /**
   * Ends the attempt in which the logs of a grant were replayed. Their statements share the time
   * since the previous commit, in which the client has run them.
   */
  afterLogs(isCommitted: boolean): void {
    const nowMs = this.#clock.nowMs()
    this.#statements.endAttempt(isCommitted, nowMs - (this.#idleSinceMs ?? nowMs))
    this.#last = undefined
    this.#idleSinceMs = nowMs
  }
}
