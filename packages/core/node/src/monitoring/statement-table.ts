import type { StatementCounts, StatementSample } from '@quorumlite/sql'
import { addTotals, noTotals, type SlowStatement, type StatementTotals } from '@quorumlite/wire'

export interface StatementEntry extends StatementTotals {
  readonly id: number
  readonly database: number
  readonly sql: string
  sample: StatementSample | undefined
  /** The figures of its slow runs. `order` grows with each slow run on this node. */
  slow?: Omit<SlowStatement, 'database' | 'sql'> & { readonly order: number }
  /** The statement's total time, in which earlier times count less after each eviction. */
  usage: number
}

/** The average length of the texts of an entry. With longer texts, the table has fewer entries. */
const UNITS_PER_ENTRY = 2_000
const UNITS_MIN = 1_000_000
/** An eviction sorts the table, so it makes room for many entries. */
const KEPT_SHARE = 0.9
const USAGE_DECAY = 0.99
/** The usage of a call in addition to its time, so that calls that fail at once count too. */
const CALL_MS = 0.01

/** The statistics of one node by database and normalized statement, in bounded memory. */
export class StatementTable {
  readonly #entriesMax: number
  readonly #unitsMax: number
  readonly #entries = new Map<string, StatementEntry>()
  #units = 0
  #lastId = 0

  constructor(entriesMax: number) {
    this.#entriesMax = entriesMax
    this.#unitsMax = Math.max(UNITS_MIN, entriesMax * UNITS_PER_ENTRY)
  }

  all(): StatementEntry[] {
    return [...this.#entries.values()]
  }

  find(key: Pick<StatementCounts, 'database' | 'sql'>): StatementEntry | undefined {
    return this.#entries.get(keyOf(key))
  }

  /** Adds counts. Call `trim` afterward. */
  add({ database, sql, sample, totals }: StatementCounts): void {
    let entry = this.find({ database, sql })
    if (entry) this.#units -= unitsOf(entry)
    else {
      entry = { id: ++this.#lastId, database, sql, sample, usage: 0, ...noTotals() }
      this.#entries.set(keyOf(entry), entry)
    }
    addTotals(entry, totals)
    entry.usage += Math.max(totals.totalMs, totals.writeLockMs) + totals.calls * CALL_MS
    entry.sample = sample ?? entry.sample
    this.#units += unitsOf(entry)
  }

  /** If the table is too large, evicts the entries that have taken the least time. */
  trim(): void {
    if (this.#isWithin(1)) return
    for (const entry of this.all().sort((a, b) => a.usage - b.usage || a.id - b.id)) {
      if (this.#isWithin(KEPT_SHARE)) entry.usage *= USAGE_DECAY
      else this.#delete(entry)
    }
  }

  remove(matches: (entry: StatementEntry) => boolean): void {
    for (const entry of this.#entries.values()) if (matches(entry)) this.#delete(entry)
  }

  #isWithin(share: number): boolean {
    return this.#entries.size <= this.#entriesMax * share && this.#units <= this.#unitsMax * share
  }

  #delete(entry: StatementEntry): void {
    this.#entries.delete(keyOf(entry))
    this.#units -= unitsOf(entry)
  }
}

function keyOf({ database, sql }: Pick<StatementCounts, 'database' | 'sql'>): string {
  return `${database} ${sql}`
}

function unitsOf({ sql, sample }: StatementEntry): number {
  return sql.length + (sample?.sql.length ?? 0)
}
