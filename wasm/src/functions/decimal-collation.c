/* The collation `decimal` compares text as exact decimal numbers of any length. As in PostgreSQL,
** -Infinity is below all numbers, and Infinity and then NaN are above them. NaN is ordered by its
** bytes, together with all other text. */
#include <stdint.h>
#include <string.h>

#include "functions/added-functions.h"

/* Text with a larger exponent is not a number. */
#define EXPONENT_MAX 1000000000

typedef enum { MINUS_INFINITY, NEGATIVE, ZERO, POSITIVE, PLUS_INFINITY, OTHER_TEXT } decimal_rank;

/* The magnitude is 0.DIGITS times 10 to the power of `exponent`. The digits begin with one that is
** not 0, and may contain the decimal point. */
typedef struct {
  decimal_rank rank;
  const char *digits, *end;
  int64_t exponent;
} decimal;

static int is_digit(char c) { return c >= '0' && c <= '9'; }

/* Skips a sign, and returns whether it was a minus. */
static int read_sign(const char **at, const char *end) {
  return *at < end && (**at == '-' || **at == '+') && *(*at)++ == '-';
}

static decimal parse(const char *at, const char *end) {
  const decimal other = {.rank = OTHER_TEXT};
  int is_negative = read_sign(&at, end);
  /* SQLite writes an infinite REAL as Inf. */
  if ((end - at == 8 || end - at == 3) && memcmp(at, "Infinity", (size_t)(end - at)) == 0)
    return (decimal){.rank = is_negative ? MINUS_INFINITY : PLUS_INFINITY};
  decimal number = {.rank = ZERO};
  int has_point = 0, has_digit = 0;
  for (; at < end && (is_digit(*at) || (*at == '.' && !has_point)); at++) {
    if (*at == '.') {
      has_point = 1;
      continue;
    }
    has_digit = 1;
    if (!number.digits && *at != '0') number.digits = at;
    if (number.digits) number.exponent += !has_point;
    else number.exponent -= has_point;
  }
  number.end = at;
  if (at < end && (*at == 'e' || *at == 'E')) {
    at++;
    int is_below_one = read_sign(&at, end);
    if (at == end) return other;
    int64_t exponent = 0;
    for (; at < end && is_digit(*at) && exponent < EXPONENT_MAX; at++) exponent = exponent * 10 + (*at - '0');
    number.exponent += is_below_one ? -exponent : exponent;
  }
  if (at < end || !has_digit) return other;
  if (number.digits) number.rank = is_negative ? NEGATIVE : POSITIVE;
  return number;
}

/* After the last digit, a number continues with zeros. */
static char next_digit(decimal *number) {
  if (number->digits < number->end && *number->digits == '.') number->digits++;
  return number->digits < number->end ? *number->digits++ : '0';
}

static int compare_magnitudes(decimal a, decimal b) {
  if (a.exponent != b.exponent) return a.exponent < b.exponent ? -1 : 1;
  int difference = 0;
  while (difference == 0 && (a.digits < a.end || b.digits < b.end)) difference = next_digit(&a) - next_digit(&b);
  return difference;
}

int ql_compare_decimals(void *unused, int a_bytes, const void *a_text, int b_bytes, const void *b_text) {
  (void)unused;
  /* Empty text may be a null pointer. */
  if (a_bytes == 0) a_text = "";
  if (b_bytes == 0) b_text = "";
  decimal a = parse(a_text, (const char *)a_text + a_bytes), b = parse(b_text, (const char *)b_text + b_bytes);
  if (a.rank != b.rank) return (int)a.rank - (int)b.rank;
  if (a.rank == POSITIVE) return compare_magnitudes(a, b);
  if (a.rank == NEGATIVE) return compare_magnitudes(b, a);
  if (a.rank != OTHER_TEXT) return 0;
  int difference = memcmp(a_text, b_text, (size_t)(a_bytes < b_bytes ? a_bytes : b_bytes));
  return difference ? difference : a_bytes - b_bytes;
}
