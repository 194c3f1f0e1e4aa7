// The keys that concurrent transactions have reserved, so that no other insert generates them.

import type { Clock } from '@quorumlite/runtime'
import type { KeySource } from '@quorumlite/sqlite'
import { type KeyRange, malformed } from '@quorumlite/wire'

/** Keys that no transaction has taken are given up after this time. */
export const SPARE_KEYS_MS = 1_000
/** Keys are reserved ahead only while reservations follow each other within this time. */
const BUSY_MS = 100
const SPARE_KEYS_MAX = 1_024

/** Parses the first of `count` keys. @throws QuorumliteError MALFORMED */
export function parseKey(first: string, count: number): bigint {
  if (/^-?\d{1,19}$/.test(first)) {
    const key = BigInt(first)
    const last = key + BigInt(Math.max(0, count - 1))
    if (BigInt.asIntN(64, key) === key && BigInt.asIntN(64, last) === last) return key
  }
  throw malformed('invalid generated key: expected a 64-bit integer')
}

/** Returns a source that generates no key below `free`. Undefined if there is nothing to skip. */
export function skippingTo(free: readonly KeyRange[]): KeySource | undefined {
  if (free.length === 0) return undefined
  const lowest = new Map(free.map(({ table, first }) => [table, BigInt(first)]))
  return ({ table, key, isDeclared }) => {
    const first = isDeclared ? lowest.get(table) : undefined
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
    return [...this.#byTable].flatMap(([table, ranges]) =>
      ranges.map(({ next, end }) => ({ table, first: String(next), count: Number(end - next) })),
    )
  }
}

interface Spare {
  next: bigint
  readonly end: bigint
  readonly count: number
  readonly reservedAtMs: number
  hasSkipped: boolean
}

/**
 * The keys of one database that were reserved ahead, so that most inserts need no reservation. Their
 * number follows the demand, because unused keys leave gaps.
 */
export class SpareKeys {
  readonly #clock: Clock
  readonly #byTable = new Map<string, Spare>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Takes consecutive keys from `lowest` on, and returns the first. So a key is always above those
   * that were committed before its transaction began.
   */
  take(table: string, lowest: bigint, count: number): bigint | undefined {
    const spare = this.#byTable.get(table)
    if (!spare || this.#clock.nowMs() > spare.reservedAtMs + SPARE_KEYS_MS) return undefined
    if (spare.next < lowest && spare.next < spare.end) {
      spare.hasSkipped = true
      spare.next = lowest
    }
    const first = spare.next
    if (first + BigInt(count) > spare.end) return undefined
    spare.next += BigInt(count)
    return first
  }

  /** How many keys the next reservation should add to those that are needed. */
  wanted(table: string): number {
    const spare = this.#byTable.get(table)
    if (!spare || this.#clock.nowMs() > spare.reservedAtMs + BUSY_MS) return 0
    return spare.hasSkipped ? spare.count >> 1 : Math.min(SPARE_KEYS_MAX, 2 * spare.count + 1)
  }

  replace(table: string, first: bigint, count: number): void {
    const reservedAtMs = this.#clock.nowMs()
    for (const [name, spare] of this.#byTable)
      if (reservedAtMs > spare.reservedAtMs + SPARE_KEYS_MS) this.#byTable.delete(name)
    const end = first + BigInt(count)
    this.#byTable.set(table, { next: first, end, count, reservedAtMs, hasSkipped: false })
  }
}
