// The keys that concurrent transactions have reserved, so that no other insert generates them.

import type { Clock } from '@quorumlite/runtime'
import type { KeySource } from '@quorumlite/sqlite'
import { type KeyRange, type KeyRequest, malformed } from '@quorumlite/wire'

/** Keys that no transaction has taken are given up after this time. */
export const SPARE_KEYS_MS = 1_000
/** Keys are reserved ahead only while reservations follow each other within this time. */
const BUSY_MS = 100
const SPARE_KEYS_MAX = 1_024
/** A request gets no further tables that its statement does not need. */
const TABLES_MAX = 16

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
    const all: KeyRange[] = []
    for (const [table, ranges] of this.#byTable)
      for (const { next, end } of ranges)
        all.push({ table, first: String(next), count: Number(end - next) })
    return all
  }
}

interface Spare {
  next: bigint
  readonly end: bigint
  readonly reservedAtMs: number
  taken: number
  hasSkipped: boolean
}

/**
 * The keys of one database that were reserved ahead, so that most inserts need no reservation. Their
 * number follows the demand, because unused keys leave gaps.
 */
export class SpareKeys {
  readonly #clock: Clock
  readonly #byTable = new Map<string, Spare>()
  /** The number of keys that statements have lacked since the last request. */
  readonly #lacking = new Map<string, number>()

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
    spare.taken += count
    return first
  }

  /** Counts the keys for which statements wait, so that the next request serves them too. */
  addLacking(table: string, count: number): void {
    const total = (this.#lacking.get(table) ?? 0) + count
    if (total > 0) this.#lacking.set(table, total)
    else this.#lacking.delete(table)
  }

  /**
   * Adds spare keys to a request. Other processes overtake the spare keys of all busy tables at about
   * the same time, so they are renewed together.
   */
  request(needed: readonly KeyRequest[]): KeyRequest[] {
    if (needed.length === 0) return []
    const own = new Map(needed.map(({ table, count }) => [table, count]))
    const requests: KeyRequest[] = []
    for (const table of new Set([
      ...own.keys(),
      ...this.#byTable.keys(),
      ...this.#lacking.keys(),
    ])) {
      const count = own.get(table) ?? 0
      const waiting = Math.max(0, (this.#lacking.get(table) ?? 0) - count)
      const spare = Math.min(SPARE_KEYS_MAX, waiting + this.#wanted(table, count > 0))
      if (count > 0 || (spare > 0 && requests.length < TABLES_MAX))
        requests.push({ table, count: count + spare })
    }
    this.#lacking.clear()
    return requests
  }

  #wanted(table: string, isLacking: boolean): number {
    const spare = this.#byTable.get(table)
    if (!spare || this.#clock.nowMs() > spare.reservedAtMs + BUSY_MS) return 0
    return 2 * spare.taken + (isLacking && !spare.hasSkipped ? 1 : 0)
  }

  replace(table: string, first: bigint, count: number): void {
    const reservedAtMs = this.#clock.nowMs()
    for (const [name, spare] of this.#byTable)
      if (reservedAtMs > spare.reservedAtMs + SPARE_KEYS_MS) this.#byTable.delete(name)
    const end = first + BigInt(count)
    this.#byTable.set(table, { next: first, end, reservedAtMs, taken: 0, hasSkipped: false })
  }
}
