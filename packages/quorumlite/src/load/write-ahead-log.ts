// https://sqlite.org/fileformat2.html#the_write_ahead_log
import { isPageSize, resize, unreadable } from './database-pages.ts'

const HEADER_BYTES = 32
const FRAME_HEADER_BYTES = 24
/** With the lowest bit set, checksums are computed from big-endian words. */
const MAGIC = 0x377f0682
const FORMAT_VERSION = 3_007_000

/**
 * Writes the commits of a WAL into its database file, which may be changed in place. As in SQLite's
 * recovery, the log ends before the first frame with a wrong salt or checksum.
 *
 * @throws QuorumliteError UNSUPPORTED_DATABASE_FILE
 */
export function applyWal(file: Buffer, wal: Buffer): Buffer {
  if (wal.length <= HEADER_BYTES || (wal.readUInt32BE(0) & ~1) !== MAGIC) return file
  const pageBytes = wal.readUInt32BE(8)
  const checksum = new Checksum(wal)
  checksum.add(0, 24)
  if (!isPageSize(pageBytes) || !checksum.isAt(24)) return file
  if (wal.readUInt32BE(4) !== FORMAT_VERSION) throw unreadable('its -wal file has a newer format')

  const frameBytes = FRAME_HEADER_BYTES + pageBytes
  const salt = wal.subarray(16, 24)
  let lastCommit: number | undefined
  for (let at = HEADER_BYTES; at + frameBytes <= wal.length; at += frameBytes) {
    if (wal.readUInt32BE(at) === 0 || !salt.equals(wal.subarray(at + 8, at + 16))) break
    checksum.add(at, at + 8)
    checksum.add(at + FRAME_HEADER_BYTES, at + frameBytes)
    if (!checksum.isAt(at + 16)) break
    // Only the frame of a commit states the size of the database.
    if (wal.readUInt32BE(at + 4) > 0) lastCommit = at
  }
  if (lastCommit === undefined) return file

  const pageCount = wal.readUInt32BE(lastCommit + 4)
  const result = resize(file, pageCount * pageBytes)
  for (let at = HEADER_BYTES; at <= lastCommit; at += frameBytes) {
    const pgno = wal.readUInt32BE(at)
    if (pgno > pageCount) continue
    wal.copy(result, (pgno - 1) * pageBytes, at + FRAME_HEADER_BYTES, at + frameBytes)
  }
  return result
}

/** Continues from the header through all frames. */
class Checksum {
  readonly #wal: DataView
  readonly #isLittleEndian: boolean
  #first = 0
  #second = 0

  constructor(wal: Buffer) {
    this.#wal = new DataView(wal.buffer, wal.byteOffset, wal.length)
    this.#isLittleEndian = wal.readUInt32BE(0) === MAGIC
  }

  add(from: number, to: number): void {
    const wal = this.#wal
    for (let at = from; at < to; at += 8) {
      this.#first = (this.#first + wal.getInt32(at, this.#isLittleEndian) + this.#second) | 0
      this.#second = (this.#second + wal.getInt32(at + 4, this.#isLittleEndian) + this.#first) | 0
    }
  }

  isAt(at: number): boolean {
    return this.#wal.getInt32(at) === this.#first && this.#wal.getInt32(at + 4) === this.#second
  }
}
