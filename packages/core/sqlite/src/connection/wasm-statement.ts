// A prepared statement of the WebAssembly module. Parameters and rows cross the boundary to the
// module as encoded cells, with one call for each batch of rows.
import assert from 'node:assert'
import { type ClosedReason, ClosedError, ParameterError, SqliteError } from '../errors.ts'
import {
  type Pointer,
  OUTPUT_HEADER_BYTES,
  QL_PARAM_COUNT,
  QL_PARAM_MALFORMED,
  QL_RESULT_TOO_BIG,
  QL_ROW_TOO_BIG,
  SQLITE_DONE,
  SQLITE_OK,
  SQLITE_MISUSE,
  SQLITE_ROW,
  SQLITE_STMTSTATUS_REPREPARE,
  SQLITE_TOOBIG,
} from '../module/abi.ts'
import { copyOut, joinSlices } from '../module/heap.ts'
import type { Runtime } from '../module/runtime.ts'
import { copyParts } from './copy-parts.ts'
import { decodeRows } from './decode-rows.ts'
import {
  type EncodedParameters,
  encodeParameters,
  endOfParameters,
  joinCells,
  orderByName,
  splitCells,
} from './encode-parameters.ts'
import type { StatementKind } from './statement-kind.ts'
import { StatementTimer } from './statement-timer.ts'
import type {
  CellBatch,
  CellParts,
  ColumnOrigin,
  RowBatch,
  RowsLimit,
  Statement,
  StepOptions,
} from './statement-types.ts'
import type { IntegerMode, SqlParameter, SqlParameters, SqlValue } from './values.ts'

/** The connection that a statement belongs to. */
export interface StatementConnection {
  readonly runtime: Runtime
  readonly storeName: string
  readonly profile: string
  readonly integers: IntegerMode
  /**
   * Updates the connection's autocommit state, change count and last rowid from the header of the
   * output of a run.
   */
  readState(output: Pointer, statement: WasmStatement): void
  /**
   * Called after a call of SQLite that does not report the connection's state, so that the
   * connection queries it again.
   */
  invalidateState(): void
  /** Converts a result code of SQLite to the error to throw. */
  error(code: number): Error
  forget(statement: WasmStatement): void
}

/** The approximate size of the rows that one call of the module returns for decoding. */
const BATCH_BYTES = 256 * 1024
/**
 * Cells are copied out in slices, because the memory of WebAssembly is shared with the pages and
 * never shrinks.
 */
const CELL_SLICE_BYTES = 512 * 1024
/** `ql_step_result` takes this value for no limit. */
const UNLIMITED_BYTES = 0xffff_ffff
const ROWS_MAX = 0x7fff_ffff
const NO_PARAMETERS: EncodedParameters = { address: 0, bytes: 0 }

export class WasmStatement implements Statement {
  readonly sql: string
  readonly kind: StatementKind
  readonly parameterCount: number
  readonly #connection: StatementConnection
  readonly #runtime: Runtime
  readonly #timer: StatementTimer
  readonly mayCallFunction: boolean
  #pointer: Pointer
  #closed: ClosedReason | undefined
  #running = false
  /** True while `stepOnce` is in SQLite, which may call functions in JavaScript. */
  #isExecuting = false
  #bound = false
  #columns: readonly string[] | undefined
  /** The cached column types, which are cleared whenever `#columns` is read again. */
  #columnTypes: readonly string[] | undefined
  /** How often SQLite had recompiled the statement when `#columns` was read. */
  #columnsCompilation = 0
  #parameterNames: readonly (string | undefined)[] | undefined
  readonly #columnName = (column: number): string => this.columns[column] ?? String(column + 1)
  readonly #parameterName = (index: number): string =>
    `parameter ${this.parameterNames[index] ?? index + 1}`

  constructor(connection: StatementConnection, pointer: Pointer, sql: string, kind: StatementKind) {
    this.#connection = connection
    this.#runtime = connection.runtime
    this.#pointer = pointer
    this.sql = sql
    this.kind = kind
    this.mayCallFunction = this.#runtime.engineFunctions?.mayBeCalledBy(sql) ?? false
    const parameterCount = this.#runtime.exports.sqlite3_bind_parameter_count(pointer)
    this.parameterCount = parameterCount
    this.#timer = new StatementTimer(this.#runtime.interrupts, {
      store: connection.storeName,
      sql,
      parameterCount,
      isReadOnly: this.#runtime.exports.sqlite3_stmt_readonly(pointer) !== 0,
      isOnWritableConnection: connection.profile === 'writer',
    })
  }

  get closed(): boolean {
    return this.#closed !== undefined || this.#runtime.closedReason !== undefined
  }

  /**
   * True between the first row and the end. The connection's read transaction stays open meanwhile.
   */
  get running(): boolean {
    return this.#running
  }

  get compilations(): number {
    const pointer = this.usePointer()
    return this.#runtime.exports.sqlite3_stmt_status(pointer, SQLITE_STMTSTATUS_REPREPARE, 0)
  }

  get columns(): readonly string[] {
    const pointer = this.usePointer()
    const runtime = this.#runtime
    // A statement without columns never gets any from a schema change, so this cache stays valid.
    if (this.#columns?.length === 0) return this.#columns
    const compilation = runtime.exports.sqlite3_stmt_status(pointer, SQLITE_STMTSTATUS_REPREPARE, 0)
    if (this.#columns && this.#columnsCompilation === compilation) return this.#columns
    const count = runtime.exports.sqlite3_column_count(pointer)
    this.#columns = Array.from({ length: count }, (_, column) => {
      return runtime.heap.readText(runtime.exports.sqlite3_column_name(pointer, column) >>> 0) ?? ''
    })
    this.#columnTypes = undefined
    this.#columnsCompilation = compilation
    return this.#columns
  }

  get columnTypes(): readonly string[] {
    const { columns } = this
    const { exports, heap } = this.#runtime
    this.#columnTypes ??= columns.map(
      (_, i) => heap.readText(exports.sqlite3_column_decltype(this.#pointer, i) >>> 0) ?? '',
    )
    return this.#columnTypes
  }

  get columnOrigins(): readonly ColumnOrigin[] {
    const { exports, heap } = this.#runtime
    return this.columns.map((_, i) => ({
      table: heap.readText(exports.sqlite3_column_table_name(this.#pointer, i) >>> 0) ?? '',
      column: heap.readText(exports.sqlite3_column_origin_name(this.#pointer, i) >>> 0) ?? '',
    }))
  }

  get parameterNames(): readonly (string | undefined)[] {
    const pointer = this.usePointer()
    const { exports, heap } = this.#runtime
    this.#parameterNames ??= Array.from({ length: this.parameterCount }, (_, index) =>
      heap.readText(exports.sqlite3_bind_parameter_name(pointer, index + 1) >>> 0),
    )
    return this.#parameterNames
  }

  get readonly(): boolean {
    return this.#runtime.exports.sqlite3_stmt_readonly(this.usePointer()) !== 0
  }

  get isExplain(): boolean {
    return this.#runtime.exports.sqlite3_stmt_isexplain(this.usePointer()) !== 0
  }

  bindCells(cells: Uint8Array, names?: readonly string[]): void {
    const pointer = this.usePointer()
    const ordered = names === undefined ? cells : this.#orderCells(cells, names)
    const address = this.#runtime.heap.writeBytes(ordered)
    this.#bind(pointer, { address, bytes: ordered.length })
  }

  observeRun(): void {
    this.#timer.observeNext()
  }

  bind(parameters: SqlParameters): void {
    this.#bind(this.usePointer(), this.#encode(parameters))
  }

  run(parameters?: SqlParameters): void {
    const pointer = this.usePointer()
    const { address, bytes } = this.#parametersOrBound(parameters)
    if (bytes > 0) this.#bound = false
    this.#timed(() => this.#readOutput(this.#runtime.exports.ql_run(pointer, address, bytes) >>> 0))
  }

  runMany(rows: Uint8Array, names: readonly string[], onRun: () => void): void {
    const pointer = this.usePointer()
    const { exports, heap } = this.#runtime
    const { parameterCount, parameterNames } = this
    const isInOrder = names.every((name, i) => parameterNames[i]?.slice(1) === name)
    const view = new DataView(rows.buffer, rows.byteOffset, rows.length)
    this.#bound = false
    this.#timed(() => {
      for (let offset = 0; offset < rows.length;) {
        const row = rows.subarray(offset, endOfParameters(view, offset))
        const count = view.getUint32(offset, true)
        if (isInOrder && count !== parameterCount) throw this.#wrongCount(count)
        const cells = isInOrder ? row : this.#orderCells(row, names)
        this.#readOutput(exports.ql_run(pointer, heap.writeBytes(cells), cells.length) >>> 0)
        onRun()
        offset += row.length
      }
    })
  }

  stepCells(maxRows: number, maxBytes: number, limit?: RowsLimit): CellBatch {
    const pointer = this.#pointerForStep(maxRows)
    const { heap } = this.#runtime
    // All slices share one time limit.
    return this.#timed(() => {
      const slices: Uint8Array[] = []
      let rowCount = 0
      let bytes = 0
      do {
        const sliceBytes = Math.min(maxBytes - bytes, CELL_SLICE_BYTES)
        const output = this.#stepWithin(pointer, maxRows - rowCount, sliceBytes, limit?.bytesLeft)
        if (output === undefined) throw limit!.exceeded()
        const slice = copyOut(heap, output + OUTPUT_HEADER_BYTES, output + heap.u32(output + 8))
        const sliceRows = heap.u32(output + 4)
        try {
          limit?.consume(slice, sliceRows, heap.u32(output + 12))
        } catch (error) {
          this.reset()
          throw error
        }
        if (slice.length > 0 || slices.length === 0) slices.push(slice)
        rowCount += sliceRows
        bytes += slice.length
      } while (this.#running && rowCount < maxRows && bytes < maxBytes)
      return { rowCount, cells: joinSlices(slices, bytes), done: !this.#running }
    })
  }

  stepParts(
    maxRows: number,
    maxBytes: number,
    limitBytes: number,
    partBytes: number,
  ): CellParts | undefined {
    const pointer = this.#pointerForStep(maxRows)
    const output = this.#timed(() => this.#stepWithin(pointer, maxRows, maxBytes, limitBytes, true))
    if (output === undefined) return undefined
    const parts = copyParts(this.#runtime, output, partBytes)
    return { rowCount: this.#runtime.heap.u32(output + 4), parts, done: !this.#running }
  }

  /**
   * Advances by one row. Returns SQLITE_DONE, or SQLITE_ROW, after which the caller reads the
   * columns through SQLite's C API.
   */
  stepOnce(): number {
    const pointer = this.usePointer()
    const { exports, interrupts } = this.#runtime
    interrupts.begin()
    if (!this.#running) this.#timer.observeNext()
    this.#timer.beforeCall()
    this.#isExecuting = true
    const code = exports.ql_step(pointer)
    this.#isExecuting = false
    this.#running = code === SQLITE_ROW
    this.#timer.addRows(Number(this.#running), 0)
    this.#timer.afterCall(this.#running, !this.#running && code !== SQLITE_DONE)
    this.#connection.invalidateState()
    if (this.#closed !== undefined) {
      exports.sqlite3_finalize(pointer)
      throw new ClosedError('statement', this.#closed)
    }
    if (code !== SQLITE_ROW && code !== SQLITE_DONE) throw this.#error(code)
    return code
  }

  step(maxRows: number, options?: StepOptions): RowBatch {
    const rows: SqlValue[][] = []
    do {
      this.#decode(this.#stepRows(maxRows - rows.length, BATCH_BYTES), rows, options)
    } while (this.#running && rows.length < maxRows)
    return { rows, done: !this.#running }
  }

  all(parameters?: SqlParameters, options?: StepOptions): SqlValue[][] {
    const rows: SqlValue[][] = []
    this.#decode(this.#query(parameters, ROWS_MAX), rows, options)
    while (this.#running) this.#decode(this.#stepRows(ROWS_MAX, BATCH_BYTES), rows, options)
    return rows
  }

  get(parameters?: SqlParameters, options?: StepOptions): SqlValue[] | undefined {
    const rows: SqlValue[][] = []
    this.#decode(this.#query(parameters, 1), rows, options)
    this.reset()
    return rows[0]
  }

  reset(): void {
    const pointer = this.usePointer()
    if (!this.#running) return
    this.#timer.endRun()
    this.#running = false
    this.#runtime.interrupts.begin()
    const code = this.#runtime.exports.sqlite3_reset(pointer)
    this.#connection.invalidateState()
    if (code !== SQLITE_OK) throw this.#connection.error(code)
  }

  /**
   * Resets the statement, so that its next run needs new parameters. SQLite keeps the old values
   * until then. If a value has shaped the plan, as that of `LIMIT ?` does, `sqlite3_clear_bindings`
   * would make it compile the statement again, whereas binding the same integer does not.
   */
  clear(): void {
    this.reset()
    this.#bound = false
  }

  [Symbol.dispose](): void {
    this.close('disposed')
    this.#connection.forget(this)
  }

  /** Finalises the statement. Later calls throw ClosedError with this reason. */
  close(reason: ClosedReason): void {
    if (this.#closed !== undefined) return
    this.#closed = reason
    this.#timer.endRun()
    // SQLite must not finalize a statement from within a function that it calls: stepOnce does so
    // afterwards.
    if (this.#runtime.closedReason === undefined && !this.#isExecuting && reason !== 'abandoned') {
      this.#runtime.exports.sqlite3_finalize(this.#pointer)
    }
    if (this.#running) this.#connection.invalidateState()
    this.#pointer = 0
    this.#running = false
  }

  usePointer(): Pointer {
    if (this.#closed !== undefined) throw new ClosedError('statement', this.#closed)
    this.#runtime.assertOpen()
    if (this.#isExecuting) {
      const message = 'an SQL function cannot use the statement that called it'
      throw new SqliteError(message, { code: SQLITE_MISUSE })
    }
    return this.#pointer
  }

  #encode(parameters: SqlParameters): EncodedParameters {
    // Each value is read once, before any is encoded: a getter could return a larger value later,
    // or use the engine.
    const ordered = isPositional(parameters)
      ? [...parameters]
      : orderByName(new Map(Object.entries(parameters)), this.parameterNames)
    if (ordered.length !== this.parameterCount) throw this.#wrongCount(ordered.length)
    return encodeParameters(this.#runtime.heap, ordered, this.#parameterName)
  }

  #parametersOrBound(parameters: SqlParameters | undefined): EncodedParameters {
    if (parameters !== undefined) return this.#encode(parameters)
    if (!this.#bound && this.parameterCount > 0) throw this.#wrongCount(0)
    return NO_PARAMETERS
  }

  #orderCells(cells: Uint8Array, names: readonly string[]): Uint8Array {
    const split = splitCells(cells)
    const named = new Map(split.map((cell, index) => [names[index] ?? '', cell]))
    if (named.size !== split.length || names.length !== split.length) {
      throw new ParameterError('INVALID_PARAMETER', 'each parameter must have a unique name')
    }
    return joinCells(orderByName(named, this.parameterNames))
  }

  #bind(pointer: Pointer, { address, bytes }: EncodedParameters): void {
    const given = this.#runtime.heap.u32(address)
    this.#runtime.interrupts.begin()
    const code = this.#runtime.exports.ql_bind(pointer, address, bytes)
    this.#runtime.heap.trimScratch()
    if (this.#running) this.#connection.invalidateState()
    this.#running = false
    this.#bound = code === SQLITE_OK
    if (code === QL_PARAM_COUNT) throw this.#wrongCount(given)
    if (code !== SQLITE_OK) throw this.#error(code)
  }

  #query(parameters: SqlParameters | undefined, maxRows: number): Pointer {
    const pointer = this.usePointer()
    if (this.#running) this.reset()
    const { address, bytes } = this.#parametersOrBound(parameters)
    const { exports, interrupts } = this.#runtime
    if (bytes > 0) this.#bound = true
    interrupts.begin()
    this.#timer.beforeCall()
    let output: Pointer | undefined
    try {
      const written = exports.ql_query(pointer, address, bytes, maxRows, BATCH_BYTES)
      return (output = this.#readOutput(written >>> 0))
    } finally {
      this.#timer.afterCall(this.#running, output === undefined)
    }
  }

  #pointerForStep(maxRows: number): Pointer {
    assert(maxRows > 0, 'a step returns at least one row')
    const pointer = this.usePointer()
    if (!this.#running) this.#parametersOrBound(undefined)
    return pointer
  }

  #stepRows(maxRows: number, maxBytes: number): Pointer {
    const pointer = this.#pointerForStep(maxRows)
    const { exports } = this.#runtime
    return this.#timed(() =>
      this.#readOutput(exports.ql_step_rows(pointer, maxRows, maxBytes) >>> 0),
    )
  }

  #timed<T>(call: () => T): T {
    this.#runtime.interrupts.begin()
    this.#timer.beforeCall()
    let hasFailed = true
    try {
      const functions = this.#runtime.engineFunctions
      const result = functions
        ? functions.run(this.#connection, this.mayCallFunction, call)
        : call()
      hasFailed = false
      return result
    } finally {
      this.#timer.afterCall(this.#running, hasFailed)
    }
  }

  /** Returns the output, or undefined if its cells would exceed `limitBytes`. */
  #stepWithin(
    pointer: Pointer,
    maxRows: number,
    maxBytes: number,
    limitBytes: number = UNLIMITED_BYTES,
    mayBorrow: boolean = false,
  ): Pointer | undefined {
    const { heap, exports } = this.#runtime
    const limit = Math.min(limitBytes, UNLIMITED_BYTES)
    const bytes = OUTPUT_HEADER_BYTES + maxBytes
    const output = exports.ql_step_result(pointer, maxRows, bytes, limit, Number(mayBorrow)) >>> 0
    return heap.u32(this.#readOutput(output)) === QL_RESULT_TOO_BIG ? undefined : output
  }

  /** Processes the header of an output. Throws if the run failed. */
  #readOutput(output: Pointer): Pointer {
    const { heap } = this.#runtime
    heap.trimScratch()
    heap.refreshUpTo(output + OUTPUT_HEADER_BYTES)
    const code = heap.i32[output >>> 2] as number
    heap.refreshUpTo(output + heap.i32[(output >>> 2) + 2]!)
    this.#connection.readState(output, this)
    this.#running = code === SQLITE_ROW
    if (code === QL_RESULT_TOO_BIG) return output
    if (code !== SQLITE_ROW && code !== SQLITE_DONE && code !== SQLITE_OK) throw this.#error(code)
    const word = output >>> 2
    this.#timer.addRows(heap.i32[word + 1]!, this.#running ? 0 : heap.i32[word + 6]!)
    return output
  }

  #decode(output: Pointer, rows: SqlValue[][], options: StepOptions | undefined): void {
    const { heap } = this.#runtime
    try {
      const word = output >>> 2
      const toDecode = {
        address: output + OUTPUT_HEADER_BYTES,
        rowCount: heap.i32[word + 1]!,
        columnCount: heap.i32[word + 3]!,
        integers: options?.integers ?? this.#connection.integers,
        columnName: this.#columnName,
      }
      decodeRows(heap, toDecode, rows)
    } catch (error) {
      this.reset()
      throw error
    }
  }

  #error(code: number): Error {
    switch (code) {
      case QL_PARAM_MALFORMED:
        return new ParameterError('MALFORMED', 'the encoded parameters are malformed')
      case QL_ROW_TOO_BIG:
        return new SqliteError('a row exceeds the maximum row size', { code: SQLITE_TOOBIG })
      default:
        return this.#connection.error(code)
    }
  }

  #wrongCount(given: number): ParameterError {
    const expected = this.parameterCount
    return new ParameterError(
      'INVALID_PARAMETER',
      `wrong number of parameters: expected ${expected}, got ${given}`,
    )
  }
}

function isPositional(parameters: SqlParameters): parameters is readonly SqlParameter[] {
  return Array.isArray(parameters)
}
