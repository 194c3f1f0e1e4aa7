/* SQL functions that the host implements. */
#include "quorumlite.h"
#include "base/wasm-imports.h"
#include "functions/added-functions.h"
#include "sql/connection.h"
#include "sql/watchdog.h"

/* The state of the run that last called a function of the host. ql_function_stopped restores it. */
static struct ql_run_state calling_run;

static void call_host(sqlite3_context *context, uint32_t part, int argc, sqlite3_value **argv) {
  calling_run = ql_current_run;
  /* The watchdog must not unwind this call: the host may use other connections, and its stack
  ** frames cannot be unwound together with SQLite's. */
  QL_CRITICAL_SECTION();
  QL_RUN(0);
  ql_import_call_function((uint32_t)(uintptr_t)sqlite3_user_data(context) + part, context, argc, argv);
}

static void call_scalar(sqlite3_context *context, int argc, sqlite3_value **argv) { call_host(context, 0, argc, argv); }

/* The host finds the state of a group by the address of its aggregate context. */
static void call_aggregate(sqlite3_context *context, uint32_t part, int argc, sqlite3_value **argv) {
  if (sqlite3_aggregate_context(context, 1)) call_host(context, part, argc, argv);
  else sqlite3_result_error_nomem(context);
}

static void call_step(sqlite3_context *context, int argc, sqlite3_value **argv) { call_aggregate(context, 0, argc, argv); }
static void call_final(sqlite3_context *context) { call_host(context, 1, 0, 0); }
static void call_inverse(sqlite3_context *context, int argc, sqlite3_value **argv) { call_aggregate(context, 2, argc, argv); }
static void call_value(sqlite3_context *context) { call_aggregate(context, 3, 0, 0); }

int ql_create_function(sqlite3 *conn, const char *name, int argc, int flags, uint32_t id, int kind) {
  /* SQLite prefers a function with the exact number of arguments. So one that takes any number has
  ** to be registered with that of an added function too, in order to replace it. */
  int added_argc = argc < 0 ? ql_added_argument_count(name) : -1;
  int code = added_argc < 0 ? SQLITE_OK : ql_create_function(conn, name, added_argc, flags, id, kind);
  if (code != SQLITE_OK) return code;
  QL_CRITICAL_SECTION();
  QL_RUN(ql_allocations_of(ql_conn_of(conn)));
  void *data = (void *)(uintptr_t)id;
  if (kind == QL_FUNCTION_SCALAR) return sqlite3_create_function_v2(conn, name, argc, flags, data, call_scalar, 0, 0, 0);
  int is_window = kind == QL_FUNCTION_WINDOW;
  return sqlite3_create_window_function(conn, name, argc, flags, data, call_step, call_final, is_window ? call_value : 0,
                                        is_window ? call_inverse : 0, 0);
}

void *ql_function_allocate(sqlite3_context *context, uint32_t bytes) {
  QL_RUN(ql_allocations_of(ql_conn_of(sqlite3_context_db_handle(context))));
  void *memory = sqlite3_malloc64((sqlite3_uint64)bytes + 1);
  if (!memory) sqlite3_result_error_nomem(context);
  return memory;
}

void ql_function_stopped(void) { ql_current_run = calling_run; }
