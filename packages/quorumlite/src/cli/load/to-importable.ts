// https://sqlite.org/fileformat2.html#the_database_header
import { convertDatabaseFile, SqliteError } from '@quorumlite/sqlite'
import { PAGE_BYTES } from '@quorumlite/wire'
import { isPageSize, unreadable } from './database-pages.ts'

const MAGIC = 'SQLite format 3\0'
const HEADER_BYTES = 100
const AT_PAGE_SIZE = 16
const AT_WRITE_VERSION = 18
const AT_READ_VERSION = 19
const AT_RESERVED_BYTES = 20
const AT_TEXT_ENCODING = 56

const ROLLBACK_MODE = 1
const WAL_MODE = 2
const UTF_8 = 1

export function isDatabaseFile(bytes: Buffer): boolean {
  return bytes.toString('latin1', 0, MAGIC.length) === MAGIC
}

/**
 * Gives a database file the layout that nodes import. `file` includes the commits of its WAL, and
 * may be changed in place.
 *
 * @throws QuorumliteError UNSUPPORTED_DATABASE_FILE
 */
export async function toImportable(file: Buffer): Promise<Uint8Array> {
  if (file.length < HEADER_BYTES) throw unreadable('it was cut off')
  if (file[AT_READ_VERSION]! > WAL_MODE) throw unreadable('it has a newer file format')
  file[AT_WRITE_VERSION] = file[AT_READ_VERSION] = ROLLBACK_MODE
  const field = file.readUInt16BE(AT_PAGE_SIZE)
  const pageBytes = field === 1 ? 65_536 : field
  if (!isPageSize(pageBytes)) throw unreadable(`it is damaged (pages of ${pageBytes} bytes)`)
  // SQLite ignores bytes after the last page. If that page is incomplete, the header has one more
  // than the file, which is refused.
  const pages = file.subarray(0, file.length - (file.length % pageBytes))
  if (pages.length === 0) throw unreadable('it was cut off')
  const isUtf8 = file.readUInt32BE(AT_TEXT_ENCODING) <= UTF_8
  if (pageBytes === PAGE_BYTES && file[AT_RESERVED_BYTES] === 0 && isUtf8) return pages
  try {
    return await convertDatabaseFile(pages)
  } catch (cause) {
    if (!(cause instanceof SqliteError)) throw cause
    throw unreadable(`converting it failed (${cause.message})`, cause)
  }
}
