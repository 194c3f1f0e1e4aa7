// Converts values to and from the forms in which better-sqlite3 binds and returns them. An
// application that moves from better-sqlite3 to one of the adapters must compute and store the same
// values as before.

import { isUint8Array } from 'node:util/types'
import { real, type SqlParameter } from '@quorumlite/wire'

/**
 * Converts parameters as better-sqlite3 does: every number becomes a REAL, undefined becomes NULL,
 * and any view of a buffer, such as a Float32Array, becomes a blob. Values that SQLite has no type
 * for pass through, and the driver refuses them.
 */
export function toDriverParameters(params: readonly unknown[]): SqlParameter[] {
  return params.map((value) => {
    if (typeof value === 'number') return real(value)
    if (!ArrayBuffer.isView(value) || isUint8Array(value)) return (value ?? null) as SqlParameter
    return new Uint8Array(value.buffer, value.byteOffset, value.byteLength)
  })
}

/** Converts the rows in place: blobs become Buffers. */
export function fromDriverRows<T extends object>(rows: T[]): T[] {
  for (const row of rows as Record<string | number, unknown>[]) {
    for (const key of Array.isArray(row) ? row.keys() : Object.keys(row)) {
      const value = row[key]
      if (isUint8Array(value)) row[key] = Buffer.from(value.buffer, value.byteOffset, value.length)
    }
  }
  return rows
}
