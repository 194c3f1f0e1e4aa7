import type { Runtime } from './runtime.ts'

/**
 * What statements have read and written, as hashes of rows, index keys and whole tables. Their outcome
 * and their writes are the same without any earlier statements whose `writes` contain none of their
 * `reads`, provided that they get the same generated keys.
 */
export interface Footprint {
  /** Undefined if they may have read anything. */
  readonly reads: readonly number[] | undefined
  /** Undefined if they may have written anything. */
  readonly writes: readonly number[] | undefined
  /** For each table in which they have generated a key, the item that generating a key reads. */
  readonly generated: readonly number[]
  /** The keys that they have added to tables. Undefined if they may have added any. */
  readonly keys: readonly AddedKeys[] | undefined
  /** Whether `isOvertaken` is true for any table, even if `keys` is undefined. */
  readonly isOvertaken: boolean
  readonly changesSchema: boolean
}

/** The range of the rowids that were added to one table, whether generated or explicit. */
export interface AddedKeys {
  /** The root page of the table. */
  readonly root: number
  readonly lowest: bigint
  readonly highest: bigint
  /** Whether any of the keys was generated. */
  readonly isGenerated: boolean
  /** Whether a `KeySource` has chosen a key below the one that SQLite would have generated. */
  readonly isOvertaken: boolean
  /** Whether such a key is also below one that the same statements have added earlier. */
  readonly isDescending: boolean
}

// See wasm/src/sql/footprint.h.
const ITEM_READ = 1
const ITEM_WRITTEN = 2
const UNKNOWN_KEYS = 4
const UNKNOWN_SCHEMA = 8
const KEYS_GENERATED = 1
const KEYS_OVERTAKEN = 2
const KEYS_DESCENDING = 4
const TABLES_WORD = 4
const TABLE_WORDS = 10
const ITEMS_WORD = TABLES_WORD + 64 * TABLE_WORDS

/** Stops the recording that `ql_footprint_begin` has started. */
export function endFootprint({ exports, heap }: Runtime): Footprint {
  const word = exports.ql_footprint_end() >>> 2
  heap.refresh()
  const { i32 } = heap
  const [reads, writes, generated]: [number[], number[], number[]] = [[], [], []]
  for (let at = word + ITEMS_WORD, end = at + i32[word]!; at < end; at++) {
    const kind = i32[at]! & 3
    const items = kind === ITEM_READ ? reads : kind === ITEM_WRITTEN ? writes : generated
    items.push(i32[at]! >> 2)
  }
  const unknown = i32[word + 1]!
  return {
    reads: unknown & ITEM_READ ? undefined : reads,
    writes: unknown & ITEM_WRITTEN ? undefined : writes,
    generated,
    keys: unknown & UNKNOWN_KEYS ? undefined : readKeys(heap, word + TABLES_WORD, i32[word + 2]!),
    isOvertaken: i32[word + 3] !== 0,
    changesSchema: (unknown & UNKNOWN_SCHEMA) !== 0,
  }
}

function readKeys({ i32, view }: Runtime['heap'], first: number, count: number): AddedKeys[] {
  const keys: AddedKeys[] = []
  for (let at = first; at < first + count * TABLE_WORDS; at += TABLE_WORDS) {
    const lowest = view.getBigInt64(4 * at + 8, true)
    const highest = view.getBigInt64(4 * at + 16, true)
    const flags = i32[at + 1]!
    if (lowest > highest) continue
    keys.push({
      root: i32[at]!,
      lowest,
      highest,
      isGenerated: (flags & KEYS_GENERATED) !== 0,
      isOvertaken: (flags & KEYS_OVERTAKEN) !== 0,
      isDescending: (flags & KEYS_DESCENDING) !== 0,
    })
  }
  return keys
}
