// The parts of the file format LTX, version 3, that encoder and decoder share:
// https://github.com/superfly/ltx. Pages are stored as LZ4 frames, which all releases of Litestream
// 0.5 read.

import { PAGE_BYTES } from '@quorumlite/wire'
import type { IHasher } from 'hash-wasm'
import { loadHashes } from './libraries.ts'

export interface LtxHeader {
  readonly minTxid: number
  readonly maxTxid: number
  /** The size of the database after this file. */
  readonly pageCount: number
  readonly timeMs: number
  /**
   * The id of the database is stored in the header's field for a node id, which Litestream does not
   * use.
   */
  readonly databaseId: number
}

export const HEADER_BYTES = 100
export const PAGE_HEADER_BYTES = 6
/** An entry of the page index consists of three varints: page number, offset and length. */
export const INDEX_ENTRY_BYTES_MAX: number = 5 + 8 + 2
/** SQLite never uses the page at 1 GiB, and an LTX file must not have it. */
export const LOCK_PAGE: number = 2 ** 30 / PAGE_BYTES + 1
/**
 * The header of each LZ4 frame: the magic number, and the flags for independent blocks of up to 64
 * KiB and for a checksum of the content. The length of the block follows it.
 */
export const FRAME_START: Buffer = Buffer.from('04224d186440a7', 'hex')
/** An LZ4 frame ends with an end mark and the checksum of its content. */
export const FRAME_END_BYTES = 8
/** This bit in the length of an LZ4 block means that the block is not compressed. */
export const STORED_FLAG: number = 2 ** 31
/**
 * This header flag says that the file has no checksums of the database. Computing those of LTX
 * would need all pages of the database.
 */
const NO_CHECKSUM_FLAG = 2

export function encodeHeader(header: LtxHeader): Buffer {
  const bytes = Buffer.alloc(HEADER_BYTES)
  bytes.write('LTX1')
  bytes.writeUInt32BE(NO_CHECKSUM_FLAG, 4)
  bytes.writeUInt32BE(PAGE_BYTES, 8)
  bytes.writeUInt32BE(header.pageCount, 12)
  bytes.writeBigUInt64BE(BigInt(header.minTxid), 16)
  bytes.writeBigUInt64BE(BigInt(header.maxTxid), 24)
  bytes.writeBigUInt64BE(BigInt(header.timeMs), 32)
  bytes.writeBigUInt64BE(BigInt(header.databaseId), 72)
  return bytes
}

export function decodeHeader(bytes: Buffer): LtxHeader {
  const u64 = (offset: number): number => Number(bytes.readBigUInt64BE(offset))
  const pageCount = bytes.readUInt32BE(12)
  return { pageCount, minTxid: u64(16), maxTxid: u64(24), timeMs: u64(32), databaseId: u64(72) }
}

let hashers: Promise<[IHasher, IHasher]> | undefined
/** The file whose running checksum is currently loaded in the shared CRC instance. */
let current: LtxChecksums | undefined

/**
 * The checksums of one file. All files share two instances of WebAssembly, since each takes 128 KiB
 * and a compilation.
 */
export class LtxChecksums {
  readonly #crc: IHasher
  readonly #xxh32: IHasher
  #saved: Uint8Array | undefined

  static async create(): Promise<LtxChecksums> {
    const { createCRC64, createXXHash32 } = await loadHashes()
    hashers ??= Promise.all([createCRC64('d800000000000000'), createXXHash32()])
    return new LtxChecksums(...(await hashers))
  }

  private constructor(crc: IHasher, xxh32: IHasher) {
    this.#crc = crc
    this.#xxh32 = xxh32
  }

  /** Adds bytes to the checksum of the file. */
  add(bytes: Uint8Array): void {
    this.#resume().update(bytes)
  }

  /**
   * Returns the checksum of the file: CRC-64/ISO with the top bit set, big-endian. No bytes can be
   * added afterwards.
   */
  ofFile(): Buffer {
    const sum = Buffer.from(this.#resume().digest('binary'))
    current = undefined
    sum[0]! |= 0x80
    return sum
  }

  /** The checksum at the end of an LZ4 frame. */
  ofFrame(page: Uint8Array): number {
    return Number.parseInt(this.#xxh32.init().update(page).digest('hex'), 16)
  }

  #resume(): IHasher {
    if (current === this) return this.#crc
    if (current) current.#saved = this.#crc.save()
    // oxlint-disable-next-line typescript/no-this-alias
    current = this
    return this.#saved ? this.#crc.load(this.#saved) : this.#crc.init()
  }
}
