// The page store of the WebAssembly module (wasm/README.md).
import assert from 'node:assert'
import type { ConnectOptions } from '../connection/connection-types.ts'
import { WasmConnection } from '../connection/wasm-connection.ts'
import type { StoreAddress } from '../module/page-reader.ts'
import { type ClosedReason, ClosedError, PageStoreError } from '../errors.ts'
import {
  type Pointer,
  APPLY_SPECULATIVE,
  APPLY_UNCHECKED,
  HASH_BYTES,
  OPEN_SPECULATIVE,
  OPEN_WRITABLE,
  PAGE_BYTES,
  QL_NOT_A_DATABASE,
  ROOT_BYTES,
  QL_UNREADABLE,
  SQLITE_ABORT_ROLLBACK,
  SQLITE_IOERR,
  SQLITE_OK,
} from '../module/abi.ts'
import type { Runtime } from '../module/runtime.ts'
import { encodeNextCommit } from './encode-commit.ts'
import { copyIn, pageStoreError } from './page-store-error.ts'
import type {
  ApplyOptions,
  EncodedCommit,
  PageStore,
  RestoreWriter,
  StoreHandle,
  StoreInfo,
} from './page-store-types.ts'
import { WasmRestore } from './wasm-restore.ts'
import { type PinnedVersion, WasmPinnedVersion } from './pinned-version.ts'

/** The engine that the store belongs to. */
export interface PageStoreOwner {
  onClose(store: WasmPageStore): void
  /** Wraps a store that the module has created. */
  adopt(pointer: Pointer, name: string): WasmPageStore
}

const VERIFIED_PAGES_PER_CALL = 4096

export class WasmPageStore implements StoreHandle {
  readonly name: string
  readonly runtime: Runtime

  readonly #owner: PageStoreOwner
  readonly #connections = new Set<WasmConnection>()
  readonly #pins = new Set<WasmPinnedVersion>()
  #pointer: Pointer
  #closed: ClosedReason | undefined

  constructor(runtime: Runtime, pointer: Pointer, name: string, owner: PageStoreOwner) {
    this.runtime = runtime
    this.name = name
    this.#pointer = pointer
    this.#owner = owner
  }

  get handle(): StoreHandle {
    return this
  }

  get closed(): boolean {
    return this.#closed !== undefined || this.runtime.closedReason !== undefined
  }

  get committedVersion(): number {
    return this.runtime.heap.f64(this.#readInfo())
  }

  get speculativeVersion(): number {
    return this.runtime.heap.f64(this.#readInfo() + 8)
  }

  get speculativeCount(): number {
    return this.runtime.heap.u32(this.#readInfo() + 40)
  }

  get pageCount(): number {
    return this.runtime.heap.u32(this.#readInfo() + 32)
  }

  get checksum(): string {
    return this.runtime.heap.hex64(this.#readInfo() + 16)
  }

  get address(): StoreAddress {
    const pointer = this.usePointer()
    return { name: this.name, pointer, id: this.runtime.exports.ql_store_id(pointer) >>> 0 }
  }

  info(): StoreInfo {
    const at = this.#readInfo()
    const { heap } = this.runtime
    const oldest = heap.f64(at + 56)
    const oldestRemote = heap.f64(at + 80)
    return {
      committedVersion: heap.f64(at),
      speculativeVersion: heap.f64(at + 8),
      checksum: heap.hex64(at + 16),
      speculativeChecksum: heap.hex64(at + 24),
      pageCount: heap.u32(at + 32),
      speculativePageCount: heap.u32(at + 36),
      speculativeCount: heap.u32(at + 40),
      untakenCount: heap.u32(at + 44),
      connections: heap.u32(at + 48),
      pinnedVersions: heap.u32(at + 52),
      oldestPinnedVersion: oldest < 0 ? undefined : oldest,
      oldestRemoteVersion: oldestRemote < 0 ? undefined : oldestRemote,
      remotePins: heap.u32(at + 88),
      dirtyPages: heap.u32(at + 92),
      heldPages: heap.u32(at + 64),
      writing: heap.u32(at + 68) !== 0,
      maxPages: heap.u32(at + 72),
      maxTransactionBytes: heap.u32(at + 76) * PAGE_BYTES,
    }
  }

  setMaxPages(pages: number): void {
    assert(Number.isSafeInteger(pages) && pages > 0, 'the page limit must be positive')
    this.runtime.exports.ql_store_set_limits(this.usePointer(), pages, 0)
  }

  setMaxTransactionBytes(bytes: number): void {
    assert(bytes >= PAGE_BYTES, 'a transaction may write at least one page')
    this.runtime.exports.ql_store_set_limits(this.usePointer(), 0, Math.floor(bytes / PAGE_BYTES))
  }

  connect(options: ConnectOptions): WasmConnection {
    const store = this.usePointer()
    const speculative = options.view === 'speculative'
    const { exports, heap } = this.runtime
    const flags = (speculative ? OPEN_SPECULATIVE : 0) | (options.writable ? OPEN_WRITABLE : 0)
    const code = exports.ql_open(store, flags, heap.out)
    if (code === QL_NOT_A_DATABASE) {
      throw new PageStoreError('STATE', `cannot connect to ${this.name}: it has no page 1 yet`)
    }
    // SQLite reads page 1 while it opens a connection, before extended result codes are enabled. So
    // a page that cannot be read shows as a plain SQLITE_IOERR.
    if (code === SQLITE_IOERR) throw pageStoreError(QL_UNREADABLE, `connect to ${this.name}`)
    // Another thread may have disposed the store since this one has opened it.
    if (code === (SQLITE_ABORT_ROLLBACK & 0xff))
      throw new PageStoreError('STATE', `cannot connect to ${this.name}: it has been dropped`)
    if (code !== SQLITE_OK) throw pageStoreError(code, `connect to ${this.name}`)
    heap.refresh()
    const pointer = heap.u32(heap.out)
    const registered = this.runtime.engineFunctions?.register(pointer) ?? SQLITE_OK
    if (registered !== SQLITE_OK) {
      exports.ql_close(pointer)
      throw pageStoreError(registered, `connect to ${this.name}`)
    }
    const connection = new WasmConnection(this.runtime, pointer, this.name, options, (closed) =>
      this.#connections.delete(closed),
    )
    this.#connections.add(connection)
    return connection
  }

  takeCommit(bytesMax = 0): EncodedCommit | undefined {
    return encodeNextCommit(this, bytesMax)
  }

  publish(count: number): void {
    const published = this.runtime.exports.ql_publish(this.usePointer(), count)
    assert(published === count, 'all published versions exist')
  }

  abort(): void {
    this.runtime.exports.ql_abort(this.usePointer())
    for (const connection of this.#connections)
      if (connection.sawAbortedVersion) connection.close('aborted')
  }

  apply(bytes: Uint8Array, options: ApplyOptions = {}): void {
    this.#applyWith('ql_apply', bytes, options)
  }

  stageFragment(fragment: Uint8Array): void {
    const store = this.usePointer()
    const { exports, heap } = this.runtime
    const operation = `stage a fragment of a commit to ${this.name}`
    const code = exports.ql_stage_part(store, copyIn(heap, fragment, operation), fragment.length)
    heap.trimScratch()
    if (code !== SQLITE_OK) throw pageStoreError(code, operation)
  }

  applyStaged(header: Uint8Array, options: ApplyOptions = {}): void {
    this.#applyWith('ql_stage_apply', header, options)
  }

  dropStaged(): void {
    this.runtime.exports.ql_stage_drop(this.usePointer())
  }

  #applyWith(apply: 'ql_apply' | 'ql_stage_apply', bytes: Uint8Array, options: ApplyOptions): void {
    const store = this.usePointer()
    const { exports, heap } = this.runtime
    const flags =
      (options.speculative ? APPLY_SPECULATIVE : 0) | (options.unchecked ? APPLY_UNCHECKED : 0)
    const operation = `apply a commit to ${this.name}`
    const code = exports[apply](
      store,
      copyIn(heap, withoutImportFlag(bytes), operation),
      bytes.length,
      flags,
    )
    heap.trimScratch()
    if (code !== SQLITE_OK) throw pageStoreError(code, operation)
  }

  restore(): RestoreWriter {
    this.usePointer()
    return new WasmRestore(this)
  }

  openRoot(root: Uint8Array, pageCount: number, checksum: string): void {
    assert(root.length === ROOT_BYTES, 'a root has 32 bytes')
    const store = this.usePointer()
    const { exports, heap } = this.runtime
    const at = copyIn(heap, root, `open ${this.name}`, HASH_BYTES)
    heap.view.setBigUint64(at + ROOT_BYTES, BigInt(`0x${checksum}`), true)
    const code = exports.ql_root_open(store, at, pageCount, at + ROOT_BYTES)
    if (code !== SQLITE_OK) throw pageStoreError(code, `open ${this.name}`)
  }

  addRoot(version: number, root: Uint8Array): void {
    assert(root.length === ROOT_BYTES, 'a root has 32 bytes')
    const store = this.usePointer()
    const { exports, heap } = this.runtime
    const operation = `add a root to ${this.name}`
    const code = exports.ql_root_add(store, version, copyIn(heap, root, operation))
    if (code !== SQLITE_OK) throw pageStoreError(code, operation)
  }

  loadPages(fromPgno: number, pagesMax: number): number | undefined {
    return this.runtime.exports.ql_load_pages(this.usePointer(), fromPgno, pagesMax) || undefined
  }

  unloadPages(fromPgno: number, pagesMax: number): number | undefined {
    return this.runtime.exports.ql_unload_pages(this.usePointer(), fromPgno, pagesMax) || undefined
  }

  adopt(source: PageStore): void {
    assert(
      source instanceof WasmPageStore && source.runtime === this.runtime,
      'both stores must belong to the same engine',
    )
    const code = this.runtime.exports.ql_store_adopt(this.usePointer(), source.usePointer())
    if (code !== SQLITE_OK) throw pageStoreError(code, `adopt ${source.name} in ${this.name}`)
    // Writers are closed because the adopted database may have another text encoding. Readers keep
    // their snapshots, and later detect the new schema by its schema cookie.
    for (const connection of this.#connections) {
      if (connection.view === 'speculative') connection.close('imported')
    }
  }

  clone(name: string): PageStore {
    const { exports, heap } = this.runtime
    const source = this.usePointer()
    const code = exports.ql_store_clone(source, heap.writeText(name).address, heap.out)
    if (code === QL_NOT_A_DATABASE) {
      throw new PageStoreError('STATE', `cannot clone ${this.name}: it has no page 1 yet`)
    }
    if (code !== SQLITE_OK) throw pageStoreError(code, `clone ${this.name} as ${name}`)
    heap.refresh()
    return this.#owner.adopt(heap.u32(heap.out), name)
  }

  pin(): PinnedVersion {
    const pointer = this.runtime.exports.ql_pin_take(this.usePointer(), 0) >>> 0
    if (pointer === 0)
      throw new PageStoreError('NO_MEMORY', `cannot pin a version of ${this.name}: out of memory`)
    const pin = new WasmPinnedVersion(this.runtime, pointer, (released) =>
      this.#pins.delete(released),
    )
    this.#pins.add(pin)
    return pin
  }

  evictRemoteReaders(throughVersion: number): void {
    this.runtime.exports.ql_evict_readers(this.usePointer(), throughVersion)
  }

  verify(): number[] {
    using pin = this.pin()
    const corrupt: number[] = []
    let hash = 0n
    for (let next: number | undefined = 1; next !== undefined;) {
      const verified = pin.verify(next, VERIFIED_PAGES_PER_CALL)
      corrupt.push(...verified.corrupt)
      hash ^= verified.hash
      next = verified.next
    }
    if (corrupt.length === 0 && pin.rootVersion === 0 && hash !== BigInt(`0x${pin.checksum}`)) {
      throw new PageStoreError('DIVERGED', `the pages of ${this.name} do not match its checksum`)
    }
    return corrupt
  }

  [Symbol.dispose](): void {
    if (this.#closed !== undefined) return
    for (const connection of this.#connections) connection.close('disposed')
    for (const pin of this.#pins) pin.close('disposed')
    this.#closed = 'disposed'
    if (this.runtime.closedReason === undefined) this.runtime.exports.ql_store_drop(this.#pointer)
    this.#pointer = 0
    this.#owner.onClose(this)
  }

  usePointer(): Pointer {
    if (this.#closed !== undefined) throw new ClosedError(`store ${this.name}`, this.#closed)
    this.runtime.assertOpen()
    return this.#pointer
  }

  #readInfo(): Pointer {
    const { exports, heap } = this.runtime
    exports.ql_store_info(this.usePointer(), heap.out)
    heap.refresh()
    return heap.out
  }
}

/** Releases 0.1 and 0.2 set bit 0 of the flags in the commit of an import. It has no effect on the pages. */
function withoutImportFlag(commit: Uint8Array): Uint8Array {
  const flags = commit[1] ?? 0
  return flags & 1 ? commit.with(1, flags & ~1) : commit
}
