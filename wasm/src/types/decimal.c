#include "types/decimal.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "sql/column-types.h"
#include "sql/watchdog.h"

/* PostgreSQL's limits. */
#define WHOLE_DIGITS_MAX 131072
#define SCALE_MAX 16383
#define QUOTIENT_DIGITS_MIN 16
#define QUOTIENT_SCALE_MAX 1000

/* A double holds every integer with this many digits, and every power of ten up to the next constant. */
#define DOUBLE_DIGITS 15
#define DOUBLE_POWER_MAX 22

#define MAX(a, b) ((a) > (b) ? (a) : (b))
#define MIN(a, b) ((a) < (b) ? (a) : (b))

static uint8_t *digits_of(const ql_decimal *number) { return number->allocated ? number->allocated : (uint8_t *)number->small; }

static int digit_at(const ql_decimal *number, int index) {
  return index >= 0 && index < number->length ? digits_of(number)[index] : 0;
}

void ql_decimal_free(ql_decimal *number) {
  if (number->allocated) sqlite3_free(number->allocated);
  *number = (ql_decimal){0};
}

/* Every operation passes through here, so this is also where its linear work is counted. */
static int reserve(ql_decimal *number, int length) {
  if (length <= (int)sizeof number->small) return SQLITE_OK;
  if (ql_work_is_overdue((uint32_t)length)) return SQLITE_INTERRUPT;
  if (length <= number->capacity) return SQLITE_OK;
  uint8_t *digits = sqlite3_malloc(length + 16);
  if (!digits) return SQLITE_NOMEM;
  memcpy(digits, digits_of(number), (size_t)number->length);
  sqlite3_free(number->allocated);
  number->allocated = digits;
  number->capacity = length + 16;
  return SQLITE_OK;
}

static int normalize(ql_decimal *number) {
  const uint8_t *digits = digits_of(number);
  while (number->length > 0 && digits[number->length - 1] == 0) number->length--;
  if (number->length == 0) number->is_negative = 0;
  return number->length - number->scale > WHOLE_DIGITS_MAX ? SQLITE_RANGE : SQLITE_OK;
}

static int set_special(ql_decimal *number, ql_decimal_class class, int is_negative) {
  ql_decimal_free(number);
  number->class = class;
  number->is_negative = class == QL_INFINITE && is_negative;
  return SQLITE_OK;
}

static void replace(ql_decimal *number, const ql_decimal *moved) {
  ql_decimal_free(number);
  *number = *moved;
}

int ql_decimal_copy(ql_decimal *to, const ql_decimal *from) {
  *to = (ql_decimal){.class = from->class, .is_negative = from->is_negative, .scale = from->scale};
  int code = reserve(to, from->length);
  if (code == SQLITE_OK) memcpy(digits_of(to), digits_of(from), (size_t)(to->length = from->length));
  return code;
}

/* Multiplies the digits by a power of ten, without changing the scale. */
static int append_zeros(ql_decimal *number, int count) {
  if (number->length == 0 || count == 0) return SQLITE_OK;
  int code = reserve(number, number->length + count);
  if (code != SQLITE_OK) return code;
  uint8_t *digits = digits_of(number);
  memmove(digits + count, digits, (size_t)number->length);
  memset(digits, 0, (size_t)count);
  number->length += count;
  return SQLITE_OK;
}

static void drop_digits(ql_decimal *number, int count) {
  uint8_t *digits = digits_of(number);
  number->length = MAX(number->length - count, 0);
  if (number->length > 0) memmove(digits, digits + count, (size_t)number->length);
}

/* Sets the digits to digits * factor + addend. */
static int multiply_add(ql_decimal *number, uint32_t factor, uint32_t addend) {
  int code = reserve(number, number->length + 10);
  if (code != SQLITE_OK) return code;
  uint8_t *digits = digits_of(number);
  uint64_t carry = addend;
  for (int i = 0; i < number->length || carry > 0; i++) {
    if (i == number->length) digits[number->length++] = 0;
    carry += (uint64_t)digits[i] * factor;
    digits[i] = (uint8_t)(carry % 10);
    carry /= 10;
  }
  return SQLITE_OK;
}

static int trailing_zeros(const ql_decimal *number) {
  int count = 0;
  while (count < number->length && digits_of(number)[count] == 0) count++;
  return count;
}

int ql_decimal_significant_digits(const ql_decimal *number) { return number->length - trailing_zeros(number); }

/* ---- Reading and writing */

static int is_digit(char c) { return c >= '0' && c <= '9'; }
static int is_space(char c) { return c == ' ' || (c >= '\t' && c <= '\r'); }

static int is_word(const char *at, const char *end, const char *word) {
  return (size_t)(end - at) == strlen(word) && sqlite3_strnicmp(at, word, (int)(end - at)) == 0;
}

static int read_sign(const char **at, const char *end) { return *at < end && (**at == '-' || **at == '+') && *(*at)++ == '-'; }

int ql_decimal_from_text(ql_decimal *number, const char *at, int bytes) {
  *number = (ql_decimal){0};
  if (ql_work_is_overdue((uint32_t)bytes)) return SQLITE_INTERRUPT;
  const char *end = at + bytes;
  while (at < end && is_space(*at)) at++;
  while (at < end && is_space(end[-1])) end--;
  if (is_word(at, end, "NaN")) return set_special(number, QL_NAN, 0);
  int is_negative = read_sign(&at, end);
  if (is_word(at, end, "Infinity") || is_word(at, end, "Inf")) return set_special(number, QL_INFINITE, is_negative);
  const char *first = at, *point = 0;
  for (; at < end && (is_digit(*at) || (*at == '.' && !point)); at++) {
    if (*at == '.') point = at;
  }
  const char *last = at;
  if (last - first == (point != 0)) return SQLITE_MISMATCH;
  int64_t scale = point ? last - point - 1 : 0;
  if (at < end && (*at == 'e' || *at == 'E')) {
    at++;
    int is_below_one = read_sign(&at, end);
    int64_t exponent = 0;
    if (at == end) return SQLITE_MISMATCH;
    for (; at < end && is_digit(*at); at++) exponent = MIN(exponent * 10 + (*at - '0'), INT32_MAX);
    scale += is_below_one ? exponent : -exponent;
  }
  if (at < end) return SQLITE_MISMATCH;
  while (first < last && *first == '0') first++;
  if (scale > SCALE_MAX || last - first - scale > WHOLE_DIGITS_MAX + 1) return SQLITE_RANGE;
  int code = reserve(number, (int)(last - first));
  if (code != SQLITE_OK) return code;
  uint8_t *digits = digits_of(number);
  while (last-- > first) {
    if (*last != '.') digits[number->length++] = (uint8_t)(*last - '0');
  }
  number->is_negative = is_negative;
  number->scale = (int)MAX(scale, 0);
  if (scale < 0) code = append_zeros(number, (int)-scale);
  return code == SQLITE_OK ? normalize(number) : code;
}

void ql_decimal_from_integer(ql_decimal *number, int64_t value) {
  *number = (ql_decimal){.is_negative = value < 0};
  for (uint64_t rest = value < 0 ? -(uint64_t)value : (uint64_t)value; rest > 0; rest /= 10)
    number->small[number->length++] = (uint8_t)(rest % 10);
}

/* A double is an integer times a power of two, and 2 to the power of -n is 5 to the power of n with scale n. */
static int expand_double(ql_decimal *number, double value) {
  int exponent, code = SQLITE_OK;
  ql_decimal_from_integer(number, (int64_t)(frexp(value, &exponent) * 0x1p53));
  exponent -= 53;
  number->scale = MAX(-exponent, 0);
  for (int left = abs(exponent); left > 0 && code == SQLITE_OK;) {
    uint32_t factor = 1;
    for (int i = 0; i < 12 && left > 0; i++, left--) factor *= exponent < 0 ? 5 : 2;
    code = multiply_add(number, factor, 0);
  }
  return code;
}

int ql_decimal_from_double(ql_decimal *number, double value, int digits_max) {
  *number = (ql_decimal){0};
  if (isinf(value)) return set_special(number, QL_INFINITE, value < 0);
  double power = 1;
  for (int scale = 0; scale <= DOUBLE_POWER_MAX && fabs(value) * power < 1e15; scale++, power *= 10) {
    double units = rint(value * power);
    if (units / power != value) continue;
    ql_decimal_from_integer(number, (int64_t)units);
    number->scale = scale;
    return SQLITE_OK;
  }
  ql_decimal exact;
  int code = expand_double(&exact, value);
  for (int digits = DOUBLE_DIGITS; digits <= digits_max && code == SQLITE_OK; digits++) {
    ql_decimal_free(number);
    code = ql_decimal_copy(number, &exact);
    /* As in printf(), an exact half goes to the even digit. */
    int dropped = exact.length - digits;
    int is_even_half = trailing_zeros(&exact) == dropped - 1 && digit_at(&exact, dropped - 1) == 5 && digit_at(&exact, dropped) % 2 == 0;
    if (code == SQLITE_OK) code = ql_decimal_round(number, exact.scale - dropped, is_even_half ? QL_TRUNCATE : QL_ROUND);
    if (ql_decimal_to_double(number) == value) break;
  }
  ql_decimal_free(&exact);
  int zeros = MIN(trailing_zeros(number), number->scale);
  drop_digits(number, zeros);
  number->scale -= zeros;
  return code;
}

int ql_decimal_from_value(ql_decimal *number, sqlite3_value *value, int digits_max) {
  *number = (ql_decimal){0};
  switch (sqlite3_value_type(value)) {
    case SQLITE_INTEGER:
      ql_decimal_from_integer(number, sqlite3_value_int64(value));
      return SQLITE_OK;
    case SQLITE_FLOAT:
      return ql_decimal_from_double(number, sqlite3_value_double(value), digits_max);
    case SQLITE_TEXT: {
      const char *text = (const char *)sqlite3_value_text(value);
      return text ? ql_decimal_from_text(number, text, sqlite3_value_bytes(value)) : SQLITE_NOMEM;
    }
    default:
      return SQLITE_MISMATCH;
  }
}

void ql_decimal_result_text(sqlite3_context *context, const ql_decimal *number) {
  if (number->class != QL_FINITE) {
    sqlite3_result_text(context, number->class == QL_NAN ? "NaN" : number->is_negative ? "-Infinity" : "Infinity", -1, SQLITE_STATIC);
    return;
  }
  char small[64];
  int count = MAX(number->length, number->scale + 1), length = 0;
  char *text = count + 2 <= (int)sizeof small ? small : sqlite3_malloc(count + 2);
  if (!text) {
    sqlite3_result_error_nomem(context);
    return;
  }
  if (number->is_negative) text[length++] = '-';
  for (int i = count - 1; i >= 0; i--) {
    if (i == number->scale - 1) text[length++] = '.';
    text[length++] = (char)('0' + digit_at(number, i));
  }
  sqlite3_result_text(context, text, length, text == small ? SQLITE_TRANSIENT : sqlite3_free);
}

double ql_decimal_to_double(const ql_decimal *number) {
  if (number->class == QL_NAN) return NAN;
  double magnitude = 0;
  if (number->class == QL_INFINITE) {
    magnitude = INFINITY;
  } else if (number->length <= DOUBLE_DIGITS && number->scale <= DOUBLE_POWER_MAX) {
    double power = 1;
    for (int i = number->length - 1; i >= 0; i--) magnitude = magnitude * 10 + digit_at(number, i);
    for (int i = 0; i < number->scale; i++) power *= 10;
    magnitude /= power;
  } else {
    /* No boundary between two doubles has more digits than are kept. The last digit stands for the rest. */
    enum { KEPT = 780 };
    char text[KEPT + 16];
    int kept = MIN(number->length, KEPT), rest = number->length - kept;
    for (int i = 0; i < kept; i++) text[i] = (char)('0' + digit_at(number, number->length - 1 - i));
    sqlite3_snprintf(16, text + kept, "%de%d", trailing_zeros(number) < rest, rest - 1 - number->scale);
    magnitude = strtod(text, 0);
  }
  return number->is_negative ? -magnitude : magnitude;
}

int ql_decimal_to_integer(const ql_decimal *number, int64_t *value) {
  if (number->class != QL_FINITE || number->length - number->scale > 19) return 0;
  if (number->length > 0 && trailing_zeros(number) < number->scale) return 0;
  uint64_t magnitude = 0;
  for (int i = number->length - 1; i >= number->scale; i--) magnitude = magnitude * 10 + (uint64_t)digit_at(number, i);
  *value = (int64_t)(number->is_negative ? -magnitude : magnitude);
  return magnitude <= (uint64_t)INT64_MAX + (uint64_t)number->is_negative;
}

/* ---- Arithmetic */

static int compare_magnitudes(const ql_decimal *a, const ql_decimal *b) {
  int difference = 0;
  int top = MAX(a->length - a->scale, b->length - b->scale), bottom = -MAX(a->scale, b->scale);
  for (int power = top - 1; power >= bottom && difference == 0; power--)
    difference = digit_at(a, power + a->scale) - digit_at(b, power + b->scale);
  return difference;
}

int ql_decimal_compare(const ql_decimal *a, const ql_decimal *b) {
  if (a->is_negative != b->is_negative) return b->is_negative - a->is_negative;
  return a->is_negative ? compare_magnitudes(b, a) : compare_magnitudes(a, b);
}

void ql_decimal_negate(ql_decimal *number) {
  if (number->class != QL_NAN && !ql_decimal_is_zero(number)) number->is_negative = !number->is_negative;
}

int ql_decimal_round(ql_decimal *number, int scale, int how) {
  if (number->class != QL_FINITE) return SQLITE_OK;
  scale = MIN(MAX(scale, -WHOLE_DIGITS_MAX - 1), SCALE_MAX);
  int dropped = number->scale - scale, code = SQLITE_OK;
  if (dropped <= 0) {
    number->scale = scale;
    return append_zeros(number, -dropped);
  }
  int is_inexact = number->length > 0 && trailing_zeros(number) < dropped;
  int grows = how == QL_ROUND ? digit_at(number, dropped - 1) >= 5
                              : is_inexact && how == (number->is_negative ? QL_FLOOR : QL_CEILING);
  drop_digits(number, dropped);
  number->scale = MAX(scale, 0);
  if (grows) code = multiply_add(number, 1, 1);
  if (code == SQLITE_OK && scale < 0) code = append_zeros(number, -scale);
  return code == SQLITE_OK ? normalize(number) : code;
}

int ql_decimal_add(ql_decimal *a, const ql_decimal *b) {
  if (a->class != QL_FINITE || b->class != QL_FINITE) {
    if (a->class == QL_NAN || b->class == QL_NAN || (a->class == b->class && a->is_negative != b->is_negative))
      return set_special(a, QL_NAN, 0);
    return set_special(a, QL_INFINITE, a->class == QL_INFINITE ? a->is_negative : b->is_negative);
  }
  int code = b->scale > a->scale ? ql_decimal_round(a, b->scale, QL_TRUNCATE) : SQLITE_OK;
  int shift = a->scale - b->scale, length = MAX(a->length, b->length + shift) + 1;
  if (code == SQLITE_OK) code = reserve(a, length);
  if (code != SQLITE_OK) return code;
  int sign_a = 1, sign_b = 1, carry = 0;
  if (a->is_negative != b->is_negative) {
    int is_b_larger = compare_magnitudes(a, b) < 0;
    *(is_b_larger ? &sign_a : &sign_b) = -1;
    if (is_b_larger) a->is_negative = b->is_negative;
  }
  uint8_t *digits = digits_of(a);
  for (int i = 0; i < length; i++) {
    int sum = sign_a * digit_at(a, i) + sign_b * digit_at(b, i - shift) + carry;
    carry = sum < 0 ? -1 : sum > 9;
    digits[i] = (uint8_t)(sum - 10 * carry);
  }
  a->length = length;
  return normalize(a);
}

int ql_decimal_multiply(ql_decimal *a, const ql_decimal *b) {
  int is_negative = a->is_negative != b->is_negative;
  if (a->class != QL_FINITE || b->class != QL_FINITE) {
    int is_nan = a->class == QL_NAN || b->class == QL_NAN || ql_decimal_is_zero(a) || ql_decimal_is_zero(b);
    return set_special(a, is_nan ? QL_NAN : QL_INFINITE, is_negative);
  }
  ql_decimal product = {.is_negative = is_negative, .scale = a->scale + b->scale};
  int code = reserve(&product, a->length + b->length);
  if (code != SQLITE_OK) return code;
  uint8_t *digits = digits_of(&product);
  const uint8_t *digits_a = digits_of(a), *digits_b = digits_of(b);
  memset(digits, 0, (size_t)(product.length = a->length + b->length));
  for (int i = 0; i < a->length && code == SQLITE_OK; i++) {
    unsigned carry = 0;
    for (int j = 0; j < b->length; j++, carry /= 10) {
      carry += digits[i + j] + (unsigned)digits_a[i] * digits_b[j];
      digits[i + j] = (uint8_t)(carry % 10);
    }
    digits[i + b->length] = (uint8_t)carry;
    if (ql_work_is_overdue((uint32_t)b->length)) code = SQLITE_INTERRUPT;
  }
  replace(a, &product);
  if (code == SQLITE_OK) code = normalize(a);
  return code == SQLITE_OK && a->scale > SCALE_MAX ? ql_decimal_round(a, SCALE_MAX, QL_ROUND) : code;
}

/* Subtracts the divisor from the `length` + 1 digits at `window` if it fits, and returns whether it did. */
static int subtract_once(uint8_t *window, const uint8_t *divisor, int length) {
  int at = length - 1;
  while (at > 0 && window[at] == divisor[at]) at--;
  if (window[length] == 0 && window[at] < divisor[at]) return 0;
  int borrow = 0;
  for (int i = 0; i < length; i++) {
    int difference = window[i] - divisor[i] - borrow;
    borrow = difference < 0;
    window[i] = (uint8_t)(difference + 10 * borrow);
  }
  window[length] -= (uint8_t)borrow;
  return 1;
}

/* Long division of finite numbers. The quotient is truncated to `scale`. */
static int divide_truncating(ql_decimal *a, const ql_decimal *b, int scale) {
  int shift = scale + b->scale - a->scale, code = SQLITE_OK;
  if (shift < 0) drop_digits(a, -shift);
  else code = append_zeros(a, shift);
  ql_decimal quotient = {.is_negative = a->is_negative != b->is_negative, .scale = scale};
  int length = MAX(a->length - b->length + 1, 0);
  if (code == SQLITE_OK) code = reserve(a, a->length + 1);
  if (code == SQLITE_OK) code = reserve(&quotient, length);
  if (code != SQLITE_OK) return code;
  uint8_t *remainder = digits_of(a), *digits = digits_of(&quotient);
  remainder[a->length] = 0;
  memset(digits, 0, (size_t)(quotient.length = length));
  for (int i = length - 1; i >= 0 && code == SQLITE_OK; i--) {
    while (subtract_once(remainder + i, digits_of(b), b->length)) digits[i]++;
    if (ql_work_is_overdue((uint32_t)b->length * 4)) code = SQLITE_INTERRUPT;
  }
  replace(a, &quotient);
  return code == SQLITE_OK ? normalize(a) : code;
}

/* PostgreSQL stores groups of four digits. Returns the first one, and its power of 10,000 in `weight`. */
static int first_group(const ql_decimal *number, int *weight) {
  int power = number->length > 0 ? number->length - 1 - number->scale : 0, group = 0;
  *weight = power >= 0 ? power / 4 : -((3 - power) / 4);
  for (int i = power; i >= *weight * 4; i--) group = group * 10 + digit_at(number, i + number->scale);
  return group;
}

int ql_decimal_divide(ql_decimal *a, const ql_decimal *b) {
  if (a->class == QL_NAN || b->class == QL_NAN || (a->class == QL_INFINITE && b->class == QL_INFINITE))
    return set_special(a, QL_NAN, 0);
  if (a->class == QL_INFINITE) return set_special(a, QL_INFINITE, a->is_negative != b->is_negative);
  if (b->class == QL_INFINITE) return set_special(a, QL_FINITE, 0);
  /* PostgreSQL chooses the scale from an estimate of the quotient's first group. */
  int weight_a, weight_b;
  int is_smaller = first_group(a, &weight_a) <= first_group(b, &weight_b);
  int scale = QUOTIENT_DIGITS_MIN - 4 * (weight_a - weight_b - is_smaller);
  scale = MIN(MAX(scale, MAX(a->scale, b->scale)), QUOTIENT_SCALE_MAX);
  int code = divide_truncating(a, b, scale + 1);
  return code == SQLITE_OK ? ql_decimal_round(a, scale, QL_ROUND) : code;
}

int ql_decimal_modulo(ql_decimal *a, const ql_decimal *b) {
  if (a->class != QL_FINITE || b->class == QL_NAN) return set_special(a, QL_NAN, 0);
  if (b->class == QL_INFINITE) return SQLITE_OK;
  ql_decimal multiple;
  int code = ql_decimal_copy(&multiple, a);
  if (code == SQLITE_OK) code = divide_truncating(&multiple, b, 0);
  if (code == SQLITE_OK) code = ql_decimal_multiply(&multiple, b);
  ql_decimal_negate(&multiple);
  if (code == SQLITE_OK) code = ql_decimal_add(a, &multiple);
  ql_decimal_free(&multiple);
  return code;
}
