/* libSQL's scalar functions for vectors of 32-bit floats. */
#include <math.h>

#include "functions/added-functions.h"
#include "functions/vector.h"
#include "sql/watchdog.h"

/* Reads a vector and checks its elements. Returns 0 if the call has failed. */
static int read_finite(sqlite3_context *context, sqlite3_value *value, ql_vector *vector) {
  char *error = 0;
  int code = ql_vector_read(value, vector, &error);
  if (code == SQLITE_OK) code = ql_vector_check_finite(vector, &error);
  if (code == SQLITE_OK) return 1;
  sqlite3_free(vector->parsed);
  ql_fail_call(context, code, error);
  return 0;
}

void ql_sql_vector32(sqlite3_context *context, int argc, sqlite3_value **argv) {
  (void)argc;
  ql_vector vector;
  if (!read_finite(context, argv[0], &vector)) return;
  sqlite3_result_blob64(context, vector.elements, vector.dimensions * sizeof(float), SQLITE_TRANSIENT);
  sqlite3_free(vector.parsed);
}

/* Elements have six significant digits, as in libSQL. The loops of SQLite's printf are metered. */
void ql_sql_vector_extract(sqlite3_context *context, int argc, sqlite3_value **argv) {
  (void)argc;
  ql_vector vector;
  if (!read_finite(context, argv[0], &vector)) return;
  sqlite3_str *text = sqlite3_str_new(sqlite3_context_db_handle(context));
  sqlite3_str_appendchar(text, 1, '[');
  for (uint32_t i = 0; i < vector.dimensions; i++) sqlite3_str_appendf(text, i == 0 ? "%g" : ",%g", ql_vector_element(&vector, i));
  sqlite3_str_appendchar(text, 1, ']');
  sqlite3_free(vector.parsed);
  int code = sqlite3_str_errcode(text), bytes = sqlite3_str_length(text);
  if (code == SQLITE_OK && ql_work_is_overdue((uint32_t)bytes)) code = SQLITE_INTERRUPT;
  if (code == SQLITE_OK) sqlite3_result_text(context, sqlite3_str_value(text), bytes, SQLITE_TRANSIENT);
  else ql_fail_call(context, code, 0);
  sqlite3_free(sqlite3_str_finish(text));
}

/* The key of a vector index. It is always NULL, so the index is tiny; vector_top_k reads only its
** definition. The function's job is to refuse a value that a search could not use. */
void ql_sql_vector_index(sqlite3_context *context, int argc, sqlite3_value **argv) {
  ql_vector vector;
  if (argc == 0 || sqlite3_value_type(argv[0]) == SQLITE_NULL || !read_finite(context, argv[0], &vector)) return;
  sqlite3_free(vector.parsed);
  uint32_t declared = argc > 1 ? ql_vector_declared_dimensions((const char *)sqlite3_value_text(argv[argc - 1])) : 0;
  if (declared == 0 || declared == vector.dimensions) return;
  ql_fail_call(context, SQLITE_ERROR,
               sqlite3_mprintf("vector index(insert): dimensions are different: %u != %u", vector.dimensions, declared));
}

void ql_sql_other_vector_type(sqlite3_context *context, int argc, sqlite3_value **argv) {
  (void)argc, (void)argv;
  const char *name = sqlite3_user_data(context);
  ql_fail_call(context, SQLITE_ERROR, sqlite3_mprintf("vector: %s() is not supported, only vector32()", name));
}

/* ---- Distances */

typedef enum { COSINE, EUCLIDEAN } metric;

/* Eight floats, which are two SIMD registers of WebAssembly. They are independent, so the processor
** adds to both at once. WebAssembly defines each rounding, so all nodes get the same sums. */
#define LANES 8u
typedef float lanes __attribute__((vector_size(LANES * sizeof(float))));

/* For COSINE, the dot product and the squares of both lengths. For EUCLIDEAN, only `ab` is used:
** it is the square of the distance. */
typedef struct {
  double ab, aa, bb;
} sums;

/* Adds the elements from `start` on, one at a time. Doubles can hold any product of two floats. */
static sums add_exactly(metric kind, const ql_vector *a, const ql_vector *b, uint32_t start, sums total) {
  for (uint32_t i = start; i < a->dimensions; i++) {
    double x = ql_vector_element(a, i), y = ql_vector_element(b, i);
    total.ab += kind == COSINE ? x * y : (x - y) * (x - y);
    total.aa += x * x;
    total.bb += y * y;
  }
  return total;
}

static inline sums add_with_simd(metric kind, const ql_vector *a, const ql_vector *b) {
  lanes ab = {0}, aa = {0}, bb = {0};
  uint32_t done = 0;
  for (; done + LANES <= a->dimensions; done += LANES) {
    lanes x, y;
    memcpy(&x, a->elements + done * sizeof(float), sizeof x);
    memcpy(&y, b->elements + done * sizeof(float), sizeof y);
    if (kind == COSINE) ab += x * y, aa += x * x, bb += y * y;
    else ab += (x - y) * (x - y);
  }
  sums total = {0};
  for (uint32_t i = 0; i < LANES; i++) total.ab += ab[i], total.aa += aa[i], total.bb += bb[i];
  return add_exactly(kind, a, b, done, total);
}

/* Whether a sum of squares is so far from the limits of floats that no term has overflowed, and
** none that matters has underflowed. False for NaN. */
static int is_accurate(double sum) { return sum > 1e-25 && sum < 1e35; }

/* Returns NaN for the cosine distance from a vector of zeros, which SQLite turns into NULL. The
** result is rounded to a float, as in libSQL. */
static int compute_distance(metric kind, const ql_vector *a, const ql_vector *b, float *distance, char **error) {
  if (a->dimensions != b->dimensions) {
    *error = sqlite3_mprintf("vector_distance: vectors must have the same length: %u != %u", a->dimensions, b->dimensions);
    return SQLITE_ERROR;
  }
  sums total = kind == COSINE ? add_with_simd(COSINE, a, b) : add_with_simd(EUCLIDEAN, a, b);
  if (kind == COSINE ? !is_accurate(total.aa) || !is_accurate(total.bb) : !is_accurate(total.ab)) {
    if (ql_vector_check_finite(a, error) != SQLITE_OK || ql_vector_check_finite(b, error) != SQLITE_OK) return SQLITE_ERROR;
    total = add_exactly(kind, a, b, 0, (sums){0});
  }
  if (kind == EUCLIDEAN) {
    *distance = (float)sqrt(total.ab);
  } else {
    double cosine = total.ab / sqrt(total.aa * total.bb);
    *distance = (float)(cosine > 1 ? 0 : cosine < -1 ? 2 : 1 - cosine);
  }
  return SQLITE_OK;
}

static void free_kept(void *kept) {
  sqlite3_free(((ql_vector *)kept)->parsed);
  sqlite3_free(kept);
}

/* Hands a parsed text to SQLite, which keeps it for the next rows if the argument is constant. */
static void keep_parsed(sqlite3_context *context, int argument, const ql_vector *vector) {
  if (!vector->parsed) return;
  ql_vector *kept = sqlite3_malloc(sizeof *kept);
  if (!kept) {
    sqlite3_free(vector->parsed);
    return;
  }
  *kept = *vector;
  sqlite3_set_auxdata(context, argument, kept, free_kept);
}

static int read_or_reuse(sqlite3_context *context, sqlite3_value **argv, int argument, ql_vector *vector, char **error) {
  const ql_vector *kept = sqlite3_get_auxdata(context, argument);
  if (!kept) return ql_vector_read(argv[argument], vector, error);
  *vector = (ql_vector){.elements = kept->elements, .dimensions = kept->dimensions};
  return ql_work_is_overdue(kept->dimensions / 8) ? SQLITE_INTERRUPT : SQLITE_OK;
}

static void return_distance(sqlite3_context *context, sqlite3_value **argv, metric kind) {
  ql_vector a = {0}, b = {0};
  char *error = 0;
  float distance;
  int code = read_or_reuse(context, argv, 0, &a, &error);
  if (code == SQLITE_OK) code = read_or_reuse(context, argv, 1, &b, &error);
  if (code == SQLITE_OK) code = compute_distance(kind, &a, &b, &distance, &error);
  if (code == SQLITE_OK) sqlite3_result_double(context, distance);
  else ql_fail_call(context, code, error);
  keep_parsed(context, 0, &a);
  keep_parsed(context, 1, &b);
}

void ql_sql_vector_distance_cos(sqlite3_context *context, int argc, sqlite3_value **argv) {
  (void)argc;
  return_distance(context, argv, COSINE);
}

void ql_sql_vector_distance_l2(sqlite3_context *context, int argc, sqlite3_value **argv) {
  (void)argc;
  return_distance(context, argv, EUCLIDEAN);
}
