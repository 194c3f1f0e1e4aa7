// Writes pages into a store without SQL: an import replaces the content as one commit, a restore
// fills an empty store.
import assert from 'node:assert'
import { type ClosedReason, ClosedError, PageStoreError } from '../errors.ts'
import { type Pointer, HASH_BYTES, PAGE_BYTES, QL_PAGE_DAMAGED, SQLITE_OK } from '../module/abi.ts'
import type { Runtime } from '../module/runtime.ts'
import { copyIn, pageStoreError } from './page-store-error.ts'
import type { ImportWriter, RestoreWriter, StoreHandle } from './page-store.ts'

export class WasmImport implements ImportWriter {
  readonly #store: StoreHandle
  readonly #onEnd: (finished: boolean) => void
  #closed: ClosedReason | undefined

  constructor(store: StoreHandle, onEnd: (finished: boolean) => void) {
    this.#store = store
    this.#onEnd = onEnd
    const code = store.runtime.exports.ql_import_begin(store.usePointer())
    if (code !== SQLITE_OK) throw pageStoreError(code, 'begin an import')
  }

  put(pgno: number, page: Uint8Array): void {
    const store = this.#use()
    const address = writePage(this.#store.runtime, page)
    const code = this.#store.runtime.exports.ql_import_put(store, pgno, address)
    if (code !== SQLITE_OK) throw pageStoreError(code, `import page ${pgno}`)
  }

  finish(pageCount: number): void {
    const code = this.#store.runtime.exports.ql_import_finish(this.#use(), pageCount)
    if (code !== SQLITE_OK) throw pageStoreError(code, 'finish the import')
    this.#closed = 'disposed'
    this.#onEnd(true)
  }

  cancel(): void {
    if (this.#closed !== undefined) return
    this.#store.runtime.exports.ql_import_cancel(this.#use())
    this.#closed = 'disposed'
    this.#onEnd(false)
  }

  /** Called when the store has cancelled the import, or is closed. */
  invalidate(reason: ClosedReason): void {
    this.#closed ??= reason
  }

  #use(): Pointer {
    if (this.#closed !== undefined) throw new ClosedError('import', this.#closed)
    return this.#store.usePointer()
  }
}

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
