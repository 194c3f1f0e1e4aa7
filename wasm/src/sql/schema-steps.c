/* Decides what follows a step of reading the schema. See schema-steps.h. */
#include "sql/connection.h"

ql_schema_progress *ql_schema_progress_of(sqlite3 *db) {
  ql_conn *conn = ql_conn_of(db);
  return conn && conn->schema.stage != QL_SCHEMA_AT_ONCE ? &conn->schema : 0;
}

/* Whether another attempt with the same rows would fail, too. */
static int follows_from_rows(int code) {
  int primary = code & 0xff;
  return primary == SQLITE_TOOBIG || primary == SQLITE_ERROR || primary == SQLITE_CORRUPT;
}

static int advance(sqlite3 *db, ql_schema_progress *progress, int bytes, double memory_max) {
  double memory_before = ql_connection_memory();
  int code = ql_schema_advance(db, progress, bytes);
  progress->memory_bytes += ql_connection_memory() - memory_before;
  if (ql_current_run.read_failure) code = ql_current_run.read_failure;
  else if (progress->memory_bytes > memory_max) code = SQLITE_TOOBIG;
  if (code == SQLITE_OK) return SQLITE_OK;
  ql_schema_discard(db);
  if (ql_current_run.read_failure || !follows_from_rows(code)) return code;
  progress->stage = QL_SCHEMA_UNSUITABLE;
  return SQLITE_OK;
}

int ql_conn_read_schema(sqlite3 *db, int bytes, double memory_max) {
  ql_conn *conn = ql_conn_of(db);
  if (!conn) return SQLITE_MISUSE;
  QL_RUN(ql_allocations_of(conn));
  ql_schema_progress *progress = &conn->schema;
  if (progress->stage == QL_SCHEMA_AT_ONCE) {
    ql_schema_discard(db);
    progress->stage = QL_SCHEMA_HEADER;
  }
  int code = ql_schema_verify(db, progress);
  if (code == SQLITE_OK && progress->stage < QL_SCHEMA_COMPLETE) code = advance(db, progress, bytes, memory_max);
  if (code != SQLITE_OK) return code;
  if (progress->stage == QL_SCHEMA_UNSUITABLE) return SQLITE_TOOBIG;
  return progress->stage == QL_SCHEMA_COMPLETE ? SQLITE_DONE : SQLITE_ROW;
}
