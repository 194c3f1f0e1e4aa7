// The file of one database in a backup: written from the page records of a node, and read again.
// Both directions are verified.

import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Engine } from '@quorumlite/sqlite'
import { PAGE_BYTES } from '@quorumlite/wire'
import { ByteReader } from './byte-reader.ts'
import { toBackupError, type BackupDatabase } from './manifest.ts'

const BATCH_PAGES = 256

/**
 * The file format versions of the header:
 * https://sqlite.org/fileformat2.html#file_format_version_numbers. Nodes use WAL mode. Files are in
 * rollback-journal mode, so that they can be opened on a read-only medium.
 */
const MODE_RANGE = [18, 20] as const
const WAL_MODE = 2

/** Yields the bytes of the file. @throws QuorumliteError BACKUP_DAMAGED, at the latest after the last ones */
export async function* readBackupFile(
  directory: string,
  { file, sha256, pageCount }: BackupDatabase,
): AsyncGenerator<Uint8Array> {
  try {
    const path = join(directory, file)
    // Also refuses a link to a device, which may have no end.
    const { size } = await stat(path)
    if (size === 0 || size !== pageCount * PAGE_BYTES)
      throw new Error(`${file} has ${size} bytes instead of ${pageCount} pages`)
    const hash = createHash('sha256')
    const stream = createReadStream(path, { highWaterMark: 256 << 10 })
    for await (const chunk of stream as AsyncIterable<Buffer>) {
      hash.update(chunk)
      yield chunk
    }
    if (hash.digest('hex') !== sha256) throw new Error(`${file} does not match its SHA-256`)
  } catch (cause) {
    throw toBackupError(directory, cause)
  }
}

/** Yields exactly the pages that the node had, in batches. @throws QuorumliteError BACKUP_DAMAGED, at the latest after the last ones */
export async function* readBackupPages(
  directory: string,
  database: BackupDatabase,
  engine: Engine,
): AsyncGenerator<{ pgno: number; data: Uint8Array; hash: Uint8Array }[]> {
  const { file, pageCount, checksum } = database
  const holes = new Set(database.holes)
  await using reader = new ByteReader(readBackupFile(directory, database))
  let sum = 0n
  try {
    for (let first = 1; first <= pageCount; first += BATCH_PAGES) {
      const batch = await reader.read(Math.min(BATCH_PAGES, pageCount - first + 1) * PAGE_BYTES)
      if (first === 1) assertFirstPage(batch.fill(WAL_MODE, ...MODE_RANGE), holes, engine)
      const pages = []
      for (let at = 0, pgno = first; at < batch.length; at += PAGE_BYTES, pgno++) {
        if (holes.has(pgno)) continue
        const data = batch.subarray(at, at + PAGE_BYTES)
        const hash = Buffer.from(engine.hashPage(pgno, data))
        sum ^= hash.readBigUInt64LE()
        pages.push({ pgno, data, hash })
      }
      if (pages.length > 0) yield pages
    }
    if (sum !== BigInt(`0x${checksum}`)) throw new Error(`${file} does not match its checksum`)
  } catch (cause) {
    throw toBackupError(directory, cause)
  }
}

/** A node could not open a database whose header the page store refuses. */
function assertFirstPage(pages: Uint8Array, holes: ReadonlySet<number>, engine: Engine): void {
  using store = engine.createStore('backup')
  const writer = store.restore()
  if (!holes.has(1)) writer.put(1, pages.subarray(0, PAGE_BYTES))
  writer.finish(1)
}
