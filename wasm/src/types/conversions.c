/* Converts values between the types and forms of sql/column-types.h. */
#include <math.h>
#include <string.h>

#include "functions/added-functions.h"
#include "types/decimal.h"
#include "types/time-text.h"
#include "types/typed-errors.h"

#define REAL_DIGITS 15
#define ALL_DIGITS 17
#define YEAR_2000_US (10957 * QL_DAY_US)

void ql_fail_typed(sqlite3_context *context, const char *problem, const char *column, const char *hint) {
  char *message = sqlite3_mprintf("%s%s%s" QL_HINT "%s", problem, column ? " for column " : "", column ? column : "", hint);
  int is_assignment = column && message;
  ql_fail_call(context, SQLITE_ERROR, message);
  if (is_assignment) sqlite3_result_error_code(context, SQLITE_CONSTRAINT_DATATYPE);
}

void ql_fail_decimal(sqlite3_context *context, int code, const char *column) {
  if (code == SQLITE_MISMATCH) ql_fail_typed(context, "invalid decimal", column, "Write a number such as 12.50 or '12.50'");
  else if (code == SQLITE_RANGE) ql_fail_typed(context, "decimal out of range", column, "Use at most 131072 digits before the point, and 16383 after it");
  else ql_fail_call(context, code, 0);
}

/* ---- Decimals */

static void fail_overflow(sqlite3_context *context, ql_type type, const char *column) {
  char hint[120] = "Write a number that fits 64 bits";
  if (type.precision > 0)
    sqlite3_snprintf(sizeof hint, hint, "Write a number that rounds to less than 10^%d, or declare more digits than decimal(%d,%d)",
                     type.precision - type.scale, type.precision, type.scale);
  ql_fail_typed(context, "numeric field overflow", column, hint);
}

static int store_decimal(sqlite3_context *context, ql_decimal *number, ql_type to, const char *column) {
  int code = to.precision > 0 || to.form == QL_AS_INTEGER ? ql_decimal_round(number, to.scale, QL_ROUND) : SQLITE_OK;
  if (code != SQLITE_OK) return code;
  int is_too_long = number->length > 0 && number->length - number->scale > to.precision - to.scale;
  int64_t integer = 0;
  if (number->class == QL_NAN && !ql_is_text(to))
    ql_fail_typed(context, "cannot store NaN", column, "Write NULL, or declare the column as TEXT");
  else if (to.precision > 0 && (is_too_long || number->class == QL_INFINITE)) fail_overflow(context, to, column);
  else if (ql_is_text(to)) ql_decimal_result_text(context, number);
  else if (to.form == QL_AS_REAL) sqlite3_result_double(context, ql_decimal_to_double(number));
  else if (ql_decimal_to_integer(number, &integer)) sqlite3_result_int64(context, integer);
  else fail_overflow(context, to, column);
  return SQLITE_OK;
}

/* A number with more digits than a REAL column has can round to the same double as a stored value.
** It then becomes the neighboring double, which no stored value is. */
static int compare_as_real(sqlite3_context *context, const ql_decimal *number) {
  double value = number->class == QL_NAN ? INFINITY : ql_decimal_to_double(number);
  int code = SQLITE_OK;
  if (isfinite(value) && (number->length > REAL_DIGITS || value == 0)) {
    ql_decimal stored;
    code = ql_decimal_from_double(&stored, value, REAL_DIGITS);
    int order = ql_decimal_to_double(&stored) == value ? ql_decimal_compare(number, &stored) : 0;
    if (order != 0) value = nextafter(value, order < 0 ? -INFINITY : INFINITY);
    ql_decimal_free(&stored);
  }
  sqlite3_result_double(context, value);
  return code;
}

/* A fraction becomes the half between its two neighbors. */
static int compare_as_integer(sqlite3_context *context, ql_decimal *number) {
  int64_t integer;
  if (ql_decimal_to_integer(number, &integer)) {
    sqlite3_result_int64(context, integer);
    return SQLITE_OK;
  }
  int code = ql_decimal_round(number, 0, QL_FLOOR);
  if (!ql_decimal_to_integer(number, &integer)) sqlite3_result_double(context, number->is_negative ? -INFINITY : INFINITY);
  else if (fabs((double)integer) < 0x1p52) sqlite3_result_double(context, (double)integer + 0.5);
  else ql_fail_typed(context, "cannot compare an INTEGER decimal with so large a fraction", 0, "Write `x + 0` instead of the column");
  return code;
}

static int return_decimal(sqlite3_context *context, const ql_decimal *number, ql_type from) {
  int64_t integer;
  if (from.form == QL_AS_NUMBER && number->scale == 0 && ql_decimal_to_integer(number, &integer)) {
    sqlite3_result_int64(context, integer);
    return SQLITE_OK;
  }
  double value = ql_decimal_to_double(number);
  int fits = isfinite(value), code = SQLITE_OK;
  if (fits && from.form == QL_AS_NUMBER && (number->length > REAL_DIGITS || number->scale > 300)) {
    ql_decimal printed;
    code = ql_decimal_from_double(&printed, value, ALL_DIGITS);
    fits = ql_decimal_compare(number, &printed) == 0;
    ql_decimal_free(&printed);
  }
  if (fits) sqlite3_result_double(context, value);
  else ql_decimal_result_text(context, number);
  return code;
}

static int result_decimal(sqlite3_context *context, ql_decimal *number, ql_type from, ql_type to, int purpose, const char *column) {
  if (purpose == QL_TO_RETURN) return return_decimal(context, number, from);
  if (purpose == QL_TO_STORE) return store_decimal(context, number, to, column);
  if (purpose == QL_TO_COMPARE && to.form == QL_AS_REAL) return compare_as_real(context, number);
  if (purpose == QL_TO_COMPARE && to.form == QL_AS_INTEGER) return compare_as_integer(context, number);
  if (to.kind != QL_FLOAT) ql_decimal_result_text(context, number);
  else if (number->class != QL_NAN) sqlite3_result_double(context, ql_decimal_to_double(number));
  else ql_fail_typed(context, "cannot convert NaN to a REAL", 0, "Write `nullif(x, 'NaN')`");
  return SQLITE_OK;
}

static void convert_decimal(sqlite3_context *context, sqlite3_value *value, ql_type from, ql_type to, int purpose, const char *column) {
  int holds_any_text = to.is_lenient && to.precision == 0 && ql_is_text(to);
  ql_decimal number = {0};
  /* PostgreSQL keeps 15 digits of a float. A parameter reaches it as text, with all of its digits. */
  int code = holds_any_text && sqlite3_value_type(value) == SQLITE_TEXT
                 ? SQLITE_MISMATCH
                 : ql_decimal_from_value(&number, value, from.kind == QL_FLOAT && !holds_any_text ? REAL_DIGITS : ALL_DIGITS);
  if (code == SQLITE_OK && from.form == QL_AS_REAL) code = ql_decimal_round(&number, from.scale, QL_ROUND);
  if (code == SQLITE_OK) code = result_decimal(context, &number, from, to, purpose, column);
  int keeps_other_values = holds_any_text || purpose == QL_TO_RETURN || (to.is_lenient && purpose != QL_TO_STORE);
  if (code == SQLITE_MISMATCH && keeps_other_values) sqlite3_result_value(context, value);
  else if (code != SQLITE_OK) ql_fail_decimal(context, code, column);
  ql_decimal_free(&number);
}

/* ---- Dates and times */

static int64_t unit_of(ql_type type) { return type.form == QL_AS_EPOCH_S ? QL_SECOND_US : 1000; }

/* The distance between two values that the form can hold. */
static int64_t resolution_of(ql_type type) {
  if (ql_is_epoch(type)) return unit_of(type);
  return type.kind == QL_DATE ? QL_DAY_US : type.kind != QL_TIME && type.precision <= 3 ? 1000 : 1;
}

static int read_epoch(sqlite3_value *value, ql_type type, int64_t *us) {
  int64_t unit = unit_of(type);
  double number = sqlite3_value_double(value);
  if (!(fabs(number) <= (double)(QL_INFINITY_US / unit))) return 0;
  *us = (int64_t)floor(number) * unit + (int64_t)rint((number - floor(number)) * (double)unit / 1000) * 1000;
  return 1;
}

static int read_time(sqlite3_value *value, ql_type from, ql_type to, int64_t *us) {
  int storage = sqlite3_value_type(value);
  ql_type numbers = ql_is_time(from) ? from : to;
  if (storage == SQLITE_TEXT) {
    const char *text = (const char *)sqlite3_value_text(value);
    int bytes = sqlite3_value_bytes(value);
    int kind = from.kind == QL_UNKNOWN || (from.kind == QL_UNTYPED && to.kind == QL_TIME) ? to.kind
               : from.kind == QL_TIME                                                     ? QL_TIME
                                                                                          : QL_TIMESTAMPTZ;
    if (!text) return 0;
    if (ql_parse_time(text, bytes, kind, us)) return 1;
    int sign = text[0] == '-';
    if (bytes == sign || strspn(text + sign, "0123456789") != (size_t)(bytes - sign)) return 0;
  }
  if (storage == SQLITE_BLOB || !ql_is_epoch(numbers) || !read_epoch(value, numbers, us)) return 0;
  if (ql_is_time(from) || ql_is_infinite(*us)) return 1;
  if (to.kind == QL_DATE && from.kind == QL_UNKNOWN) *us = ql_floor_to(*us, QL_DAY_US);
  if (to.kind == QL_TIME && *us != QL_DAY_US) *us -= ql_floor_to(*us, QL_DAY_US);
  return 1;
}

/* PostgreSQL rounds a half away from the year 2000. */
static int64_t round_time(int64_t us, ql_type type) {
  if (type.kind == QL_DATE) return ql_floor_to(us, QL_DAY_US);
  if (type.kind == QL_TIME && us != QL_DAY_US) us -= ql_floor_to(us, QL_DAY_US);
  int64_t step = 1, origin = type.kind == QL_TIME ? 0 : YEAR_2000_US;
  for (int digits = type.precision; digits < 6; digits++) step *= 10;
  return origin + (us - origin + (us < origin ? -step : step) / 2) / step * step;
}

void ql_result_time(sqlite3_context *context, long long exact, ql_type to, int purpose, const char *column) {
  int64_t us = purpose == QL_TO_STORE && !ql_is_infinite(exact) ? round_time(exact, to) : exact;
  int64_t held = ql_floor_to(us, resolution_of(to));
  /* A value between two that the form can hold is compared as something that sorts between them. */
  int is_between = held != us && purpose == QL_TO_COMPARE;
  char text[QL_TIME_TEXT_BYTES];
  if (to.kind == QL_TIME && (us < 0 || us > QL_DAY_US)) {
    ql_fail_typed(context, "time out of range", column, "Write a time from '00:00:00' to '24:00:00'");
  } else if (ql_is_epoch(to) && purpose != QL_TO_SPELL) {
    if (is_between) sqlite3_result_double(context, (double)(held / unit_of(to)) + 0.5);
    else sqlite3_result_int64(context, held / unit_of(to));
  } else if (!ql_is_infinite(us) && (us < QL_TEXT_FIRST_US || us >= QL_TEXT_END_US)) {
    /* These two sort between the digits and the infinities. */
    if (purpose == QL_TO_COMPARE) sqlite3_result_text(context, us < 0 ? "." : ":", 1, SQLITE_STATIC);
    else ql_fail_typed(context, "date out of range", column, "Write a year from 0000 to 9999, or 'infinity'");
  } else if (purpose == QL_TO_SPELL) {
    sqlite3_result_text(context, text, ql_spell_time(text, us, to.kind), SQLITE_TRANSIENT);
  } else if (held != us && purpose == QL_TO_WIDEN) {
    ql_fail_typed(context, "a time is more precise than the one that it is combined with", 0, "Write `cast(x as timestamptz)` for the other one");
  } else {
    int length = ql_format_time(text, held, to);
    text[length] = '~';
    sqlite3_result_text(context, text, length + is_between, SQLITE_TRANSIENT);
  }
}

static void convert_time(sqlite3_context *context, sqlite3_value *value, ql_type from, ql_type to, int purpose, const char *column) {
  int64_t us;
  if (read_time(value, from, to, &us)) {
    ql_result_time(context, us, to, purpose, column);
  } else if (to.is_lenient && purpose == QL_TO_WIDEN) {
    sqlite3_result_value(context, value);
  } else {
    char problem[32];
    sqlite3_snprintf(sizeof problem, problem, "invalid %s", ql_type_name(to));
    ql_fail_typed(context, problem, column,
                  to.kind == QL_TIME   ? "Write text such as '12:00:00'"
                  : to.kind == QL_DATE ? "Write text such as '2027-01-31', or current_date"
                                       : "Write text such as '2027-01-31T12:00:00Z', or current_timestamp");
  }
}

int ql_split_timestamp(sqlite3_value *value, long long *ms, int *rest_us) {
  int64_t us;
  if (!read_time(value, (ql_type){0}, (ql_type){.kind = QL_TIMESTAMPTZ}, &us) || ql_is_infinite(us)) return 0;
  *ms = ql_floor_to(us, 1000) / 1000;
  *rest_us = (int)(us - *ms * 1000);
  return 1;
}

int ql_is_comparable_text(const char *text, ql_type type) {
  size_t length = strlen(text);
  if (!ql_is_text(type) || length > 100) return 0;
  if (type.kind == QL_DECIMAL) {
    const char *digits = text + (text[0] == '-'), *point = digits + strspn(digits, "0123456789");
    return point > digits && (!*point || (*point == '.' && !point[1 + strspn(point + 1, "0123456789")]));
  }
  int64_t us;
  char stored[QL_TIME_TEXT_BYTES];
  return text[0] >= '0' && ql_parse_time(text, (int)length, type.kind, &us) && us >= QL_TEXT_FIRST_US &&
         (size_t)ql_format_time(stored, us, type) == length &&
         memcmp(stored, text, length) == 0;
}

void ql_sql_convert(sqlite3_context *context, int argc, sqlite3_value **argv) {
  (void)argc;
  if (sqlite3_value_type(argv[0]) == SQLITE_NULL) return;
  ql_packed_type from = {.number = sqlite3_value_int(argv[1])}, to = {.number = sqlite3_value_int(argv[2])};
  (ql_is_time(to.type) ? convert_time : convert_decimal)(context, argv[0], from.type, to.type, sqlite3_value_int(argv[3]),
                                                         (const char *)sqlite3_value_text(argv[4]));
}
