import type { Interrupts } from '../module/interrupts.ts'
import type { ObservedStatement, RunObserver } from '../module/run-observer.ts'

type Description = Pick<
  ObservedStatement,
  'store' | 'sql' | 'parameterCount' | 'isReadOnly' | 'isOnWritableConnection'
>

/** Measures the observed runs of one statement. Other runs do not read the clock. */
export class StatementTimer implements ObservedStatement {
  readonly store: string
  readonly sql: string
  readonly parameterCount: number
  readonly isReadOnly: boolean
  readonly isOnWritableConnection: boolean
  owner = 0
  durationMs = 0
  rowsReturned = 0
  rowsChanged = 0
  hasFailed = false
  memo: unknown = undefined
  readonly #interrupts: Interrupts
  #observesNext = false
  /** Set during an observed run. */
  #observer: RunObserver | undefined
  #callStartMs = 0

  constructor(interrupts: Interrupts, description: Description) {
    this.#interrupts = interrupts
    this.store = description.store
    this.sql = description.sql
    this.parameterCount = description.parameterCount
    this.isReadOnly = description.isReadOnly
    this.isOnWritableConnection = description.isOnWritableConnection
  }

  observeNext(): void {
    this.endRun()
    this.#observesNext = true
  }

  beforeCall(): void {
    if (this.#observesNext) this.#beginRun()
    if (this.#observer) this.#callStartMs = this.#interrupts.monotonicMs()
  }

  addRows(returned: number, changed: number): void {
    if (!this.#observer) return
    this.rowsReturned += returned
    this.rowsChanged += changed
  }

  /** Adds the time of a call of SQLite that has returned or thrown. */
  afterCall(isRunning: boolean, hasFailed: boolean): void {
    if (!this.#observer) return
    this.durationMs += this.#interrupts.monotonicMs() - this.#callStartMs
    this.hasFailed = hasFailed
    if (hasFailed || !isRunning) this.endRun()
  }

  endRun(): void {
    const observer = this.#observer
    this.#observer = undefined
    observer?.end(this)
  }

  #beginRun(): void {
    this.#observesNext = false
    const { observer } = this.#interrupts
    const owner = observer?.begin(this)
    if (owner === undefined) return
    this.#observer = observer
    this.owner = owner
    this.durationMs = this.rowsReturned = this.rowsChanged = 0
    this.hasFailed = false
  }
}
