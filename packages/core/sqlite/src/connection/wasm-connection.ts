// An SQLite connection of the WebAssembly module. It compiles and caches statements, and keeps a
// copy of SQLite's transaction state, so that reading that state rarely needs a call of the module.
import assert from 'node:assert'
import { type ClosedReason, ClosedError, SqliteError } from '../errors.ts'
import {
  type Pointer,
  OUTPUT_AUTOCOMMIT,
  OUTPUT_COMPILED_WRITE,
  PAGE_BYTES,
  PROFILE_INTERNAL,
  PROFILE_READER,
  PROFILE_WRITER,
  QL_PREPARE_HOST_CONTROL,
  SQLITE_AUTH,
  SQLITE_DONE,
  SQLITE_OK,
  SQLITE_PREPARE_PERSISTENT,
  SQLITE_ROW,
  SQLITE_TOOBIG,
} from '../module/abi.ts'
import type { ChangeListener } from '../module/change-listener.ts'
import type { KeySource } from '../module/key-source.ts'
import type { Runtime } from '../module/runtime.ts'
import { limitConnection, ROW_BYTES_MAX } from './connection-limits.ts'
import type {
  Connection,
  ConnectionProfile,
  ConnectionView,
  ConnectOptions,
  Prepared,
} from './connection-types.ts'
import { SqlText } from './sql-text.ts'
import { replaceTuningPragma } from './tuning-pragmas.ts'
import { notOneStatement, sqliteError } from './sqlite-error.ts'
import { StatementCache } from './statement-cache.ts'
import { type Setting, SETTINGS, STATEMENT_KINDS } from './statement-kind.ts'
import type { Statement } from './statement-types.ts'
import type { IntegerMode } from './values.ts'
import { type StatementConnection, WasmStatement } from './wasm-statement.ts'
import { type TableList, WrittenTables } from './written-tables.ts'

const PROFILES: Readonly<Record<ConnectionProfile, number>> = {
  writer: PROFILE_WRITER,
  reader: PROFILE_READER,
  unrestricted: PROFILE_INTERNAL,
}

const CACHED_STATEMENTS = 64

export class WasmConnection implements Connection, StatementConnection {
  readonly view: ConnectionView
  readonly writable: boolean
  readonly profile: ConnectionProfile
  readonly runtime: Runtime
  readonly storeName: string
  readonly integers: IntegerMode

  readonly #onClose: (connection: WasmConnection) => void
  readonly #statements = new Set<WasmStatement>()
  readonly #cache: StatementCache
  /**
   * Replaces `#cache` while transaction control is allowed. The caches are separate so that a
   * request that may not use BEGIN never gets a cached one.
   */
  readonly #transactionCache: StatementCache
  readonly #written: WrittenTables | undefined
  #pointer: Pointer
  #closed: ClosedReason | undefined
  #allowTransactions: boolean
  #hasTemporaryObjects = false
  #keySource: KeySource | undefined
  #changeListener: ChangeListener | undefined
  /**
   * Whether the four fields below match SQLite's state. False after a call of SQLite that does not
   * report that state.
   */
  #isStateCurrent = false
  #autocommit = true
  #changes = 0
  #rowidLow = 0
  #rowidHigh = 0

  constructor(
    runtime: Runtime,
    pointer: Pointer,
    storeName: string,
    options: ConnectOptions,
    onClose: (connection: WasmConnection) => void,
  ) {
    this.runtime = runtime
    this.storeName = storeName
    this.view = options.view
    this.writable = options.writable ?? false
    this.profile = options.profile
    this.integers = options.integers ?? 'number'
    this.#cache = new StatementCache(options.cachedStatements ?? CACHED_STATEMENTS)
    this.#transactionCache = new StatementCache(options.cachedStatements ?? CACHED_STATEMENTS)
    this.#onClose = onClose
    this.#pointer = pointer
    this.#allowTransactions = options.profile === 'unrestricted'
    if (options.profile === 'writer') this.#written = new WrittenTables(runtime, pointer)
    runtime.connections.set(pointer, this)
    const { exports } = runtime
    const code = exports.ql_conn_profile(pointer, PROFILES[options.profile])
    assert(code === SQLITE_OK, 'the profile is valid')
    exports.ql_conn_allow_transactions(pointer, Number(this.#allowTransactions))
    const valueLimit = options.profile === 'unrestricted' ? undefined : ROW_BYTES_MAX
    limitConnection(exports, pointer, options.valueBytesMax ?? valueLimit)
  }

  get closed(): boolean {
    return this.#closed !== undefined || this.runtime.closedReason !== undefined
  }

  get autocommit(): boolean {
    this.#refreshState()
    return this.#autocommit
  }

  get changes(): number {
    this.#refreshState()
    return this.#changes
  }

  get isResettable(): boolean {
    return this.runtime.heap.u32(this.#queryState() + 44) === 0
  }

  get keySource(): KeySource | undefined {
    return this.#keySource
  }

  set keySource(source: KeySource | undefined) {
    if (!source !== !this.#keySource && !this.closed)
      this.runtime.exports.ql_conn_choose_keys(this.#pointer, Number(source !== undefined))
    this.#keySource = source
  }

  get changeListener(): ChangeListener | undefined {
    return this.#changeListener
  }

  set changeListener(listener: ChangeListener | undefined) {
    if ((listener ?? this.#changeListener) && !this.closed)
      this.runtime.exports.ql_conn_report_changes(this.#pointer, Number(listener !== undefined))
    this.#changeListener = listener
  }

  lastInsertRowid(): number | bigint {
    this.#refreshState()
    const rowid = this.#rowidHigh * 2 ** 32 + (this.#rowidLow >>> 0)
    if (Number.isSafeInteger(rowid)) return rowid
    return (BigInt(this.#rowidHigh) << 32n) | BigInt(this.#rowidLow >>> 0)
  }

  get hasInserted(): boolean {
    return this.runtime.exports.ql_conn_has_inserted(this.usePointer()) !== 0
  }

  /** True if this connection has read a speculative version that was aborted. */
  get sawAbortedVersion(): boolean {
    return this.runtime.heap.u32(this.#queryState() + 8) !== 0
  }

  prepare(sql: string, fromOffset: number = 0): Prepared {
    this.usePointer()
    const text = new SqlText(this.runtime.heap, sql, fromOffset)
    try {
      const statement = this.#prepareNext(text, 0)
      return { statement, tailOffset: text.offset }
    } finally {
      text.free()
    }
  }

  *statements(
    sql: string,
    { hostControl = false }: { readonly hostControl?: boolean } = {},
  ): IterableIterator<Statement> {
    this.usePointer()
    const text = new SqlText(this.runtime.heap, sql, 0)
    try {
      for (;;) {
        using statement = this.#prepareNext(text, hostControl ? QL_PREPARE_HOST_CONTROL : 0)
        if (statement === undefined) return
        yield statement
      }
    } finally {
      text.free()
    }
  }

  cached(sql: string): Statement {
    this.usePointer()
    const cache = this.#allowTransactions ? this.#transactionCache : this.#cache
    const known = cache.take(sql)
    if (known && (known.kind === 'describes-schema' || this.#written?.isInexact(known))) {
      known[Symbol.dispose]()
    } else if (known !== undefined) {
      known.clear()
      return known
    }
    const statement = this.#prepareSingle(sql)
    cache.put(sql, statement)
    return statement
  }

  exec(sql: string): void {
    for (const statement of this.statements(sql)) statement.run()
  }

  repeat(texts: readonly ({ readonly sql: string } | undefined)[], step: () => boolean): void {
    const functions = this.runtime.engineFunctions
    const mayCall = functions && texts.some((text) => text && functions.mayBeCalledBy(text.sql))
    if (mayCall) functions.repeatWithTimeLimit(step)
    else while (step());
  }

  begin(mode: 'deferred' | 'immediate' = 'immediate'): void {
    this.controlTransaction(mode === 'immediate' ? 'BEGIN IMMEDIATE' : 'BEGIN DEFERRED')
  }

  refresh(): void {
    this.cached('SELECT 1').get()
  }

  readSchema(bytes: number, memoryBytesMax: number): 'complete' | 'partial' | 'unsuitable' {
    const pointer = this.usePointer()
    this.runtime.interrupts.begin()
    const code = this.runtime.exports.ql_conn_read_schema(pointer, bytes, memoryBytesMax)
    if (code === SQLITE_DONE) return 'complete'
    if (code === SQLITE_ROW) return 'partial'
    if (code === SQLITE_TOOBIG) return 'unsuitable'
    throw this.error(code)
  }

  commit(): void {
    this.controlTransaction('COMMIT')
  }

  rollback(): void {
    try {
      if (this.autocommit) return
      this.#written?.onRollback()
      this.controlTransaction('ROLLBACK')
    } catch (error) {
      // Closing a connection rolls its transaction back, and so does a read that fails meanwhile.
      if (!this.closed && !this.autocommit) throw error
    }
  }

  controlTransaction(sql: string): void {
    const allowed = this.#allowTransactions
    this.setAllowTransactions(true)
    try {
      this.cached(sql).run()
    } finally {
      if (!this.closed) this.setAllowTransactions(allowed)
    }
  }

  set(setting: Setting, on: boolean): void {
    const pointer = this.usePointer()
    const code = this.runtime.exports.ql_conn_set(pointer, SETTINGS.indexOf(setting), Number(on))
    if (code !== SQLITE_OK) throw this.error(code)
  }

  inspectSchema<T>(inspect: () => T): T {
    const wasRecording = this.runtime.exports.ql_footprint_enable(0)
    try {
      return inspect()
    } finally {
      if (!this.closed) this.runtime.exports.ql_footprint_enable(wasRecording)
    }
  }

  replaying<T>(replay: () => T): T {
    this.runtime.exports.ql_conn_set_replaying(this.usePointer(), 1)
    try {
      return replay()
    } finally {
      if (!this.closed) this.runtime.exports.ql_conn_set_replaying(this.#pointer, 0)
      this.invalidateState()
    }
  }

  refuseForeignKeyActions(refuses: boolean = true): void {
    // This setting has no pragma, and its number follows those of the settings that do.
    const code = this.runtime.exports.ql_conn_set(
      this.usePointer(),
      SETTINGS.length,
      Number(refuses),
    )
    if (code !== SQLITE_OK) throw this.error(code)
  }

  setAllowTransactions(allowed: boolean): void {
    this.runtime.exports.ql_conn_allow_transactions(this.usePointer(), Number(allowed))
    this.#allowTransactions = allowed
  }

  allowTemporaryObjects(bytesMax: number): void {
    this.runtime.exports.ql_conn_allow_temp(this.usePointer(), bytesMax / PAGE_BYTES)
  }

  resetRequestState(): void {
    const pointer = this.usePointer()
    for (const statement of this.#statements) if (statement.running) statement[Symbol.dispose]()
    this.rollback()
    if (this.closed) return
    this.setAllowTransactions(this.profile === 'unrestricted')
    const code = this.runtime.exports.ql_conn_reset(pointer)
    this.invalidateState()
    if (code !== SQLITE_OK) throw this.error(code)
  }

  nextRequest(): void {
    const code = this.runtime.exports.ql_conn_next_request(this.usePointer())
    this.invalidateState()
    if (code !== SQLITE_OK) throw this.error(code)
  }

  nextStatement(): void {
    this.runtime.exports.ql_conn_next_statement(this.usePointer())
    this.#rowidLow = this.#rowidHigh = 0
  }

  takeWrittenTables(): TableList {
    return this.#written?.take()
  }

  [Symbol.dispose](): void {
    this.close('disposed')
  }

  /** Closes the connection and its statements. Later calls throw ClosedError with this reason. */
  close(reason: ClosedReason): void {
    if (this.#closed !== undefined) return
    this.#closed = reason
    for (const statement of this.#statements) statement.close(reason)
    this.#statements.clear()
    this.#onClose(this)
    const { connections, closedReason, exports } = this.runtime
    connections.delete(this.#pointer)
    if (closedReason !== undefined) return
    if (reason === 'abandoned') exports.ql_abandon(this.#pointer)
    else exports.ql_close(this.#pointer)
  }

  /** Closes a connection whose state is undefined. */
  abandon(): void {
    this.close('abandoned')
  }

  readState(output: Pointer, statement: WasmStatement): void {
    const { i32 } = this.runtime.heap
    const word = output >>> 2
    this.#rowidLow = i32[word + 4] as number
    this.#rowidHigh = i32[word + 5] as number
    this.#changes = (i32[word + 6] as number) >>> 0
    const flags = i32[word + 7] as number
    this.#autocommit = (flags & OUTPUT_AUTOCOMMIT) !== 0
    this.#isStateCurrent = true
    this.#written?.onRun(statement, (flags & OUTPUT_COMPILED_WRITE) !== 0, this.#autocommit)
  }

  invalidateState(): void {
    this.#isStateCurrent = false
  }

  error(code: number): SqliteError {
    return sqliteError(this.runtime, this.#pointer, code)
  }

  forget(statement: WasmStatement): void {
    this.#statements.delete(statement)
    this.#cache.remove(statement)
    this.#transactionCache.remove(statement)
  }

  usePointer(): Pointer {
    if (this.#closed !== undefined) throw new ClosedError('connection', this.#closed)
    this.runtime.assertOpen()
    return this.#pointer
  }

  /**
   * Compiles the next statement. Returns undefined if only blanks, comments and semicolons are
   * left.
   */
  #prepareNext(text: SqlText, flags: number): WasmStatement | undefined {
    const connection = this.usePointer()
    const { exports, heap, interrupts } = this.runtime
    while (text.bytes > 0) {
      interrupts.begin()
      const code = exports.ql_prepare(connection, text.address, text.bytes, flags, heap.out)
      if (code !== SQLITE_OK)
        return this.#prepareReplacement(
          text,
          flags,
          sqliteError(this.runtime, connection, code, text),
        )
      heap.refresh()
      const pointer = heap.u32(heap.out)
      const sql = text.read(heap.u32(heap.out + 4))
      if (pointer === 0) continue
      this.#hasTemporaryObjects = exports.ql_conn_temp_limit(connection) !== 0
      const statement = new WasmStatement(
        this,
        pointer,
        sql,
        STATEMENT_KINDS[heap.u32(heap.out + 8)]!,
      )
      if (this.#hasTemporaryObjects && statement.mayCallFunction)
        this.runtime.engineFunctions?.noteStoredCall(this)
      this.#statements.add(statement)
      this.#written?.onPrepared(statement)
      return statement
    }
    return undefined
  }

  /**
   * Handles a statement that did not compile: compiles a replacement if it is a tuning pragma (see
   * tuning-pragmas.ts), and otherwise throws `error`.
   */
  #prepareReplacement(text: SqlText, flags: number, error: SqliteError): WasmStatement | undefined {
    const { heap } = this.runtime
    if (error.code !== SQLITE_AUTH || error.deniedReason === undefined) throw error
    heap.refresh()
    const sql = replaceTuningPragma(text.read(heap.u32(heap.out + 4)), error.deniedReason)
    if (sql === undefined) throw error
    const replacement = new SqlText(heap, sql, 0)
    try {
      return this.#prepareNext(replacement, flags)
    } finally {
      replacement.free()
    }
  }

  #prepareSingle(sql: string): WasmStatement {
    const text = new SqlText(this.runtime.heap, sql, 0)
    let statement: WasmStatement | undefined
    try {
      statement = this.#prepareNext(text, SQLITE_PREPARE_PERSISTENT)
      if (statement === undefined) throw notOneStatement('none', 0)
      const { offset } = text
      if (this.#hasStatement(text)) throw notOneStatement('several', offset)
      return statement
    } catch (error) {
      statement?.[Symbol.dispose]()
      throw error
    } finally {
      text.free()
    }
  }

  #hasStatement(text: SqlText): boolean {
    try {
      using statement = this.#prepareNext(text, 0)
      return statement !== undefined
    } catch (error) {
      // Text that does not compile counts as a statement: it may need a table that the statement
      // before it creates.
      if (error instanceof SqliteError && !this.closed && !error.interruptedBy) return true
      throw error
    }
  }

  #refreshState(): void {
    this.usePointer()
    if (this.#isStateCurrent) return
    const answer = this.#queryState()
    const { heap } = this.runtime
    this.#autocommit = heap.u32(answer) !== 0
    this.#rowidLow = heap.view.getInt32(answer + 16, true)
    this.#rowidHigh = heap.view.getInt32(answer + 20, true)
    this.#changes = heap.view.getUint32(answer + 24, true) + heap.u32(answer + 28) * 2 ** 32
    this.#isStateCurrent = true
  }

  #queryState(): Pointer {
    const { exports, heap } = this.runtime
    exports.ql_conn_state(this.usePointer(), heap.out)
    heap.refresh()
    return heap.out
  }
}
