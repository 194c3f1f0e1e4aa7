// Gives access to the buffer in which the WebAssembly module records the rows that the open
// transaction of a connection has changed, for the change feed. See "Capture" in
// wasm/include/quorumlite.h.
import assert from 'node:assert'
import { SqliteError } from '../errors.ts'
import { type Pointer, SQLITE_NOMEM, SQLITE_OK } from '../module/abi.ts'
import type { Runtime } from '../module/runtime.ts'
import type { Connection } from './connection-types.ts'
import { WasmConnection } from './wasm-connection.ts'

export interface CapturedColumn {
  /** True if the column has the affinity REAL. */
  readonly isReal: boolean
  readonly isVirtual: boolean
}

const TRUST = { none: 0, rows: 1, schema: 2 } as const
const MARK_LOST = 4
const MARK_SCHEMA = 5

/**
 * The capture buffer of one connection. Its methods throw ClosedError once the connection is
 * closed, and SqliteError if memory runs out.
 */
export class CaptureBuffer {
  readonly #connection: WasmConnection
  readonly #runtime: Runtime
  #trust: number = TRUST.none

  constructor(connection: Connection) {
    assert(connection instanceof WasmConnection, 'expected a WasmConnection')
    this.#connection = connection
    this.#runtime = connection.runtime
  }

  /**
   * The total size of the records in the buffer. Throws if a record was lost for lack of memory.
   */
  get bytes(): number {
    const { heap } = this.#runtime
    const info = this.#info()
    if (heap.u32(info + 8) !== 0) throw noMemory()
    return heap.u32(info + 4)
  }

  /** The number of pages to which the database may grow. */
  get pagesMax(): number {
    return this.#runtime.heap.u32(this.#info() + 24)
  }

  /** The row that the last record deletes. Undefined unless that record is a deletion. */
  get lastDeletion(): { readonly table: number; readonly rowid: bigint } | undefined {
    const info = this.#info()
    const { view } = this.#runtime.heap
    const table = view.getInt32(info + 12, true)
    return table < 0 ? undefined : { table, rowid: view.getBigInt64(info + 16, true) }
  }

  /**
   * Returns all records, as a view of the engine's memory. The view is valid until the next call of
   * the engine.
   */
  view(): Uint8Array {
    const { heap } = this.#runtime
    const info = this.#info()
    const address = heap.u32(info)
    return heap.u8.subarray(address, address + heap.u32(info + 4))
  }

  /** Installs SQLite's preupdate hook. No table is captured until `addTable` is called. */
  start(): void {
    if (this.#runtime.exports.ql_capture_start(this.#pointer) !== SQLITE_OK) throw noMemory()
  }

  stop(): void {
    this.#runtime.exports.ql_capture_stop(this.#pointer)
  }

  setLimit(bytes: number): void {
    this.#runtime.exports.ql_capture_limit(this.#pointer, bytes)
  }

  /**
   * Captures the changes of a table. Tables are numbered from 0, in the order of these calls since
   * `start`.
   */
  addTable(name: string, columns: readonly CapturedColumn[], storesRowid: boolean): void {
    const { exports, heap } = this.#runtime
    const flags = columns.map((it) => +it.isReal | (+it.isVirtual << 1))
    const pointer = this.#pointer
    const table = heap.writeBytes(Buffer.concat([Buffer.from(name), Buffer.from([0, ...flags])]))
    const code = exports.ql_capture_add_table(pointer, table, columns.length, Number(storesRowid))
    if (code !== SQLITE_OK) throw noMemory()
  }

  retireTable(table: number): void {
    this.#runtime.exports.ql_capture_retire_table(this.#pointer, table)
  }

  markLost(table: number): void {
    this.#runtime.exports.ql_capture_mark(this.#pointer, MARK_LOST, table)
  }

  markSchemaChange(number: number): void {
    this.#runtime.exports.ql_capture_mark(this.#pointer, MARK_SCHEMA, number)
  }

  retractDeletion(): void {
    this.#runtime.exports.ql_capture_retract(this.#pointer)
  }

  clear(): void {
    this.#runtime.exports.ql_capture_clear(this.#pointer)
  }

  /**
   * Lifts the restrictions of the connection's profile while `work` runs. With `schema`, it also
   * lifts SQLite's own protection of the schema table and of reserved names. `work` must not use
   * `Connection.cached`, because clients would later get the privileged statements from that cache.
   */
  trusting<T>(what: 'rows' | 'schema', work: () => T): T {
    const outer = this.#trust
    this.#setTrust(Math.max(outer, TRUST[what]))
    try {
      return work()
    } finally {
      if (!this.#connection.closed) this.#setTrust(outer)
    }
  }

  get #pointer(): Pointer {
    return this.#connection.usePointer()
  }

  #setTrust(level: number): void {
    this.#runtime.exports.ql_conn_trust(this.#pointer, level)
    this.#trust = level
  }

  #info(): Pointer {
    const { exports, heap } = this.#runtime
    exports.ql_capture_info(this.#pointer, heap.out)
    heap.refresh()
    return heap.out
  }
}

function noMemory(): SqliteError {
  return new SqliteError('out of memory while capturing changes for the change feed', {
    code: SQLITE_NOMEM,
  })
}
