import type { Connection, KeySource } from '@quorumlite/sqlite'
import { type KeyRange, type KeyRequest, quoteName } from '@quorumlite/wire'
import { isOrdinarySqlError } from '../../execution/errors.ts'
import { skippingTo, SPARE_KEYS_MS } from '../../execution/key-ranges.ts'

/** Near the largest rowid, SQLite chooses keys at random, or fails. Both need the write lock. */
const KEY_MAX = 2n ** 63n - 2n ** 33n
const KEY_COLUMN = 'select name from temp.pragma_table_info(?) where pk = 1'
const HAS_SEQUENCES = "select 1 from temp.pragma_table_info('sqlite_sequence')"
const SEQUENCE =
  'select cast(cast(seq as integer) as text) from main.sqlite_sequence where name = ?'

/**
 * The keys of one database that the leader has reserved for concurrent transactions. All other inserts
 * skip them. They are kept only in memory: after a failover, a collision is an ordinary conflict.
 *
 * They change only while the write lock is free, so its holder never generates a reserved key.
 */
export class ReservedKeys {
  /** The lowest key that is not reserved, for each table that has reserved keys. */
  free: readonly KeyRange[] = []
  source: KeySource | undefined
  readonly #byTable = new Map<string, { readonly free: bigint; readonly untilMs: number }>()

  /**
   * Reserves keys above all existing ones, for a transaction that ends by `endsAtMs`. `writer` must see
   * only committed rows, or a key would reveal an uncommitted one.
   *
   * @throws errors that `toStatementFailure` converts
   */
  reserve(writer: Connection, requests: readonly KeyRequest[], endsAtMs: number): KeyRange[] {
    const reserved: KeyRange[] = []
    try {
      for (const { table, count } of requests) {
        const known = this.#byTable.get(table)
        const next = nextKeyOf(writer, table)
        if (next === undefined) continue
        const first = known && known.free > next ? known.free : next
        const free = first + BigInt(count)
        if (free > KEY_MAX) continue
        const untilMs = Math.max(known?.untilMs ?? 0, endsAtMs + SPARE_KEYS_MS)
        this.#byTable.set(table, { free, untilMs })
        reserved.push({ table, first: String(first), count })
      }
    } finally {
      this.#update()
    }
    return reserved
  }

  /** Forgets the tables whose reservations no transaction can use any more. */
  expire(nowMs: number): void {
    for (const [table, { untilMs }] of this.#byTable)
      if (nowMs > untilMs) this.#byTable.delete(table)
    if (this.#byTable.size < this.free.length) this.#update()
  }

  #update(): void {
    this.free = [...this.#byTable].map(([table, { free }]) => ({
      table,
      first: String(free),
      count: 0,
    }))
    this.source = skippingTo(this.free)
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
