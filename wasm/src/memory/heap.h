/* Memory for the page store. Every allocation may fail. */
#ifndef QL_HEAP_H
#define QL_HEAP_H

#include <stddef.h>
#include <stdint.h>

void *ql_alloc(size_t bytes);
void *ql_alloc_zeroed(size_t bytes);
/* `alignment` is a power of two. */
void *ql_alloc_aligned(size_t alignment, size_t bytes);
void *ql_realloc(void *old, size_t bytes);
void ql_free(void *memory);

/* A byte buffer that grows. */
typedef struct {
  uint8_t *bytes;
  uint32_t used;
  uint32_t capacity;
} ql_buffer;

/* Reserves `extra` bytes after `used`, and keeps the content. Fails with SQLITE_NOMEM, or with
** SQLITE_TOOBIG beyond 2 GiB. */
int ql_buffer_reserve(ql_buffer *buffer, uint32_t extra);
/* Empties the buffer, and frees it if it is larger than `keep` bytes. */
void ql_buffer_clear(ql_buffer *buffer, uint32_t keep);

#ifdef QL_TEST
/* Set by the stress test: allocations fail when it returns nonzero. */
extern int (*ql_test_allocation_fails)(void);
#endif

#endif
