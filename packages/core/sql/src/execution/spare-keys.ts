import type { Clock } from '@quorumlite/runtime'
import type { KeyRequest } from '@quorumlite/wire'
import { KeyDemand } from './key-demand.ts'

/** Keys that no transaction has taken are given up after this time. */
export const SPARE_KEYS_MS = 1_000
/** Keys are reserved ahead only while reservations follow each other within this time. */
const BUSY_MS = 100
const SPARE_BLOCKS_MAX = 1_024
/** A request gets no further tables that its statement does not need. */
const TABLES_MAX = 16

/** One reservation on the leader. It is released when its last holder has left. */
export class SharedReservation {
  readonly #release: () => void
  readonly #holders = new Set<object>()

  constructor(release: () => void) {
    this.#release = release
  }

  join(holder: object): void {
    this.#holders.add(holder)
  }

  leave(holder: object): void {
    if (this.#holders.delete(holder) && this.#holders.size === 0) this.#release()
  }
}

export interface NeededKeys {
  readonly lowest: bigint
  count: number
}

export interface TakenKeys {
  readonly first: bigint
  readonly count: number
  readonly reservation: SharedReservation
}

interface Spare {
  readonly reservation: SharedReservation
  next: bigint
  readonly end: bigint
  readonly reservedAtMs: number
  taken: number
  hasSkipped: boolean
}

/**
 * The keys of one database that were reserved ahead, so that most inserts need no reservation. Their
 * number follows the demand, because unused keys leave gaps. They last only while transactions overlap.
 */
export class SpareKeys {
  readonly demand: KeyDemand = new KeyDemand()
  readonly #clock: Clock
  readonly #byTable = new Map<string, Spare>()
  /** The number of keys that statements have lacked since the last request. */
  readonly #lacking = new Map<string, number>()
  /** The open transactions that have generated a key. */
  readonly #users = new Set<object>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  join(user: object): void {
    this.#users.add(user)
  }

  leave(user: object): void {
    if (!this.#users.delete(user) || this.#users.size > 0) return
    for (const table of this.#byTable.keys()) this.#drop(table)
    this.#lacking.clear()
  }

  /**
   * Takes consecutive keys for all these tables, or for none. They begin at `lowest` or above, so a key
   * is always above those that were committed before its transaction began.
   */
  take(needed: ReadonlyMap<string, NeededKeys>): Map<string, TakenKeys> | undefined {
    const nowMs = this.#clock.nowMs()
    for (const [table, { lowest, count }] of needed) {
      const spare = this.#byTable.get(table)
      if (!spare || nowMs > spare.reservedAtMs + SPARE_KEYS_MS) return undefined
      if (spare.next < lowest && spare.next < spare.end) {
        spare.hasSkipped = true
        spare.next = lowest
      }
      if (spare.next + BigInt(count) > spare.end) return undefined
    }
    const taken = new Map<string, TakenKeys>()
    for (const [table, { count }] of needed) {
      const spare = this.#byTable.get(table)!
      taken.set(table, { first: spare.next, count, reservation: spare.reservation })
      spare.next += BigInt(count)
      spare.taken += count
    }
    return taken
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
      const block = 1 + this.demand.headroomOf(table)
      const waiting = Math.max(0, (this.#lacking.get(table) ?? 0) - count)
      const wanted = waiting + this.#wanted(table, count > 0 ? block : 0)
      const spare = Math.min(SPARE_BLOCKS_MAX * block, wanted)
      if (count > 0 || (spare > 0 && requests.length < TABLES_MAX))
        requests.push({ table, count: count + spare })
    }
    this.#lacking.clear()
    return requests
  }

  replace(table: string, first: bigint, count: number, reservation: SharedReservation): void {
    const reservedAtMs = this.#clock.nowMs()
    for (const [name, spare] of this.#byTable)
      if (name === table || reservedAtMs > spare.reservedAtMs + SPARE_KEYS_MS) this.#drop(name)
    const end = first + BigInt(count)
    const spare = { reservation, next: first, end, reservedAtMs, taken: 0, hasSkipped: false }
    reservation.join(spare)
    this.#byTable.set(table, spare)
  }

  #wanted(table: string, lackingBlock: number): number {
    const spare = this.#byTable.get(table)
    const isBusy = spare && this.#clock.nowMs() <= spare.reservedAtMs + BUSY_MS
    if (!isBusy || this.#users.size < 2) return 0
    return 2 * spare.taken + (spare.hasSkipped ? 0 : lackingBlock)
  }

  #drop(table: string): void {
    const spare = this.#byTable.get(table)!
    this.#byTable.delete(table)
    spare.reservation.leave(spare)
  }
}
