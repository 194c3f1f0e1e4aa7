// Compiles quorumlite.wasm, and instantiates it with memory, clock, randomness and a function that
// polls for interrupts.
import assert from 'node:assert'
import { randomFillSync } from 'node:crypto'
import { readTemporary } from '@quorumlite/runtime'
import { type Exports, type Pointer, ABI_VERSION, SQLITE_OK } from './abi.ts'
import { createUuid7Clock } from './uuid7-clock.ts'
import { type WebAssemblyMemory, type WebAssemblyModule, webAssembly } from './web-assembly.ts'

/** An object that implements some of the functions that the module imports. */
interface Imports {
  importsFor(memory: WebAssemblyMemory): Record<string, (...values: never[]) => unknown>
}

/**
 * The current time and the random seed that statements have asked the host for. Each is set when it
 * is first used. See `EngineBase.withInputs`.
 */
export interface StatementInputs {
  /** Replaces the clock of the engine. */
  clock?: () => number
  nowMs?: number | undefined
  seed?: Uint8Array | undefined
  /** The time in the first result of `uuid7()`, in ticks. Each later result is one tick later. */
  firstTick?: bigint | undefined
  /** Set when a statement asks for the time zone, which another machine may not share. */
  usesTimeZone?: boolean
  /** The tick of the latest result of `uuid7()` in the running call of `withInputs`. */
  lastTick?: bigint | undefined
}

export interface InstantiateOptions {
  /**
   * Returns the inputs of a running `withInputs` call. If there are any, they replace `now` and
   * `random`.
   */
  readonly keptInputs: () => StatementInputs | undefined
  readonly module: WebAssemblyModule
  readonly memory?: WebAssemblyMemory | undefined
  readonly now?: (() => number) | undefined
  readonly random?: ((into: Uint8Array) => void) | undefined
  readonly poll: () => number
  /** Called from SQLite's loops. It may throw, which ends the run: see wasm/src/sql/watchdog.h. */
  readonly watchdog: () => void
  readonly mayGrow?: ((bytes: number) => boolean) | undefined
  /** See wasm/src/sql/deleted-values.h. It must not throw. Default: always true. */
  readonly mayReadDeleted?: () => boolean
  readonly callFunction: HostFunctionCall
  /** Returns the key for a new row: see wasm/src/sql/generated-keys.h. It must not throw. */
  readonly newKey: (connection: Pointer, table: Pointer, flags: number, key: bigint) => bigint
  /** Returns 0 to refuse the commit: see wasm/src/sql/row-journal.h. It must not throw. */
  readonly rowChanged: (
    connection: Pointer,
    root: number,
    rowid: bigint,
    record: Pointer,
    bytes: number,
  ) => number
  /** Reads a page that is not in memory: see wasm/src/base/wasm-imports.h. It must not throw. */
  readonly readPage: (root: Pointer, pgno: number, hash: Pointer, page: Pointer) => number
  /** Set in a reader engine, which reads the pages of another instance. */
  readonly remote?: Imports | undefined
  readonly scratch: Imports
  /**
   * Called for every exception that leaves the module. Returns the error to throw. The exception
   * has left `connection` in an undefined state, or the whole instance if `connection` is 0.
   */
  readonly onUnwound: (cause: unknown, connection: Pointer) => Error
}

/** SQLite calls the function that `ql_create_function` registered under `id`. It must not throw. */
export type HostFunctionCall = (
  id: number,
  context: Pointer,
  count: number,
  values: Pointer,
) => void

export interface Instance {
  readonly exports: Exports
  readonly memory: WebAssemblyMemory
  /**
   * Cleans up after a call of the module that was ended in a way that the wrapper of its export
   * cannot catch, such as a timeout of V8. Returns the result of `onUnwound`.
   */
  readonly unwind: (cause: unknown) => Error
}

export interface ModuleOptions {
  /**
   * Whether the module will use shared memory. One compiled module cannot use both kinds. Default:
   * false.
   */
  readonly shared?: boolean
}

let compiled: Promise<WebAssemblyModule> | undefined
let compiledShared: Promise<WebAssemblyModule> | undefined

/** Compiles the package's module once per thread. The result can be posted to other threads. */
export function loadModule(options: ModuleOptions = {}): Promise<WebAssemblyModule> {
  return options.shared ? (compiledShared ??= compile(true)) : (compiled ??= compile(false))
}

async function compile(shared: boolean): Promise<WebAssemblyModule> {
  using bytes = readTemporary(new URL('../../wasm/quorumlite.wasm', import.meta.url))
  return await webAssembly.compile(setSharing(bytes, shared))
}

/**
 * The bytes in a module that declare the import of `env.memory` (kind 2). The flags of the memory's
 * limits follow them.
 */
const MEMORY_IMPORT = Buffer.from('\x03env\x06memory\x02', 'latin1')
const LIMITS_WITH_MAXIMUM = 1
const LIMITS_SHARED_WITH_MAXIMUM = 3

/**
 * Patches a module in place so that it imports shared or unshared memory. The two variants differ
 * only in one byte.
 */
export function setSharing(bytes: Uint8Array, shared: boolean): Uint8Array {
  const at = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).indexOf(MEMORY_IMPORT)
  const flags = at + MEMORY_IMPORT.length
  assert(at > 0 && bytes[flags]! & LIMITS_WITH_MAXIMUM, 'the module imports its memory')
  bytes[flags] = shared ? LIMITS_SHARED_WITH_MAXIMUM : LIMITS_WITH_MAXIMUM
  return bytes
}

export function instantiate(options: InstantiateOptions): Instance {
  const memory = options.memory ?? createMemory()
  const { now = Date.now, random = fillRandomly } = options
  const instance = new webAssembly.Instance(options.module, {
    env: {
      memory,
      now: (): number => {
        const kept = options.keptInputs()
        return kept ? (kept.nowMs ??= (kept.clock ?? now)()) : now()
      },
      next_tick: createUuid7Clock(now, options.keptInputs),
      utc_offset: (atMs: number): number => {
        const kept = options.keptInputs()
        if (kept) kept.usesTimeZone = true
        return -60 * new Date(atMs).getTimezoneOffset()
      },
      poll: options.poll,
      watchdog: options.watchdog,
      may_grow: (pages: number): number =>
        Number(options.mayGrow?.(pages * WASM_PAGE_BYTES) ?? true),
      may_read_deleted: (): number => Number(options.mayReadDeleted?.() ?? true),
      call_function: options.callFunction,
      new_key: options.newKey,
      row_changed: options.rowChanged,
      read_page: options.readPage,
      random: (address: number, bytes: number): void => {
        const kept = options.keptInputs()
        // The seed is generated in a separate array, because some sources of randomness reject
        // views of shared memory.
        const seed = kept?.seed ?? new Uint8Array(bytes)
        if (!kept?.seed) random(seed)
        if (kept) kept.seed = seed
        // A client could send a short seed, to learn the key that other databases have used.
        new Uint8Array(memory.buffer, address >>> 0, bytes).fill(0).set(seed.subarray(0, bytes))
      },
      ...(options.remote?.importsFor(memory) ?? NO_REMOTE_PAGES),
      ...options.scratch.importsFor(memory),
    },
  })
  const initialize = instance.exports['_initialize'] as (() => void) | undefined
  initialize?.()
  const stack = instance.exports['__stack_pointer'] as { value: number }
  const emptyStack = stack.value
  const unwound = instance.exports['ql_unwound'] as () => Pointer
  const unwind = (cause: unknown): Error => {
    const connection = unwound() >>> 0
    if (connection !== 0) stack.value = emptyStack
    return options.onUnwound(cause, connection)
  }
  const exports = guardExports(instance.exports, unwind)
  assert(exports.ql_abi() === ABI_VERSION, 'module and package have the same ABI version')
  assert(exports.sqlite3_initialize() === SQLITE_OK, 'SQLite failed to initialize')
  return { exports, memory, unwind }
}

/** Only reader engines have remote stores. */
const NO_REMOTE_PAGES: Readonly<Record<string, () => never>> = {
  remote_pin: unreachable,
  remote_unpin: unreachable,
  remote_read: unreachable,
  remote_want: unreachable,
}

function unreachable(): never {
  assert.fail('only reader engines read remote pages')
}

export interface MemoryOptions {
  /** Initial size. 0 selects the minimum that the module needs. Default: 16 MiB. */
  readonly initialBytes?: number
  /** Allows other threads to read the pages: see `Engine.sharing`. Default: false. */
  readonly shared?: boolean
}

/**
 * Creates a memory with the limits that the module requires. Throws RangeError if the system has no
 * address space.
 */
export function createMemory(options: MemoryOptions = {}): WebAssemblyMemory {
  const { initialBytes = INITIAL_BYTES, shared = false } = options
  const initial = Math.max(MEMORY_PAGES_MIN, Math.ceil(initialBytes / WASM_PAGE_BYTES))
  return new webAssembly.Memory({ initial, maximum: MEMORY_PAGES_MAX, shared })
}

export function isShared(memory: WebAssemblyMemory): boolean {
  return memory.buffer instanceof SharedArrayBuffer
}

const WASM_PAGE_BYTES = 64 * 1024
const INITIAL_BYTES = 16 << 20
/**
 * The WebAssembly pages that the module needs for its static data and stack, as linked by
 * wasm/build.sh.
 */
const MEMORY_PAGES_MIN = 27
const MEMORY_PAGES_MAX = 65_536

function fillRandomly(into: Uint8Array): void {
  randomFillSync(into)
}

type AnyFunction = (...values: unknown[]) => unknown

/** Wraps the exported functions to report traps. */
function guardExports(
  raw: Readonly<Record<string, unknown>>,
  onTrap: (cause: unknown) => Error,
): Exports {
  const guarded: Record<string, AnyFunction> = {}
  for (const [name, value] of Object.entries(raw)) {
    if (typeof value !== 'function' || value.length > FIXED_PARAMETERS) continue
    guarded[name] = guard(value as AnyFunction, onTrap)
  }
  return guarded as unknown as Exports
}

/**
 * The wrapper of an export lists this many parameters one by one, which is several times faster than
 * a rest parameter. Exports with more are left out, because the wrapper would drop their last
 * arguments. The only one is `sqlite3_create_function_v2`, which nothing calls.
 */
const FIXED_PARAMETERS = 6

function guard(call: AnyFunction, onTrap: (cause: unknown) => Error): AnyFunction {
  return (a, b, c, d, e, f) => {
    try {
      return call(a, b, c, d, e, f)
    } catch (cause) {
      throw onTrap(cause)
    }
  }
}
