// The common base of engines and reader engines.
import assert from 'node:assert'
import { ROW_BYTES_MAX } from '../connection/connection-limits.ts'
import { POLL_EVERY_STEPS } from '../connection/connection-limits.ts'
import { DefinedFunctions } from '../functions/defined-functions.ts'
import type { FunctionDefinition } from '../functions/function-definition.ts'
import { type Pointer, PAGE_BYTES } from '../module/abi.ts'
import type { StatementInputs } from '../module/instantiate.ts'
import type { TimedStatement } from '../module/interrupts.ts'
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
  /** While its first element is nonzero, running statements fail with SQLITE_INTERRUPT. Use a SharedArrayBuffer. */
  readonly interrupt?: Int32Array
  /** Called every thousand steps of SQLite's virtual machine. Returns true to interrupt. Must not call the engine or throw. */
  readonly onPoll?: () => boolean
  /** The clock of the time limit, in milliseconds. Default: performance.now. */
  readonly monotonicMs?: () => number
}

export interface MemoryUsage {
  /** Size of the WebAssembly memory, which never shrinks. */
  readonly memoryBytes: number
  /** Maximum of `memoryBytes`. */
  readonly limitBytes: number
  /** Allocated with malloc, without pages. */
  readonly allocatedBytes: number
  /** Free memory in blocks of at least 1 MiB. Smaller blocks may be useless for pages. */
  readonly freeInLargeBlocksBytes: number
  /** Page versions that are in use. */
  readonly pageBytes: number
  /** Reserved for future page versions. */
  readonly freePageBytes: number
  readonly connections: number
  /** Committed pages that the newest root of their store lacks. */
  readonly dirtyPages: number
  /** Pages that this engine has read from disk for its own stores, and pages that it has evicted. */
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
  /** Steps of SQLite's virtual machine so far, in whole thousands. Unlike time, they do not depend on the load of the machine. */
  readonly steps: number
  /** True within a function of `defineFunctions`, which cannot use the engine. */
  readonly isInFunction: boolean
  /**
   * Gives all later connections these functions, which a schema cannot use. An exception fails the
   * statement. In `run`, `runMany` and `stepCells`, a function that is still running a second
   * after the time limit is stopped, which closes the connection.
   */
  defineFunctions(definitions: readonly FunctionDefinition[]): void
  /** Without one, a statement that needs a page which is not in memory fails with SQLITE_IOERR_DATA. */
  setPageSource(source: PageSource | undefined): void
  memoryUsage(): MemoryUsage
  /** Allocations fail if the memory would grow beyond this limit. */
  setMemoryLimit(bytes: number): void
  /** Maximum duration of one call of SQLite, also of a compilation, in milliseconds. Undefined: no limit. Errors state `name`. */
  setTimeLimit(timeLimitMs: number | undefined, name?: string): void
  /**
   * Maximum number of steps of SQLite's virtual machine in one call, rounded up to thousands.
   * Undefined: no limit. Most steps take a few tens of nanoseconds. It also bounds the work of
   * compilations and of single steps.
   */
  setStepLimit(stepsMax: number | undefined): void
  /** Statements of `run` get the same time and random values in each call with this object. Begin with `{}`. */
  withInputs<T>(inputs: StatementInputs, run: () => T): T
  /** Replaces the option `onPoll`: statements are interrupted while it returns true. */
  setOnPoll(onPoll: () => boolean): void
  /**
   * Calls `listener` after `run`, `runMany` or the last step of a statement, also after an error.
   * It uses the clock of the time limit, so it needs one, and most statements of less than a
   * thousand steps are not reported. It must not use the engine.
   */
  timeStatements(listener: (statement: TimedStatement) => void): void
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

  setTimeLimit(timeLimitMs: number | undefined, name?: string): void {
    assert(timeLimitMs === undefined || timeLimitMs > 0, 'a time limit is positive')
    this.#runtime.assertOpen()
    this.#runtime.interrupts.timeLimitMs = timeLimitMs
    this.#runtime.interrupts.timeLimitName = name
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
    // SQLite asks for a seed again when it next needs one: https://sqlite.org/c3ref/randomness.html
    runtime.exports.sqlite3_randomness(0, 0)
    runtime.keptInputs = inputs
    try {
      return run()
    } finally {
      runtime.keptInputs = undefined
      // Otherwise the statements after each of these calls would get the same values.
      if (inputs.seed && !this.closed) runtime.exports.sqlite3_randomness(0, 0)
    }
  }

  setOnPoll(onPoll: () => boolean): void {
    this.#runtime.interrupts.onPoll = onPoll
  }

  timeStatements(listener: (statement: TimedStatement) => void): void {
    this.#runtime.interrupts.onTimed = listener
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
