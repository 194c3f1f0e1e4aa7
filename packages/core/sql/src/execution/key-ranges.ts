// The keys that concurrent transactions have reserved, so that no other insert generates them.

import type { KeySource } from '@quorumlite/sqlite'
import { type KeyRange, malformed } from '@quorumlite/wire'

/** Parses the first of `count` keys. @throws QuorumliteError MALFORMED */
export function parseKey(first: string, count: number): bigint {
  if (/^-?\d{1,19}$/.test(first)) {
    const key = BigInt(first)
    const last = key + BigInt(Math.max(0, count - 1))
    if (BigInt.asIntN(64, key) === key && BigInt.asIntN(64, last) === last) return key
  }
  throw malformed('invalid generated key: expected a 64-bit integer')
}

/**
 * Returns a source that generates no key below `free`, until its transaction changes the schema.
 * Undefined if there is nothing to skip.
 */
export function skippingTo(free: readonly KeyRange[]): KeySource | undefined {
  if (free.length === 0) return undefined
  const lowest = new Map(free.map(({ table, first }) => [table, BigInt(first)]))
  return ({ table, key, isDeclared, hasNewSchema }) => {
    const first = isDeclared && !hasNewSchema ? lowest.get(table) : undefined
    return first !== undefined && first > key ? first : key
  }
}

/** The keys of each table, in the order in which they were added. */
export class KeyQueue {
  readonly #byTable = new Map<string, { next: bigint; end: bigint }[]>()

  add(table: string, first: bigint, count: number): void {
    const ranges = this.#byTable.get(table) ?? []
    const last = ranges.at(-1)
    if (last?.end === first) last.end += BigInt(count)
    else ranges.push({ next: first, end: first + BigInt(count) })
    this.#byTable.set(table, ranges)
  }

  take(table: string): bigint | undefined {
    const ranges = this.#byTable.get(table)
    const range = ranges?.[0]
    if (!range) return undefined
    if (range.next + 1n === range.end) ranges.shift()
    return range.next++
  }

  ranges(): KeyRange[] {
    const all: KeyRange[] = []
    for (const [table, ranges] of this.#byTable)
      for (const { next, end } of ranges)
        all.push({ table, first: String(next), count: Number(end - next) })
    return all
  }
}
