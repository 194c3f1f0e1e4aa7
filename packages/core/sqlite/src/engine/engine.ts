// An instance of SQLite in WebAssembly, with all databases of one thread.
import assert from 'node:assert'
import { PAGE_BYTES, ROOT_BYTES, SQLITE_OK } from '../module/abi.ts'
import { type EngineBase, type EngineOptions, WasmEngineBase } from './engine-base.ts'
import { PageStoreError } from '../errors.ts'
import { isShared, loadModule } from '../module/instantiate.ts'
import { copyIn } from '../page-store/page-store-error.ts'
import { type EngineSharing, loadPageReader } from '../module/page-reader.ts'
import { instantiateReader, type ReaderEngine } from './reader-engine.ts'
import type { ScratchFile } from '../module/scratch-handles.ts'
import type { PageStore } from '../page-store/page-store-types.ts'
import { Runtime } from '../module/runtime.ts'
import type { WebAssemblyModule } from '../module/web-assembly.ts'

/** Every method throws ClosedError once the engine was disposed, or its module failed. */
export interface Engine extends EngineBase {
  /** The hash of a page of 4096 bytes: 8 bytes, which depend on the page number. */
  hashPage(pgno: number, page: Uint8Array): Uint8Array
  /**
   * Whether the page matches this hash (8 bytes, from a pin). The hash depends on the page number.
   */
  matchesHash(pgno: number, page: Uint8Array, hash: Uint8Array): boolean
  /**
   * An argument of `createReaderEngine`, to be posted to other threads. Undefined if the memory is
   * not shared.
   */
  readonly sharing: EngineSharing | undefined
  /**
   * Registers a reader engine, and returns its number for `createReaderEngine`. Throws
   * PageStoreError STATE if there are 32 already, or if the engine cannot have readers.
   */
  attachReader(): number
  /**
   * Creates a reader engine in this thread, with the clocks, the randomness and the page source of
   * this one. Needs the option `localReaders`.
   */
  createLocalReader(reader: number, createScratchFile?: () => ScratchFile): ReaderEngine
  /**
   * Releases everything that a reader engine has pinned. Call it only after the reader engine was
   * disposed or its thread has exited, even during a read.
   */
  detachReader(reader: number): void
  /** Frees page versions that readers in other threads have released. `publish` does the same. */
  collectReaders(): void
  /**
   * Limits the memory for the pages of all stores. Pages that are not on disk yet cannot be
   * evicted, and may exceed the limit. Default: no limit.
   */
  setPageMemory(bytes: number): void
  /**
   * Evicts pages above the memory limit, and loads the pages that reader engines did not find in
   * memory. Call it after each piece of work. Returns the number of dirty pages. `onDamaged` gets
   * the last page that could not be read, in any thread.
   */
  maintainPages(onDamaged: (store: PageStore, pgno: number) => void): number
  /**
   * Evicts this many bytes of pages, whatever the memory limit is. Returns false if no page could
   * be evicted.
   */
  evictPages(bytes: number): boolean
  /** The roots that stores and their pins read from. Their pages have to stay on disk. */
  rootsInUse(): Uint8Array[]
}

/**
 * @example
 * const engine = await createEngine()
 * const store = engine.createStore('main')
 * const restore = store.restore()
 * restore.put(1, engine.blankPage1())
 * restore.finish(1)
 * const writer = store.connect({ view: 'speculative', writable: true, profile: 'writer' })
 * writer.exec('CREATE TABLE t (id INTEGER PRIMARY KEY, name TEXT)')
 * store.publish(1)
 */
export async function createEngine(options: EngineOptions = {}): Promise<Engine> {
  const shared = options.memory !== undefined && isShared(options.memory)
  return new WasmEngine(
    new Runtime({
      module: options.module ?? (await loadModule({ shared })),
      memory: options.memory,
      now: options.now,
      random: options.random,
      flag: options.interrupt,
      onPoll: options.onPoll,
      monotonicMs: options.monotonicMs ?? (() => performance.now()),
    }),
    options,
    options.localReaders ? [await loadModule(), await loadPageReader(shared)] : undefined,
  )
}

class WasmEngine extends WasmEngineBase implements Engine {
  readonly sharing: EngineSharing | undefined
  readonly #runtime: Runtime
  readonly #readers = new Set<number>()
  readonly #options: EngineOptions
  /** The compiled SQLite module and page reader module, which `createLocalReader` needs. */
  readonly #modules: readonly [WebAssemblyModule, WebAssemblyModule] | undefined
  /** Like `sharing`, but also set for unshared memory if the engine may have local readers. */
  readonly #sharing: EngineSharing | undefined

  constructor(
    runtime: Runtime,
    options: EngineOptions,
    modules: readonly [WebAssemblyModule, WebAssemblyModule] | undefined,
  ) {
    super(runtime)
    this.#runtime = runtime
    const { memory } = runtime.heap
    this.#options = options
    this.#modules = modules
    if (isShared(memory) || modules)
      this.#sharing = { memory, address: runtime.exports.ql_share() >>> 0 }
    if (isShared(memory)) this.sharing = this.#sharing
  }

  matchesHash(pgno: number, page: Uint8Array, hash: Uint8Array): boolean {
    return page.length === PAGE_BYTES && Buffer.compare(this.hashPage(pgno, page), hash) === 0
  }

  hashPage(pgno: number, page: Uint8Array): Uint8Array {
    this.#runtime.assertOpen()
    const { exports, heap } = this.#runtime
    exports.ql_page_hash(pgno, copyIn(heap, page, 'hash a page'), heap.out)
    return heap.readBytes(heap.out, 8)
  }

  attachReader(): number {
    this.#runtime.assertOpen()
    let reader = 0
    while (this.#readers.has(reader)) reader++
    if (!this.#sharing || this.#runtime.exports.ql_reader_attach(reader) !== SQLITE_OK) {
      const why = this.#sharing
        ? 'the maximum of 32 readers has been reached'
        : 'the memory is not shared'
      throw new PageStoreError('STATE', `cannot attach a reader: ${why}`)
    }
    this.#readers.add(reader)
    return reader
  }

  createLocalReader(reader: number, createScratchFile?: () => ScratchFile): ReaderEngine {
    assert(this.#modules && this.#sharing, 'the engine was created with localReaders')
    const options = { ...this.#options, sharing: this.#sharing, reader, createScratchFile }
    const engine = instantiateReader(options, ...this.#modules)
    engine.setPageSource(this.#runtime.pageSource)
    return engine
  }

  detachReader(reader: number): void {
    assert(this.#readers.delete(reader), 'a reader is attached before it is detached')
    if (!this.closed) this.#runtime.exports.ql_reader_detach(reader)
  }

  collectReaders(): void {
    this.#runtime.assertOpen()
    this.#runtime.exports.ql_readers_collect()
  }

  setPageMemory(bytes: number): void {
    this.#runtime.assertOpen()
    this.#runtime.exports.ql_set_page_memory(bytes)
  }

  maintainPages(onDamaged: (store: PageStore, pgno: number) => void): number {
    this.#runtime.assertOpen()
    const { exports, heap } = this.#runtime
    const dirtyPages = exports.ql_maintain_pages()
    if (dirtyPages >= 0) return dirtyPages
    const pointer = exports.ql_damage_take(heap.out) >>> 0
    heap.refresh()
    const pgno = heap.u32(heap.out)
    for (const store of this.stores) if (store.usePointer() === pointer) onDamaged(store, pgno)
    return this.memoryUsage().dirtyPages
  }

  evictPages(bytes: number): boolean {
    this.#runtime.assertOpen()
    return this.#runtime.exports.ql_evict_pages(bytes) !== 0
  }

  rootsInUse(): Uint8Array[] {
    const { exports, heap } = this.#runtime
    const roots: Uint8Array[] = []
    for (const store of this.stores) {
      for (let position = 0; ; position++) {
        const root = exports.ql_root_in_use(store.usePointer(), position) >>> 0
        if (root === 0) break
        roots.push(heap.readBytes(root, ROOT_BYTES))
      }
    }
    return roots
  }
}
