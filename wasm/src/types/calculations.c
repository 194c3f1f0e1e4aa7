/* The SQL functions that replace operators and aggregates on decimals and dates. */
#include "types/decimal.h"
#include "types/time-text.h"
#include "types/typed-errors.h"

#define ALL_DIGITS 17

static void apply(sqlite3_context *context, int operation, ql_decimal *a, ql_decimal *b, ql_type type) {
  int code = SQLITE_OK;
  int64_t integer = 0;
  if ((operation == QL_DIVIDE || operation == QL_MODULO) && ql_decimal_is_zero(b) && a->class != QL_NAN) {
    if (!type.is_lenient) ql_fail_typed(context, "division by zero", 0, "Write `a / nullif(b, 0)` to get NULL");
    return;
  }
  if (operation == QL_MULTIPLY && type.is_money && a->scale > 0 && b->scale > 0) {
    ql_fail_typed(context, "cannot multiply money by a fraction", 0, "Write `cast(x as decimal)`, and round the result");
    return;
  }
  if (operation >= QL_ROUND && !ql_decimal_to_integer(b, &integer)) {
    ql_fail_typed(context, "invalid number of digits", 0, "Write an integer, as in `round(x, 2)`");
    return;
  }
  switch (operation) {
    case QL_SUBTRACT:
      ql_decimal_negate(b);
      [[fallthrough]];
    case QL_ADD:
      code = ql_decimal_add(a, b);
      break;
    case QL_MULTIPLY:
      code = ql_decimal_multiply(a, b);
      break;
    case QL_DIVIDE:
      code = ql_decimal_divide(a, b);
      break;
    case QL_MODULO:
      code = ql_decimal_modulo(a, b);
      break;
    case QL_NEGATE:
      ql_decimal_negate(a);
      break;
    case QL_ABS:
      a->is_negative = 0;
      break;
    case QL_SIGN:
      if (a->class == QL_NAN) break;
      integer = a->is_negative ? -1 : !ql_decimal_is_zero(a);
      ql_decimal_free(a);
      ql_decimal_from_integer(a, integer);
      break;
    default:
      code = ql_decimal_round(a, integer < INT32_MIN ? INT32_MIN : integer > INT32_MAX ? INT32_MAX : (int)integer, operation);
  }
  if (code == SQLITE_OK) ql_decimal_result_text(context, a);
  else ql_fail_decimal(context, code, 0);
}

static int read_date(sqlite3_value *value, int64_t *us) {
  const char *text = (const char *)sqlite3_value_text(value);
  return text && ql_parse_time(text, sqlite3_value_bytes(value), QL_DATE, us);
}

static void count_days(sqlite3_context *context, int operation, sqlite3_value *date, sqlite3_value *other, ql_type type) {
  int64_t us, other_us;
  if (!read_date(date, &us)) {
    ql_fail_typed(context, "invalid date", 0, "Write text such as '2027-01-31'");
  } else if (operation == QL_DAYS_BETWEEN) {
    if (read_date(other, &other_us) && !ql_is_infinite(us) && !ql_is_infinite(other_us))
      sqlite3_result_int64(context, us / QL_DAY_US - other_us / QL_DAY_US);
    else ql_fail_typed(context, "cannot subtract infinite or invalid dates", 0, "Write `nullif(x, 'infinity')`");
  } else if (sqlite3_value_numeric_type(other) != SQLITE_INTEGER) {
    ql_fail_typed(context, "invalid number of days", 0, "Add an integer to a date. To subtract two dates, write `a - cast(b as date)`");
  } else {
    int64_t days = sqlite3_value_int64(other);
    if (days < -4000000 || days > 4000000) ql_fail_typed(context, "date out of range", 0, "Add a number of days to a date");
    else ql_result_time(context, ql_is_infinite(us) ? us : us + (operation == QL_ADD_DAYS ? days : -days) * QL_DAY_US, type, QL_TO_STORE, 0);
  }
}

void ql_sql_calculate(sqlite3_context *context, int argc, sqlite3_value **argv) {
  int operands = argc - 2, operation = sqlite3_value_int(argv[operands]);
  ql_packed_type result = {.number = sqlite3_value_int(argv[operands + 1])};
  if (sqlite3_value_type(argv[0]) == SQLITE_NULL || sqlite3_value_type(argv[operands - 1]) == SQLITE_NULL) return;
  if (operation >= QL_ADD_DAYS) {
    count_days(context, operation, argv[0], argv[1], result.type);
    return;
  }
  ql_decimal a, b = {0};
  int code = ql_decimal_from_value(&a, argv[0], ALL_DIGITS);
  if (code == SQLITE_OK && operands > 1) code = ql_decimal_from_value(&b, argv[1], ALL_DIGITS);
  if (code == SQLITE_OK) apply(context, operation, &a, &b, result.type);
  else ql_fail_decimal(context, code, 0);
  ql_decimal_free(&a);
  ql_decimal_free(&b);
}

/* ---- sum(), total() and avg() */

/* The special values are counted, so that they can leave a window again. */
typedef struct {
  ql_decimal finite;
  int64_t count, nans, infinities[2];
} running_sum;

static void accumulate(sqlite3_context *context, sqlite3_value *value, int change) {
  running_sum *sum = sqlite3_aggregate_context(context, sizeof *sum);
  if (!sum || sqlite3_value_type(value) == SQLITE_NULL) return;
  ql_decimal number;
  int code = ql_decimal_from_value(&number, value, ALL_DIGITS);
  if (number.class == QL_NAN) sum->nans += change;
  else if (number.class == QL_INFINITE) sum->infinities[number.is_negative] += change;
  else if (code == SQLITE_OK) {
    if (change < 0) ql_decimal_negate(&number);
    code = ql_decimal_add(&sum->finite, &number);
  }
  if ((sum->count += change) == 0) ql_decimal_free(&sum->finite);
  if (code != SQLITE_OK) ql_fail_decimal(context, code, 0);
  ql_decimal_free(&number);
}

void ql_sum_step(sqlite3_context *context, int argc, sqlite3_value **argv) {
  (void)argc;
  accumulate(context, argv[0], 1);
}

void ql_sum_inverse(sqlite3_context *context, int argc, sqlite3_value **argv) {
  (void)argc;
  accumulate(context, argv[0], -1);
}

void ql_sum_value(sqlite3_context *context) {
  const running_sum *sum = sqlite3_aggregate_context(context, 0);
  int aggregate = (int)(intptr_t)sqlite3_user_data(context), code = SQLITE_OK;
  ql_decimal result = {0}, count;
  if (!sum || sum->count == 0) {
    if (aggregate != QL_TOTAL) return;
  } else if (sum->nans > 0 || (sum->infinities[0] > 0 && sum->infinities[1] > 0)) {
    result.class = QL_NAN;
  } else if (sum->infinities[0] > 0 || sum->infinities[1] > 0) {
    result = (ql_decimal){.class = QL_INFINITE, .is_negative = sum->infinities[1] > 0};
  } else {
    code = ql_decimal_copy(&result, &sum->finite);
    ql_decimal_from_integer(&count, sum->count);
    if (code == SQLITE_OK && aggregate == QL_AVERAGE) code = ql_decimal_divide(&result, &count);
  }
  if (code == SQLITE_OK) ql_decimal_result_text(context, &result);
  else ql_fail_decimal(context, code, 0);
  ql_decimal_free(&result);
}

void ql_sum_final(sqlite3_context *context) {
  ql_sum_value(context);
  running_sum *sum = sqlite3_aggregate_context(context, 0);
  if (sum) ql_decimal_free(&sum->finite);
}
