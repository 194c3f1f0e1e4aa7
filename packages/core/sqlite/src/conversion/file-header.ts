// Reads and changes the header of a SQLite database file:
// https://sqlite.org/fileformat2.html#the_database_header

const MAGIC = 'SQLite format 3\0'
const HEADER_BYTES = 100
const AT_PAGE_SIZE = 16
const AT_WRITE_VERSION = 18
const AT_READ_VERSION = 19
const AT_RESERVED_BYTES = 20
const AT_CHANGE_COUNTER = 24
const AT_PAGE_COUNT = 28
const AT_TEXT_ENCODING = 56
const AT_VERSION_VALID_FOR = 92
const UTF_8 = 1

/** The values of `writeVersion` and `readVersion`. */
export const FILE_VERSION = { rollback: 1, wal: 2 } as const

/**
 * The fields of the header as they are stored. They are not validated, so a damaged file may have
 * any values.
 */
export interface FileHeader {
  readonly pageBytes: number
  readonly writeVersion: number
  readonly readVersion: number
  /** The number of bytes that are reserved at the end of each page. */
  readonly reservedBytes: number
  readonly isUtf8: boolean
  /**
   * The number of pages. Undefined if the header has no valid count, so that it follows from the
   * size of the file.
   */
  readonly pageCount: number | undefined
}

/**
 * Whether the bytes begin like a database file. This is also true if they end before the header
 * does.
 */
export function isDatabaseFile(bytes: Uint8Array): boolean {
  return String.fromCharCode(...bytes.subarray(0, MAGIC.length)) === MAGIC
}

/**
 * Parses the header. Returns undefined unless the bytes begin with the whole header of a database
 * file.
 */
export function readFileHeader(bytes: Uint8Array): FileHeader | undefined {
  if (bytes.length < HEADER_BYTES || !isDatabaseFile(bytes)) return undefined
  const view = new DataView(bytes.buffer, bytes.byteOffset, HEADER_BYTES)
  const pageSize = view.getUint16(AT_PAGE_SIZE)
  // Versions of SQLite before 3.7.0 did not update the page count. The counters tell whether it is
  // current.
  const isCurrent = view.getUint32(AT_CHANGE_COUNTER) === view.getUint32(AT_VERSION_VALID_FOR)
  return {
    pageBytes: pageSize === 1 ? 65_536 : pageSize,
    writeVersion: view.getUint8(AT_WRITE_VERSION),
    readVersion: view.getUint8(AT_READ_VERSION),
    reservedBytes: view.getUint8(AT_RESERVED_BYTES),
    // The encoding is 0 in a database that has no schema yet, which counts as UTF-8.
    isUtf8: view.getUint32(AT_TEXT_ENCODING) <= UTF_8,
    pageCount: (isCurrent && view.getUint32(AT_PAGE_COUNT)) || undefined,
  }
}

/** Changes the header in place, so that SQLite looks for no WAL. */
export function setRollbackMode(file: Uint8Array): void {
  file[AT_WRITE_VERSION] = file[AT_READ_VERSION] = FILE_VERSION.rollback
}
