// Looks up single pages on disk for SQLite. SQLite cannot wait for a promise, so the calling thread
// blocks during each read.

import { crc32 } from 'node:zlib'

import { toBuffer } from '@quorumlite/wire'
import { LRUCache } from 'lru-cache'

import { ENTRY_BYTES, OFFSET } from './page-map-entries.ts'

/** Reads a block synchronously. Returns undefined if the block is missing. */
export type ReadBlock = (block: number) => Uint8Array | undefined

/** The number of map blocks in the cache. They take 4 MiB, and map 512 MiB of pages. */
const MAP_BLOCKS_MAX = 1_024

/** Reads pages from blocks, as the `PageSource` of an SQLite engine. */
export class BlockPages {
  readonly #readBlock: ReadBlock
  /** A cache of verified map blocks. A block never changes, so an entry is never outdated. */
  readonly #mapBlocks = new LRUCache<number, Buffer>({ max: MAP_BLOCKS_MAX })

  constructor(readBlock: ReadBlock) {
    this.#readBlock = readBlock
  }

  /**
   * Copies the stored hash of a page into `hash`, and its content into `page` if that is given. The
   * caller verifies the content against the hash. `root` comes from `PageMap.encodedRoot`. Returns
   * false if the root has no such page, and throws if a block is missing or corrupt.
   */
  read(root: Uint8Array, pgno: number, hash: Uint8Array, page: Uint8Array | undefined): boolean {
    const fanOut = root[OFFSET.fanOut]!
    let entries = toBuffer(root)
    let within = pgno - 1
    for (let span = fanOut ** root[OFFSET.depth]!; ; span /= fanOut) {
      const at = Math.floor(within / span) * ENTRY_BYTES
      const block = at < entries.length ? entries.readUIntLE(at + OFFSET.block, 6) : 0
      if (block === 0) return false
      if (span === 1) {
        entries.copy(hash, 0, at + OFFSET.hash, at + OFFSET.hash + hash.length)
        page?.set(this.#read(block))
        return true
      }
      entries = this.#mapBlock(block, entries.readUInt32LE(at + OFFSET.crc))
      within %= span
    }
  }

  #mapBlock(block: number, crc: number): Buffer {
    const cached = this.#mapBlocks.get(block)
    if (cached) return cached
    const bytes = toBuffer(this.#read(block))
    if (crc32(bytes) !== crc) throw new Error(`block ${block} does not match its checksum`)
    this.#mapBlocks.set(block, bytes)
    return bytes
  }

  #read(block: number): Uint8Array {
    const bytes = this.#readBlock(block)
    if (!bytes) throw new Error(`block ${block} is missing`)
    return bytes
  }
}
