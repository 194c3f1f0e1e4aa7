#ifndef QL_TYPED_ERRORS_H
#define QL_TYPED_ERRORS_H

#include "sqlite3.h"

/* Fails a call. `column` is 0 unless the value was assigned to one. No message contains the value, because errors reach logs. */
void ql_fail_typed(sqlite3_context *context, const char *problem, const char *column, const char *hint);
/* Fails a call with a code of decimal.h. */
void ql_fail_decimal(sqlite3_context *context, int code, const char *column);

#endif
