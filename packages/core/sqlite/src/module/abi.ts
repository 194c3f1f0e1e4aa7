// Functions and codes of the module, in the order of wasm/include/quorumlite.h.

/** An address in the module's memory, as an unsigned number. */
export type Pointer = number

export const ABI_VERSION = 26
export const PAGE_BYTES = 4096
export const ROOT_BYTES = 32
export const HASH_BYTES = 8

export const SQLITE_OK = 0
export const SQLITE_ERROR = 1
export const SQLITE_BUSY = 5
export const SQLITE_NOMEM = 7
export const SQLITE_IOERR = 10
export const SQLITE_INTERRUPT = 9
export const SQLITE_PROTOCOL = 15
export const SQLITE_TOOBIG = 18
export const SQLITE_MISUSE = 21
export const SQLITE_AUTH = 23
export const SQLITE_ROW = 100
export const SQLITE_DONE = 101
export const SQLITE_ABORT_ROLLBACK = 516
export const SQLITE_ERROR_SNAPSHOT = 769
export const SQLITE_PREPARE_PERSISTENT = 1
export const SQLITE_STMTSTATUS_REPREPARE = 5
export const QL_PREPARE_HOST_CONTROL = 0x10000
export const SQLITE_FULL = 13
/** SQLite's value type codes. Unlike the constants above, these are not result codes. */
export const SQLITE_INTEGER = 1
export const SQLITE_FLOAT = 2
export const SQLITE_TEXT = 3
export const SQLITE_BLOB = 4
export const SQLITE_NULL = 5

export const QL_MALFORMED = 100_001
export const QL_CHECKSUM_BEFORE = 100_002
export const QL_CHECKSUM_AFTER = 100_003
export const QL_PAGE_DAMAGED = 100_004
export const QL_SPECULATIVE = 100_005
export const QL_EXISTS = 100_006
export const QL_NOT_EMPTY = 100_007
export const QL_DOOMED = 100_008
export const QL_HOLE = 100_009
export const QL_OUT_OF_RANGE = 100_010
export const QL_NO_VERSION = 100_011
export const QL_PARAM_COUNT = 100_012
export const QL_PARAM_MALFORMED = 100_013
export const QL_ROW_TOO_BIG = 100_014
export const QL_NOT_A_DATABASE = 100_015
export const QL_RESULT_TOO_BIG = 100_016
/** The same code as SQLITE_IOERR_DATA: a page could not be read from disk. */
export const QL_UNREADABLE = 8202

/**
 * Results of reading a page: READER_HOLE if it does not exist, READER_MISS if it is not in the
 * memory of the engine that has the store.
 */
export const READER_HOLE = 1
export const READER_MISS = 2
/** Errors of reading a page: the store was dropped, or the snapshot was evicted. */
export const READER_GONE = -1
export const READER_EVICTED = -2

/**
 * Each of at most READERS_MAX reader engines has a record in the writer's memory. The second half
 * of a record is the mark, which describes the version that the reader has pinned.
 */
export const READERS_MAX = 32
export const READER_RECORD_BYTES = 64
export const READER_MARK_BYTES = 32
/** The offsets of the fields of `ql_mark` in wasm/src/store/store.h. */
export const MARK_AT = { version: 0, changeId: 8, checksum: 16, pageCount: 24 } as const

export const ENTRY_HEADER_BYTES = 32
/** The offsets of the fields in the header of an encoded commit. `@quorumlite/wire` has a copy. */
export const ENTRY_AT = {
  flags: 1,
  recordCount: 8,
  length: 12,
  checksumBefore: 16,
  checksumAfter: 24,
} as const
export const RECORD_HEADER_BYTES = 8
export const ENTRY_FLAG_FRAGMENTED = 2
/** The names of the size limits, indexed by the values of QL_LIMIT_* in quorumlite.h. */
export const SIZE_LIMITS = [undefined, 'database', 'transaction'] as const

export const APPLY_SPECULATIVE = 2
export const APPLY_UNCHECKED = 4

export const OPEN_WRITABLE = 1
export const OPEN_SPECULATIVE = 2

export const PROFILE_INTERNAL = 0
export const PROFILE_READER = 1
export const PROFILE_WRITER = 2

export const FUNCTION_SCALAR = 0
export const FUNCTION_AGGREGATE = 1
export const FUNCTION_WINDOW = 2

export const OUTPUT_HEADER_BYTES = 32
export const OUTPUT_AUTOCOMMIT = 1
export const OUTPUT_COMPILED_WRITE = 4

/** Types of value cells: the low three bits of their tag. */
export const CELL_NULL = 0
export const CELL_INT32 = 1
export const CELL_INT64 = 2
export const CELL_DOUBLE = 3
export const CELL_TEXT = 4
export const CELL_BLOB = 5

export interface Exports {
  malloc(bytes: number): Pointer
  free(address: Pointer): void

  ql_abi(): number
  ql_store_create(name: Pointer, out: Pointer): number
  ql_store_drop(store: Pointer): void
  ql_store_adopt(target: Pointer, source: Pointer): number
  ql_store_clone(source: Pointer, name: Pointer, out: Pointer): number
  ql_store_set_limits(store: Pointer, maxPages: number, maxTransactionPages: number): void
  ql_store_info(store: Pointer, out: Pointer): void
  ql_blank_page1(out: Pointer): void
  ql_restore_put(store: Pointer, pgno: number, page: Pointer, hash: Pointer): number
  ql_restore_finish(store: Pointer, pageCount: number): number

  ql_root_open(store: Pointer, root: Pointer, pageCount: number, checksum: Pointer): number
  ql_root_add(store: Pointer, version: number, root: Pointer): number
  ql_root_in_use(store: Pointer, position: number): Pointer
  ql_load_pages(store: Pointer, from: number, count: number): number
  ql_unload_pages(store: Pointer, from: number, count: number): number
  ql_set_page_memory(bytes: number): void
  ql_maintain_pages(): number
  ql_damage_take(out: Pointer): Pointer
  ql_evict_pages(bytes: number): number

  ql_publish(store: Pointer, count: number): number
  ql_abort(store: Pointer): number
  ql_pin_take(store: Pointer, speculative: number): Pointer
  ql_pin_release(pin: Pointer): void
  ql_pin_info(pin: Pointer, out: Pointer): void
  ql_pin_page(pin: Pointer, pgno: number, out: Pointer): number
  ql_pin_changes(
    pin: Pointer,
    since: number,
    from: number,
    maxScan: number,
    maxRecords: number,
    out: Pointer,
  ): number
  ql_pin_verify(pin: Pointer, from: number, maxPages: number, out: Pointer): number
  ql_page_hash(pgno: number, page: Pointer, out: Pointer): void

  ql_share(): Pointer
  ql_store_id(store: Pointer): number
  ql_reader_attach(reader: number): number
  ql_reader_detach(reader: number): void
  ql_readers_collect(): void
  ql_evict_readers(store: Pointer, throughVersion: number): void
  ql_remote_open(name: Pointer, address: Pointer, id: number, out: Pointer): number

  ql_overlay_attach(db: Pointer, pagesMax: number, hasJournal: number, cacheKib: number): number
  ql_overlay_use_file(pageCount: number, keepsPin: number): number
  ql_overlay_discard(): void
  ql_overlay_info(out: Pointer): void
  ql_overlay_scan_percent(): number
  ql_overlay_encode(onBlank: number, pagesMax: number, entry: Pointer): number

  ql_encode(store: Pointer, version: number, flags: number, maxBytes: number, out: Pointer): number
  ql_encode_part(
    store: Pointer,
    version: number,
    from: number,
    flags: number,
    maxBytes: number,
    out: Pointer,
  ): number
  ql_apply(store: Pointer, entry: Pointer, length: number, flags: number): number
  ql_stage_part(store: Pointer, part: Pointer, length: number): number
  ql_stage_apply(store: Pointer, header: Pointer, length: number, flags: number): number
  ql_stage_drop(store: Pointer): void

  ql_open(store: Pointer, flags: number, out: Pointer): number
  ql_close(connection: Pointer): number
  ql_unwound(): Pointer
  ql_conn_read_schema(connection: Pointer, bytes: number, memoryBytesMax: number): number
  ql_abandon(connection: Pointer): void
  ql_conn_attach(connection: Pointer, store: Pointer, alias: Pointer): number
  ql_conn_freeze(connection: Pointer): number
  ql_conn_use_version(connection: Pointer, shared: Pointer, pin: number): number
  ql_version_lend(store: Pointer, version: number, reader: number, out: Pointer): number
  ql_step(statement: Pointer): number
  ql_conn_profile(connection: Pointer, profile: number): number
  ql_conn_allow_transactions(connection: Pointer, allow: number): void
  ql_footprint_begin(): void
  ql_footprint_enable(on: number): number
  ql_footprint_end(): Pointer
  ql_conn_has_inserted(connection: Pointer): number
  ql_conn_choose_keys(connection: Pointer, chooses: number): void
  ql_conn_report_changes(connection: Pointer, reports: number): void
  ql_conn_set_replaying(connection: Pointer, on: number): void
  ql_conn_allow_temp(connection: Pointer, pagesMax: number): void
  ql_conn_temp_limit(connection: Pointer): number
  ql_conn_take_written(connection: Pointer, names: Pointer): number
  ql_denied_reason(connection: Pointer): Pointer
  ql_conn_poll_every(connection: Pointer, operations: number): void
  ql_conn_set(connection: Pointer, setting: number, on: number): number
  ql_conn_next_statement(connection: Pointer): void
  ql_conn_take_limit_reached(connection: Pointer): number
  ql_conn_trust(connection: Pointer, level: number): void
  ql_capture_start(connection: Pointer): number
  ql_capture_stop(connection: Pointer): void
  ql_capture_limit(connection: Pointer, bytes: number): void
  ql_capture_add_table(connection: Pointer, table: Pointer, columns: number, rowid: number): number
  ql_capture_retire_table(connection: Pointer, table: number): void
  ql_capture_mark(connection: Pointer, kind: number, value: number): void
  ql_capture_retract(connection: Pointer): void
  ql_capture_clear(connection: Pointer): void
  ql_capture_info(connection: Pointer, out: Pointer): void
  ql_conn_reset(connection: Pointer): number
  ql_conn_next_request(connection: Pointer): number
  ql_conn_state(connection: Pointer, out: Pointer): void

  ql_create_function(
    connection: Pointer,
    name: Pointer,
    argumentCount: number,
    flags: number,
    id: number,
    kind: number,
  ): number
  ql_function_allocate(context: Pointer, bytes: number): Pointer
  ql_function_stopped(): void

  ql_prepare(connection: Pointer, sql: Pointer, length: number, flags: number, out: Pointer): number
  ql_bind(statement: Pointer, parameters: Pointer, length: number): number
  ql_run(statement: Pointer, parameters: Pointer, length: number): Pointer
  ql_query(
    statement: Pointer,
    parameters: Pointer,
    length: number,
    maxRows: number,
    maxBytes: number,
  ): Pointer
  ql_step_rows(statement: Pointer, maxRows: number, maxBytes: number): Pointer
  ql_step_result(
    statement: Pointer,
    maxRows: number,
    maxBytes: number,
    limit: number,
    mayBorrow: number,
  ): Pointer
  ql_last_borrowed(): Pointer
  ql_set_row_limit(bytes: number): void
  ql_memory(out: Pointer): void
  ql_connection_memory(): number
  ql_set_memory_limit(bytes: number): void
  getSqliteFree(): Pointer

  sqlite3_initialize(): number
  sqlite3_libversion(): Pointer
  sqlite3_randomness(bytes: number, out: Pointer): void
  sqlite3_errmsg(connection: Pointer): Pointer
  sqlite3_error_offset(connection: Pointer): number
  sqlite3_stmt_status(statement: Pointer, counter: number, reset: number): number
  sqlite3_column_count(statement: Pointer): number
  sqlite3_column_name(statement: Pointer, column: number): Pointer
  sqlite3_column_decltype(statement: Pointer, column: number): Pointer
  sqlite3_column_table_name(statement: Pointer, column: number): Pointer
  sqlite3_column_origin_name(statement: Pointer, column: number): Pointer
  sqlite3_bind_parameter_count(statement: Pointer): number
  sqlite3_bind_parameter_name(statement: Pointer, position: number): Pointer
  sqlite3_stmt_readonly(statement: Pointer): number
  sqlite3_stmt_isexplain(statement: Pointer): number
  sqlite3_reset(statement: Pointer): number
  sqlite3_finalize(statement: Pointer): number
  sqlite3_limit(connection: Pointer, limit: number, value: number): number
  sqlite3_value_type(value: Pointer): number
  sqlite3_value_int64(value: Pointer): bigint
  sqlite3_value_double(value: Pointer): number
  sqlite3_value_blob(value: Pointer): Pointer
  sqlite3_value_bytes(value: Pointer): number
  sqlite3_context_db_handle(context: Pointer): Pointer
  sqlite3_aggregate_context(context: Pointer, bytes: number): Pointer
  sqlite3_result_null(context: Pointer): void
  sqlite3_result_int(context: Pointer, value: number): void
  sqlite3_result_int64(context: Pointer, value: bigint): void
  sqlite3_result_double(context: Pointer, value: number): void
  sqlite3_result_text(context: Pointer, text: Pointer, bytes: number, free: Pointer): void
  sqlite3_result_blob(context: Pointer, blob: Pointer, bytes: number, free: Pointer): void
  sqlite3_result_error_code(context: Pointer, code: number): void
  sqlite3_result_error(context: Pointer, text: Pointer, bytes: number): void
  sqlite3_malloc(bytes: number): Pointer
  sqlite3_free(address: Pointer): void
}

/**
 * Functions of page-reader.wasm, which reads the memory of the writer (wasm/src/sharing/sharing.h).
 */
export interface PageReaderExports {
  ql_reader_pin(sharing: Pointer, reader: number, store: Pointer, id: number): number
  ql_reader_unpin(store: Pointer, pin: number): void
  ql_reader_find(
    sharing: Pointer,
    reader: number,
    store: Pointer,
    id: number,
    pin: number,
    pgno: number,
  ): number
  ql_reader_leave(sharing: Pointer, reader: number): void
  ql_reader_want(sharing: Pointer, reader: number, store: Pointer, pgno: number): void
}
