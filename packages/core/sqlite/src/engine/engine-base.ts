// The common base of engines and reader engines.
import assert from 'node:assert'
import { ROW_BYTES_MAX } from '../connection/connection-limits.ts'
import { POLL_EVERY_STEPS } from '../connection/connection-limits.ts'
import { DefinedFunctions } from '../functions/defined-functions.ts'
import type { FunctionDefinition } from '../functions/definition-types.ts'
import { type Pointer, PAGE_BYTES, SQLITE_OK } from '../module/abi.ts'
import { endFootprint, type Footprint } from '../module/footprint.ts'
import type { StatementInputs } from '../module/instantiate.ts'
import type { RunObserver } from '../module/run-observer.ts'
import { pageStoreError } from '../page-store/page-store-error.ts'
import type { PageStore } from '../page-store/page-store-types.ts'
import { type PageStoreOwner, WasmPageStore } from '../page-store/wasm-page-store.ts'
import type { PageSource, Runtime } from '../module/runtime.ts'
import type { WebAssemblyMemory, WebAssemblyModule } from '../module/web-assembly.ts'

export interface EngineOptions {
  /**
   * The result of `loadModule`, which may be from another thread. It must be `shared` if the memory
   * is. Default: the package's module, compiled once per thread.
   */
  readonly module?: WebAssemblyModule
  /** The result of `createMemory`. Shared memory allows reader engines in other threads. */
  readonly memory?: WebAssemblyMemory
  /** Enables `createLocalReader`. */
  readonly localReaders?: boolean
  /** The clock of `datetime('now')`, in milliseconds since 1970. Default: Date.now. */
  readonly now?: () => number
  /** Fills an array with random bytes for `random()` and rowids. Default: node:crypto. */
  readonly random?: (into: Uint8Array) => void
  /**
   * While its first element is nonzero, running statements fail with SQLITE_INTERRUPT. Use a
   * SharedArrayBuffer.
   */
  readonly interrupt?: Int32Array
  /**
   * Called every thousand steps of SQLite's virtual machine. Returns true to interrupt. Must not
   * call the engine or throw.
   */
  readonly onPoll?: () => boolean
  /** The clock of the time limit, in milliseconds. Default: performance.now. */
  readonly monotonicMs?: () => number
}

export interface MemoryUsage {
  /** Size of the WebAssembly memory, which never shrinks. */
  readonly memoryBytes: number
  /** The size to which the WebAssembly memory may grow. */
  readonly limitBytes: number
  /** Memory allocated with malloc, not counting database pages. */
  readonly allocatedBytes: number
  /** Free memory in blocks of at least 1 MiB. Smaller blocks may be useless for pages. */
  readonly freeInLargeBlocksBytes: number
  /** Memory of the page versions that are in use. */
  readonly pageBytes: number
  /** Memory that is reserved for future page versions. */
  readonly freePageBytes: number
  readonly connections: number
  /**
   * The number of committed pages that are not yet in the newest root (version on disk) of their
   * store.
   */
  readonly dirtyPages: number
  /**
   * How many pages this engine has read from disk for its own stores (`misses`), and how many it
   * has evicted (`evictions`).
   */
  readonly misses: number
  readonly evictions: number
}

/** Every method throws ClosedError once the engine was disposed, or its module failed. */
export interface EngineBase extends Disposable {
  readonly sqliteVersion: string
  readonly closed: boolean
  /**
   * How often the module has trapped. The call that traps throws ClosedError `failed`. A trap in
   * SQLite closes all connections, and the stores should be verified then. A trap in the page store
   * closes the engine.
   */
  readonly traps: number
  /**
   * Steps of SQLite's virtual machine so far, in whole thousands. Unlike time, they do not depend
   * on the load of the machine.
   */
  readonly steps: number
  /**
   * The memory of all connections: their schemas, statements, page caches, sorts and wal-indexes.
   * It is cheap to read, and 0 once the engine is closed.
   */
  readonly connectionBytes: number
  /** True while a function of `defineFunctions` runs. Such a function must not use the engine. */
  readonly isInFunction: boolean
  /**
   * Registers these SQL functions on all connections that are opened later. They cannot be used in
   * a schema. If a function throws, its statement fails. In `run`, `runMany` and `stepCells`, a
   * function that is still running a second after the time limit is stopped, which closes the
   * connection.
   */
  defineFunctions(definitions: readonly FunctionDefinition[]): void
  /**
   * Sets where pages that are not in memory are read from. Without a source, a statement that needs
   * such a page fails with SQLITE_IOERR_DATA.
   */
  setPageSource(source: PageSource | undefined): void
  readonly pageSource: PageSource | undefined
  /**
   * Creates an empty store, which cannot be read until it has a page 1: restore `blankPage1()` or a
   * whole database. Throws PageStoreError EXISTS.
   */
  createStore(name: string): PageStore
  /** Page 1 of an empty database in WAL mode. */
  blankPage1(): Uint8Array
  memoryUsage(): MemoryUsage
  /** Allocations fail if the memory would grow beyond this limit. */
  setMemoryLimit(bytes: number): void
  /**
   * Sets the maximum duration of one call of SQLite, also of a compilation, in milliseconds.
   * Undefined means no limit. The error message mentions `name` as the name of the limit.
   * A call continues beyond the limit while `hasExtraTime` returns true.
   */
  setTimeLimit(timeLimitMs: number | undefined, name?: string, hasExtraTime?: () => boolean): void
  /**
   * Calls `run` with this time limit and this page source, so that no statement blocks the thread for
   * long. One pause of the thread does not count against the limit. `run` may set another limit.
   * Afterwards the earlier settings apply again.
   */
  withinBudget<T>(timeLimitMs: number, pages: PageSource | undefined, run: () => T): T
  /**
   * Maximum number of steps of SQLite's virtual machine in one call, rounded up to thousands.
   * Undefined: no limit. Most steps take a few tens of nanoseconds. It also bounds the work of
   * compilations and of single steps.
   */
  setStepLimit(stepsMax: number | undefined): void
  /**
   * Makes `run` repeatable: its statements get the same current time and random values in each call
   * with the same `inputs`. Pass `{}` the first time; the engine fills it in.
   */
  withInputs<T>(inputs: StatementInputs, run: () => T): T
  /** Records what statements read and write, until `endFootprint`. */
  beginFootprint(): void
  endFootprint(): Footprint
  /** Replaces the option `onPoll`: statements are interrupted while it returns true. */
  setOnPoll(onPoll: () => boolean): void
  /**
   * Sets the function that permits a statement to read a table which keeps deleted values, such as
   * `sqlite_stat4`. It is called when such a statement starts. Default: all statements may.
   */
  setMayReadDeleted(isAllowed: () => boolean): void
  /** Sets the observer of the runs for which `Statement.observeRun` is called. */
  observeRuns(observer: RunObserver): void
}

export abstract class WasmEngineBase implements EngineBase, PageStoreOwner {
  readonly sqliteVersion: string
  readonly #runtime: Runtime
  protected readonly stores: Set<WasmPageStore> = new Set()

  constructor(runtime: Runtime) {
    this.#runtime = runtime
    runtime.exports.ql_set_row_limit(ROW_BYTES_MAX)
    this.sqliteVersion = runtime.heap.readText(runtime.exports.sqlite3_libversion()) ?? ''
  }

  get closed(): boolean {
    return this.#runtime.closedReason !== undefined
  }

  get traps(): number {
    return this.#runtime.traps
  }

  get steps(): number {
    return this.#runtime.interrupts.totalPolls * POLL_EVERY_STEPS
  }

  get connectionBytes(): number {
    return this.closed ? 0 : this.#runtime.exports.ql_connection_memory()
  }

  get isInFunction(): boolean {
    return this.#runtime.engineFunctions?.isCalling === true
  }

  defineFunctions(definitions: readonly FunctionDefinition[]): void {
    if (definitions.length === 0) return
    assert(!this.#runtime.engineFunctions, 'functions are defined once')
    this.#runtime.engineFunctions = new DefinedFunctions(this.#runtime, definitions)
  }

  setPageSource(source: PageSource | undefined): void {
    this.#runtime.pageSource = source
  }

  get pageSource(): PageSource | undefined {
    return this.#runtime.pageSource
  }

  createStore(name: string): PageStore {
    this.#runtime.assertOpen()
    const { exports, heap } = this.#runtime
    const code = exports.ql_store_create(heap.writeText(name).address, heap.out)
    if (code !== SQLITE_OK) throw pageStoreError(code, `create the store ${name}`)
    heap.refresh()
    return this.adopt(heap.u32(heap.out), name)
  }

  blankPage1(): Uint8Array {
    this.#runtime.assertOpen()
    const { exports, heap } = this.#runtime
    const page = heap.scratch(PAGE_BYTES)
    exports.ql_blank_page1(page)
    return heap.readBytes(page, PAGE_BYTES)
  }

  memoryUsage(): MemoryUsage {
    this.#runtime.assertOpen()
    const { exports, heap } = this.#runtime
    exports.ql_memory(heap.out)
    heap.refresh()
    const field = (index: number): number => heap.f64(heap.out + 8 * index)
    return {
      memoryBytes: field(0),
      allocatedBytes: field(1),
      pageBytes: field(2) * PAGE_BYTES,
      freePageBytes: field(3) * PAGE_BYTES,
      connections: field(6),
      limitBytes: field(7),
      freeInLargeBlocksBytes: field(8),
      dirtyPages: field(9),
      misses: field(10),
      evictions: field(11),
    }
  }

  setMemoryLimit(bytes: number): void {
    this.#runtime.assertOpen()
    this.#runtime.exports.ql_set_memory_limit(bytes)
  }

  setTimeLimit(timeLimitMs: number | undefined, name?: string, hasExtraTime?: () => boolean): void {
    assert(timeLimitMs === undefined || timeLimitMs > 0, 'a time limit is positive')
    this.#runtime.assertOpen()
    this.#runtime.interrupts.timeLimitMs = timeLimitMs
    this.#runtime.interrupts.timeLimitName = name
    this.#runtime.interrupts.hasExtraTime = hasExtraTime
  }

  withinBudget<T>(budgetMs: number, pages: PageSource | undefined, run: () => T): T {
    const runtime = this.#runtime
    const { interrupts, pageSource } = runtime
    const { timeLimitMs, timeLimitName, hasExtraTime } = interrupts
    this.setTimeLimit(budgetMs)
    runtime.pageSource = pages
    interrupts.ignoresLongestPause = true
    try {
      return run()
    } finally {
      runtime.pageSource = pageSource
      interrupts.ignoresLongestPause = false
      interrupts.timeLimitMs = timeLimitMs
      interrupts.timeLimitName = timeLimitName
      interrupts.hasExtraTime = hasExtraTime
    }
  }

  setStepLimit(stepsMax: number | undefined): void {
    assert(stepsMax === undefined || stepsMax > 0, 'a step limit is positive')
    this.#runtime.assertOpen()
    const pollsMax = stepsMax === undefined ? Infinity : Math.ceil(stepsMax / POLL_EVERY_STEPS)
    this.#runtime.interrupts.pollLimit = pollsMax
  }

  withInputs<T>(inputs: StatementInputs, run: () => T): T {
    const runtime = this.#runtime
    runtime.assertOpen()
    // This call resets SQLite's random generator, which then asks for a seed when it next needs
    // one: https://sqlite.org/c3ref/randomness.html
    runtime.exports.sqlite3_randomness(0, 0)
    inputs.lastTick = undefined
    runtime.keptInputs = inputs
    try {
      return run()
    } finally {
      runtime.keptInputs = undefined
      // The generator is reset again. Otherwise the statements that follow each call with these
      // inputs would get the same random values.
      if (inputs.seed && !this.closed) runtime.exports.sqlite3_randomness(0, 0)
    }
  }

  beginFootprint(): void {
    this.#runtime.exports.ql_footprint_begin()
  }

  endFootprint(): Footprint {
    return endFootprint(this.#runtime)
  }

  setOnPoll(onPoll: () => boolean): void {
    this.#runtime.interrupts.onPoll = onPoll
  }

  setMayReadDeleted(isAllowed: () => boolean): void {
    this.#runtime.mayReadDeleted = isAllowed
  }

  observeRuns(observer: RunObserver): void {
    this.#runtime.interrupts.observer = observer
  }

  [Symbol.dispose](): void {
    for (const store of this.stores) store[Symbol.dispose]()
    this.#runtime.close()
  }

  adopt(pointer: Pointer, name: string): WasmPageStore {
    const store = new WasmPageStore(this.#runtime, pointer, name, this)
    this.stores.add(store)
    return store
  }

  onClose(store: WasmPageStore): void {
    this.stores.delete(store)
  }
}
