/* casefold(), unicode_lower() and unicode_upper(). The first is Unicode's full case folding. The
** others map each character to one character, as PostgreSQL does. The tables are our own and not
** those of the C library, because a new compiler must not change what indexes have stored. */
#include <stdint.h>
#include <stdlib.h>

#include "functions/added-functions.h"
#include "sql/watchdog.h"

#define EXPANSION_MAX 3
#define UTF8_BYTES_MAX 4

/* Every `step`th character from `first` to `last` maps to itself plus `delta`. */
typedef struct {
  int32_t first, last, step, delta;
} case_range;

typedef struct {
  int32_t character, mapped[EXPANSION_MAX];
} case_expansion;

#include "functions/case-tables.h"

#define COUNT(array) (sizeof array / sizeof *array)

typedef struct {
  uint8_t first_ascii; /* the first of the 26 ASCII letters that change */
  const case_range *ranges;
  size_t range_count;
  int expands;
} case_mapping;

static int compare_range(const void *key, const void *item) {
  int32_t c = *(const int32_t *)key;
  const case_range *range = item;
  return c < range->first ? -1 : c > range->last;
}

static int compare_expansion(const void *key, const void *item) {
  return *(const int32_t *)key - ((const case_expansion *)item)->character;
}

/* Returns the length of the multi-byte character at `at`, or 0 if the bytes are malformed. The text
** ends with a zero byte. */
static int decode(const uint8_t *at, int32_t *c) {
  static const int32_t lowest[] = {0, 0, 0x80, 0x800, 0x10000};
  if (*at < 0xc0 || *at > 0xf4) return 0;
  int length = *at < 0xe0 ? 2 : *at < 0xf0 ? 3 : 4;
  *c = *at & (0x7f >> length);
  for (int i = 1; i < length; i++) {
    if ((at[i] & 0xc0) != 0x80) return 0;
    *c = *c << 6 | (at[i] & 0x3f);
  }
  return *c < lowest[length] ? 0 : length;
}

static int encode(int32_t c, uint8_t *to) {
  int length = c < 0x80 ? 1 : c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;
  for (int i = length - 1; i > 0; i--, c >>= 6) to[i] = 0x80 | (c & 0x3f);
  to[0] = (uint8_t)(length == 1 ? c : 0xff00 >> length | c);
  return length;
}

/* Writes what a character outside of ASCII maps to, and returns the number of bytes. */
static int map_character(const case_mapping *mapping, int32_t c, uint8_t *to) {
  const case_range *range = bsearch(&c, mapping->ranges, mapping->range_count, sizeof *range, compare_range);
  if (range && (c - range->first) % range->step == 0) return encode(c + range->delta, to);
  const case_expansion *expansion =
      mapping->expands ? bsearch(&c, fold_expansions, COUNT(fold_expansions), sizeof *expansion, compare_expansion) : 0;
  if (!expansion) return encode(c, to);
  int length = 0;
  for (int i = 0; i < EXPANSION_MAX && expansion->mapped[i]; i++) length += encode(expansion->mapped[i], to + length);
  return length;
}

/* Malformed bytes are copied unchanged. */
static void map_text(sqlite3_context *context, sqlite3_value *value, const case_mapping *mapping) {
  if (sqlite3_value_type(value) == SQLITE_NULL) return;
  const uint8_t *at = sqlite3_value_text(value);
  if (!at) return sqlite3_result_error_nomem(context);
  const uint8_t *end = at + sqlite3_value_bytes(value);
  uint8_t *result = 0;
  size_t length = 0, capacity = 0;
  do {
    if (length + EXPANSION_MAX * UTF8_BYTES_MAX > capacity) {
      capacity = length + length / 4 + (size_t)(end - at) + 2 * EXPANSION_MAX * UTF8_BYTES_MAX;
      uint8_t *grown = sqlite3_realloc64(result, capacity);
      if (!grown) return ql_fail_call(context, SQLITE_NOMEM, (char *)result);
      result = grown;
    }
    if (at == end) break;
    if (ql_work_is_overdue(1)) return ql_fail_call(context, SQLITE_INTERRUPT, (char *)result);
    int32_t c;
    int bytes = decode(at, &c);
    if (bytes > 0) length += (size_t)map_character(mapping, c, result + length);
    else result[length++] = (uint8_t)(*at - mapping->first_ascii) < 26 ? *at ^ 0x20 : *at;
    at += bytes > 0 ? bytes : 1;
  } while (at < end);
  sqlite3_result_text64(context, (char *)result, length, sqlite3_free, SQLITE_UTF8);
}

void ql_sql_casefold(sqlite3_context *context, int argc, sqlite3_value **argv) {
  (void)argc;
  map_text(context, argv[0], &(case_mapping){'A', fold_ranges, COUNT(fold_ranges), 1});
}

void ql_sql_unicode_lower(sqlite3_context *context, int argc, sqlite3_value **argv) {
  (void)argc;
  map_text(context, argv[0], &(case_mapping){'A', lower_ranges, COUNT(lower_ranges), 0});
}

void ql_sql_unicode_upper(sqlite3_context *context, int argc, sqlite3_value **argv) {
  (void)argc;
  map_text(context, argv[0], &(case_mapping){'a', upper_ranges, COUNT(upper_ranges), 0});
}
