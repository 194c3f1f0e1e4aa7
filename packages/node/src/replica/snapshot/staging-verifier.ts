import type { GroupStorage, PagePosition, PageWrite, SnapshotStaging } from '@quorumlite/storage'
import {
  QuorumliteError,
  checksumToHex,
  decodeReplicatedState,
  type CorruptPages,
} from '@quorumlite/wire'

const HASH_BYTES = 8

/**
 * Reads the databases as they would be after the installation, and compares them with the checksums
 * of the snapshot: pages that are kept, and pages that were received. Pages beyond the end of a
 * database are staged as deleted. Returns a description of the first mismatch, or undefined.
 */
export async function verifyStaging(
  staging: SnapshotStaging,
  state: Uint8Array,
): Promise<string | undefined> {
  try {
    return await verifyPages(staging, state)
  } catch (error) {
    if (error instanceof QuorumliteError && error.code === 'STORAGE_DAMAGED') return error.message
    throw error
  }
}

async function verifyPages(
  staging: SnapshotStaging,
  state: Uint8Array,
): Promise<string | undefined> {
  for (const { id, name, checksum, pageCount } of decodeReplicatedState(state).databases) {
    const beyond: PageWrite[] = []
    const sum = new Uint8Array(HASH_BYTES)
    for await (const pages of staging.readPages(id)) {
      for (const { pgno, hash } of pages) {
        if (pgno > pageCount) beyond.push({ database: id, pgno, data: undefined, hash: undefined })
        else for (let byte = 0; byte < HASH_BYTES; byte++) sum[byte]! ^= hash[byte]!
      }
    }
    const found = checksumToHex(sum)
    if (found !== checksum) {
      return `the pages of database '${name}' have checksum ${found}, the snapshot says ${checksum}`
    }
    if (beyond.length > 0) await staging.putPages(beyond)
  }
  return undefined
}

const INSPECTED_ROWS = 256

/** Pages on disk that do not match their checksums. */
export async function findCorruptPages(storage: GroupStorage): Promise<CorruptPages[]> {
  const found = new Map<number, number[]>()
  let after: PagePosition | undefined
  do {
    const { corrupt, next } = await storage.inspectPages(after, INSPECTED_ROWS)
    for (const { database, pgno } of corrupt) {
      const pages = found.get(database)
      if (pages) pages.push(pgno)
      else found.set(database, [pgno])
    }
    after = next
  } while (after)
  return [...found].map(([database, pageNumbers]) => ({ database, pageNumbers }))
}
