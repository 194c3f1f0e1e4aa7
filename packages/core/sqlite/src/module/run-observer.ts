/** A compiled statement, with the figures of its latest observed run. */
export interface ObservedStatement {
  /** The name of the page store that the statement runs on. */
  readonly store: string
  readonly sql: string
  readonly parameterCount: number
  readonly isReadOnly: boolean
  readonly isOnWritableConnection: boolean
  /** What `RunObserver.begin` has returned for the run. */
  readonly owner: number
  /** The time in SQLite, over all calls that have stepped the statement. */
  readonly durationMs: number
  readonly rowsReturned: number
  /** Only meaningful for INSERT, UPDATE and DELETE. */
  readonly rowsChanged: number
  readonly hasFailed: boolean
  /** Lets the observer keep what it derives from the text for as long as the statement is compiled. */
  memo: unknown
}

/** Learns of the runs for which `Statement.observeRun` was called. It must not use the engine. */
export interface RunObserver {
  /** Returns any number that identifies on whose behalf the run begins, or undefined to ignore it. */
  begin(statement: ObservedStatement): number | undefined
  /** Called after the last step, after an error, or when the statement is reset. */
  end(statement: ObservedStatement): void
}
