// SQLite generates ascending keys, so they reveal the serial order of transactions. A transaction whose
// reserved key is below a committed one must therefore be ordered before that commit. It may commit only
// if it commutes with that commit and all that follow it, and if all their keys are above its own.

import type { AddedKeys, Footprint } from '@quorumlite/sqlite'

/** The limit on the items of all footprints, which take up to 8 bytes each. */
const ITEMS_MAX = 1024 * 1024
/** What a transaction counts for, in addition to its items. */
const PLACE_ITEMS = 48

interface Place {
  /** The number of the transaction, in the order of commits. */
  readonly number: number
  /** The highest number at this place or before it. */
  newest: number
  readonly footprint: Footprint
}

/** The recent transactions of one database, in the order in which plain SQLite would have run them. */
export class SerialOrder {
  #places: Place[] = []
  /** The places before this index are forgotten. */
  #start = 0
  #itemCount = 0
  #next = 0
  /** All transactions from this number on are known. */
  #knownFrom = 0

  /** The number of the next transaction. */
  get next(): number {
    return this.#next
  }

  /** Orders a transaction after all others. */
  append(footprint: Footprint): void {
    this.#insert(this.#places.length, footprint)
  }

  /**
   * Orders a transaction before those that have overtaken its keys, or returns false. `since` is the
   * value that `next` had when its keys were reserved.
   */
  insertEarlier(footprint: Footprint, since: number): boolean {
    const { keys, reads, writes, generated } = footprint
    if (!keys || !reads || !writes || keys.some(({ isDescending }) => isDescending)) return false
    const index = this.#firstOvertaking(keys, since)
    if (index === undefined) return false
    // Generating a key reads the largest one. The comparison of keys covers that.
    const [read, written] = [new Set(reads).difference(new Set(generated)), new Set(writes)]
    for (const { footprint: later } of this.#places.slice(index))
      if (!commutes(read, written, later) || !areBelow(keys, later.keys)) return false
    this.#insert(index, footprint)
    return true
  }

  /** Removes the transactions from this number on, which were not committed after all. */
  undoFrom(number: number): void {
    if (number >= this.#next) return
    const places = this.#places
    const tail = places.splice(Math.max(this.#start, this.#indexOfNewest(number)))
    for (const place of tail) {
      if (place.number >= number) this.#itemCount -= sizeOf(place.footprint)
      else {
        place.newest = Math.max(place.number, places.at(-1)?.newest ?? 0)
        places.push(place)
      }
    }
  }

  /** Forgets what only keys that were reserved before this number can need. */
  forgetBefore(number: number): void {
    while ((this.#places[this.#start]?.newest ?? number) < number) this.#forgetFirst()
  }

  /** Undefined unless the keys of all transactions since the reservation are known. */
  #firstOvertaking(own: readonly AddedKeys[], since: number): number | undefined {
    if (since < this.#knownFrom) return undefined
    const overtaken = own.filter(({ isOvertaken }) => isOvertaken)
    for (let index = this.#indexOfNewest(since); index < this.#places.length; index++) {
      const { keys } = this.#places[index]!.footprint
      if (!keys) return undefined
      for (const { root, lowest } of overtaken)
        if (keys.some((other) => other.root === root && other.highest >= lowest)) return index
    }
    return undefined
  }

  /** The index of the first transaction that has at least this number. */
  #indexOfNewest(number: number): number {
    let index = this.#places.length
    while (index > this.#start && this.#places[index - 1]!.newest >= number) index--
    return index
  }

  #insert(index: number, footprint: Footprint): void {
    const number = this.#next++
    const places = this.#places
    places.splice(index, 0, { number, newest: number, footprint })
    for (let at = index + 1; at < places.length; at++) places[at]!.newest = number
    this.#itemCount += sizeOf(footprint)
    while (this.#itemCount > ITEMS_MAX) this.#forgetFirst()
  }

  #forgetFirst(): void {
    const { newest, footprint } = this.#places[this.#start++]!
    this.#itemCount -= sizeOf(footprint)
    this.#knownFrom = Math.max(this.#knownFrom, newest + 1)
    if (2 * this.#start < this.#places.length) return
    this.#places = this.#places.slice(this.#start)
    this.#start = 0
  }
}

/** Whether neither transaction reads what the other writes. */
function commutes(
  read: ReadonlySet<number>,
  written: ReadonlySet<number>,
  { reads, writes, generated }: Footprint,
): boolean {
  if (!reads || !writes || writes.some((item) => read.has(item))) return false
  return reads.every((item) => !written.has(item) || generated.includes(item))
}

/** The order of explicit keys matters only in a table in which one side has generated a key. */
function areBelow(own: readonly AddedKeys[], later: readonly AddedKeys[] | undefined): boolean {
  if (!later) return false
  return own.every(({ root, highest, isGenerated }) => {
    const other = later.find((it) => it.root === root)
    return !other || !(isGenerated || other.isGenerated) || highest < other.lowest
  })
}

function sizeOf({ reads, writes }: Footprint): number {
  return PLACE_ITEMS + (reads?.length ?? 0) + (writes?.length ?? 0)
}
