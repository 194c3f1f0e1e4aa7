// The order in which a table is copied: that of its b-tree.
// https://sqlite.org/datatype3.html#sort_order

import type { Row } from '@quorumlite/client'
import { compareDecimals, type SqlValue } from '@quorumlite/wire'
import type { TableInfo } from '../change-types.ts'
import { InvalidText } from '../invalid-text.ts'

export const COLLATIONS = ['BINARY', 'NOCASE', 'RTRIM', 'DECIMAL'] as const

/** A column of the key of a table WITHOUT ROWID. */
export interface OrderTerm {
  /** The column's index in `TableInfo.primaryKey`. Unlike its name, that survives a rename. */
  readonly column: number
  readonly collation: (typeof COLLATIONS)[number]
  readonly descending: boolean
}

/**
 * The sort order of a table's primary key. It is empty for a table with a rowid, which is ordered
 * by that.
 */
export type RowOrder = readonly OrderTerm[]

/** One value of a key. Text is kept as bytes, because it need not be valid UTF-8. */
export type KeyValue = number | bigint | { readonly isText: boolean; readonly bytes: Buffer }

/** A row's position in the order: its rowid, or a value for each `OrderTerm`. */
export type OrderKey = readonly KeyValue[]

export function orderKeyOf(
  order: RowOrder,
  { primaryKey }: TableInfo,
  row: Row,
  rowid: number | bigint | undefined,
): OrderKey {
  if (order.length === 0) return [rowid!]
  return order.map(({ column }) => toKeyValue(row[primaryKey[column]!] as SqlValue))
}

/**
 * Converts a value of a key. It is never NULL, since a table WITHOUT ROWID forbids that in its key.
 */
export function toKeyValue(value: SqlValue): KeyValue {
  if (typeof value === 'number' || typeof value === 'bigint') return value
  if (typeof value === 'string') return { isText: true, bytes: Buffer.from(value) }
  return { isText: value instanceof InvalidText, bytes: Buffer.from(value!) }
}

export function compareKeys(order: RowOrder, a: OrderKey, b: OrderKey): number {
  for (const [i, value] of a.entries()) {
    const result = compareValues(value, b[i]!, order[i]?.collation)
    if (result !== 0) return order[i]?.descending ? -result : result
  }
  return 0
}

function compareValues(a: KeyValue, b: KeyValue, collation: string | undefined): number {
  if (typeof a !== 'object') return typeof b === 'object' || a < b ? -1 : Number(a > b)
  if (typeof b !== 'object') return 1
  if (a.isText !== b.isText) return a.isText ? -1 : 1
  if (a.isText && collation === 'NOCASE') return compareWithoutCase(a.bytes, b.bytes)
  if (a.isText && collation === 'RTRIM') return trimEnd(a.bytes).compare(trimEnd(b.bytes))
  if (a.isText && collation === 'DECIMAL') return compareDecimals(a.bytes, b.bytes)
  return a.bytes.compare(b.bytes)
}

/**
 * Compares as SQLite's `nocaseCollatingFunc` does, which folds only ASCII letters, and stops at a
 * NUL that both texts have.
 */
function compareWithoutCase(a: Buffer, b: Buffer): number {
  const fold = (byte: number): number => (byte >= 0x41 && byte <= 0x5a ? byte + 0x20 : byte)
  for (let i = 0; i < a.length && i < b.length; i++) {
    const difference = fold(a[i]!) - fold(b[i]!)
    if (difference !== 0) return difference
    if (a[i] === 0) break
  }
  return a.length - b.length
}

function trimEnd(text: Buffer): Buffer {
  return text.subarray(0, text.findLastIndex((byte) => byte !== 0x20) + 1)
}
