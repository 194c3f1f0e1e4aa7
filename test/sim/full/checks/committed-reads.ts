// No read may return data that was never committed. This includes stale reads and all that a callback saw, even if its transaction failed.

import type { ListStep } from '../../../checkers/list-append.ts'
import type { Violations } from '../../../checkers/history.ts'

/** Consecutive rows of the journal, as a read returned them. */
export interface JournalPart {
  /** Position of the first row, from 1 on. */
  readonly from: number
  readonly numbers: readonly number[]
}

/** Every part has to equal the final journal at its position. */
export function checkJournals(
  parts: readonly JournalPart[],
  journal: readonly number[],
): Violations {
  return parts.flatMap(({ from, numbers }) => {
    const at = findDifference(numbers, journal.slice(from - 1))
    if (at < 0) return []
    const position = from + at
    return [
      `write ${numbers[at]} was read at position ${position}, which has ${journal[position - 1]}`,
    ]
  })
}

/** A query has found so many rows in the journal, and its result has this log index. */
export interface JournalAtIndex {
  readonly length: number
  readonly index: number
}

/** A result has exactly the commits up to its position. `indexes` has that of each write in the final journal, where it is known. */
export function checkPositions(
  reads: readonly JournalAtIndex[],
  indexes: readonly (number | undefined)[],
): Violations {
  return reads.flatMap(({ length, index }) => {
    const isWrong = (at: number | undefined, i: number): boolean =>
      at !== undefined && at <= index !== i < length
    const wrong = indexes.findIndex(isWrong)
    if (wrong < 0) return []
    return [
      `a result at index ${index} ${wrong < length ? 'has' : 'lacks'} the commit at index ${indexes[wrong]}`,
    ]
  })
}

/**
 * What a transaction read of a list has to be a prefix of the final list, followed by the transaction's own appends. `committed` has
 * the steps of all committed transactions, in commit order.
 */
export function checkTransactionReads(
  transactions: readonly (readonly ListStep[])[],
  committed: readonly (readonly ListStep[])[],
): Violations {
  const lists = new Map<number, number[]>()
  for (const step of committed.flat()) {
    if (step.kind !== 'append') continue
    const list = lists.get(step.key)
    if (list) list.push(step.value)
    else lists.set(step.key, [step.value])
  }
  return transactions.flatMap((steps) => {
    const own = new Set(steps.flatMap((step) => (step.kind === 'append' ? [step.value] : [])))
    return steps.flatMap((step) => {
      if (step.kind !== 'read') return []
      const others = step.values.filter((value) => !own.has(value))
      const at = findDifference(others, lists.get(step.key) ?? [])
      return at < 0
        ? []
        : [`a transaction read ${others[at]} of list ${step.key}, which was never committed there`]
    })
  })
}

/** Index of the first value in which `read` differs from a prefix of `whole`; -1 if there is none. */
function findDifference(read: readonly number[], whole: readonly number[]): number {
  return read.findIndex((value, i) => whole[i] !== value)
}
