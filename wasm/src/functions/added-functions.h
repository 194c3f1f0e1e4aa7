/* The SQL functions that this build adds to those of SQLite: docs/guides/vector-search.md and
** docs/guides/functions.md describe them for users.
**
** The watchdog meters only SQLite's own loops. So each of these functions reports its work to
** ql_work_is_overdue, and takes all its memory from SQLite, which frees it with an abandoned
** connection. */
#ifndef QL_ADDED_FUNCTIONS_H
#define QL_ADDED_FUNCTIONS_H

#include "sqlite3.h"

/* Makes SQLite register the functions on each connection that it opens. */
int ql_add_functions(void);

/* The number of arguments of the added function with this name. It is -1 if the function takes any
** number, or if there is no such function. */
int ql_added_argument_count(const char *name);

/* Fails a call of a function with `code`, and frees `message`. The message is only used with
** SQLITE_ERROR; if it is 0, there was no memory for it. */
void ql_fail_call(sqlite3_context *context, int code, char *message);

typedef void ql_sql_function(sqlite3_context *context, int argc, sqlite3_value **argv);

ql_sql_function ql_sql_regexp, ql_sql_uuid4, ql_sql_uuid7;
ql_sql_function ql_sql_casefold, ql_sql_unicode_lower, ql_sql_unicode_upper;
ql_sql_function ql_sql_vector32, ql_sql_vector_extract, ql_sql_vector_distance_cos, ql_sql_vector_distance_l2;
ql_sql_function ql_sql_vector_index, ql_sql_other_vector_type;
extern const sqlite3_module ql_vector_top_k;

int ql_compare_decimals(void *unused, int a_bytes, const void *a_text, int b_bytes, const void *b_text);

#endif
