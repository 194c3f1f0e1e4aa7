// Encodes result rows as JSON in pieces, as fast as the client reads them. So the text is never in
// memory as a whole, even if it is much larger than the rows.

import { DECODED_BYTES, type SqlValue, toBuffer } from '@quorumlite/wire'

export type Row = readonly SqlValue[]
/** Pieces of a text, each of which is cheap to produce. */
export type Pieces = Generator<string, void>

/** A piece of JSON text ends after about this many characters. */
export const PIECE_CHARS: number = 16 * 1024
/**
 * A text or blob longer than this is encoded in slices of this length. It is a multiple of 3, so
 * that base64 has no padding between slices.
 */
const SLICE_LENGTH = 3 * 1024

/** The JSON syntax in which a protocol writes rows. */
export interface RowSyntax {
  /** `open` and `close` surround the values of a row, and `separator` stands between two rows. */
  readonly open: string
  readonly close: string
  readonly separator: string
  /** For rows that are objects: the text before the value of each column, such as `"name":`. */
  readonly keys?: readonly string[]
  encodeValue(value: SqlValue, column: number): string
  /** The text before and after the JSON string of a long text value. */
  readonly text: { readonly open: string; readonly close: string }
  readonly blob: {
    readonly open: string
    readonly close: string
    readonly separator: string
    encode(slice: Buffer): string
  }
}

export function* encodeRows(rows: readonly Row[], syntax: RowSyntax): Pieces {
  const { open, close, separator, keys } = syntax
  let text = ''
  for (let index = 0; index < rows.length; index++) {
    const row = rows[index]!
    text += index > 0 ? separator + open : open
    for (let column = 0; column < row.length; column++) {
      const value = row[column]!
      if (column > 0) text += ','
      if (keys) text += keys[column]!
      const isLong = lengthOf(value) > SLICE_LENGTH
      if (!isLong) text += syntax.encodeValue(value, column)
      if (!isLong && text.length < PIECE_CHARS) continue
      yield text
      text = ''
      if (isLong) yield* encodeLong(value as string | Uint8Array, syntax)
    }
    text += close
  }
  yield text
}

/**
 * Encodes a long text or blob in slices. A surrogate pair that is cut in two becomes two escapes,
 * which a JSON parser joins again.
 */
function* encodeLong(value: string | Uint8Array, { text, blob }: RowSyntax): Pieces {
  const isText = typeof value === 'string'
  yield isText ? `${text.open}"` : blob.open
  for (let at = 0; at < value.length; at += SLICE_LENGTH) {
    const end = at + SLICE_LENGTH
    if (isText) yield JSON.stringify(value.slice(at, end)).slice(1, -1)
    else yield (at > 0 ? blob.separator : '') + blob.encode(toBuffer(value.subarray(at, end)))
  }
  yield isText ? `"${text.close}` : blob.close
}

/**
 * Rows count twice in the budget. Receiving and encoding them leaves as much garbage again, and the
 * node keeps the current row of an open cursor too.
 */
export const ROW_COPIES = 2

/**
 * Returns the size of the rows as the nodes count it for `responseBytesMax`, and an estimate of the
 * memory that they take.
 */
export function measureRows(rows: readonly Row[]): { encodedBytes: number; memoryBytes: number } {
  let [encodedBytes, memoryBytes] = [0, rows.length * DECODED_BYTES.row]
  for (const row of rows) {
    for (const value of row) {
      const length = lengthOf(value)
      const kind = value === null ? 'null' : typeof value === 'object' ? 'blob' : 'value'
      encodedBytes += 4 + length
      memoryBytes += DECODED_BYTES[kind] + length
    }
  }
  return { encodedBytes, memoryBytes: memoryBytes * ROW_COPIES }
}

/** Returns the length of a text or a blob, and 0 for other values. */
export function lengthOf(value: SqlValue): number {
  return typeof value === 'string' || (typeof value === 'object' && value) ? value.length : 0
}
