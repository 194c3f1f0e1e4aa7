// Reads pages of an engine in another thread. page-reader.wasm finds a page in the writer's shared
// memory, and this class copies it to the reader's memory. See wasm/src/sharing/sharing.h.
import assert from 'node:assert'
import { readFile } from 'node:fs/promises'
import {
  type PageReaderExports,
  type Pointer,
  READERS_MAX,
  READER_HOLE,
  READER_MARK_BYTES,
  READER_MISS,
  READER_RECORD_BYTES,
  ROOT_BYTES,
} from './abi.ts'
import { setSharing } from './instantiate.ts'
import { type WebAssemblyMemory, type WebAssemblyModule, webAssembly } from './web-assembly.ts'

/** Gives other threads access to the committed pages of an engine. It can be posted. */
export interface EngineSharing {
  readonly memory: WebAssemblyMemory
  /** The address in `memory` of the records in which reader engines note what they have pinned. */
  readonly address: number
}

/** Identifies a store for other threads. It can be posted. An `id` is never reused. */
export interface StoreAddress {
  readonly name: string
  readonly pointer: number
  readonly id: number
}

/**
 * The compiled page reader modules: at index 0 for unshared memory, at index 1 for shared memory.
 */
const compiled: Promise<WebAssemblyModule>[] = []

export function loadPageReader(shared: boolean): Promise<WebAssemblyModule> {
  const url = new URL('../../wasm/page-reader.wasm', import.meta.url)
  return (compiled[Number(shared)] ??= readFile(url).then((bytes) =>
    webAssembly.compile(setSharing(bytes, shared)),
  ))
}

/**
 * Only the writer can add a page to shared memory. Requesting one page per this many misses reloads
 * frequently used pages at little cost to the writer.
 */
const MISSES_PER_REQUEST = 7

/** Where a reader engine finds its pages. */
export type ReaderPages = Pick<RemotePages, 'requestsPages' | 'unpin' | 'importsFor'>

export class RemotePages {
  /** Whether the writer is asked to load some of the missing pages. A scan would replace useful ones. */
  requestsPages = false
  readonly #exports: PageReaderExports
  readonly #sharing: EngineSharing
  readonly #reader: number
  #misses = 0

  /** `module` is the result of `loadPageReader`. */
  constructor(sharing: EngineSharing, reader: number, module: WebAssemblyModule) {
    assert(reader >= 0 && reader < READERS_MAX, 'the reader number must come from attachReader')
    const { exports } = new webAssembly.Instance(module, { env: { memory: sharing.memory } })
    this.#exports = exports as unknown as PageReaderExports
    this.#sharing = sharing
    this.#reader = reader
  }

  unpin(store: Pointer, pin: number): void {
    this.#exports.ql_reader_unpin(store, pin)
  }

  /**
   * Imports of the reader's module: see "Readers in other threads" in wasm/include/quorumlite.h.
   */
  importsFor(memory: WebAssemblyMemory): Record<string, (...values: never[]) => unknown> {
    const { address: sharing } = this.#sharing
    const reader = this.#reader
    const exports = this.#exports
    const views = new MemoryPair(this.#sharing.memory, memory)
    const mark = sharing + READER_RECORD_BYTES * (1 + reader) + READER_MARK_BYTES
    return {
      remote_pin: (store: Pointer, id: number, to: Pointer): number => {
        const pin = exports.ql_reader_pin(sharing, reader, store, id)
        if (pin >= 0) views.copy(mark, to >>> 0, READER_MARK_BYTES)
        return pin
      },
      remote_unpin: (store: Pointer, pin: number): void => exports.ql_reader_unpin(store, pin),
      remote_read: (
        store: Pointer,
        id: number,
        pin: number,
        pgno: number,
        within: number,
        to: Pointer,
        bytes: number,
        root: Pointer,
      ): number => {
        const page = exports.ql_reader_find(sharing, reader, store, id, pin, pgno)
        // The result is an address, 0 for a hole, or an error code. Error codes are small negative
        // numbers: they look like the highest addresses, where nothing is allocated.
        const isAddress = page > 0 || page < -ROOT_BYTES
        const isMiss = isAddress && (page & 1) === 1
        if (isMiss) views.copy((page >>> 0) - 1, root >>> 0, ROOT_BYTES)
        else if (isAddress) views.copy((page >>> 0) + within, to >>> 0, bytes)
        exports.ql_reader_leave(sharing, reader)
        if (isMiss && this.requestsPages && ++this.#misses % MISSES_PER_REQUEST === 0)
          exports.ql_reader_want(sharing, reader, store, pgno)
        if (isAddress) return isMiss ? READER_MISS : 0
        return page === 0 ? READER_HOLE : page
      },
      remote_want: (store: Pointer, pgno: number): void =>
        exports.ql_reader_want(sharing, reader, store, pgno),
    }
  }
}

/** Below this size, creating the view for `set` costs more than a loop. */
const SET_BYTES_MIN = 512

/** Copies from the writer's memory to the reader's. */
class MemoryPair {
  readonly #from: WebAssemblyMemory
  readonly #to: WebAssemblyMemory
  #fromBytes: Uint8Array
  #fromWords: Int32Array
  #toBytes: Uint8Array
  #toWords: Int32Array

  constructor(from: WebAssemblyMemory, to: WebAssemblyMemory) {
    this.#from = from
    this.#to = to
    this.#fromBytes = new Uint8Array(from.buffer)
    this.#fromWords = new Int32Array(from.buffer)
    this.#toBytes = new Uint8Array(to.buffer)
    this.#toWords = new Int32Array(to.buffer)
  }

  copy(from: Pointer, to: Pointer, bytes: number): void {
    if (from + bytes > this.#fromBytes.length) this.#extendSource(from + bytes)
    // The reader's memory has grown, so the old views are detached and empty.
    if (this.#toBytes.length === 0) {
      this.#toBytes = new Uint8Array(this.#to.buffer)
      this.#toWords = new Int32Array(this.#to.buffer)
    }
    // `set` copies from shared memory in words only if both addresses are aligned alike, as those of
    // whole pages are. Otherwise it copies byte by byte, and the loop below is faster.
    const hasSameAlignment = ((from ^ to) & 7) === 0 && bytes >= SET_BYTES_MIN
    if (hasSameAlignment || (from | to | bytes) & 3) {
      this.#toBytes.set(this.#fromBytes.subarray(from, from + bytes), to)
      return
    }
    const target = this.#toWords
    const source = this.#fromWords
    const begin = from >>> 2
    const end = begin + (bytes >>> 2)
    for (let at = begin, into = to >>> 2; at < end; at++, into++) {
      target[into] = source[at] as number
    }
  }

  /**
   * Renews the views of the writer's memory after it has grown. This thread may not know the new
   * size yet, and a view that is too short would silently shorten the copy. `grow(0)` updates the
   * size. The buffer of unshared memory, which `grow(0)` would detach, is always current.
   */
  #extendSource(end: Pointer): void {
    if (end > this.#from.buffer.byteLength) this.#from.grow(0)
    const { buffer } = this.#from
    assert(end <= buffer.byteLength, "the bytes to copy are within the writer's memory")
    this.#fromBytes = new Uint8Array(buffer)
    this.#fromWords = new Int32Array(buffer)
  }
}
