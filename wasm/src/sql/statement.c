/* Binds parameters, runs statements and encodes rows, in one call. */
#include <string.h>

#include "base/bytes.h"
#include "sql/connection.h"
#include "sql/deleted-values.h"
#include "sql/generated-keys.h"
#include "sql/grants.h"
#include "memory/heap.h"

enum { CELL_NULL, CELL_INT32, CELL_INT64, CELL_DOUBLE, CELL_TEXT, CELL_BLOB };

#define CELL_BYTES_MAX 12u /* the largest cell that is neither text nor blob */
#define BORROWED_BYTES_MIN (1u << 20)
#define OUTPUT_KEPT (1u << 20)
#define ROW_LIMIT_DEFAULT (64u << 20)

static ql_buffer output;
/* Holds the header of a result if there is no memory for the output buffer. */
static uint8_t bare_output[QL_OUTPUT_HEADER];
static ql_borrowed_values borrowed;
static uint32_t row_limit = ROW_LIMIT_DEFAULT;

const ql_borrowed_values *ql_last_borrowed(void) { return &borrowed; }

void ql_set_row_limit(uint32_t bytes) { row_limit = bytes; }

/* Lets a statement use strings in double quotes (https://sqlite.org/quirks.html#dblquote) if a comment
** after its first word says so: `allowingQuotedStrings` in @quorumlite/wire. The permission is a part
** of the text, so that caches of statements and the logs of transactions keep it. */
static void apply_quoting_rule(sqlite3 *db, const char *sql) {
  static const char mark[] = " /*legacy quotes*/";
  sql = ql_skip_restriction(sql);
  while (*sql && *sql <= ' ') sql++;
  while (*sql >= 'A') sql++;
  ql_allow_quoted_strings(db, sql[0] == mark[0] && sql[1] == mark[1] && strncmp(sql, mark, sizeof mark - 1) == 0);
}

static int compile(sqlite3 *db, const char *sql, uint32_t length, uint32_t flags, sqlite3_stmt **stmt, uint32_t *tail_offset) {
  ql_conn *conn = ql_conn_of(db);
  const char *tail = sql;
  *stmt = 0;
  if (conn) {
    conn->denied = 0;
    conn->preparing = 1;
    ql_written_forget(&conn->written);
    conn->host_control = (flags & QL_PREPARE_HOST_CONTROL) != 0;
    conn->statement_kind = QL_STATEMENT_ORDINARY;
  }
  flags = (flags & ~QL_PREPARE_HOST_CONTROL) | QL_PREPARE_FROM_OUTSIDE;
  apply_quoting_rule(db, sql);
  /* If the length includes the terminating 0, SQLite does not copy the text. */
  int code = length < 0x7fffffff ? sqlite3_prepare_v3(db, sql, (int)length + 1, flags, stmt, &tail) : SQLITE_TOOBIG;
  if (conn) {
    conn->preparing = conn->host_control = 0;
    if (!*stmt) ql_written_forget(&conn->written);
    if (sqlite3_stmt_isexplain(*stmt)) conn->statement_kind = QL_STATEMENT_DESCRIBES_SCHEMA;
  }
  uint32_t offset = (uint32_t)(tail - sql);
  *tail_offset = offset < length ? offset : length;
  return code;
}

/* Makes SQLite load the current schema, and reports whether it has changed. SQLite notices a schema
** change by another connection only when a statement reads the database. */
static int refresh_schema(sqlite3 *db, int *changed) {
  sqlite3_stmt *probe;
  int code = sqlite3_prepare_v2(db, "SELECT 1 FROM sqlite_schema LIMIT 0", -1, &probe, 0);
  if (code != SQLITE_OK) return code;
  sqlite3_step(probe);
  *changed = sqlite3_stmt_status(probe, SQLITE_STMTSTATUS_REPREPARE, 0) > 0;
  return sqlite3_finalize(probe);
}

/* Cleans up after a page could not be read, and returns the code of that failure. A virtual table
** may keep wrong state beyond the rollback: FTS5 takes its totals as zero, and would commit them
** with the next write. So a writable connection ends its transaction, and discards the schema with
** its virtual tables. */
static int end_after_failed_read(sqlite3 *db) {
  ql_conn *conn = ql_conn_of(db);
  if (conn && conn->file->writable) {
    if (!sqlite3_get_autocommit(db)) ql_conn_exec(conn, "ROLLBACK");
    if (!sqlite3_get_autocommit(db) || ql_conn_exec(conn, "PRAGMA writable_schema = RESET") != SQLITE_OK) conn->file->doomed = 1;
  }
  return ql_current_run.read_failure;
}

static int step(sqlite3_stmt *stmt) {
  /* The first step compiles the statement again if the schema has changed. */
  if (!sqlite3_stmt_busy(stmt) && sqlite3_sql(stmt)) apply_quoting_rule(sqlite3_db_handle(stmt), sqlite3_sql(stmt));
  ql_current_run.may_stop_reads = 1;
  int code = sqlite3_step(stmt);
  ql_current_run.may_stop_reads = 0;
  if (!ql_current_run.read_failure || ql_current_run.has_committed) return code;
  sqlite3_reset(stmt);
  return end_after_failed_read(sqlite3_db_handle(stmt));
}

/* Recognizes the statement with which SQL dumps create sqlite_sequence, so that it can be skipped:
** defensive mode would refuse that name. Dumps have it after their tables with AUTOINCREMENT, so
** the table exists already. Returns the length of the statement, or 0 if the text begins with
** another one. */
static uint32_t sequence_table_length(const char *sql) {
  static const char create[] = "CREATE TABLE IF NOT EXISTS sqlite_sequence(name,seq)";
  size_t blanks = strspn(sql, " \t\r\n"), length = sizeof create - 1;
  return strncmp(sql + blanks, create, length) == 0 ? (uint32_t)(blanks + length) : 0;
}

static int prepare(sqlite3 *db, const char *sql, uint32_t length, uint32_t flags, sqlite3_stmt **stmt, uint32_t *tail_offset) {
  ql_conn *conn = ql_conn_of(db);
  int code = compile(db, sql, length, flags, stmt, tail_offset);
  if (code == SQLITE_ERROR && (*tail_offset = sequence_table_length(sql)) > 0) return SQLITE_OK;
  int changed = 0;
  /* The error may come from an outdated schema. SQLite checks that itself only for unknown names,
  ** and not for a wrong number of columns, for example. The check discards the error's message. */
  if (code == SQLITE_ERROR && (code = refresh_schema(db, &changed)) == SQLITE_OK) {
    code = compile(db, sql, length, flags, stmt, tail_offset);
  }
  if (code != SQLITE_OK || !conn) return code;
  changed = 0;
  code = ql_conn_limit_temp(conn);
  if (code == SQLITE_OK && conn->statement_kind == QL_STATEMENT_DESCRIBES_SCHEMA) code = refresh_schema(db, &changed);
  if (code == SQLITE_OK && !changed) return SQLITE_OK;
  sqlite3_finalize(*stmt);
  *stmt = 0;
  return code == SQLITE_OK ? compile(db, sql, length, flags, stmt, tail_offset) : code;
}

/* The result is discarded if a page could not be read, because SQLite may then have compiled
** against an outdated schema, or reported that a table does not exist. */
int ql_prepare_statement(sqlite3 *db, const char *sql, uint32_t length, uint32_t flags, sqlite3_stmt **stmt,
                         uint32_t *tail_offset) {
  QL_RUN(ql_allocations_of(ql_conn_of(db)));
  int code = prepare(db, sql, length, flags, stmt, tail_offset);
  if (!ql_current_run.read_failure) return code;
  sqlite3_finalize(*stmt);
  *stmt = 0;
  return end_after_failed_read(db);
}

int ql_prepare(sqlite3 *db, const char *sql, uint32_t length, uint32_t flags, uint8_t *out) {
  sqlite3_stmt *stmt;
  uint32_t tail_offset;
  int code = ql_prepare_statement(db, sql, length, flags, &stmt, &tail_offset);
  ql_put_u32(out, (uint32_t)(uintptr_t)stmt);
  ql_put_u32(out + 4, tail_offset);
  const ql_conn *conn = ql_conn_of(db);
  ql_put_u32(out + 8, conn ? conn->statement_kind : QL_STATEMENT_ORDINARY);
  return code;
}

/* ---- Parameters */

static int bind_cell(sqlite3_stmt *stmt, int index, uint32_t type, const uint8_t *payload, uint32_t length,
                     sqlite3_destructor_type lifetime) {
  switch (type) {
    case CELL_NULL:
      return sqlite3_bind_null(stmt, index);
    case CELL_INT32:
      return sqlite3_bind_int(stmt, index, (int32_t)ql_get_u32(payload));
    case CELL_INT64:
      return sqlite3_bind_int64(stmt, index, ql_get_i64(payload));
    case CELL_DOUBLE:
      return sqlite3_bind_double(stmt, index, ql_get_f64(payload));
    case CELL_TEXT:
      return sqlite3_bind_text64(stmt, index, (const char *)payload, length, lifetime, SQLITE_UTF8);
    default:
      return sqlite3_bind_blob64(stmt, index, payload, length, lifetime);
  }
}

static int bind_cells(sqlite3_stmt *stmt, const uint8_t *params, uint32_t length, sqlite3_destructor_type lifetime) {
  if (length < 4) return QL_PARAM_MALFORMED;
  uint32_t count = ql_get_u32(params);
  if (count != (uint32_t)sqlite3_bind_parameter_count(stmt)) return QL_PARAM_COUNT;
  uint32_t at = 4;
  for (uint32_t i = 1; i <= count; i++) {
    if (length - at < 4) return QL_PARAM_MALFORMED;
    uint32_t tag = ql_get_u32(params + at), type = tag & 7, bytes = tag >> 3;
    at += 4;
    if (type > CELL_BLOB) return QL_PARAM_MALFORMED;
    if (type < CELL_TEXT) bytes = type == CELL_NULL ? 0 : type == CELL_INT32 ? 4 : 8;
    uint32_t padded = (bytes + 3) & ~3u;
    if (padded > length - at) return QL_PARAM_MALFORMED;
    int code = bind_cell(stmt, (int)i, type, params + at, bytes, lifetime);
    if (code != SQLITE_OK) return code;
    at += padded;
  }
  return at == length ? SQLITE_OK : QL_PARAM_MALFORMED;
}

static int reset_and_bind(sqlite3_stmt *stmt, const uint8_t *params, uint32_t length, sqlite3_destructor_type lifetime) {
  sqlite3_reset(stmt);
  if (!params) return SQLITE_OK;
  int code = bind_cells(stmt, params, length, lifetime);
  if (code != SQLITE_OK) sqlite3_clear_bindings(stmt);
  return code;
}

int ql_bind(sqlite3_stmt *stmt, const uint8_t *params, uint32_t length) {
  QL_RUN(ql_allocations_of(ql_conn_of(sqlite3_db_handle(stmt))));
  return reset_and_bind(stmt, params, length, SQLITE_TRANSIENT);
}

/* ---- Rows */

static inline void put_cell(uint32_t tag, const void *payload, uint32_t bytes) {
  uint8_t *at = output.bytes + output.used;
  uint32_t padded = (bytes + 3) & ~3u;
  ql_put_u32(at, tag);
  /* Fills the padding with zeros: rows are sent to clients unchanged, and must not contain old
  ** memory. */
  if (padded != bytes) ql_put_u32(at + padded, 0);
  memcpy(at + 4, payload, bytes);
  output.used += 4 + padded;
}

/* The sizes that the output may reach with the current row, including borrowed values. */
typedef struct {
  uint64_t row_end, result_end;
  int may_borrow;
} output_limits;

static inline int check_size(uint64_t used, output_limits limits) {
  used += borrowed.bytes;
  return used > limits.row_end ? QL_ROW_TOO_BIG : used > limits.result_end ? QL_RESULT_TOO_BIG : SQLITE_OK;
}

static int put_bytes(sqlite3_stmt *stmt, int column, uint32_t type, uint32_t room_after, output_limits limits) {
  const void *bytes = type == CELL_TEXT ? sqlite3_column_text(stmt, column) : 0;
  uint32_t length = (uint32_t)sqlite3_column_bytes(stmt, column);
  int code = check_size((uint64_t)output.used + length, limits);
  if (code != SQLITE_OK) return code;
  /* This comes after the check, because it allocates the bytes of a zeroblob. */
  if (type == CELL_BLOB) bytes = sqlite3_column_blob(stmt, column);
  if (!bytes) {
    /* An empty blob has no address. For a text, a missing address means that there was no memory to
    ** convert it. */
    if (type == CELL_TEXT || length > 0) return SQLITE_NOMEM;
    bytes = "";
  }
  uint32_t skipped = 0;
  if (length >= BORROWED_BYTES_MIN && limits.may_borrow && borrowed.count < QL_BORROWED_MAX) {
    /* The last bytes stay in the output, with the padding. */
    skipped = length & ~3u;
    borrowed.each[borrowed.count++] = (ql_borrowed_value){output.used + 4, (uint32_t)(uintptr_t)bytes, skipped};
    borrowed.bytes += skipped;
  }
  code = ql_buffer_reserve(&output, length - skipped + 8 + room_after);
  if (code != SQLITE_OK) return code;
  put_cell(type | length << 3, (const uint8_t *)bytes + skipped, length - skipped);
  return SQLITE_OK;
}

static int put_row(sqlite3_stmt *stmt, int columns, uint32_t result_limit, int may_borrow) {
  uint32_t start = output.used;
  const output_limits limits = {(uint64_t)start + row_limit, (uint64_t)QL_OUTPUT_HEADER + result_limit, may_borrow};
  int code = ql_buffer_reserve(&output, (uint32_t)columns * CELL_BYTES_MAX);
  for (int i = 0; i < columns && code == SQLITE_OK; i++) {
    switch (sqlite3_column_type(stmt, i)) {
      case SQLITE_INTEGER: {
        sqlite3_int64 value = sqlite3_column_int64(stmt, i);
        int32_t small = (int32_t)value;
        if (small == value) put_cell(CELL_INT32, &small, 4);
        else put_cell(CELL_INT64, &value, 8);
        break;
      }
      case SQLITE_FLOAT: {
        double value = sqlite3_column_double(stmt, i);
        put_cell(CELL_DOUBLE, &value, 8);
        break;
      }
      case SQLITE_NULL:
        put_cell(CELL_NULL, "", 0);
        break;
      case SQLITE_TEXT:
        code = put_bytes(stmt, i, CELL_TEXT, (uint32_t)(columns - i) * CELL_BYTES_MAX, limits);
        break;
      default:
        code = put_bytes(stmt, i, CELL_BLOB, (uint32_t)(columns - i) * CELL_BYTES_MAX, limits);
    }
  }
  if (code == SQLITE_OK) code = check_size(output.used, limits);
  if (code != SQLITE_OK) output.used = start;
  return code;
}

/* ---- Running */

static int is_doomed(const ql_conn *conn) { return conn && conn->file->doomed; }

/* Empties the output buffer, and reserves its header. */
static int begin_output(void) {
  borrowed.count = borrowed.bytes = 0;
  ql_buffer_clear(&output, OUTPUT_KEPT);
  int code = ql_buffer_reserve(&output, QL_OUTPUT_HEADER);
  if (code == SQLITE_OK) output.used = QL_OUTPUT_HEADER;
  return code;
}

static uint8_t *end_output(sqlite3_stmt *stmt, sqlite3 *db, const ql_conn *conn, int code, uint32_t rows) {
  uint8_t *header = output.bytes ? output.bytes : bare_output;
  sqlite3_int64 changes = ql_conn_changes(conn, db);
  ql_put_u32(header, (uint32_t)code);
  ql_put_u32(header + 4, rows);
  ql_put_u32(header + 8, output.bytes ? output.used : QL_OUTPUT_HEADER);
  ql_put_u32(header + 12, (uint32_t)sqlite3_column_count(stmt));
  ql_put_u64(header + 16, (uint64_t)ql_conn_inserted_rowid(db));
  ql_put_u32(header + 24, changes > 0xffffffffll ? 0xffffffffu : (uint32_t)changes);
  ql_put_u32(header + 28, (sqlite3_get_autocommit(db) ? 1u : 0u) | (is_doomed(conn) ? 2u : 0u) |
                              (conn && conn->written.is_noted ? 4u : 0u));
  return header;
}

/* Resets a statement that has ended with `code`. Returns the code to report. */
static int end_run(sqlite3_stmt *stmt, int code) {
  int reset = sqlite3_reset(stmt);
  return code == SQLITE_DONE && reset != SQLITE_OK ? reset : code;
}

uint8_t *ql_run(sqlite3_stmt *stmt, const uint8_t *params, uint32_t length) {
  sqlite3 *db = sqlite3_db_handle(stmt);
  ql_conn *conn = ql_conn_of(db);
  QL_RUN(ql_allocations_of(conn));
  int code = begin_output();
  if (code == SQLITE_OK && is_doomed(conn)) code = QL_FILE_DOOMED;
  /* Binds without copies, because the bindings are cleared before this call returns. */
  if (code == SQLITE_OK) code = reset_and_bind(stmt, params, length, SQLITE_STATIC);
  if (code == SQLITE_OK) {
    do {
      code = step(stmt);
    } while (code == SQLITE_ROW);
  }
  code = end_run(stmt, code);
  if (params) sqlite3_clear_bindings(stmt);
  return end_output(stmt, db, conn, code, 0);
}

int ql_step(sqlite3_stmt *stmt) {
  QL_RUN(ql_allocations_of(ql_conn_of(sqlite3_db_handle(stmt))));
  return step(stmt);
}

int ql_count_returning_row(sqlite3 *db, unsigned long long bytes) {
  ql_conn *conn = ql_conn_of(db);
  return !conn || !conn->has_result_limit || (conn->result_bytes_left -= (int64_t)bytes) >= 0;
}

uint8_t *ql_step_rows(sqlite3_stmt *stmt, uint32_t max_rows, uint32_t max_bytes) {
  return ql_step_result(stmt, max_rows, max_bytes, UINT32_MAX, 0);
}

uint8_t *ql_step_result(sqlite3_stmt *stmt, uint32_t max_rows, uint32_t max_bytes, uint32_t limit, int may_borrow) {
  sqlite3 *db = sqlite3_db_handle(stmt);
  ql_conn *conn = ql_conn_of(db);
  QL_RUN(ql_allocations_of(conn));
  uint32_t rows = 0;
  int code = begin_output();
  if (code == SQLITE_OK && is_doomed(conn)) code = QL_FILE_DOOMED;
  if (code == SQLITE_OK) code = SQLITE_ROW;
  if (conn) {
    conn->has_result_limit = limit < UINT32_MAX;
    conn->result_bytes_left = limit;
  }
  while (code == SQLITE_ROW && rows < max_rows && output.used < max_bytes && borrowed.count == 0) {
    code = step(stmt);
    if (code != SQLITE_ROW) break;
    int put = put_row(stmt, sqlite3_column_count(stmt), limit, may_borrow);
    if (put == SQLITE_OK) rows++;
    else code = put;
  }
  if (code != SQLITE_ROW) code = end_run(stmt, code);
  if (conn) {
    conn->has_result_limit = 0;
    if (code == SQLITE_FULL && conn->result_bytes_left < 0) code = QL_RESULT_TOO_BIG;
  }
  return end_output(stmt, db, conn, code, rows);
}

uint8_t *ql_query(sqlite3_stmt *stmt, const uint8_t *params, uint32_t length, uint32_t max_rows, uint32_t max_bytes) {
  int code = ql_bind(stmt, params, length);
  if (code == SQLITE_OK) return ql_step_rows(stmt, max_rows, max_bytes);
  sqlite3 *db = sqlite3_db_handle(stmt);
  if (begin_output() != SQLITE_OK) code = SQLITE_NOMEM;
  return end_output(stmt, db, ql_conn_of(db), code, 0);
}
