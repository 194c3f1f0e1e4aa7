// An overlay lets a write thread write on top of a store of another engine without changing that
// store: the written pages go to a scratch file. See "Write threads" in wasm/include/quorumlite.h.
import type { Connection, ConnectionProfile } from '../connection/connection-types.ts'
import type { ScratchFile } from '../module/scratch-handles.ts'
import { ScratchError, type SizeLimit, SqliteError } from '../errors.ts'
import {
  ENTRY_HEADER_BYTES,
  PAGE_BYTES,
  RECORD_HEADER_BYTES,
  SIZE_LIMITS,
  SQLITE_DONE,
  SQLITE_OK,
} from '../module/abi.ts'
import type { Runtime } from '../module/runtime.ts'
import type { WasmPageStore } from './wasm-page-store.ts'

export interface OverlayOptions {
  /** The number of pages to which the database may grow. */
  readonly pagesMax: number
  /**
   * Whether SQLite keeps a rollback journal. Without one, nothing can be rolled back, and the
   * overlay has to be discarded after any error.
   */
  readonly hasJournal: boolean
  /** The size of SQLite's page cache, if not the default. It does not apply to a `file`. */
  readonly cacheBytes?: number | undefined
  /** The profile of the connection. Default: `writer`, or `reader` if `file` is set. */
  readonly profile?: ConnectionProfile
  /**
   * If set, the overlay's content is this database file, instead of the result of a transaction.
   */
  readonly file?: OverlayFile | undefined
}

export interface OverlayFile {
  /** The database file. It must be in rollback-journal mode, and have the page size of a store. */
  readonly content: ScratchFile
  readonly pageCount: number
  /**
   * What the file is used for.
   * - `query`: the connection reads the file, and the store may change meanwhile.
   * - `encode`: all pages of the file count as written, so `encodeNext` returns them.
   */
  readonly use: 'query' | 'encode'
}

export interface OverlayChanges {
  /** The number of pages that were written. */
  readonly pages: number
  /** The size of the database in pages, including the changes. */
  readonly pageCount: number
  /**
   * True if all pages were written, so that they can also be encoded as changes of an empty
   * database.
   */
  readonly replaces: boolean
}

const U32_MAX = 2 ** 32 - 1

/**
 * One transaction on the version that was committed when it began. Its pages are in a scratch file.
 */
export class Overlay implements Disposable {
  /**
   * The connection that writes to the overlay. When it exceeds any size limit, it throws a
   * SqliteError with `sizeLimit`.
   */
  readonly connection: Connection
  readonly #runtime: Runtime
  readonly #abandon: () => void

  /** Throws SqliteError, PageStoreError, ScratchError. */
  constructor(store: WasmPageStore, options: OverlayOptions) {
    const { pagesMax, hasJournal, file, profile = file ? 'reader' : 'writer' } = options
    const cacheKib = file ? 0 : Math.floor((options.cacheBytes ?? 0) / 1024)
    const connection = store.connect({ view: 'committed', profile })
    this.connection = connection
    this.#runtime = store.runtime
    this.#abandon = () => connection.abandon()
    store.runtime.interrupts.begin()
    store.runtime.scratch.next = file?.content
    try {
      const { exports } = store.runtime
      let code = exports.ql_overlay_attach(
        connection.usePointer(),
        Math.min(pagesMax, U32_MAX),
        Number(hasJournal),
        cacheKib,
      )
      if (code === SQLITE_OK && file)
        code = exports.ql_overlay_use_file(file.pageCount, Number(file.use === 'encode'))
      if (code !== SQLITE_OK) throw this.#error(code, 'start the write')
    } catch (error) {
      this[Symbol.dispose]()
      throw error
    }
  }

  get changes(): OverlayChanges {
    return { pages: this.#info(0), pageCount: this.#info(1), replaces: this.#info(2) !== 0 }
  }

  /** How much of a table the running statement has scanned. It may be read during a poll. */
  get scanPercent(): number {
    return this.#runtime.exports.ql_overlay_scan_percent()
  }

  /** Is `database` if the transaction has ended because it exceeded `pagesMax`. */
  get exceeded(): SizeLimit | undefined {
    return SIZE_LIMITS[this.#info(3)]
  }

  /** The error of a scratch file that has ended the transaction. */
  get scratchFailure(): unknown {
    return this.#runtime.scratch.failure
  }

  /**
   * Returns the next written pages as an encoded commit, or undefined after the last ones. Call it
   * after the transaction has committed. Each encoded commit is based on the previous one, and has
   * the final page count. Throws the same errors as the constructor.
   *
   * @param onBlank whether the first commit is based on an empty database: see
   * `OverlayChanges.replaces`
   */
  encodeNext(bytesMax: number, onBlank: boolean): Uint8Array | undefined {
    const { exports, heap } = this.#runtime
    const pagesMax = Math.floor(
      (bytesMax - ENTRY_HEADER_BYTES) / (RECORD_HEADER_BYTES + PAGE_BYTES),
    )
    const entry = heap.scratch(bytesMax)
    const code = exports.ql_overlay_encode(Number(onBlank), pagesMax, entry)
    if (code === SQLITE_DONE) return undefined
    if (code !== SQLITE_OK) throw this.#error(code, 'encode the written pages')
    heap.refresh()
    return heap.readBytes(entry, heap.u32(entry + 12))
  }

  /**
   * Discards the overlay. An open transaction is abandoned and not rolled back, because a rollback
   * would read the whole journal.
   */
  [Symbol.dispose](): void {
    const runtime = this.#runtime
    if (!this.connection.closed && this.connection.autocommit) this.connection[Symbol.dispose]()
    else this.#abandon()
    if (runtime.closedReason === undefined) runtime.exports.ql_overlay_discard()
    runtime.scratch.reset()
  }

  #info(field: number): number {
    const { exports, heap } = this.#runtime
    exports.ql_overlay_info(heap.out)
    heap.refresh()
    return heap.u32(heap.out + 4 * field)
  }

  #error(code: number, operation: string): Error {
    const cause = this.scratchFailure
    if (cause !== undefined) return new ScratchError(cause)
    return new SqliteError(`cannot ${operation}`, { code })
  }
}
