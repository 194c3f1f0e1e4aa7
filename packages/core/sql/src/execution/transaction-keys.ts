import type { KeyRange, KeyRequest } from '@quorumlite/wire'
import { parseKey } from './key-ranges.ts'
import { type NeededKeys, SharedReservation, type SpareKeys, type TakenKeys } from './spare-keys.ts'

/** The keys of one table that a transaction has reserved. */
interface TableKeys {
  /** In ascending order. */
  readonly blocks: { readonly first: bigint; readonly end: bigint }[]
  /** The lowest key that the transaction may still generate. */
  next: bigint
  /** The number of keys that it has generated, and that of its first statement which needed any. */
  count: number
  firstCount: number
  /**
   * SQLite's next key on the present connection, unless the transaction inserts a higher one itself.
   * It may be above the blocks, because the snapshot can have rows with later reservations.
   */
  expected: bigint | undefined
  /**
   * True if the transaction has inserted an explicit key above all others. Its further keys follow
   * that one, and are not reserved: other inserts would reveal it by skipping them.
   */
  isUnreserved: boolean
  /** True if the block was taken along with that of another table, without knowing SQLite's next key. */
  isCompanion: boolean
}

const KEY_MIN = -(2n ** 63n)

/** Gives a concurrent transaction its keys, and holds their reservations until it ends. */
export class TransactionKeys {
  readonly #spare: SpareKeys
  readonly #tables = new Map<string, TableKeys>()
  readonly #reservations = new Set<SharedReservation>()
  /** For each table that the present statement has used, the state to which it returns to run again. */
  readonly #before = new Map<TableKeys, Pick<TableKeys, 'next' | 'count'>>()
  /** The keys that the statement lacks, with their headroom. */
  readonly #missing = new Map<string, NeededKeys>()

  constructor(spare: SpareKeys) {
    this.#spare = spare
  }

  /** Called when the transaction continues on another snapshot. */
  onNewSnapshot(): void {
    for (const keys of this.#tables.values()) keys.expected = undefined
  }

  /** The `takeKey` of a statement that has run before, and has got the key `given`. */
  readonly repeat = (table: string, lowest: bigint, given: bigint = lowest): bigint => {
    this.#keysOf(table).expected = given < lowest ? lowest : given + 1n
    return given
  }

  /** Begins a first run. */
  beginStatement(): void {
    this.#missing.clear()
  }

  /** The `takeKey` of a first run. SQLite cannot wait, so a key that is missing is only counted. */
  readonly take = (table: string, lowest: bigint, given?: bigint): bigint => {
    const keys = this.#keysOf(table)
    if (given !== undefined || keys.isUnreserved) return this.repeat(table, lowest, given)
    this.#spare.join(this)
    const missing = this.#missing.get(table)
    if (missing) {
      // The statement needs these keys itself, even if they were requested for a companion.
      if (keys.isCompanion) this.#missing.set(table, { lowest, count: missing.count })
      else missing.count++
      keys.isCompanion = false
      return lowest
    }
    if (!this.#before.has(keys)) this.#before.set(keys, { next: keys.next, count: keys.count })
    const isAboveOwn = keys.expected !== undefined && lowest > keys.expected
    if (isAboveOwn || (keys.isCompanion && keys.count === 0)) keys.next = lowest
    const key = nextIn(keys) ?? this.#takeBlock(table, keys, lowest)
    if (key === undefined) return lowest
    keys.next = key + 1n
    keys.count++
    return this.repeat(table, lowest, key)
  }

  /** Ends a first run. Returns false if the statement has to run again with more keys. */
  endStatement(): boolean {
    const isComplete = this.#missing.size === 0
    for (const [keys, before] of this.#before) {
      if (isComplete) keys.firstCount ||= keys.count
      else Object.assign(keys, before)
    }
    this.#before.clear()
    for (const [table, { count }] of this.#missing) this.#spare.addLacking(table, count)
    return isComplete
  }

  /** As `UnlockedWriter.keysToReserve`. */
  toReserve(): readonly KeyRequest[] {
    const lacking = [...this.#missing]
    if (this.#takeMissing())
      for (const [table, { count }] of lacking) this.#spare.addLacking(table, -count)
    return this.#spare.request([...this.#missing].map(([table, { count }]) => ({ table, count })))
  }

  /** As `UnlockedWriter.addKeys`. */
  add(reserved: readonly KeyRange[], release: () => void): boolean {
    const reservation = new SharedReservation(release)
    this.#hold(reservation)
    for (const { table, first: text, count } of reserved) {
      const missing = this.#missing.get(table)
      const first = parseKey(text, count)
      const taken = !missing || missing.lowest > first ? 0 : Math.min(count, missing.count)
      if (taken > 0) this.#addBlock(table, { first, count: taken, reservation })
      else if (missing) this.#keysOf(table).isUnreserved = true
      this.#spare.replace(table, first + BigInt(taken), count - taken, reservation)
      this.#missing.delete(table)
    }
    // A companion may have been dropped.
    return this.#missing.keys().every((table) => this.#keysOf(table).isCompanion)
  }

  /** Called when the transaction has committed or failed. */
  release(): void {
    const used = new Map<string, number>()
    // The first statement of a companion has to fit into its block too.
    for (const [table, { count, firstCount }] of this.#tables)
      if (firstCount > 0) used.set(table, count - (used.size === 0 ? firstCount : 1))
    this.#spare.demand.add(used)
    this.#tables.clear()
    for (const reservation of this.#reservations) reservation.leave(this)
    this.#spare.leave(this)
  }

  /**
   * A statement that lacks keys costs a replay of the whole log. Each block is therefore larger than
   * all earlier ones together, which keeps the total time linear.
   */
  #takeBlock(table: string, keys: TableKeys, lowest: bigint): bigint | undefined {
    const { demand } = this.#spare
    const count = 1 + Math.max(demand.headroomOf(table), 3 * this.#before.get(keys)!.count)
    const isFirst = this.#reservations.size === 0 && this.#missing.size === 0
    keys.isCompanion = false
    this.#missing.set(table, { lowest: lowest > keys.next ? lowest : keys.next, count })
    for (const companion of isFirst ? demand.companionsOf(table) : []) {
      this.#keysOf(companion).isCompanion = true
      this.#missing.set(companion, { lowest: KEY_MIN, count: 1 + demand.headroomOf(companion) })
    }
    return this.#takeMissing() ? nextIn(keys) : undefined
  }

  #takeMissing(): boolean {
    const taken = this.#spare.take(this.#missing)
    if (!taken) return false
    for (const [table, block] of taken) this.#addBlock(table, block)
    this.#missing.clear()
    return true
  }

  #addBlock(table: string, { first, count, reservation }: TakenKeys): void {
    this.#keysOf(table).blocks.push({ first, end: first + BigInt(count) })
    this.#hold(reservation)
  }

  #hold(reservation: SharedReservation): void {
    this.#reservations.add(reservation)
    reservation.join(this)
  }

  #keysOf(table: string): TableKeys {
    const keys = this.#tables.get(table) ?? {
      blocks: [],
      next: KEY_MIN,
      count: 0,
      firstCount: 0,
      expected: undefined,
      isUnreserved: false,
      isCompanion: false,
    }
    this.#tables.set(table, keys)
    return keys
  }
}

function nextIn({ blocks, next }: TableKeys): bigint | undefined {
  const first = blocks.find(({ end }) => end > next)?.first
  return first !== undefined && first < next ? next : first
}
