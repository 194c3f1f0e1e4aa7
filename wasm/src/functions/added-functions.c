/* Registers the added functions. `isAddedFunction` in packages/core/sqlite has to match their names. */
#include "functions/added-functions.h"

#include <stddef.h>

/* All functions are innocuous, so that a schema may call them. */
#define RANDOM (SQLITE_UTF8 | SQLITE_INNOCUOUS)
#define PURE (RANDOM | SQLITE_DETERMINISTIC)

static const struct {
  const char *name;
  int argument_count;
  int flags;
  ql_sql_function *call;
} functions[] = {
    {"regexp", 2, PURE, ql_sql_regexp},
    {"casefold", 1, PURE, ql_sql_casefold},
    {"unicode_lower", 1, PURE, ql_sql_unicode_lower},
    {"unicode_upper", 1, PURE, ql_sql_unicode_upper},
    {"uuid4", 0, RANDOM, ql_sql_uuid4},
    {"uuid7", 0, RANDOM, ql_sql_uuid7},
    {"vector", 1, PURE, ql_sql_vector32},
    {"vector32", 1, PURE, ql_sql_vector32},
    {"vector_extract", 1, PURE, ql_sql_vector_extract},
    {"vector_distance_cos", 2, PURE, ql_sql_vector_distance_cos},
    {"vector_distance_l2", 2, PURE, ql_sql_vector_distance_l2},
    {"libsql_vector_idx", -1, PURE, ql_sql_vector_index},
    {"vector64", 1, PURE, ql_sql_other_vector_type},
    {"vector16", 1, PURE, ql_sql_other_vector_type},
    {"vectorb16", 1, PURE, ql_sql_other_vector_type},
    {"vector8", 1, PURE, ql_sql_other_vector_type},
    {"vector1bit", 1, PURE, ql_sql_other_vector_type},
};

#define FUNCTION_COUNT (sizeof functions / sizeof *functions)

/* The user data of each function is its name. */
static int register_functions(sqlite3 *db, char **error, const sqlite3_api_routines *api) {
  (void)error, (void)api;
  for (size_t i = 0; i < FUNCTION_COUNT; i++) {
    const char *name = functions[i].name;
    int code = sqlite3_create_function_v2(db, name, functions[i].argument_count, functions[i].flags, (void *)name,
                                          functions[i].call, 0, 0, 0);
    if (code != SQLITE_OK) return code;
  }
  int code = sqlite3_create_collation_v2(db, "decimal", SQLITE_UTF8, 0, ql_compare_decimals, 0);
  if (code != SQLITE_OK) return code;
  return sqlite3_create_module_v2(db, "vector_top_k", &ql_vector_top_k, 0, 0);
}

int ql_add_functions(void) { return sqlite3_auto_extension((void (*)(void))register_functions); }

int ql_added_argument_count(const char *name) {
  for (size_t i = 0; i < FUNCTION_COUNT; i++) {
    if (sqlite3_stricmp(name, functions[i].name) == 0) return functions[i].argument_count;
  }
  return -1;
}

void ql_fail_call(sqlite3_context *context, int code, char *message) {
  if (code == SQLITE_ERROR && message) sqlite3_result_error(context, message, -1);
  else if (code == SQLITE_ERROR || code == SQLITE_NOMEM) sqlite3_result_error_nomem(context);
  else sqlite3_result_error_code(context, code);
  sqlite3_free(message);
}
