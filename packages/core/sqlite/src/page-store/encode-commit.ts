// Encodes commits for other stores. A large commit is encoded in fragments, so that it is never in
// memory as a whole.
import assert from 'node:assert'
import { PageStoreError } from '../errors.ts'
import {
  ENTRY_AT,
  ENTRY_HEADER_BYTES,
  QL_NO_VERSION,
  QL_PAGE_DAMAGED,
  SQLITE_OK,
} from '../module/abi.ts'
import { copyOut } from '../module/heap.ts'
import { pageStoreError } from './page-store-error.ts'
import type { CommitFragments, EncodedCommit, StoreHandle } from './page-store-types.ts'

const NO_BYTES = new Uint8Array(0)

/** Implements `PageStore.takeCommit`. A `bytesMax` of 0 means no limit. */
export function encodeNextCommit(store: StoreHandle, bytesMax: number): EncodedCommit | undefined {
  const { exports, heap } = store.runtime
  const { out } = heap
  const operation = `encode a commit of ${store.name}`
  const code = exports.ql_encode(store.usePointer(), 0, 0, bytesMax, out)
  if (code === QL_NO_VERSION) return undefined
  heap.refresh()
  if (code === QL_PAGE_DAMAGED) throw corruptPage(operation, heap.u32(out + 20))
  if (code !== SQLITE_OK) throw pageStoreError(code, operation)
  const entry = heap.u32(out)
  const bytes = copyOut(heap, entry, entry + heap.u32(out + 4))
  const version = heap.f64(out + 8)
  const nextPage = heap.u32(out + 24)
  const pageCount = heap.u32(entry + 4)
  if (nextPage === 0) return new WasmEncodedCommit(version, pageCount, bytes)
  const header = bytes.slice(0, ENTRY_HEADER_BYTES)
  const fragments = new WasmCommitFragments(store, {
    version,
    bytesMax,
    header,
    first: bytes.slice(ENTRY_HEADER_BYTES),
    nextPage,
    pagesWritten: heap.u32(out + 28),
  })
  return new WasmEncodedCommit(version, pageCount, header, fragments)
}

class WasmEncodedCommit implements EncodedCommit {
  readonly version: number
  readonly pageCount: number
  readonly bytes: Uint8Array
  readonly fragments: CommitFragments | undefined
  readonly #header: Uint8Array

  /** `entry` is the encoded commit, or only its header if there are fragments. */
  constructor(version: number, pageCount: number, entry: Uint8Array, fragments?: CommitFragments) {
    this.version = version
    this.pageCount = pageCount
    this.bytes = fragments ? NO_BYTES : entry
    this.fragments = fragments
    this.#header = entry
  }

  // The checksums are converted to text on demand. Doing so for every commit would take a few
  // percent of the time of a small write.
  get checksumBefore(): string {
    return this.#checksumAt(ENTRY_AT.checksumBefore)
  }

  get checksumAfter(): string {
    return this.#checksumAt(ENTRY_AT.checksumAfter)
  }

  #checksumAt(offset: number): string {
    const { buffer, byteOffset } = this.#header
    const checksum = new DataView(buffer, byteOffset + offset).getBigUint64(0, true)
    return checksum.toString(16).padStart(16, '0')
  }
}

class WasmCommitFragments implements CommitFragments {
  readonly pagesWritten: number
  readonly #store: StoreHandle
  readonly #version: number
  readonly #bytesMax: number
  readonly #header: Uint8Array
  #first: Uint8Array | undefined
  #nextPage: number

  /**
   * The record count and the length in `start.header` cover only the first fragment. They are
   * increased as the other fragments are encoded.
   */
  constructor(
    store: StoreHandle,
    start: {
      readonly version: number
      readonly bytesMax: number
      readonly header: Uint8Array
      readonly first: Uint8Array
      readonly nextPage: number
      readonly pagesWritten: number
    },
  ) {
    this.#store = store
    this.#version = start.version
    this.#bytesMax = start.bytesMax
    this.#header = start.header
    this.#first = start.first
    this.#nextPage = start.nextPage
    this.pagesWritten = start.pagesWritten
  }

  next(): Uint8Array | undefined {
    const first = this.#first
    this.#first = undefined
    if (first && first.length > 0) return first
    // A fragment is empty if its pages were written without a change.
    while (this.#nextPage > 0) {
      const fragment = this.#encode()
      if (fragment.length > 0) return fragment
    }
    return undefined
  }

  get header(): Uint8Array {
    assert(!this.#first && this.#nextPage === 0, 'the header is complete after the last fragment')
    return this.#header
  }

  #encode(): Uint8Array {
    const { name, runtime } = this.#store
    const { exports, heap } = runtime
    const code = exports.ql_encode_part(
      this.#store.usePointer(),
      this.#version,
      this.#nextPage,
      0,
      this.#bytesMax,
      heap.out,
    )
    const operation = `encode a fragment of a commit of ${name}`
    heap.refresh()
    if (code === QL_NO_VERSION) {
      throw new PageStoreError('STATE', `cannot ${operation}: it was published or aborted`)
    }
    if (code === QL_PAGE_DAMAGED) throw corruptPage(operation, heap.u32(heap.out + 20))
    if (code !== SQLITE_OK) throw pageStoreError(code, operation)
    const address = heap.u32(heap.out)
    const fragment = copyOut(heap, address, address + heap.u32(heap.out + 4))
    this.#count(heap.u32(heap.out + 16), fragment.length)
    this.#nextPage = heap.u32(heap.out + 24)
    return fragment
  }

  #count(records: number, bytes: number): void {
    const view = new DataView(this.#header.buffer, this.#header.byteOffset)
    view.setUint32(ENTRY_AT.recordCount, view.getUint32(ENTRY_AT.recordCount, true) + records, true)
    view.setUint32(ENTRY_AT.length, view.getUint32(ENTRY_AT.length, true) + bytes, true)
  }
}

function corruptPage(operation: string, pgno: number): PageStoreError {
  const why = `page ${pgno} does not match its stored hash`
  return new PageStoreError('PAGE_DAMAGED', `cannot ${operation}: ${why}`)
}
