import { readSync } from 'node:fs'
import type { TimeSlices } from './file-system.ts'

const HEADER_BYTES = 32
const FRAME_HEADER_BYTES = 24
/** The magic number of a WAL whose checksums are little-endian. Others are compared whole. */
const MAGIC = 0x377f0682
const PAGE_BYTES_MAX = 65_536

/** The end of the header or of a commit, and the header or frame header whose checksum leads up to it. */
interface Mark {
  readonly end: number
  readonly headerOffset: number
  readonly header: Buffer
}

const frameBuffer = Buffer.alloc(FRAME_HEADER_BYTES + PAGE_BYTES_MAX)

/**
 * Finds the part of a write-ahead log that may have changed, so that a commit does not cost a
 * comparison of the whole file. Under one header, SQLite writes only behind its last commit:
 * https://sqlite.org/fileformat.html#the_write_ahead_log
 */
export class WalCursor {
  #header: Buffer | undefined
  /**
   * The last commit but one. The last one may be half written, and SQLite overwrites it if its
   * process dies before the commit is in the WAL index.
   */
  #settled: Mark | undefined

  /** Returns the bytes that may have changed since the last call. The caller has to compare them. */
  async advance(fd: number, size: number, slices: TimeSlices): Promise<[from: number, to: number]> {
    const header = read(fd, 0, HEADER_BYTES)
    const pageBytes = header.readUInt32BE(8)
    const isWal =
      header.readUInt32BE(0) === MAGIC && pageBytes % 512 === 0 && pageBytes <= PAGE_BYTES_MAX
    const start = this.#settled
    // The mark is compared as well, since the program may have put an older copy of its WAL back.
    const isContinued =
      start !== undefined &&
      this.#header?.equals(header) === true &&
      start.end <= size &&
      start.header.equals(read(fd, start.headerOffset, start.header.length))
    if (!isContinued) {
      this.#header = header
      this.#settled = isWal ? { end: HEADER_BYTES, headerOffset: 0, header } : undefined
      return [0, size]
    }

    const frame = frameBuffer.subarray(0, FRAME_HEADER_BYTES + pageBytes)
    const salt = header.readBigUInt64BE(16)
    let checksum: Buffer | undefined = start.header.subarray(-8)
    let lastCommit = start
    let offset = start.end
    for (; offset + frame.length <= size; offset += frame.length) {
      await slices.yieldIfOver()
      if (readSync(fd, frame, 0, frame.length, offset) < frame.length) break
      // A large transaction leaves the salt of its frames zero until it commits. Any other salt is
      // that of an earlier header.
      const frameSalt = frame.readBigUInt64BE(8)
      if (frameSalt !== salt && frameSalt !== 0n) break
      // Frames that a crash or a rollback has left behind have the right salt, but not the checksum.
      const frameHeader = Buffer.from(frame.subarray(0, FRAME_HEADER_BYTES))
      checksum = checksum && continues(checksum, frame) ? frameHeader.subarray(-8) : undefined
      if (!checksum || frame.readUInt32BE(4) === 0) continue
      this.#settled = lastCommit
      lastCommit = { end: offset + frame.length, headerOffset: offset, header: frameHeader }
    }
    return [start.end, Math.min(size, offset + frame.length)]
  }
}

/** Whether the checksum of a frame follows from the previous one. */
function continues(previous: Buffer, frame: Buffer): boolean {
  const view = new DataView(frame.buffer, frame.byteOffset, frame.length)
  let first = previous.readInt32BE(0)
  let second = previous.readInt32BE(4)
  // The checksum covers the first 8 bytes of the frame's header, and the page.
  for (let at = 0; at < frame.length; at += at === 0 ? FRAME_HEADER_BYTES : 8) {
    first = (first + view.getInt32(at, true) + second) | 0
    second = (second + view.getInt32(at + 4, true) + first) | 0
  }
  return first === frame.readInt32BE(16) && second === frame.readInt32BE(20)
}

function read(fd: number, offset: number, length: number): Buffer {
  const bytes = Buffer.alloc(length)
  readSync(fd, bytes, 0, length, offset)
  return bytes
}
