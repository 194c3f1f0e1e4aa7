/** A key that SQLite has generated for a row of the main database. */
export interface NewKey {
  readonly table: string
  /** The key that SQLite would use. It is above all keys in the table. */
  readonly key: bigint
  /** True for an INTEGER PRIMARY KEY, false for a hidden rowid. */
  readonly isDeclared: boolean
  /** False if a trigger or a virtual table inserts the row. */
  readonly isOutermost: boolean
  /** Set if the previous answer for this row is the key of another row. */
  readonly isTaken: boolean
  /** True if the open transaction has changed the schema, so the table may be a new one. */
  readonly hasNewSchema: boolean
}

/** Returns the key to use instead. It must not throw, or use the engine. */
export type KeySource = (generated: NewKey) => bigint

// See wasm/src/sql/generated-keys.h.
const KEY_DECLARED = 1
const KEY_OUTERMOST = 2
const KEY_TAKEN = 4
const KEY_NEW_SCHEMA = 8

export function toNewKey(table: string, flags: number, key: bigint): NewKey {
  return {
    table,
    key,
    isDeclared: (flags & KEY_DECLARED) !== 0,
    isOutermost: (flags & KEY_OUTERMOST) !== 0,
    isTaken: (flags & KEY_TAKEN) !== 0,
    hasNewSchema: (flags & KEY_NEW_SCHEMA) !== 0,
  }
}
