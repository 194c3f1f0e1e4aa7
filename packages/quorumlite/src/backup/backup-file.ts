// The file of one database in a backup: written from the page records of a node, and read again.
// Both directions are verified.

import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { Engine } from '@quorumlite/sqlite'
import {
  BACKUP_RECORD_BYTES,
  PAGE_BYTES,
  QuorumliteError,
  type DatabaseState,
} from '@quorumlite/wire'
import { ByteReader } from './byte-reader.ts'
import { writeDurably } from './durable-files.ts'
import { toBackupError, type BackupDatabase } from './manifest.ts'

const BATCH_PAGES = 256

/**
 * The file format versions of the header:
 * https://sqlite.org/fileformat2.html#file_format_version_numbers. Nodes use WAL mode. Files are in
 * rollback-journal mode, so that they can be opened on a read-only medium.
 */
const MODE_RANGE = [18, 20] as const
const ROLLBACK_MODE = 1
const WAL_MODE = 2

/** @throws QuorumliteError DIVERGED if a page does not match its hash, or the hashes do not match the checksum */
export async function writeBackupFile(
  path: string,
  { name, pageCount, checksum }: DatabaseState,
  records: ByteReader,
  engine: Engine,
): Promise<Pick<BackupDatabase, 'sha256' | 'holes'>> {
  const sha256 = createHash('sha256')
  const holes: number[] = []
  let sum = 0n
  const toPages = (first: number, batch: Buffer): Buffer => {
    const pages: Buffer[] = []
    for (let at = 0, pgno = first; at < batch.length; at += BACKUP_RECORD_BYTES, pgno++) {
      const page = batch.subarray(at, at + PAGE_BYTES)
      const hash = batch.subarray(at + PAGE_BYTES, at + BACKUP_RECORD_BYTES)
      pages.push(page)
      sum ^= hash.readBigUInt64LE()
      if (hash.every((byte) => byte === 0)) holes.push(pgno)
      else if (!engine.matchesHash(pgno, page, hash))
        throw corruptSource(name, `page ${pgno} does not match its hash`)
    }
    return Buffer.concat(pages)
  }
  async function* content(): AsyncGenerator<Uint8Array> {
    for (let first = 1; first <= pageCount; first += BATCH_PAGES) {
      const count = Math.min(BATCH_PAGES, pageCount - first + 1)
      const pages = toPages(first, await records.read(count * BACKUP_RECORD_BYTES))
      if (first === 1) pages.fill(ROLLBACK_MODE, ...MODE_RANGE)
      sha256.update(pages)
      yield pages
    }
  }
  await writeDurably(path, content())
  if (sum !== BigInt(`0x${checksum}`)) throw corruptSource(name, 'a page is missing or outdated')
  return { sha256: sha256.digest('hex'), holes }
}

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

function corruptSource(name: string, why: string): QuorumliteError {
  return new QuorumliteError('DIVERGED', `the node has sent a corrupt database '${name}': ${why}`, {
    hint: "Make the backup from another node, and check this one with 'quorumlite verify'.",
  })
}
