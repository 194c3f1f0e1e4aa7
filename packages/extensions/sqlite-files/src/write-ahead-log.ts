// Applies the write-ahead log of a database file, as SQLite would when it opens the file. See
// https://sqlite.org/fileformat2.html#the_write_ahead_log
import { isPageSize, unreadable, withPages, type FileContent } from './file-content.ts'

const HEADER_BYTES = 32
const FRAME_HEADER_BYTES = 24
/**
 * The magic number of a WAL. If its lowest bit is set, checksums are computed from big-endian
 * words.
 */
const MAGIC = 0x377f0682
const FORMAT_VERSION = 3_007_000

/**
 * A database file with the commits of its WAL. As in SQLite's recovery, the log ends before
 * the first frame with a wrong salt or checksum.
 *
 * @throws QuorumliteError UNSUPPORTED_DATABASE_FILE
 */
export function applyWal(file: FileContent, wal: FileContent): FileContent {
  const header = wal.read(0, HEADER_BYTES)
  if (wal.size <= HEADER_BYTES || (header.readUInt32BE(0) & ~1) !== MAGIC) return file
  const pageBytes = header.readUInt32BE(8)
  const checksum = new Checksum(header.readUInt32BE(0) === MAGIC)
  checksum.add(header.subarray(0, 24))
  if (!isPageSize(pageBytes) || !checksum.isAt(header, 24)) return file
  if (header.readUInt32BE(4) !== FORMAT_VERSION)
    throw unreadable('its -wal file uses a newer format that is not supported')

  const frameBytes = FRAME_HEADER_BYTES + pageBytes
  const salt = header.subarray(16, 24)
  const committed = new Map<number, number>()
  const uncommitted = new Map<number, number>()
  let pageCount = 0
  for (let at = HEADER_BYTES; at + frameBytes <= wal.size; at += frameBytes) {
    const frame = wal.read(at, frameBytes)
    if (frame.readUInt32BE(0) === 0 || !salt.equals(frame.subarray(8, 16))) break
    checksum.add(frame.subarray(0, 8))
    checksum.add(frame.subarray(FRAME_HEADER_BYTES))
    if (!checksum.isAt(frame, 16)) break
    uncommitted.set(frame.readUInt32BE(0), at + FRAME_HEADER_BYTES)
    // Only the frame of a commit states the size of the database.
    if (frame.readUInt32BE(4) === 0) continue
    pageCount = frame.readUInt32BE(4)
    for (const [pgno, offset] of uncommitted) committed.set(pgno, offset)
    uncommitted.clear()
  }
  return pageCount === 0 ? file : withPages(file, { pageCount, pageBytes }, wal, committed)
}

/** The running checksum of a WAL, which continues from the header through all frames. */
class Checksum {
  readonly #isLittleEndian: boolean
  #first = 0
  #second = 0

  constructor(isLittleEndian: boolean) {
    this.#isLittleEndian = isLittleEndian
  }

  add(bytes: Buffer): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
    for (let at = 0; at < bytes.length; at += 8) {
      this.#first = (this.#first + view.getInt32(at, this.#isLittleEndian) + this.#second) | 0
      this.#second = (this.#second + view.getInt32(at + 4, this.#isLittleEndian) + this.#first) | 0
    }
  }

  isAt(bytes: Buffer, at: number): boolean {
    return bytes.readInt32BE(at) === this.#first && bytes.readInt32BE(at + 4) === this.#second
  }
}
