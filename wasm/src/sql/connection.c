/* Opens connections, applies their profiles, and resets them between requests. */
#include "sql/connection.h"

#include "base/bytes.h"
#include "memory/heap.h"
#include "base/wasm-imports.h"
#include "sql/deleted-values.h"
#include "sql/grants.h"
#include "sql/planning.h"

#define CLIENT_DATA "quorumlite"
/* What SQLite's last rowid is set to from the start of a statement until a row is inserted. */
#define NO_ROWID INT64_MIN

ql_conn *ql_conn_of(sqlite3 *db) { return sqlite3_get_clientdata(db, CLIENT_DATA); }

sqlite3_int64 ql_conn_changes(const ql_conn *conn, sqlite3 *db) {
  if (conn && sqlite3_total_changes64(db) == conn->changes_before) return 0;
  return sqlite3_changes64(db);
}

/* Replaces SQLite's changes(), which would include the previous request. */
static void changes_function(sqlite3_context *context, int argc, sqlite3_value **argv) {
  (void)argc, (void)argv;
  sqlite3_result_int64(context, ql_conn_changes(sqlite3_user_data(context), sqlite3_context_db_handle(context)));
}

/* Frees a ql_conn. SQLite calls this while it closes the connection, and frees more of its
** allocations afterwards, so they are only detached here. */
static void free_conn(void *conn) {
  ql_allocations_detach(ql_allocations_of(conn));
  ql_free(conn);
}

sqlite3_int64 ql_conn_inserted_rowid(sqlite3 *db) {
  sqlite3_int64 rowid = sqlite3_last_insert_rowid(db);
  return rowid == NO_ROWID ? 0 : rowid;
}

int ql_conn_has_inserted(sqlite3 *db) { return sqlite3_last_insert_rowid(db) != NO_ROWID; }

static sqlite3_int64 last_rowid(const ql_conn *conn) {
  sqlite3_int64 rowid = sqlite3_last_insert_rowid(conn->db);
  return rowid == NO_ROWID ? conn->earlier_rowid : rowid;
}

/* Replaces SQLite's last_insert_rowid(), which would return NO_ROWID. */
static void last_rowid_function(sqlite3_context *context, int argc, sqlite3_value **argv) {
  (void)argc, (void)argv;
  sqlite3_result_int64(context, last_rowid(sqlite3_user_data(context)));
}

void ql_conn_next_statement(sqlite3 *db) {
  ql_conn *conn = ql_conn_of(db);
  if (!conn) return;
  conn->earlier_rowid = last_rowid(conn);
  sqlite3_set_last_insert_rowid(db, NO_ROWID);
}

/* Turns a commit into a rollback if the host has refused one of its changes, or if they would be
** missing from the change feed. */
static int on_commit(void *context) {
  const ql_conn *conn = context;
  return conn->refuses_commit || ql_capture_is_pending(conn->db);
}

int ql_conn_setup(sqlite3 *db, uint32_t flags) {
  ql_file *file = ql_file_of(db);
  if (!file) return SQLITE_MISUSE;
  ql_conn *conn = ql_conn_of(db);
  if (!conn) {
    conn = ql_alloc_zeroed(sizeof *conn);
    if (!conn) return SQLITE_NOMEM;
    ql_allocations_init(&conn->allocations);
    int code = sqlite3_set_clientdata(db, CLIENT_DATA, conn, free_conn);
    if (code != SQLITE_OK) return code;
    conn->db = db;
    conn->file = file;
    sqlite3_commit_hook(db, on_commit, conn);
    code = sqlite3_create_function_v2(db, "changes", 0, SQLITE_UTF8 | SQLITE_INNOCUOUS, conn, changes_function, 0, 0, 0);
    if (code != SQLITE_OK) return code;
    code = sqlite3_create_function_v2(db, "last_insert_rowid", 0, SQLITE_UTF8 | SQLITE_INNOCUOUS, conn, last_rowid_function, 0, 0, 0);
    if (code != SQLITE_OK) return code;
    code = sqlite3_create_function_v2(db, "quorumlite_readable", -1, SQLITE_UTF8 | SQLITE_DIRECTONLY, 0, ql_sql_readable, 0, 0, 0);
    if (code != SQLITE_OK) return code;
    /* The authorizer is set only once, because setting it again makes SQLite recompile all
    ** statements. */
    code = sqlite3_set_authorizer(db, ql_authorize, conn);
    if (code != SQLITE_OK) return code;
  }
  sqlite3_extended_result_codes(db, 1);
  sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_FKEY, 1, (int *)0);
  sqlite3_db_config(db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, (int *)0);
  file->writable = (flags & QL_OPEN_WRITABLE) != 0;
  return ql_conn_set_view(db, (flags & QL_OPEN_SPECULATIVE) != 0);
}

int ql_open(ql_store *store, uint32_t flags, sqlite3 **out) {
  *out = 0;
  if (store->committed.page_count == 0) return QL_NOT_A_DATABASE;
  ql_allocations allocations;
  ql_allocations_init(&allocations);
  QL_CRITICAL_SECTION(); /* there is no connection to abandon yet */
  QL_RUN(&allocations);
  sqlite3 *db = 0;
  int code = sqlite3_open_v2(store->name, &db, SQLITE_OPEN_READWRITE, "quorumlite");
  if (code == SQLITE_OK) code = ql_conn_setup(db, flags);
  if (code != SQLITE_OK) {
    sqlite3_close_v2(db);
    ql_allocations_detach(&allocations);
    return code;
  }
  /* A connection without QL_OPEN_WRITABLE can still write later, to an overlay. */
  sqlite3_set_last_insert_rowid(db, NO_ROWID);
  ql_allocations_move(&allocations, &ql_conn_of(db)->allocations);
  *out = db;
  return SQLITE_OK;
}

int ql_close(sqlite3 *db) { return sqlite3_close_v2(db); }

int ql_conn_profile(sqlite3 *db, int profile) {
  ql_conn *conn = ql_conn_of(db);
  if (!conn || profile < QL_PROFILE_INTERNAL || profile > QL_PROFILE_WRITER) return SQLITE_MISUSE;
  conn->profile = profile;
  return sqlite3_db_config(db, SQLITE_DBCONFIG_DEFENSIVE, profile != QL_PROFILE_INTERNAL, (int *)0);
}

void ql_conn_allow_transactions(sqlite3 *db, int allow) {
  ql_conn *conn = ql_conn_of(db);
  if (conn) conn->allow_transactions = allow != 0;
}

void ql_conn_allow_temp(sqlite3 *db, uint32_t pages_max) {
  ql_conn *conn = ql_conn_of(db);
  if (conn) conn->temp_pages_max = pages_max;
}

int ql_conn_limit_temp(ql_conn *conn) {
  if (!conn->has_temp || conn->is_temp_limited) return SQLITE_OK;
  char sql[48];
  sqlite3_snprintf(sizeof sql, sql, "PRAGMA temp.max_page_count=%u", conn->temp_pages_max);
  int code = ql_conn_exec(conn, sql);
  conn->is_temp_limited = code == SQLITE_OK;
  return code;
}

uint32_t ql_conn_temp_limit(sqlite3 *db) {
  const ql_conn *conn = ql_conn_of(db);
  return conn && conn->is_temp_limited ? conn->temp_pages_max : 0;
}

int ql_conn_exec(ql_conn *conn, const char *sql) {
  int profile = conn->profile;
  conn->profile = QL_PROFILE_INTERNAL;
  int code = sqlite3_exec(conn->db, sql, 0, 0, 0);
  conn->profile = profile;
  return code;
}

int ql_may_read_deleted(sqlite3 *db) {
  const ql_conn *conn = ql_conn_of(db);
  return !conn || conn->profile == QL_PROFILE_INTERNAL || conn->trust != QL_TRUST_NONE || ql_import_may_read_deleted();
}

const char *ql_denied_reason(sqlite3 *db) {
  const ql_conn *conn = ql_conn_of(db);
  return conn && conn->denied ? conn->denied_reason : 0;
}

int ql_conn_take_limit_reached(sqlite3 *db) {
  ql_file *file = ql_file_of(db);
  if (!file) return 0;
  int limit = file->store->limit_reached;
  file->store->limit_reached = 0;
  return limit;
}

int ql_conn_set_view(sqlite3 *db, int speculative) {
  ql_conn *conn = ql_conn_of(db);
  if (!conn) return SQLITE_MISUSE;
  /* A remote store has only the committed version. */
  if (speculative && conn->file->store->remote) return SQLITE_MISUSE;
  if (conn->file->pin && conn->file->speculative != (speculative != 0)) return SQLITE_BUSY;
  conn->file->speculative = speculative != 0;
  return SQLITE_OK;
}

#define POLLS_PER_SCAN_CHECK 16

static QL_PER_INSTANCE uint32_t polls;
static QL_PER_INSTANCE int scan_percent;

int ql_overlay_scan_percent(void) { return scan_percent; }

static int poll_host(void *db) {
  if (++polls % POLLS_PER_SCAN_CHECK == 0) {
    const ql_conn *conn = ql_conn_of(db);
    if (conn && conn->file->base.pMethods == &ql_overlay_methods) scan_percent = ql_find_scan_percent(db, scan_percent);
  }
  /* SQLite also polls after the last step. An interrupt then would report a committed statement as
  ** failed. */
  if (ql_current_run.owner && ql_current_run.has_committed) return 0;
  return ql_import_poll();
}

void ql_conn_poll_every(sqlite3 *db, int operations) {
  sqlite3_progress_handler(db, operations, operations > 0 ? poll_host : 0, db);
}

/* Undoes what a request has done to the connection itself. */
static int forget_request(ql_conn *conn) {
  sqlite3_set_last_insert_rowid(conn->db, NO_ROWID);
  conn->earlier_rowid = 0;
  conn->changes_before = sqlite3_total_changes64(conn->db);
  return conn->settings_changed ? ql_settings_restore(conn) : SQLITE_OK;
}

int ql_conn_reset(sqlite3 *db) {
  ql_conn *conn = ql_conn_of(db);
  if (!conn) return SQLITE_MISUSE;
  if (!sqlite3_get_autocommit(db)) return SQLITE_BUSY;
  conn->denied = 0;
  conn->temp_pages_max = 0;
  /* Attached stores stay frozen, because their versions belong together. */
  if (conn->file->is_frozen && conn->file->sibling == conn->file) ql_shm_freeze_at(conn->file, 0);
  return forget_request(conn);
}

int ql_conn_next_request(sqlite3 *db) {
  ql_conn *conn = ql_conn_of(db);
  if (!conn || sqlite3_get_autocommit(db)) return SQLITE_MISUSE;
  int violated = 0, unused = 0;
  sqlite3_db_status(db, SQLITE_DBSTATUS_DEFERRED_FKS, &violated, &unused, 0);
  return violated ? SQLITE_CONSTRAINT_FOREIGNKEY : forget_request(conn);
}

void ql_conn_state(sqlite3 *db, uint8_t *out) {
  const ql_conn *conn = ql_conn_of(db);
  const ql_file *file = conn ? conn->file : ql_file_of(db);
  ql_put_u32(out, sqlite3_get_autocommit(db) ? 1 : 0);
  ql_put_u32(out + 4, (uint32_t)sqlite3_txn_state(db, "main"));
  ql_put_u32(out + 8, file && file->doomed ? 1 : 0);
  ql_put_u32(out + 12, (uint32_t)sqlite3_extended_errcode(db));
  ql_put_u64(out + 16, (uint64_t)ql_conn_inserted_rowid(db));
  ql_put_u64(out + 24, (uint64_t)ql_conn_changes(conn, db));
  ql_put_f64(out + 32, file && file->pin ? (double)file->pin->mark.version : -1);
  ql_put_u32(out + 40, file && ql_file_writes(file) ? file->store->transaction.frame_count : 0);
  ql_put_u32(out + 44, conn && (conn->has_fts_settings || conn->has_temp || ql_has_own_estimates(db)) ? 1 : 0);
}
