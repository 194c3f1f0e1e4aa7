import { PAGE_BYTES } from '@quorumlite/wire'

export interface StoredPage {
  readonly pgno: number
  readonly data: Uint8Array
  /** The hash of the page as the page store computed it, 8 bytes. */
  readonly hash: Uint8Array
}

/**
 * Pages in one buffer, which can be transferred. Cloning pages one by one costs more than restoring
 * them.
 */
export interface PageBatch {
  readonly numbers: readonly number[]
  /** The bytes and the hash of each page, one after the other. */
  readonly bytes: Uint8Array<ArrayBuffer>
}

const HASH_BYTES = 8
const PACKED_BYTES = PAGE_BYTES + HASH_BYTES

export function packPages(pages: readonly StoredPage[]): PageBatch {
  const bytes = new Uint8Array(pages.length * PACKED_BYTES)
  for (const [position, { data, hash }] of pages.entries()) {
    bytes.set(data, position * PACKED_BYTES)
    bytes.set(hash, position * PACKED_BYTES + PAGE_BYTES)
  }
  return { numbers: pages.map(({ pgno }) => pgno), bytes }
}

/** Yields the pages of a batch, as views of its buffer. */
export function* unpackPages({ numbers, bytes }: PageBatch): Generator<StoredPage> {
  for (const [position, pgno] of numbers.entries()) {
    const start = position * PACKED_BYTES
    const hashAt = start + PAGE_BYTES
    const data = bytes.subarray(start, hashAt)
    yield { pgno, data, hash: bytes.subarray(hashAt, hashAt + HASH_BYTES) }
  }
}
