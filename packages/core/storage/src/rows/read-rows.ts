// Reads rows from LevelDB. Errors of LevelDB become QuorumliteErrors that name the row.

import { corrupted, readFailed } from '../errors.ts'
import type { StorageLevel } from '../storage-types.ts'
import { type KeyRange, describeKey } from './keys.ts'

export async function getRow(
  level: StorageLevel,
  key: Uint8Array,
): Promise<Uint8Array | undefined> {
  try {
    return await level.get(key)
  } catch (error) {
    throw readFailed(describeKey(key), error)
  }
}

/** Throws STORAGE_DAMAGED if there is no such row. */
export async function getRequiredRow(level: StorageLevel, key: Uint8Array): Promise<Uint8Array> {
  const bytes = await getRow(level, key)
  if (bytes === undefined) throw corrupted(describeKey(key), 'it is missing')
  return bytes
}

export async function* readRange(
  level: StorageLevel,
  range: KeyRange,
): AsyncGenerator<[Uint8Array, Uint8Array]> {
  try {
    yield* level.iterator(range)
  } catch (error) {
    throw readFailed(`a row after ${describeKey(range.gte)}`, error)
  }
}
