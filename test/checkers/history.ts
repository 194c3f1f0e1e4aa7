// The input and output of the history checkers. Times may have any unit.

/** An operation of a client. */
export interface Operation {
  /** When the client sent it. */
  readonly call: number
  /** When the client got the result; `Infinity` without a result: it may have taken effect at any time since `call`. */
  readonly return: number
}

/** One text for each violation; empty if the history is correct. */
export type Violations = readonly string[]

/** Whether `a` ended before `b` began: then `b` has to see the effect of `a`. */
export function precedes(a: Operation, b: Operation): boolean {
  return a.return < b.call
}
