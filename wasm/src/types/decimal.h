/* Exact decimal numbers, with the results of PostgreSQL's `numeric`:
** https://www.postgresql.org/docs/current/datatype-numeric.html#DATATYPE-NUMERIC-DECIMAL
**
** A function that returns an int returns SQLITE_OK, SQLITE_NOMEM, SQLITE_INTERRUPT, or SQLITE_RANGE for
** a number with too many digits. Its result has to be freed in any case. */
#ifndef QL_DECIMAL_H
#define QL_DECIMAL_H

#include <stdint.h>

#include "sqlite3.h"

typedef enum { QL_FINITE, QL_INFINITE, QL_NAN } ql_decimal_class;

/* A finite value is its digits, divided by 10 to the power of `scale`. All zeros is the number 0. */
typedef struct {
  ql_decimal_class class;
  int is_negative;
  int scale;  /* never negative */
  int length; /* without leading zeros, so it is 0 for zero */
  int capacity;
  uint8_t *allocated; /* replaces `small` */
  uint8_t small[44];  /* the least significant digit is first */
} ql_decimal;

void ql_decimal_free(ql_decimal *number);
int ql_decimal_copy(ql_decimal *to, const ql_decimal *from);

/* Returns SQLITE_MISMATCH if the text is not a number. */
int ql_decimal_from_text(ql_decimal *number, const char *text, int bytes);
void ql_decimal_from_integer(ql_decimal *number, int64_t value);
/* Uses the fewest digits that identify the value, but at most `digits_max`, which is from 15 to 17. */
int ql_decimal_from_double(ql_decimal *number, double value, int digits_max);
/* Reads an INTEGER, a REAL or a TEXT. */
int ql_decimal_from_value(ql_decimal *number, sqlite3_value *value, int digits_max);

void ql_decimal_result_text(sqlite3_context *context, const ql_decimal *number);
double ql_decimal_to_double(const ql_decimal *number);
/* Returns whether the number is whole and fits. */
int ql_decimal_to_integer(const ql_decimal *number, int64_t *value);

static inline int ql_decimal_is_zero(const ql_decimal *number) { return number->class == QL_FINITE && number->length == 0; }
/* The digits from the first to the last that is not 0. */
int ql_decimal_significant_digits(const ql_decimal *number);
/* Both numbers must be finite. */
int ql_decimal_compare(const ql_decimal *a, const ql_decimal *b);

void ql_decimal_negate(ql_decimal *number);
/* `how` is QL_ROUND, which rounds a half away from zero, QL_TRUNCATE, QL_CEILING or QL_FLOOR. */
int ql_decimal_round(ql_decimal *number, int scale, int how);
/* These replace `a` with the result. A divisor must not be zero. */
int ql_decimal_add(ql_decimal *a, const ql_decimal *b);
int ql_decimal_multiply(ql_decimal *a, const ql_decimal *b);
int ql_decimal_divide(ql_decimal *a, const ql_decimal *b);
int ql_decimal_modulo(ql_decimal *a, const ql_decimal *b);

#endif
