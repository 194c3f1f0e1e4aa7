import { fileURLToPath } from 'node:url'
import {
  convertDatabaseFile,
  FILE_VERSION,
  isDatabaseFile,
  readFileHeader,
  setRollbackMode,
  SqliteError,
} from '@quorumlite/sqlite'
import { PAGE_BYTES, QuorumliteError } from '@quorumlite/wire'
import { isPageSize, unreadable } from './database-pages.ts'
import { readCommitted } from './read-committed.ts'

/**
 * Reads an SQLite file for `Client.importDatabase`, as `quorumlite load` does: with the commits of
 * its `-wal` file, without the incomplete transaction of its `-journal` file, and converted from
 * other page sizes and encodings. It changes no file, and blocks the thread while it works.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if there is no such file; UNSUPPORTED_DATABASE_FILE,
 * also for an empty file, and if a program writes to it meanwhile
 * @example
 * await client.importDatabase('main', await readDatabaseFile('app.db'))
 */
export async function readDatabaseFile(path: string | URL): Promise<Uint8Array> {
  const name = path instanceof URL && path.protocol === 'file:' ? fileURLToPath(path) : path
  if (typeof name !== 'string') {
    throw new QuorumliteError('INVALID_ARGUMENT', 'the path is neither a string nor a file URL')
  }
  const file = readCommitted(name)
  if (!isDatabaseFile(file)) throw unreadable('it is not an SQLite 3 database, or it is encrypted')
  return toImportable(file)
}

/**
 * Gives a database file the layout that nodes import. `file` includes the commits of its WAL, and
 * may be changed in place.
 *
 * @throws QuorumliteError UNSUPPORTED_DATABASE_FILE
 */
export async function toImportable(file: Buffer): Promise<Uint8Array> {
  const header = readFileHeader(file)
  if (!header) throw unreadable('it was cut off')
  const { pageBytes, readVersion, reservedBytes, isUtf8 } = header
  if (readVersion > FILE_VERSION.wal) throw unreadable('it has a newer file format')
  setRollbackMode(file)
  if (!isPageSize(pageBytes)) throw unreadable(`it is damaged (pages of ${pageBytes} bytes)`)
  // SQLite ignores bytes after the last page. If that page is incomplete, the header has one more
  // than the file, which is refused.
  const pages = file.subarray(0, file.length - (file.length % pageBytes))
  if (pages.length === 0) throw unreadable('it was cut off')
  if (pageBytes === PAGE_BYTES && reservedBytes === 0 && isUtf8) return pages
  try {
    return await convertDatabaseFile(pages)
  } catch (cause) {
    if (!(cause instanceof SqliteError)) throw cause
    throw unreadable(`converting it failed (${cause.message})`, cause)
  }
}
