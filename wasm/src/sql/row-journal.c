/* Passes changed rows to the host. See row-journal.h. */
#include "sql/row-journal.h"

#include "base/wasm-imports.h"
#include "sql/connection.h"

int ql_has_journals;

void ql_conn_report_changes(sqlite3 *db, int reports) {
  ql_conn *conn = ql_conn_of(db);
  if (!conn) return;
  conn->reports_changes = reports != 0;
  conn->refuses_commit = 0;
  ql_has_journals |= reports;
}

void ql_journal_note(sqlite3 *db, uint32_t root, long long rowid, const void *record, int bytes) {
  ql_conn *conn = ql_conn_of(db);
  if (conn && conn->reports_changes && !ql_import_row_changed(db, root, rowid, record, bytes)) conn->refuses_commit = 1;
}

void ql_conn_set_replaying(sqlite3 *db, int on) {
  ql_conn *conn = ql_conn_of(db);
  if (!conn || conn->is_replaying == (on != 0)) return;
  conn->is_replaying = on != 0;
  if (on) conn->suspended = (ql_suspended){};
  ql_swap_suspended(db, &conn->suspended);
}
