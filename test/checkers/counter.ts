// Checks increments of a counter: none may be lost, counted twice, or visible before it was requested.

import { type Violations, type Operation, precedes } from './history.ts'

export interface Increment extends Operation {
  readonly outcome: 'counted' | 'not counted' | 'unknown'
  /** The value that it returned, if it was counted. */
  readonly value: number | undefined
}

export interface CounterRead extends Operation {
  readonly value: number
}

export function checkCounter(
  increments: readonly Increment[],
  reads: readonly CounterRead[],
): Violations {
  const values = increments.flatMap(({ value }) => (value === undefined ? [] : [value]))
  const repeated = values.filter((value, i) => values.indexOf(value) !== i)
  const violations = repeated.map((value) => `two increments returned ${value}`)
  const check = (seen: Operation, value: number, others: readonly Increment[]): void => {
    // Concurrent increments may or may not be included.
    const least = others.filter((each) => each.outcome === 'counted' && precedes(each, seen)).length
    const most = others.filter(
      (each) => each.outcome !== 'not counted' && !precedes(seen, each),
    ).length
    if (value < least || value > most) {
      violations.push(
        `at ${seen.call.toFixed(1)} the counter was ${value}, not ${least} to ${most}`,
      )
    }
  }
  for (const read of reads) check(read, read.value, increments)
  for (const increment of increments) {
    if (increment.value === undefined) continue
    const others = increments.filter((each) => each !== increment)
    check(increment, increment.value - 1, others)
  }
  return violations
}
