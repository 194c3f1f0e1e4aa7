/**
 * Is told of each row and index entry that a connection changes in the main database, even if the
 * change is rolled back later. It returns false to make the commit fail, and must not throw or use the
 * engine. See wasm/src/sql/row-journal.h.
 *
 * @param root the root page of the table or index
 * @param key the rowid, or the record of an index entry, which is valid only during the call.
 * Undefined if any row may have changed.
 */
export type ChangeListener = (root: number, key: bigint | Uint8Array | undefined) => boolean

/** Stands for any virtual table to which a statement writes without a trigger. */
export const VIRTUAL_ROOT = 0
/** Stands for the schema and the header of the file. */
export const SCHEMA_ROOT = 1
