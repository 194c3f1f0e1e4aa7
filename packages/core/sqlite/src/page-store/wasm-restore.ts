// Fills an empty store with pages, without SQL.
import assert from 'node:assert'
import { PageStoreError } from '../errors.ts'
import { type Pointer, HASH_BYTES, PAGE_BYTES, QL_PAGE_DAMAGED, SQLITE_OK } from '../module/abi.ts'
import type { Runtime } from '../module/runtime.ts'
import { copyIn, pageStoreError } from './page-store-error.ts'
import type { RestoreWriter, StoreHandle } from './page-store-types.ts'

export class WasmRestore implements RestoreWriter {
  readonly #store: StoreHandle

  constructor(store: StoreHandle) {
    this.#store = store
  }

  put(pgno: number, page: Uint8Array, hash?: Uint8Array): void {
    const store = this.#store.usePointer()
    const { exports } = this.#store.runtime
    const at = writePage(this.#store.runtime, page, hash)
    const hashAt = hash === undefined ? 0 : at + PAGE_BYTES
    const code = exports.ql_restore_put(store, pgno, at, hashAt)
    if (code === QL_PAGE_DAMAGED) {
      throw new PageStoreError('PAGE_DAMAGED', `page ${pgno} does not match its stored hash`)
    }
    if (code !== SQLITE_OK) throw pageStoreError(code, `restore page ${pgno}`)
  }

  finish(pageCount: number, expectedChecksum?: string): void {
    const { exports } = this.#store.runtime
    const code = exports.ql_restore_finish(this.#store.usePointer(), pageCount)
    if (code !== SQLITE_OK) throw pageStoreError(code, 'finish the restore')
    const { checksum } = this.#store
    if (expectedChecksum !== undefined && checksum !== expectedChecksum) {
      this.#store[Symbol.dispose]()
      throw new PageStoreError(
        'DIVERGED',
        `the restored database has checksum ${checksum} instead of ${expectedChecksum}`,
      )
    }
  }
}

/** Writes the page to the scratch buffer, followed by the hash. */
function writePage(runtime: Runtime, page: Uint8Array, hash?: Uint8Array): Pointer {
  assert(page.length === PAGE_BYTES, 'a page has 4096 bytes')
  if (hash === undefined) return copyIn(runtime.heap, page, 'copy a page')
  assert(hash.length === HASH_BYTES, 'a hash has 8 bytes')
  const { heap } = runtime
  const at = copyIn(heap, page, 'copy a page', HASH_BYTES)
  heap.u8.set(hash, at + PAGE_BYTES)
  return at
}
