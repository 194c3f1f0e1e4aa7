import { checksumOf, DamagedBlockError } from '@quorumlite/pages'
import type { GroupStorage, PagePosition, SnapshotStaging } from '@quorumlite/storage'
import type { CorruptPages, DatabaseState } from '@quorumlite/wire'

/**
 * Compares the databases as they would be after the installation with the checksums of the
 * snapshot. It also reads their pages, because the installation has to load them and cannot be
 * undone. Returns a description of the first mismatch, or undefined.
 */
export async function verifyStaging(
  staging: SnapshotStaging,
  databases: readonly DatabaseState[],
): Promise<string | undefined> {
  try {
    for (const { id, name, checksum } of databases) {
      const map = staging.mapOf(id)
      const found = checksumOf(map.root)
      if (found !== checksum) {
        return `the pages of database '${name}' have checksum ${found}, the snapshot says ${checksum}`
      }
      for await (const _pages of map.pages());
    }
  } catch (error) {
    if (error instanceof DamagedBlockError) return error.message
    throw error
  }
  return undefined
}

const INSPECTED_PAGES = 256

/** Pages on disk that do not match their checksums. Page 0 stands for a page map. */
export async function findCorruptPages(storage: GroupStorage): Promise<CorruptPages[]> {
  const found = new Map<number, number[]>()
  let after: PagePosition | undefined
  do {
    const { corrupt, next } = await storage.inspectPages(after, INSPECTED_PAGES)
    for (const { database, pgno } of corrupt) {
      const pages = found.get(database)
      if (pages) pages.push(pgno)
      else found.set(database, [pgno])
    }
    after = next
  } while (after)
  return [...found].map(([database, pageNumbers]) => ({ database, pageNumbers }))
}
