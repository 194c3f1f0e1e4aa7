/* Reads the definition of a vector index from its CREATE statement, such as
**
**     CREATE INDEX i ON doc (libsql_vector_idx(embedding, 'metric=l2', 'dimensions=3')) WHERE is_public
**
** packages/core/sql/src/execution/vector-index.ts has checked the statement, and added the dimensions. */
#ifndef QL_VECTOR_INDEX_H
#define QL_VECTOR_INDEX_H

#include <stdint.h>

/* A part of the statement. */
typedef struct {
  const char *start;
  int length;
} ql_sql_text;

typedef struct {
  ql_sql_text column;    /* with its quotes, if it has any */
  ql_sql_text condition; /* the expression after WHERE; empty if the index is not partial */
  int is_euclidean;
  uint32_t dimensions;
} ql_vector_index;

/* Returns 0 if the statement does not define a vector index. */
int ql_vector_index_parse(const char *sql, ql_vector_index *index);

#endif
