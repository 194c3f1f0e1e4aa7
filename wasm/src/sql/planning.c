/* Tracks the statistics that a connection has in memory. See planning.h. */
#include "sql/planning.h"

#include "sql/connection.h"

void ql_note_parsed_schema(sqlite3 *db, int cookie) {
  ql_conn *conn = ql_conn_of(db);
  if (!conn) return;
  conn->parsed_cookie = cookie;
  conn->has_parsed_statistics = ql_has_statistics(db);
}

/* SQLite applies a connection's own changes to its schema in place. It then keeps the estimates of
** deleted statistics, and does not look for those of a new table or index. Without statistics, all
** estimates are defaults. */
int ql_has_own_estimates(sqlite3 *db) {
  const ql_conn *conn = ql_conn_of(db);
  return ql_has_other_cookie(db, conn->parsed_cookie) && (conn->has_parsed_statistics || ql_has_statistics(db));
}
