// https://sqlite.org/fileformat2.html#the_rollback_journal, and pager_playback() in SQLite's pager.c
import { existsSync, statSync } from 'node:fs'
import { isPageSize, resize, unreadable } from './database-pages.ts'

const MAGIC = Buffer.from('d9d505f920a163d7', 'hex')
const HEADER_BYTES = 28
const SECTOR_BYTES_MIN = 32
/** The page with this byte is never written. Its number marks the name of a super-journal. */
const LOCK_BYTE = 2 ** 30

/**
 * Undoes the incomplete transaction of a hot journal. The file may be changed in place. A journal
 * that is not hot, such as the empty or zeroed one after a commit, changes nothing.
 *
 * @throws QuorumliteError UNSUPPORTED_DATABASE_FILE
 */
export function rollBack(file: Buffer, journal: Buffer): Buffer {
  if (!hasHeaderAt(journal, 0) || isCommittedBySuperJournal(journal)) return file
  const pageCount = journal.readUInt32BE(16)
  const sectorBytes = journal.readUInt32BE(20)
  const pageBytes = journal.readUInt32BE(24)
  if (!isPageSize(pageBytes) || sectorBytes < SECTOR_BYTES_MIN) {
    throw unreadable('the header of its -journal file is damaged')
  }
  if (journal.length < sectorBytes) return file
  const result = resize(file, pageCount * pageBytes)
  for (const { pgno, page, isIntact } of readRecords(journal, sectorBytes, pageBytes)) {
    if (pgno === 0 || pgno === LOCK_BYTE / pageBytes + 1) break
    if (pgno > pageCount) continue
    // The crash came before this record was synced, so before its page was changed.
    if (!isIntact) break
    page.copy(result, (pgno - 1) * pageBytes)
  }
  return result
}

/** A journal has a segment for each time that it was synced. Each begins with a header in a sector of its own. */
function* readRecords(
  journal: Buffer,
  sectorBytes: number,
  pageBytes: number,
): Generator<{ pgno: number; page: Buffer; isIntact: boolean }> {
  const recordBytes = 4 + pageBytes + 4
  for (let at = 0; hasHeaderAt(journal, at); at = Math.ceil(at / sectorBytes) * sectorBytes) {
    // 0xffffffff: up to the end of the file.
    const count = journal.readUInt32BE(at + 8)
    const nonce = journal.readUInt32BE(at + 12)
    at += sectorBytes
    for (let i = 0; i < count; i++, at += recordBytes) {
      if (at + recordBytes > journal.length) return
      const page = journal.subarray(at + 4, at + 4 + pageBytes)
      let checksum = nonce
      for (let byte = pageBytes - 200; byte > 0; byte -= 200) checksum += page[byte]!
      const isIntact = checksum >>> 0 === journal.readUInt32BE(at + 4 + pageBytes)
      yield { pgno: journal.readUInt32BE(at), page, isIntact }
    }
  }
}

function hasHeaderAt(journal: Buffer, at: number): boolean {
  return at + HEADER_BYTES <= journal.length && MAGIC.equals(journal.subarray(at, at + 8))
}

/** A transaction over several databases is committed by deleting the file that the end of each journal names. */
function isCommittedBySuperJournal(journal: Buffer): boolean {
  const end = journal.length - 16
  const length = journal.readUInt32BE(end)
  if (!MAGIC.equals(journal.subarray(-8)) || length === 0 || length > end) return false
  const name = journal.subarray(end - length, end)
  // SQLite adds the bytes as `char`, whose sign depends on the platform.
  const sum = name.reduce((total, byte) => total + byte, 0)
  if ((sum & 0xff) !== journal[end + 7]) return false
  return !existsSync(name) || statSync(name).size === 0
}
