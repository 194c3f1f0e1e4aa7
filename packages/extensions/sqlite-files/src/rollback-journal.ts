// Applies the rollback journal of a database file, as SQLite would when it opens the file. See
// https://sqlite.org/fileformat2.html#the_rollback_journal, and pager_playback() in SQLite's
// pager.c.
import { existsSync, statSync } from 'node:fs'
import { isPageSize, unreadable, withPages, type FileContent } from './file-content.ts'

const MAGIC = Buffer.from('d9d505f920a163d7', 'hex')
const HEADER_BYTES = 28
const SECTOR_BYTES_MIN = 32
/**
 * SQLite never writes the page that contains this byte. In a journal, that page's number marks the
 * name of a super-journal.
 */
const LOCK_BYTE = 2 ** 30

/**
 * Undoes the incomplete transaction of a hot journal. A journal
 * that is not hot, such as the empty or zeroed one after a commit, changes nothing.
 *
 * @throws QuorumliteError UNSUPPORTED_DATABASE_FILE
 */
export function rollBack(file: FileContent, journal: FileContent): FileContent {
  const header = headerAt(journal, 0)
  if (!header || isCommittedBySuperJournal(journal)) return file
  const pageCount = header.readUInt32BE(16)
  const sectorBytes = header.readUInt32BE(20)
  const pageBytes = header.readUInt32BE(24)
  if (!isPageSize(pageBytes) || sectorBytes < SECTOR_BYTES_MIN) {
    throw unreadable('its -journal file has a corrupt header')
  }
  if (journal.size < sectorBytes) return file
  const offsets = new Map<number, number>()
  for (const { pgno, offset, isIntact } of readRecords(journal, sectorBytes, pageBytes)) {
    if (pgno === 0 || pgno === LOCK_BYTE / pageBytes + 1) break
    if (pgno > pageCount) continue
    // The crash came before this record was synced, so before its page was changed.
    if (!isIntact) break
    offsets.set(pgno, offset)
  }
  return withPages(file, { pageCount, pageBytes }, journal, offsets)
}

/**
 * A journal has a segment for each time that it was synced. Each begins with a header in a sector
 * of its own.
 */
function* readRecords(
  journal: FileContent,
  sectorBytes: number,
  pageBytes: number,
): Generator<{ pgno: number; offset: number; isIntact: boolean }> {
  const recordBytes = 4 + pageBytes + 4
  for (let at = 0; ; at = Math.ceil(at / sectorBytes) * sectorBytes) {
    const header = headerAt(journal, at)
    if (!header) return
    // The number of records in this segment. 0xffffffff means that they continue to the end of the
    // file.
    const count = header.readUInt32BE(8)
    at += sectorBytes
    for (let i = 0; i < count; i++, at += recordBytes) {
      const record = journal.read(at, recordBytes)
      if (record.length < recordBytes) return
      let checksum = header.readUInt32BE(12)
      for (let byte = pageBytes - 200; byte > 0; byte -= 200) checksum += record[4 + byte]!
      const isIntact = checksum >>> 0 === record.readUInt32BE(4 + pageBytes)
      yield { pgno: record.readUInt32BE(0), offset: at + 4, isIntact }
    }
  }
}

function headerAt(journal: FileContent, at: number): Buffer | undefined {
  const header = journal.read(at, HEADER_BYTES)
  return header.length === HEADER_BYTES && MAGIC.equals(header.subarray(0, 8)) ? header : undefined
}

/**
 * Whether the journal belongs to a committed transaction over several databases. Such a transaction
 * commits by deleting its super-journal, the file that the end of each journal names.
 */
function isCommittedBySuperJournal(journal: FileContent): boolean {
  const end = journal.size - 16
  const trailer = journal.read(end, 16)
  const length = trailer.readUInt32BE(0)
  if (!MAGIC.equals(trailer.subarray(8)) || length === 0 || length > end) return false
  const name = journal.read(end - length, length)
  // Only the lowest byte of the checksum is compared: SQLite adds the bytes as `char`, whose sign
  // depends on the platform.
  const sum = name.reduce((total, byte) => total + byte, 0)
  if ((sum & 0xff) !== trailer[7]) return false
  return !existsSync(name) || statSync(name).size === 0
}
