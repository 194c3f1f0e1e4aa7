// SQL functions in JavaScript that all connections of an engine have.

/**
 * The implementation of a function. It gets the SQL arguments as null, number, bigint, string or
 * Buffer.
 */
export type Callback = (...values: unknown[]) => unknown

interface Common {
  readonly name: string
  /** The number of arguments, or -1 for any number. */
  readonly argumentCount: number
  readonly deterministic?: boolean | undefined
  /**
   * If true, integer arguments arrive as bigint. Otherwise an integer beyond 2^53-1 fails the
   * statement.
   */
  readonly safeIntegers?: boolean | undefined
}

export interface ScalarDefinition extends Common {
  readonly call: Callback
}

export interface AggregateDefinition extends Common {
  /** Returns the first state of a group. */
  readonly start: () => unknown
  /** Gets the state and the arguments. Returns the next state, or undefined to keep it. */
  readonly step: Callback
  /**
   * As `step`, for a row that leaves the window. Without it, the function cannot be used with OVER.
   */
  readonly inverse?: Callback | undefined
  readonly result: (state: unknown) => unknown
}

export type FunctionDefinition = ScalarDefinition | AggregateDefinition
