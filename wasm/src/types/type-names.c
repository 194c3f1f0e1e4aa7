/* Reads and writes the names of column types. */
#include <string.h>

#include "sql/column-types.h"
#include "sqlite3.h"

#define REAL_DIGITS 15
#define INTEGER_DIGITS 18
#define MODIFIER_MAX 1000

typedef struct {
  int count, values[2];
} modifiers;

static int skip(const char **at, const char *text) {
  size_t length = strlen(text);
  if (sqlite3_strnicmp(*at, text, (int)length) != 0) return 0;
  *at += length;
  return 1;
}

static int skip_word(const char **at, const char *word) {
  const char *end = *at;
  if (!skip(&end, word) || (*end && *end != '(' && *end != ' ')) return 0;
  *at = end;
  return 1;
}

static int read_number(const char **at, int *value) {
  int digits = 0;
  for (*value = 0; **at >= '0' && **at <= '9' && digits < 4; digits++) *value = *value * 10 + (*(*at)++ - '0');
  return digits > 0;
}

/* Reads "(p)" or "(p,s)", if the text has a parenthesis. */
static int read_modifiers(const char **at, modifiers *read) {
  *read = (modifiers){0};
  if (!skip(at, "(")) return 1;
  if (!read_number(at, &read->values[read->count++])) return 0;
  if (skip(at, ",")) {
    skip(at, " ");
    int is_negative = skip(at, "-");
    if (!read_number(at, &read->values[read->count++])) return 0;
    if (is_negative) read->values[1] = -read->values[1];
  }
  return skip(at, ")");
}

static int read_kind(const char **at, ql_type *type) {
  *type = (ql_type){0};
  type->is_money = (unsigned)skip_word(at, "money");
  if (type->is_money || skip_word(at, "decimal")) type->kind = QL_DECIMAL;
  else if (skip_word(at, "timestamptz")) type->kind = QL_TIMESTAMPTZ;
  else if (skip_word(at, "timestamp")) type->kind = QL_TIMESTAMP;
  else if (skip_word(at, "date")) type->kind = QL_DATE;
  else if (skip_word(at, "time")) type->kind = QL_TIME;
  return ql_is_typed(*type);
}

static int apply_modifiers(ql_type *type, modifiers given) {
  int precision = given.values[0], scale = given.values[1];
  if (ql_is_time(*type)) {
    type->precision = given.count > 0 ? (unsigned)precision & 7 : 6;
    return given.count <= (type->kind != QL_DATE) && precision <= 6;
  }
  if (given.count == 0) return type->form == QL_AS_TEXT && !type->is_money;
  if (precision < 1 || precision > MODIFIER_MAX || scale < -MODIFIER_MAX || scale > MODIFIER_MAX) return 0;
  type->precision = (unsigned)precision;
  type->scale = scale;
  if (type->form == QL_AS_REAL) return precision <= REAL_DIGITS && scale >= 0 && scale <= precision;
  return type->form == QL_AS_TEXT || (precision <= INTEGER_DIGITS && scale == 0);
}

int ql_parse_type(const char *name, int storage, ql_type *type) {
  modifiers given;
  if (!read_kind(&name, type)) return QL_NO_TYPE;
  if (storage < 0 || !read_modifiers(&name, &given)) return QL_INVALID_TYPE;
  type->form = (unsigned)storage;
  if (ql_is_time(*type)) {
    type->form = skip(&name, " epoch-ms") ? QL_AS_EPOCH_MS : skip(&name, " epoch-s") ? QL_AS_EPOCH_S : QL_AS_TEXT;
    if (storage != (ql_is_epoch(*type) ? QL_AS_INTEGER : QL_AS_TEXT)) return QL_INVALID_TYPE;
  }
  return !*name && apply_modifiers(type, given) ? QL_VALID_TYPE : QL_INVALID_TYPE;
}

ql_type ql_parse_cast(const char *name) {
  char compact[48];
  size_t length = 0;
  for (; *name && length < sizeof compact - 1; name++) {
    if (*name > ' ') compact[length++] = *name;
  }
  compact[length] = 0;
  ql_type type = {.kind = QL_DECIMAL};
  modifiers given;
  const char *at = compact;
  if (skip(&at, "timestampwithtimezone")) type.kind = QL_TIMESTAMPTZ;
  else if (skip(&at, "timestampwithouttimezone") || skip_word(&at, "datetime")) type.kind = QL_TIMESTAMP;
  else if (!skip_word(&at, "numeric") && !read_kind(&at, &type)) return (ql_type){0};
  return read_modifiers(&at, &given) && !*at && apply_modifiers(&type, given) ? type : (ql_type){0};
}

const char *ql_type_name(ql_type type) {
  static const char *const names[] = {"value", "value", "float", "decimal", "time", "date", "timestamp", "timestamptz"};
  return type.is_money ? "money" : names[type.kind];
}
