import type { Connection, KeySource } from '@quorumlite/sqlite'
import { type KeyRange, type KeyRequest, quoteName } from '@quorumlite/wire'
import { isOrdinarySqlError } from '../../execution/errors.ts'
import { skippingTo } from '../../execution/key-ranges.ts'
import { SPARE_KEYS_MS } from '../../execution/spare-keys.ts'

/** Near the largest rowid, SQLite chooses keys at random, or fails. Both need the write lock. */
const KEY_MAX = 2n ** 63n - 2n ** 33n
const KEY_COLUMN = 'select name from temp.pragma_table_info(?) where pk = 1'
const HAS_SEQUENCES = "select 1 from temp.pragma_table_info('sqlite_sequence')"
const SEQUENCE =
  'select cast(cast(seq as integer) as text) from main.sqlite_sequence where name = ?'

/** The answer to one request for keys. */
export interface Reservation {
  readonly number: number
  readonly reserved: readonly KeyRange[]
}

interface Held {
  readonly blocks: readonly { readonly table: string; first: bigint; end: bigint }[]
  readonly untilMs: number
  /** `SerialOrder.next` at the time of the reservation. */
  readonly since: number
}

/**
 * The keys of one database that the leader has reserved for concurrent transactions. All other inserts
 * skip them. They are kept only in memory: a lost reservation causes at most a conflict.
 *
 * They are added only while the write lock is free, so its holder never generates a reserved key.
 */
export class ReservedKeys {
  /** The oldest is first. */
  readonly #held = new Map<number, Held>()
  #lastNumber = 0
  /** No reservation expires before this time. */
  #firstExpiryMs = Infinity
  /** Undefined if it has to be derived again. */
  #skipped: { readonly free: readonly KeyRange[]; readonly source?: KeySource } | undefined

  get isEmpty(): boolean {
    return this.#held.size === 0
  }

  /** The lowest key that is not reserved, for each table that has reserved keys. */
  get free(): readonly KeyRange[] {
    return (this.#skipped ??= this.#findSkipped()).free
  }

  get source(): KeySource | undefined {
    return (this.#skipped ??= this.#findSkipped()).source
  }

  /** The `since` of the oldest reservation. */
  get oldest(): number {
    return this.#held.values().next().value?.since ?? Infinity
  }

  /**
   * Reserves keys above all existing ones, for a transaction that ends by `endsAtMs`. `writer` must see
   * only committed rows, or a key would reveal an uncommitted one.
   *
   * @throws errors that `toStatementFailure` converts
   */
  reserve(
    writer: Connection,
    requests: readonly KeyRequest[],
    endsAtMs: number,
    since: number,
  ): Reservation {
    const free = new Map(this.free.map(({ table, first }) => [table, BigInt(first)]))
    const blocks: Held['blocks'][number][] = []
    const reserved: KeyRange[] = []
    for (const { table, count } of requests) {
      const next = nextKeyOf(writer, table)
      if (next === undefined) continue
      const known = free.get(table)
      const first = known !== undefined && known > next ? known : next
      const end = first + BigInt(count)
      if (end > KEY_MAX) continue
      free.set(table, end)
      blocks.push({ table, first, end })
      reserved.push({ table, first: String(first), count })
    }
    const untilMs = endsAtMs + SPARE_KEYS_MS
    this.#held.set(++this.#lastNumber, { blocks, untilMs, since })
    this.#firstExpiryMs = Math.min(this.#firstExpiryMs, untilMs)
    this.#skipped = undefined
    return { number: this.#lastNumber, reserved }
  }

  /** The lowest `since` of the reservations that have these keys. Undefined if any key has none. */
  since(keys: readonly KeyRange[]): number | undefined {
    let lowest: number | undefined
    for (const { table, first: text } of keys) {
      const key = BigInt(text)
      const held = this.#held
        .values()
        .find(({ blocks }) =>
          blocks.some((it) => it.table === table && it.first <= key && key < it.end),
        )
      if (!held) return undefined
      lowest = Math.min(held.since, lowest ?? Infinity)
    }
    return lowest
  }

  release(number: number): void {
    if (this.#held.delete(number)) this.#skipped = undefined
  }

  clear(): void {
    for (const number of this.#held.keys()) this.release(number)
  }

  /** Releases the reservations that no transaction can use any more, such as those of a lost client. */
  expire(nowMs: number): void {
    if (nowMs <= this.#firstExpiryMs) return
    this.#firstExpiryMs = Infinity
    for (const [number, { untilMs }] of this.#held) {
      if (nowMs > untilMs) this.release(number)
      else this.#firstExpiryMs = Math.min(this.#firstExpiryMs, untilMs)
    }
  }

  /** A later reservation is above all earlier ones of its table. */
  #findSkipped(): { free: KeyRange[]; source?: KeySource } {
    const ends = new Map<string, bigint>()
    for (const { blocks } of this.#held.values())
      for (const { table, end } of blocks) ends.set(table, end)
    const free = [...ends].map(([table, end]) => ({ table, first: String(end), count: 0 }))
    const source = skippingTo(free)
    return source ? { free, source } : { free }
  }
}

/** Undefined if the table no longer exists. */
function nextKeyOf(writer: Connection, table: string): bigint | undefined {
  const valueOf = (sql: string, parameters: string[] = []): unknown =>
    writer.cached(sql).get(parameters)?.[0]
  const keyOf = (sql: string, parameters?: string[]): bigint => {
    const text = valueOf(sql, parameters)
    return typeof text === 'string' ? BigInt(text) : 0n
  }
  try {
    const column = valueOf(KEY_COLUMN, [table])
    if (typeof column !== 'string') return undefined
    const highest = keyOf(
      `select cast(cast(max(${quoteName(column)}) as integer) as text) from main.${quoteName(table)}`,
    )
    const sequence = valueOf(HAS_SEQUENCES) ? keyOf(SEQUENCE, [table]) : 0n
    return (sequence > highest ? sequence : highest) + 1n
  } catch (error) {
    if (isOrdinarySqlError(error)) return undefined
    throw error
  }
}
