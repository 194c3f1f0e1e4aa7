/* SQL functions that the host implements. */
#include "quorumlite.h"
#include "base/wasm-imports.h"
#include "sql/watchdog.h"

static void call_host(sqlite3_context *context, int argc, sqlite3_value **argv) {
  /* The host may use other connections, and its frames cannot be unwound together with SQLite's. */
  QL_CRITICAL_SECTION();
  QL_RUN(0);
  ql_import_call_function((uint32_t)(uintptr_t)sqlite3_user_data(context), context, argc, argv);
}

int ql_create_function(sqlite3 *conn, const char *name, int argc, int flags, uint32_t id) {
  return sqlite3_create_function_v2(conn, name, argc, flags, (void *)(uintptr_t)id, call_host, 0, 0, 0);
}
