/* Reads vectors in the two forms of libSQL: a blob of little-endian 32-bit floats, and a text such
** as '[1, 2.5]'. https://docs.turso.tech/features/ai-and-embeddings */
#ifndef QL_VECTOR_H
#define QL_VECTOR_H

#include <stdint.h>
#include <string.h>

#include "sqlite3.h"

#define QL_VECTOR_DIMENSIONS_MAX 65536u

typedef struct {
  const uint8_t *elements; /* they may not be aligned */
  uint32_t dimensions;
  float *parsed; /* the memory of `elements` if they were parsed from a text. The caller frees it */
} ql_vector;

/* Reads a blob or a text. The elements of a blob are neither copied nor checked. Returns SQLite's
** code, and for SQLITE_ERROR a message that the caller frees. */
int ql_vector_read(sqlite3_value *value, ql_vector *vector, char **error);

/* Fails in the same way if an element is NaN or infinite. */
int ql_vector_check_finite(const ql_vector *vector, char **error);

/* Reads one argument of libsql_vector_idx. Returns N for 'dimensions=N', and 0 for any other text. */
uint32_t ql_vector_declared_dimensions(const char *parameter);

static inline float ql_vector_element(const ql_vector *vector, uint32_t index) {
  float element;
  memcpy(&element, vector->elements + sizeof element * index, sizeof element);
  return element;
}

#endif
