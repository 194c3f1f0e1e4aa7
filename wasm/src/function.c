/* SQL functions that the host implements. */
#include "quorumlite.h"
#include "wasm-imports.h"

static void call_host(sqlite3_context *context, int argc, sqlite3_value **argv) {
  ql_import_call_function((uint32_t)(uintptr_t)sqlite3_user_data(context), context, argc, argv);
}

int ql_create_function(sqlite3 *conn, const char *name, int argc, int flags, uint32_t id) {
  return sqlite3_create_function_v2(conn, name, argc, flags, (void *)(uintptr_t)id, call_host, 0, 0, 0);
}
