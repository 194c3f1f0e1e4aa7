// Reads rows from LevelDB. Errors of LevelDB become QuorumliteErrors that name the row.

import { corrupted, readFailed } from '../errors.ts'
import type { RowStore } from './row-store.ts'
import { type KeyRange, describeKey } from './keys.ts'

const READ_ROWS = 256
// `highWaterMarkBytes` is an option of classic-level that the types of abstract-level lack. With
// its default, an iterator would read only 16 KiB at a time.
const READ_AHEAD = { highWaterMarkBytes: 1024 * 1024 }

export async function getRow(level: RowStore, key: Uint8Array): Promise<Uint8Array | undefined> {
  try {
    return await level.get(key)
  } catch (error) {
    throw readFailed(describeKey(key), error)
  }
}

/** Throws STORAGE_DAMAGED if there is no such row. */
export async function getRequiredRow(level: RowStore, key: Uint8Array): Promise<Uint8Array> {
  const bytes = await getRow(level, key)
  if (bytes === undefined) throw corrupted(describeKey(key), 'it is missing')
  return bytes
}

export async function firstKey(level: RowStore, range: KeyRange): Promise<Uint8Array | undefined> {
  const found = await level.keys({ ...range, limit: 1 }).all()
  return found[0]
}

export async function* readRange(
  level: RowStore,
  range: KeyRange,
): AsyncGenerator<[Uint8Array, Uint8Array]> {
  for await (const rows of readBatches(level, range)) yield* rows
}

/**
 * Yields the rows of a range in batches. It reads the next batch while the caller processes the
 * current one.
 */
export async function* readBatches(
  level: RowStore,
  range: KeyRange,
): AsyncGenerator<[Uint8Array, Uint8Array][]> {
  const iterator = level.iterator({ ...range, ...READ_AHEAD })
  const read = (): Promise<[Uint8Array, Uint8Array][]> => {
    const rows = iterator.nextv(READ_ROWS).catch((error: unknown) => {
      throw readFailed(`a row after ${describeKey(range.gte)}`, error)
    })
    // This prevents an unhandled rejection if the caller stops before it awaits this batch. If the
    // caller continues, the error is thrown below.
    rows.catch(() => undefined)
    return rows
  }
  try {
    for (let next = read(); ;) {
      const rows = await next
      if (rows.length === 0) return
      next = read()
      yield rows
    }
  } finally {
    await iterator.close()
  }
}
