/* Stops SQLite in the middle of a statement, and frees the stopped connection. See watchdog.h. */
#include "sql/watchdog.h"

#include "sql/connection.h"
#include "memory/heap.h"
#include "base/wasm-imports.h"

/* The loop iterations between two calls of the host's watchdog. They take some tens to hundreds of
** microseconds. */
#define FUEL 32768

QL_PER_INSTANCE volatile struct ql_run_state ql_current_run;
int32_t ql_fuel = FUEL;

static int may_unwind(void) {
  return ql_current_run.owner && !ql_current_run.critical && !ql_current_run.has_committed;
}

#ifdef __wasm__
void ql_out_of_fuel(void) {
  ql_fuel = FUEL;
  if (may_unwind()) ql_import_watchdog();
}
#endif

int ql_read_is_overdue(void) {
  if (!ql_current_run.owner || !ql_current_run.may_stop_reads) return 0;
  return !ql_current_run.has_committed && !ql_current_run.read_failure && ql_import_poll();
}

int ql_poll_after_work(void) {
  uint32_t polls = ql_current_run.unpolled_work / QL_WORK_PER_POLL;
  ql_current_run.unpolled_work %= QL_WORK_PER_POLL;
  if (!ql_current_run.owner || ql_current_run.has_committed) return 0;
  /* Much work at once gets all its polls, because the host measures steps by their number. */
  while (polls-- > 0) {
    if (ql_import_poll()) return 1;
  }
  return 0;
}

sqlite3 *ql_unwound(void) {
  if (!may_unwind()) return 0;
  ql_conn *conn = (ql_conn *)((char *)ql_current_run.owner - offsetof(ql_conn, allocations));
  ql_current_run.owner = 0;
  ql_current_run.may_stop_reads = 0;
  return conn->db;
}

void ql_abandon(sqlite3 *db) {
  ql_conn *conn = ql_conn_of(db);
  ql_files_abandon(conn->file);
  ql_allocations_free(&conn->allocations);
  ql_free(conn);
}
