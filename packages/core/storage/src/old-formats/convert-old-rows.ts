import { hasPageRowFormat } from '../rows/checksummed-row.ts'
import { checkpointKey, directoryKey, PAGE_ROWS } from '../rows/keys.ts'
import { getRow } from '../rows/read-rows.ts'
import { decodeDirectory } from '../rows/row-codec.ts'
import type { PageRowStorage } from './page-rows.ts'

/**
 * Gives the rows the current format, or finishes an interrupted conversion. The code for an old format
 * is only loaded if the storage has that format.
 *
 * @throws QuorumliteError FORMAT_VERSION if a newer release wrote the rows; DISK_FULL, STORAGE_DAMAGED
 */
export async function convertOldRows(storage: PageRowStorage): Promise<void> {
  const { level, rows } = storage
  const directory = await getRow(level, directoryKey())
  if (!directory) return
  // A conversion deletes all blocks, so it must never run while a checkpoint refers to them.
  if (hasPageRowFormat(directory) && !(await getRow(level, checkpointKey()))) {
    await (await import('./page-rows.ts')).convertPageRows(storage)
  } else {
    // This throws for a newer format, which may use the keys of page rows again.
    decodeDirectory(directory)
  }
  const obsolete = await level.keys({ ...PAGE_ROWS, limit: 1 }).all()
  if (obsolete.length > 0) await (await import('./page-rows.ts')).deletePageRows(rows)
}
