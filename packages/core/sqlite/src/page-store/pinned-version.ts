// A pinned version of a store, for checkpoints, snapshots and exports: access to pages without SQL.
import {
  type Pointer,
  PAGE_BYTES,
  QL_DOOMED,
  QL_HOLE,
  QL_PAGE_DAMAGED,
  ROOT_BYTES,
  SQLITE_OK,
} from '../module/abi.ts'
import { type ClosedReason, ClosedError } from '../errors.ts'
import { pageStoreError } from './page-store-error.ts'
import type { Runtime } from '../module/runtime.ts'

export interface ChangedPage {
  readonly pgno: number
  /** The hash of the page, 8 bytes; undefined if the page was deleted. */
  readonly hash: Uint8Array | undefined
  /**
   * The content of the page as a view of the module's memory, valid until the next call of the
   * engine. Undefined if the page was deleted.
   */
  readonly data: Uint8Array | undefined
}

export interface ChangedPages {
  /** The pages, in ascending order of their numbers. */
  readonly pages: readonly ChangedPage[]
  /**
   * The `fromPgno` of the next call, which is needed even if `pages` is empty. Undefined at the
   * end.
   */
  readonly next: number | undefined
}

export interface VerifiedPages {
  /** Pages that do not match their stored hashes. */
  readonly corrupt: readonly number[]
  /**
   * The XOR of the computed hashes. Without a root, the XOR over all pages is the database's
   * checksum.
   */
  readonly hash: bigint
  readonly next: number | undefined
}

/** Every method throws ClosedError once the pin is released or its store is disposed. */
export interface PinnedVersion extends Disposable {
  readonly version: number
  readonly pageCount: number
  /** The checksum of the database, as 16 hexadecimal digits. */
  readonly checksum: string
  /**
   * The newest root that is not newer than the pin; `rootVersion` is its version. If there is no
   * such root, these are zero bytes and 0.
   */
  readonly root: Uint8Array
  readonly rootVersion: number
  /**
   * Lists at most `maxPages` pages that changed after `sinceVersion`, from `fromPgno` on.
   * `sinceVersion` must be `rootVersion` or later, or 0 to list all pages in memory. A call takes
   * limited time, even in a large database.
   */
  changedPages(sinceVersion: number, fromPgno: number, maxPages: number): ChangedPages
  /**
   * A view of the page, valid until the next call of the engine. Undefined if the page does not
   * exist. Throws PageStoreError UNREADABLE.
   */
  page(pgno: number): Uint8Array | undefined
  /** Verifies the hashes of those of the next `maxPages` pages that are in memory. */
  verify(fromPgno: number, maxPages: number): VerifiedPages
  release(): void
}

/**
 * One call of `changedPages` examines at most this many page numbers, which takes a few hundred
 * microseconds.
 */
const SCAN_PAGES_MAX = 65_536
const CHANGE_RECORD_BYTES = 16
const KIND_PAGE = 1

export class WasmPinnedVersion implements PinnedVersion {
  readonly version: number
  readonly pageCount: number
  readonly checksum: string
  readonly root: Uint8Array
  readonly rootVersion: number

  readonly #runtime: Runtime
  readonly #onRelease: (pin: WasmPinnedVersion) => void
  #pointer: Pointer
  #closed: ClosedReason | undefined

  constructor(runtime: Runtime, pointer: Pointer, onRelease: (pin: WasmPinnedVersion) => void) {
    const { exports, heap } = runtime
    const { out } = heap
    exports.ql_pin_info(pointer, out)
    heap.refresh()
    this.version = heap.f64(out)
    this.checksum = heap.hex64(out + 8)
    this.pageCount = heap.u32(out + 16)
    this.rootVersion = heap.f64(out + 24)
    this.root = heap.readBytes(out + 32, ROOT_BYTES)
    this.#runtime = runtime
    this.#pointer = pointer
    this.#onRelease = onRelease
  }

  changedPages(sinceVersion: number, fromPgno: number, maxPages: number): ChangedPages {
    const pin = this.#use()
    const { exports, heap } = this.#runtime
    const since = sinceVersion === 0 ? -1 : sinceVersion
    const records = heap.allocate(8 + CHANGE_RECORD_BYTES * maxPages)
    try {
      const code = exports.ql_pin_changes(pin, since, fromPgno, SCAN_PAGES_MAX, maxPages, records)
      if (code !== SQLITE_OK) throw this.#error(code, 'list the changed pages')
      heap.refresh()
      const next = heap.u32(records)
      const count = heap.u32(records + 4)
      const pages = Array.from({ length: count }, (_, index) =>
        this.#changedPage(records + 8 + CHANGE_RECORD_BYTES * index),
      )
      return { pages, next: next === 0 ? undefined : next }
    } finally {
      heap.free(records)
    }
  }

  page(pgno: number): Uint8Array | undefined {
    const pin = this.#use()
    const { exports, heap } = this.#runtime
    const code = exports.ql_pin_page(pin, pgno, heap.out)
    if (code === QL_HOLE) return undefined
    if (code !== SQLITE_OK) throw this.#error(code, `read page ${pgno}`)
    heap.refresh()
    const address = heap.u32(heap.out)
    return heap.u8.subarray(address, address + PAGE_BYTES)
  }

  verify(fromPgno: number, maxPages: number): VerifiedPages {
    const pin = this.#use()
    const { exports, heap } = this.#runtime
    const { out } = heap
    const code = exports.ql_pin_verify(pin, fromPgno, maxPages, out)
    heap.refresh()
    const hash = heap.view.getBigUint64(out + 8, true)
    if (code === QL_PAGE_DAMAGED) {
      const corrupt = heap.u32(out + 4)
      return { corrupt: [corrupt], hash, next: corrupt < this.pageCount ? corrupt + 1 : undefined }
    }
    if (code !== SQLITE_OK) throw this.#error(code, 'verify the pages')
    const next = heap.u32(out)
    return { corrupt: [], hash, next: next === 0 ? undefined : next }
  }

  release(): void {
    this.close('disposed')
  }

  [Symbol.dispose](): void {
    this.close('disposed')
  }

  close(reason: ClosedReason): void {
    if (this.#closed !== undefined) return
    this.#closed = reason
    if (this.#runtime.closedReason === undefined)
      this.#runtime.exports.ql_pin_release(this.#pointer)
    this.#pointer = 0
    this.#onRelease(this)
  }

  #use(): Pointer {
    if (this.#closed !== undefined) throw new ClosedError('pinned version', this.#closed)
    this.#runtime.assertOpen()
    return this.#pointer
  }

  #changedPage(record: Pointer): ChangedPage {
    const { heap } = this.#runtime
    const pgno = heap.u32(record)
    if (heap.u32(record + 4) !== KIND_PAGE) {
      return { pgno, hash: undefined, data: undefined }
    }
    return { pgno, hash: heap.readBytes(record + 8, 8), data: this.page(pgno) }
  }

  #error(code: number, operation: string): Error {
    if (code === QL_DOOMED) return new ClosedError('pinned version', 'aborted')
    return pageStoreError(code, operation)
  }
}
