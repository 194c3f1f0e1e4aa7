/* Passes generated keys to the host. See generated-keys.h. */
#include "sql/generated-keys.h"

#include "base/wasm-imports.h"
#include "sql/connection.h"

void ql_conn_choose_keys(sqlite3 *db, int chooses) {
  ql_conn *conn = ql_conn_of(db);
  if (conn) conn->host_chooses_keys = chooses != 0;
}

long long ql_ask_for_key(sqlite3 *db, const char *table, int flags, long long key) {
  const ql_conn *conn = ql_conn_of(db);
  return conn && conn->host_chooses_keys ? ql_import_new_key(db, table, flags, key) : key;
}
