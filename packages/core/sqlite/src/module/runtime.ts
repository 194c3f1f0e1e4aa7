// A module instance with its memory and interrupts. All stores, connections and statements of an
// engine use it.
import {
  type Exports,
  type Pointer,
  HASH_BYTES,
  PAGE_BYTES,
  READER_HOLE,
  ROOT_BYTES,
  SQLITE_MISUSE,
} from './abi.ts'
import type { ChangeListener } from './change-listener.ts'
import { ClosedError, type ClosedReason, SqliteError } from '../errors.ts'
import { Heap } from './heap.ts'
import { type InstantiateOptions, instantiate, type StatementInputs } from './instantiate.ts'
import { type InterruptSources, Interrupts } from './interrupts.ts'
import { type KeySource, toNewKey } from './key-source.ts'
import type { ReaderPages } from './page-reader.ts'
import { type ScratchFile, ScratchHandles } from './scratch-handles.ts'

export type RuntimeOptions = Omit<
  InstantiateOptions,
  | 'keptInputs'
  | 'mayReadDeleted'
  | 'newKey'
  | 'rowChanged'
  | 'poll'
  | 'watchdog'
  | 'callFunction'
  | 'readPage'
  | 'onUnwound'
  | 'scratch'
> &
  InterruptSources & {
    readonly remote?: ReaderPages
    readonly createScratchFile?: (() => ScratchFile) | undefined
  }

/**
 * A function in JavaScript that SQLite calls. `values` is the address of `count` pointers to
 * SQLite's values. The function must not throw.
 */
export type HostFunction = (context: Pointer, count: number, values: Pointer) => void

/** Reads pages that are not in memory. */
export interface PageSource {
  /**
   * Copies the hash of a page of this root into `hash`, and its content into `page` if that is
   * given. The engine checks the content against the hash. Returns false if the page does not
   * exist, and throws if it cannot be read. The method must not keep the arrays.
   */
  read(root: Uint8Array, pgno: number, hash: Uint8Array, page: Uint8Array | undefined): boolean
}

/** The functions that all connections of an engine have. */
export interface EngineFunctions {
  /** True while one of the functions runs. */
  readonly isCalling: boolean
  /** Registers the functions on a connection. Returns SQLite's result code. */
  register(connection: Pointer): number
  /**
   * Whether the SQL may call one of the functions. Only the text is examined, so the answer may be
   * true for a statement that calls none.
   */
  mayBeCalledBy(sql: string): boolean
  /**
   * Notes that temporary views or triggers of this connection may call a function.
   * SQLITE_DIRECTONLY does not prevent that for temporary objects.
   */
  noteStoredCall(connection: object): void
  /** Runs a statement, and abandons its connection if a function does not return in time. */
  run<T>(connection: object, mayCall: boolean, statement: () => T): T
  /** Like `run`, but for a series of statements: see `Connection.repeat`. */
  repeatWithTimeLimit(step: () => boolean): void
}

export class Runtime {
  readonly exports: Exports
  readonly heap: Heap
  readonly interrupts: Interrupts
  readonly scratch: ScratchHandles
  /** SQL functions in JavaScript, by the id that `ql_create_function` was given. */
  readonly functions: Map<number, HostFunction> = new Map()
  lastFunctionId = 0
  pageSource: PageSource | undefined = undefined
  /** Why the last page from the source was not usable, for the message of the error. */
  readFailure = ''
  engineFunctions: EngineFunctions | undefined = undefined
  keptInputs: StatementInputs | undefined = undefined
  /** Recovers from a call of the module that was ended from outside. Returns the error to throw. */
  readonly unwind: (cause: unknown) => Error
  /** The open connections, by address. */
  readonly connections: Map<
    Pointer,
    {
      abandon(): void
      readonly keySource?: KeySource | undefined
      readonly changeListener?: ChangeListener | undefined
    }
  > = new Map()
  /** The number of traps so far. */
  traps = 0
  mayReadDeleted: () => boolean = () => true
  #closed: ClosedReason | undefined
  #cause: unknown

  constructor(options: RuntimeOptions) {
    this.interrupts = new Interrupts(options)
    this.scratch = new ScratchHandles(options.createScratchFile ?? noScratchFile)
    const { exports, memory, unwind } = instantiate({
      ...options,
      scratch: this.scratch,
      keptInputs: () => this.keptInputs,
      poll: () => this.interrupts.poll(),
      mayReadDeleted: () => this.mayReadDeleted(),
      callFunction: (id, ...call) => this.functions.get(id)?.(...call),
      newKey: (connection, table, flags, key) => {
        const source = this.connections.get(connection >>> 0)?.keySource
        return source?.(toNewKey(this.heap.readText(table >>> 0)!, flags, key)) ?? key
      },
      rowChanged: (connection, root, rowid, record, bytes) => {
        const listener = this.connections.get(connection >>> 0)?.changeListener
        if (bytes > 0) this.heap.refresh()
        const at = record >>> 0
        const key = bytes > 0 ? this.heap.u8.subarray(at, at + bytes) : rowid
        return Number(listener?.(root >>> 0, bytes < 0 ? undefined : key) ?? true)
      },
      readPage: (root, pgno, hash, page) =>
        this.#readPage(root >>> 0, pgno, hash >>> 0, page >>> 0),
      watchdog: () => this.interrupts.watchdog(),
      onUnwound: (cause, connection) => this.#recover(cause, connection),
    })
    this.exports = exports
    this.unwind = unwind
    this.heap = new Heap(memory, exports)
  }

  get closedReason(): ClosedReason | undefined {
    return this.#closed
  }

  /**
   * Throws ClosedError if the engine was disposed or has failed, and SqliteError if it is called
   * from within a function of `defineFunctions`.
   */
  assertOpen(): void {
    if (this.#closed !== undefined) {
      throw new ClosedError('engine', this.#closed, { cause: this.#cause })
    }
    // A function cannot run SQL, because the statement that called it still uses the buffers for
    // parameters and rows.
    if (this.engineFunctions?.isCalling)
      throw new SqliteError('cannot access the database from inside an SQL function', {
        code: SQLITE_MISUSE,
      })
  }

  close(): void {
    this.#closed ??= 'disposed'
  }

  #readPage(root: Pointer, pgno: number, hash: Pointer, page: Pointer): number {
    if (!this.pageSource) return -1
    this.heap.refresh()
    const { u8 } = this.heap
    try {
      const exists = this.pageSource.read(
        u8.subarray(root, root + ROOT_BYTES),
        pgno,
        u8.subarray(hash, hash + HASH_BYTES),
        page === 0 ? undefined : u8.subarray(page, page + PAGE_BYTES),
      )
      this.readFailure = 'it does not match its hash'
      return exists ? 0 : READER_HOLE
    } catch (error) {
      this.readFailure = error instanceof Error ? error.message : String(error)
      return -1
    }
  }

  /**
   * Discards what an exception has left in an undefined state. Returns the error for the caller.
   */
  #recover(cause: unknown, connection: Pointer): Error {
    const running = this.connections.get(connection)
    if (running && cause instanceof SqliteError) {
      running.abandon()
      return cause
    }
    this.traps++
    if (!running || this.#closed) return this.#fail(cause)
    // Unlike the watchdog, a trap is the result of a bug, which may have changed the caches of
    // other connections.
    for (const open of this.connections.values()) open.abandon()
    return new ClosedError('connection', 'failed', { cause })
  }

  #fail(cause: unknown): ClosedError {
    if (this.#closed !== 'failed') {
      this.#closed = 'failed'
      this.#cause = cause
    }
    return new ClosedError('engine', 'failed', { cause: this.#cause })
  }
}

function noScratchFile(): never {
  throw new Error('this engine does not support scratch files')
}
