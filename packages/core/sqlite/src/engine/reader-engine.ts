// Runs SQLite on the committed pages of an engine in another thread, without sending messages to
// that thread.
import {
  QL_NOT_A_DATABASE,
  SQLITE_ABORT_ROLLBACK,
  SQLITE_OK,
  SQLITE_PROTOCOL,
} from '../module/abi.ts'
import type { Connection, ConnectOptions } from '../connection/connection-types.ts'
import { type EngineBase, type EngineOptions, WasmEngineBase } from './engine-base.ts'
import { ClosedError, PageStoreError } from '../errors.ts'
import { loadModule } from '../module/instantiate.ts'
import { pageStoreError } from '../page-store/page-store-error.ts'
import {
  type EngineSharing,
  type StoreAddress,
  loadPageReader,
  type ReaderPages,
  RemotePages,
} from '../module/page-reader.ts'
import { type FindStore, ProvidedPages } from '../module/provided-pages.ts'
import type { ScratchFile } from '../module/scratch-handles.ts'
import type { SharedVersion } from '../page-store/share-version.ts'
import { Overlay, type OverlayOptions } from '../page-store/overlay.ts'
import type { WebAssemblyModule } from '../module/web-assembly.ts'
import type { AttachableStore } from '../page-store/page-store-types.ts'
import type { WasmPageStore } from '../page-store/wasm-page-store.ts'
import { type PageSource, Runtime } from '../module/runtime.ts'

export interface ReaderEngineOptions extends Omit<EngineOptions, 'memory' | 'localReaders'> {
  /** `Engine.sharing` of the engine that has the stores. */
  readonly sharing: EngineSharing
  /** The reader number from `attachReader` of that engine. Only one reader engine may use it. */
  readonly reader: number
  /**
   * Called before the memory grows by `bytes`. If it returns false, the allocation fails. It must
   * not throw or use the engine.
   */
  readonly mayGrow?: (bytes: number) => boolean
  /** Creates the scratch files that `ReaderStore.beginOverlay` needs. */
  readonly createScratchFile?: (() => ScratchFile) | undefined
}

/**
 * A store of another engine. Each read transaction sees the version that is committed when it
 * begins.
 */
export interface ReaderStore extends AttachableStore, Disposable {
  /** The version of the store that the last read saw. */
  readonly committedVersion: number
  /**
   * Reads fail with SQLITE_ERROR_SNAPSHOT if the store's engine has evicted the snapshot, and with
   * SQLITE_ABORT_ROLLBACK if the store was disposed. The changes of a `writable` connection stay in
   * its page cache, where no other connection sees them. It can only roll them back.
   */
  connect(options: Omit<ConnectOptions, 'view'>): Connection
  /**
   * Pins the version of the last read, whose transaction must still be open, so that it outlives
   * that transaction.
   */
  keepVersion(): Disposable
  /**
   * Begins to write on top of the committed version. An engine has one overlay at a time.
   */
  beginOverlay(options: OverlayOptions): Overlay
}

/** Every method throws ClosedError once the engine was disposed, or its module failed. */
export interface ReaderEngine extends EngineBase {
  /** Throws ClosedError if the store was disposed, PageStoreError STATE if it is empty. */
  open(store: StoreAddress): ReaderStore
  /** Releases a version that was shared with this engine, unless `useVersion` has consumed it. */
  releaseVersion(store: StoreAddress, shared: SharedVersion): void
}

/**
 * Creates an engine that reads the stores of another engine. It has its own memory, so its failures
 * do not affect the stores. After disposing it, call `detachReader` of the other engine.
 *
 * @example
 * // Where the stores are:
 * const engine = await createEngine({ memory: createMemory({ shared: true }) })
 * const reader = engine.attachReader()
 * worker.postMessage({ sharing: engine.sharing, reader, store: store.address })
 * // In the worker:
 * using readerEngine = await createReaderEngine({ sharing, reader })
 * const connection = readerEngine.open(store).connect({ profile: 'reader' })
 * connection.cached('SELECT count(*) FROM t').get()
 */
export async function createReaderEngine(options: ReaderEngineOptions): Promise<ReaderEngine> {
  const module = options.module ?? (await loadModule())
  return instantiateReader(options, module, await loadPageReader(true))
}

/** Creates a reader engine whose pages are provided by the caller, as from a cache. */
export async function createProvidedEngine(
  find: FindStore,
  options: Required<Pick<EngineOptions, 'now' | 'random' | 'monotonicMs'>>,
): Promise<ReaderEngine> {
  const remote = new ProvidedPages(find)
  return new WasmReaderEngine(
    new Runtime({ ...options, module: await loadModule(), remote }),
    remote,
  )
}

/** `createReaderEngine` with modules that are compiled already. */
export function instantiateReader(
  options: ReaderEngineOptions,
  module: WebAssemblyModule,
  pageReader: WebAssemblyModule,
): ReaderEngine {
  const remote = new RemotePages(options.sharing, options.reader, pageReader)
  const runtime = new Runtime({
    module,
    remote,
    createScratchFile: options.createScratchFile,
    now: options.now,
    random: options.random,
    flag: options.interrupt,
    mayGrow: options.mayGrow,
    onPoll: options.onPoll,
    monotonicMs: options.monotonicMs ?? (() => performance.now()),
  })
  return new WasmReaderEngine(runtime, remote)
}

class WasmReaderEngine extends WasmEngineBase implements ReaderEngine {
  readonly #runtime: Runtime
  readonly #remote: ReaderPages
  #opened = 0

  constructor(runtime: Runtime, remote: ReaderPages) {
    super(runtime)
    this.#runtime = runtime
    this.#remote = remote
  }

  override withinBudget<T>(budgetMs: number, pages: PageSource | undefined, run: () => T): T {
    this.#remote.requestsPages = true
    try {
      return super.withinBudget(budgetMs, pages, run)
    } finally {
      this.#remote.requestsPages = false
    }
  }

  releaseVersion({ pointer }: StoreAddress, { pin, isUsed }: SharedVersion): void {
    if (!isUsed) this.#remote.unpin(pointer, pin)
  }

  open({ name, pointer, id }: StoreAddress): ReaderStore {
    this.#runtime.assertOpen()
    const { exports, heap } = this.#runtime
    const own = heap.writeText(String(++this.#opened))
    const code = exports.ql_remote_open(own.address, pointer, id, heap.out)
    if (code !== SQLITE_OK) throw openError(code, name)
    heap.refresh()
    return new RemoteStore(this.adopt(heap.u32(heap.out), name))
  }
}

class RemoteStore implements ReaderStore {
  readonly #store: WasmPageStore

  constructor(store: WasmPageStore) {
    this.#store = store
  }

  get handle(): WasmPageStore {
    return this.#store
  }

  get committedVersion(): number {
    return this.#store.committedVersion
  }

  connect(options: Omit<ConnectOptions, 'view'>): Connection {
    return this.#store.connect({ ...options, view: 'committed' })
  }

  keepVersion(): Disposable {
    return this.#store.pin()
  }

  beginOverlay(options: OverlayOptions): Overlay {
    return new Overlay(this.#store, options)
  }

  [Symbol.dispose](): void {
    this.#store[Symbol.dispose]()
  }
}

function openError(code: number, name: string): Error {
  switch (code) {
    case SQLITE_ABORT_ROLLBACK:
      return new ClosedError(`store ${name}`, 'disposed')
    case QL_NOT_A_DATABASE:
      return new PageStoreError('STATE', `cannot open ${name}: it has no page 1 yet`)
    case SQLITE_PROTOCOL:
      return new PageStoreError(
        'STATE',
        `cannot open ${name}: too many versions are pinned by readers`,
      )
    default:
      return pageStoreError(code, `open ${name}`)
  }
}
