import assert from 'node:assert'
import { PAGE_BYTES } from '@quorumlite/wire'
import { loadLz4, type Lz4 } from './libraries.ts'
import {
  encodeHeader,
  FRAME_END_BYTES,
  FRAME_START,
  INDEX_ENTRY_BYTES_MAX,
  LOCK_PAGE,
  LtxChecksums,
  PAGE_HEADER_BYTES,
  STORED_FLAG,
  type LtxHeader,
} from './ltx-format.ts'

export interface LtxPage {
  readonly pgno: number
  readonly data: Uint8Array
}

const BLOCK_OFFSET = PAGE_HEADER_BYTES + FRAME_START.length + 4

/**
 * Yields an LTX file, one chunk for each batch of pages. The page numbers have to ascend. The page
 * index takes 10 bytes of memory for each page.
 */
export async function* encodeLtx(
  header: LtxHeader,
  batches: AsyncIterable<readonly LtxPage[]> | Iterable<readonly LtxPage[]>,
): AsyncGenerator<Uint8Array, undefined> {
  const [checksums, lz4] = await Promise.all([LtxChecksums.create(), loadLz4()])
  const start = encodeHeader(header)
  checksums.add(start)
  yield start
  const index: Buffer[] = []
  let offset = start.length
  let previous = 0
  for await (const pages of batches) {
    const chunk = Buffer.allocUnsafe(pages.length * (BLOCK_OFFSET + PAGE_BYTES + FRAME_END_BYTES))
    const entries: number[] = []
    let length = 0
    for (const { pgno, data } of pages) {
      assert(pgno > previous && pgno <= header.pageCount && pgno !== LOCK_PAGE)
      previous = pgno
      const bytes = encodePage(chunk.subarray(length), pgno, data, checksums, lz4)
      entries.push(pgno, offset + length, bytes)
      length += bytes
    }
    index.push(toVarints(entries))
    offset += length
    yield chunk.subarray(0, length)
  }
  // An empty page header ends the pages, and the page number 0 ends the index. The length of the
  // index and the checksum of the database follow.
  const end = Buffer.concat([Buffer.alloc(PAGE_HEADER_BYTES), ...index, Buffer.alloc(1 + 8 + 8)])
  end.writeBigUInt64BE(BigInt(end.length - PAGE_HEADER_BYTES - 16), end.length - 16)
  checksums.add(end)
  yield end
  yield checksums.ofFile()
}

/**
 * Writes a page header and the page as an LZ4 frame, and returns their length. The frame is
 * assembled here, because the library's function for frames takes four times as long as the one for
 * blocks, and allocates 64 KiB for each frame.
 */
function encodePage(
  to: Buffer,
  pgno: number,
  page: Uint8Array,
  checksums: LtxChecksums,
  { compressSync }: Lz4,
): number {
  to.writeUInt32BE(pgno)
  to.writeUInt16BE(0, 4)
  checksums.add(to.subarray(0, PAGE_HEADER_BYTES))
  checksums.add(page)
  // The library's output begins with the uncompressed length, which a frame does not have.
  const compressed = compressSync(Buffer.from(page.buffer, page.byteOffset, PAGE_BYTES)).subarray(4)
  const block = compressed.length < PAGE_BYTES ? compressed : page
  to.set(FRAME_START, PAGE_HEADER_BYTES)
  to.writeUInt32LE(block.length + (block === page ? STORED_FLAG : 0), BLOCK_OFFSET - 4)
  to.set(block, BLOCK_OFFSET)
  to.writeUInt32LE(0, BLOCK_OFFSET + block.length)
  return to.writeUInt32LE(checksums.ofFrame(page), BLOCK_OFFSET + block.length + 4)
}

function toVarints(numbers: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe((numbers.length / 3) * INDEX_ENTRY_BYTES_MAX)
  let length = 0
  for (let rest of numbers) {
    for (; rest >= 128; rest = Math.floor(rest / 128)) bytes[length++] = 128 + (rest % 128)
    bytes[length++] = rest
  }
  return bytes.subarray(0, length)
}
