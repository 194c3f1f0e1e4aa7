// Lets a reader engine read pages that JavaScript keeps, instead of the memory of another engine.
import {
  MARK_AT,
  PAGE_BYTES,
  type Pointer,
  READER_EVICTED,
  READER_GONE,
  READER_MARK_BYTES,
  READER_MISS,
  ROOT_BYTES,
} from './abi.ts'
import type { ReaderPages } from './page-reader.ts'
import type { WebAssemblyMemory } from './web-assembly.ts'

/**
 * What SQLite does about a missing page.
 * - `abort-transaction`: it gets an I/O error. A writable connection rolls back, and discards its
 *   schema and the state of its virtual tables.
 * - `fail-statement`: it gets SQLITE_ERROR_SNAPSHOT, and the transaction stays open. The caller must
 *   ignore the outcome of the statement, and must undo a write, which may be half done.
 */
export type MissingPage = 'abort-transaction' | 'fail-statement'

/** One version of a database. It must not change while a transaction is open. */
export interface ProvidedStore {
  /** Must increase whenever the content changes. */
  readonly version: number
  readonly pageCount: number
  read(pgno: number): Uint8Array | MissingPage
}

/** Finds a store by the `id` of its `StoreAddress`. */
export type FindStore = (id: number) => ProvidedStore | undefined

export class ProvidedPages implements ReaderPages {
  requestsPages = false
  readonly #find: FindStore

  constructor(find: FindStore) {
    this.#find = find
  }

  /** A store has only one version, so nothing is pinned. */
  unpin(): void {}

  importsFor(memory: WebAssemblyMemory): Record<string, (...values: never[]) => unknown> {
    let view = new Uint8Array(memory.buffer)
    // When the memory grows, the old view is detached and empty.
    const heap = (): Uint8Array => (view.length > 0 ? view : (view = new Uint8Array(memory.buffer)))
    return {
      remote_pin: (_store: Pointer, id: number, to: Pointer): number => {
        const store = this.#find(id)
        if (!store) return READER_GONE
        const mark = new DataView(memory.buffer, to >>> 0, READER_MARK_BYTES)
        mark.setBigUint64(MARK_AT.version, BigInt(store.version), true)
        mark.setBigUint64(MARK_AT.changeId, BigInt(store.version), true)
        mark.setBigUint64(MARK_AT.checksum, 0n, true)
        mark.setUint32(MARK_AT.pageCount, store.pageCount, true)
        return 0
      },
      remote_read: (
        _store: Pointer,
        id: number,
        _pin: number,
        pgno: number,
        within: number,
        to: Pointer,
        bytes: number,
        root: Pointer,
      ): number => {
        const page = this.#find(id)?.read(pgno)
        if (page === undefined) return READER_GONE
        if (page === 'fail-statement') return READER_EVICTED
        if (page === 'abort-transaction') {
          // The engine has no page source, so reading from this root is an I/O error.
          heap().fill(1, root >>> 0, (root >>> 0) + ROOT_BYTES)
          return READER_MISS
        }
        heap().set(bytes === PAGE_BYTES ? page : page.subarray(within, within + bytes), to >>> 0)
        return 0
      },
      remote_unpin: () => undefined,
      remote_want: () => undefined,
    }
  }
}
