// Checks a set to which each element is added once: an acknowledged element is in every later read, exactly once.

import { type Violations, type Operation, precedes } from './history.ts'

export interface Addition extends Operation {
  readonly element: number
  /** The result that the client got; `unknown` without one. */
  readonly outcome: 'added' | 'not added' | 'unknown'
}

export interface SetRead extends Operation {
  readonly elements: readonly number[]
}

export function checkSet(additions: readonly Addition[], reads: readonly SetRead[]): Violations {
  const byElement = new Map(additions.map((addition) => [addition.element, addition]))
  return reads.flatMap((read) => {
    const found = new Set(read.elements)
    const name = `the read at ${read.call.toFixed(1)}`
    const violations: string[] = []
    if (found.size !== read.elements.length) violations.push(`${name} found an element twice`)
    for (const element of found) {
      const addition = byElement.get(element)
      if (!addition) violations.push(`${name} found ${element}, which no client added`)
      else if (addition.outcome === 'not added') {
        violations.push(`${name} found ${element}, whose addition had failed`)
      } else if (precedes(read, addition)) {
        violations.push(`${name} found ${element} before it was added`)
      }
    }
    for (const addition of additions) {
      if (addition.outcome !== 'added' || found.has(addition.element)) continue
      if (precedes(addition, read)) {
        violations.push(
          `${name} lacks ${addition.element}, acknowledged at ${addition.return.toFixed(1)}`,
        )
      }
    }
    return violations
  })
}
