/* Allocations and growable buffers of the page store. The allocator is alloc.c in the module, and
** the C library's in the native tests, which can make any allocation fail. */
#include "memory/heap.h"

#include <stdlib.h>
#include <string.h>

#include "sqlite3.h"
#include "sql/watchdog.h"

#define BUFFER_LIMIT 0x7fffffffu

#ifdef QL_TEST
int (*ql_test_allocation_fails)(void);
#define REFUSED() (ql_test_allocation_fails && ql_test_allocation_fails())
#else
#define REFUSED() 0
#endif

void *ql_alloc(size_t bytes) { return REFUSED() ? 0 : malloc(bytes); }

void *ql_alloc_zeroed(size_t bytes) { return REFUSED() ? 0 : calloc(1, bytes); }

void *ql_alloc_aligned(size_t alignment, size_t bytes) {
  if (REFUSED()) return 0;
#ifndef __wasm__
  /* ISO C requires the size to be a multiple of the alignment. alloc.c does not. */
  bytes = (bytes + alignment - 1) & ~(alignment - 1);
#endif
  return aligned_alloc(alignment, bytes);
}

void *ql_realloc(void *old, size_t bytes) { return REFUSED() ? 0 : realloc(old, bytes); }

void ql_free(void *memory) { free(memory); }

int ql_buffer_reserve(ql_buffer *buffer, uint32_t extra) {
  QL_CRITICAL_SECTION();
  if (extra <= buffer->capacity - buffer->used) return SQLITE_OK;
  if (extra > BUFFER_LIMIT - buffer->used) return SQLITE_TOOBIG;
  uint32_t need = buffer->used + extra;
  uint32_t doubled = buffer->capacity < BUFFER_LIMIT / 2 ? buffer->capacity * 2 : BUFFER_LIMIT;
  uint32_t capacity = need > doubled ? need : doubled;
  uint8_t *bytes = ql_realloc(buffer->bytes, capacity);
  if (!bytes && capacity > need) bytes = ql_realloc(buffer->bytes, capacity = need);
  if (!bytes) return SQLITE_NOMEM;
  buffer->bytes = bytes;
  buffer->capacity = capacity;
  return SQLITE_OK;
}

void ql_buffer_clear(ql_buffer *buffer, uint32_t keep) {
  QL_CRITICAL_SECTION();
  buffer->used = 0;
#ifdef QL_TEST
  keep = 0; /* always free it, so that tests detect the use of an outdated buffer */
#endif
  if (buffer->capacity <= keep) return;
  ql_free(buffer->bytes);
  buffer->bytes = 0;
  buffer->capacity = 0;
}
