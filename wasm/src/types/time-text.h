/* Dates and times as text, and as microseconds since 1970 in UTC, or since midnight for QL_TIME. */
#ifndef QL_TIME_TEXT_H
#define QL_TIME_TEXT_H

#include <stdint.h>

#include "sql/column-types.h"

#define QL_SECOND_US INT64_C(1000000)
#define QL_DAY_US (86400 * QL_SECOND_US)
/* The limit of JavaScript's Date stands for infinity. */
#define QL_INFINITY_US (100000000 * QL_DAY_US)
/* Text has the years from 0 to 9999, which sort by time. */
#define QL_TEXT_FIRST_US (-719528 * QL_DAY_US)
#define QL_TEXT_END_US (2932897 * QL_DAY_US)

#define QL_TIME_TEXT_BYTES 40

static inline int64_t ql_floor_to(int64_t value, int64_t step) { return value - (value % step + step) % step; }
static inline int ql_is_infinite(int64_t us) { return us == QL_INFINITY_US || us == -QL_INFINITY_US; }

/* Reads ISO 8601 as PostgreSQL reads a value of this kind: only a timestamptz heeds an offset, and a
** date ignores a time of day. Returns whether the text is valid. */
int ql_parse_time(const char *text, int bytes, int kind, int64_t *us);

/* These return the length of the text. The first writes what a TEXT column stores, and the second what
** PostgreSQL prints in UTC. */
int ql_format_time(char *text, int64_t us, ql_type type);
int ql_spell_time(char *text, int64_t us, int kind);

#endif
