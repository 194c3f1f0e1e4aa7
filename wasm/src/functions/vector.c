/* See vector.h. Where libSQL has the same error, the message begins as its does, because programs
** recognize some of them. */
#include "functions/vector.h"

#include <float.h>
#include <math.h>

#include "sql/watchdog.h"

/* A text is parsed without a pause, so its length is limited. This leaves 64 bytes for each element
** of the longest vector. */
#define TEXT_BYTES_MAX (64 * QL_VECTOR_DIMENSIONS_MAX)
/* Further digits of a number do not change its float, and would overflow a 64-bit integer. */
#define MANTISSA_MAX 1000000000000000000ull
/* An exponent stops growing here. That is more than the digits of a text can make up for. */
#define EXPONENT_MAX (2 * (int)TEXT_BYTES_MAX)
#define DIMENSION_DIGITS_MAX 9

#define FAIL(error, ...) (*(error) = sqlite3_mprintf(__VA_ARGS__), SQLITE_ERROR)

/* libSQL's element types, by the last byte of a blob of odd length. */
#define TYPE_FLOAT32 1
static const char *const type_names[] = {0, "float32", "float64", "float1bit", "float8", "float16", "floatb16"};

static int read_blob(sqlite3_value *value, ql_vector *vector, char **error) {
  uint32_t bytes = (uint32_t)sqlite3_value_bytes(value);
  if (bytes / sizeof(float) > QL_VECTOR_DIMENSIONS_MAX) return FAIL(error, "vector: max size exceeded %u", QL_VECTOR_DIMENSIONS_MAX);
  vector->elements = bytes > 0 ? sqlite3_value_blob(value) : "";
  if (!vector->elements) return SQLITE_NOMEM;
  uint8_t type = bytes % 2 == 1 ? vector->elements[bytes - 1] : 0;
  if (type > TYPE_FLOAT32 && type < sizeof type_names / sizeof *type_names) {
    return FAIL(error, "vector: the element type %s is not supported, only float32", type_names[type]);
  }
  if (bytes % sizeof(float) != (type == TYPE_FLOAT32)) {
    return FAIL(error, "vector: a blob must have 4 bytes for each element, and this one has %u bytes", bytes);
  }
  vector->dimensions = bytes / sizeof(float);
  return SQLITE_OK;
}

static int is_digit(char c) { return c >= '0' && c <= '9'; }

static const char *skip_spaces(const char *at) {
  while (*at == ' ' || (*at >= '\t' && *at <= '\r')) at++;
  return at;
}

/* Parses a decimal number, and returns its end, or 0 if there is none. The C library's strtod is
** not used, because it computes with 128-bit floats, which WebAssembly has to emulate. */
static const char *parse_number(const char *at, double *number) {
  int is_negative = *at == '-';
  if (*at == '-' || *at == '+') at++;
  uint64_t mantissa = 0;
  int exponent = 0, has_digits = 0, is_fraction = 0;
  for (; is_digit(*at) || (*at == '.' && !is_fraction); at++) {
    if (*at == '.') {
      is_fraction = 1;
    } else if (mantissa < MANTISSA_MAX) {
      mantissa = 10 * mantissa + (uint64_t)(*at - '0');
      exponent -= is_fraction;
      has_digits = 1;
    } else {
      exponent += !is_fraction;
    }
  }
  if (!has_digits) return 0;
  if (*at == 'e' || *at == 'E') {
    int sign = *++at == '-' ? -1 : 1, written = 0;
    if (*at == '-' || *at == '+') at++;
    if (!is_digit(*at)) return 0;
    for (; is_digit(*at); at++) {
      if (written < EXPONENT_MAX) written = 10 * written + (*at - '0');
    }
    exponent += sign * written;
  }
  double scale = mantissa == 0 ? 1 : pow(10, exponent < 0 ? -exponent : exponent);
  double magnitude = exponent < 0 ? (double)mantissa / scale : (double)mantissa * scale;
  *number = is_negative ? -magnitude : magnitude;
  return at;
}

/* Parses a text that has a 0 at `end`. `vector->parsed` has room for all elements that it can have. */
static int parse_text(const char *at, const char *end, ql_vector *vector, char **error) {
  at = skip_spaces(at);
  if (*at != '[') return FAIL(error, "vector: must start with '['");
  at = skip_spaces(at + 1);
  for (int has_more = *at != ']'; has_more;) {
    double number;
    const char *next = parse_number(at, &number);
    if (next) next = skip_spaces(next);
    if (!next || (*next != ',' && *next != ']' && next != end)) {
      return FAIL(error, "vector: invalid float at position %u", vector->dimensions);
    }
    if (vector->dimensions == QL_VECTOR_DIMENSIONS_MAX) return FAIL(error, "vector: max size exceeded %u", QL_VECTOR_DIMENSIONS_MAX);
    vector->parsed[vector->dimensions++] = (float)number;
    has_more = *next == ',';
    at = skip_spaces(next + has_more);
  }
  if (*at != ']') return FAIL(error, "vector: must end with ']'");
  if (skip_spaces(at + 1) != end) return FAIL(error, "vector: non-space symbols after closing ']' are forbidden");
  return ql_vector_check_finite(vector, error);
}

static int read_text(sqlite3_value *value, ql_vector *vector, char **error) {
  uint32_t bytes = (uint32_t)sqlite3_value_bytes(value);
  if (bytes > TEXT_BYTES_MAX) return FAIL(error, "vector: a text may have at most %u bytes", TEXT_BYTES_MAX);
  if (ql_work_is_overdue(bytes)) return SQLITE_INTERRUPT;
  const char *text = (const char *)sqlite3_value_text(value);
  /* Each element takes a digit, and the bracket or comma before it. */
  uint32_t room = bytes / 2 < QL_VECTOR_DIMENSIONS_MAX ? bytes / 2 + 1 : QL_VECTOR_DIMENSIONS_MAX;
  if (!text || !(vector->parsed = sqlite3_malloc64(room * sizeof(float)))) return SQLITE_NOMEM;
  vector->elements = (const uint8_t *)vector->parsed;
  return parse_text(text, text + bytes, vector, error);
}

int ql_vector_read(sqlite3_value *value, ql_vector *vector, char **error) {
  *vector = (ql_vector){0};
  int type = sqlite3_value_type(value);
  if (type != SQLITE_TEXT && type != SQLITE_BLOB) {
    const char *name = type == SQLITE_NULL ? "NULL" : type == SQLITE_INTEGER ? "INTEGER" : "FLOAT";
    return FAIL(error, "vector: unexpected value type: got %s, expected TEXT or BLOB", name);
  }
  int code = type == SQLITE_TEXT ? read_text(value, vector, error) : read_blob(value, vector, error);
  /* This is for the pass over the elements that each caller makes. */
  if (code == SQLITE_OK && ql_work_is_overdue(vector->dimensions / 8)) code = SQLITE_INTERRUPT;
  if (code == SQLITE_OK) return SQLITE_OK;
  sqlite3_free(vector->parsed);
  *vector = (ql_vector){0};
  return code;
}

int ql_vector_check_finite(const ql_vector *vector, char **error) {
  for (uint32_t i = 0; i < vector->dimensions; i++) {
    if (fabsf(ql_vector_element(vector, i)) <= FLT_MAX) continue;
    return FAIL(error, "vector: the element at position %u is NaN, or too large for a 32-bit float", i);
  }
  return SQLITE_OK;
}

uint32_t ql_vector_declared_dimensions(const char *parameter) {
  static const char prefix[] = "dimensions=";
  if (sqlite3_strnicmp(parameter, prefix, sizeof prefix - 1) != 0) return 0;
  uint32_t dimensions = 0;
  const char *digits = parameter + sizeof prefix - 1;
  for (int i = 0; i < DIMENSION_DIGITS_MAX && is_digit(digits[i]); i++) dimensions = 10 * dimensions + (uint32_t)(digits[i] - '0');
  return dimensions;
}
