/* The allocator that SQLite uses, which lists the allocations of each connection. See
** sqlite-memory.h. */
#include "memory/sqlite-memory.h"

#include <malloc.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/instance.h"
#include "quorumlite.h"
#include "sqlite3.h"
#include "sql/watchdog.h"

static QL_PER_INSTANCE size_t bytes_used;

double ql_connection_memory(void) { return (double)bytes_used; }

void ql_connection_memory_add(int bytes) { bytes_used += (size_t)bytes; }

static void release(ql_allocations *links) {
  bytes_used -= malloc_usable_size(links);
  ql_allocations_detach(links);
  free(links);
}

static void link_after(ql_allocations *before, ql_allocations *links) {
  links->prev = before;
  links->next = before->next;
  links->next->prev = links;
  before->next = links;
}

void ql_allocations_init(ql_allocations *list) { list->prev = list->next = list; }

void ql_allocations_detach(ql_allocations *list) {
  list->prev->next = list->next;
  list->next->prev = list->prev;
}

void ql_allocations_move(ql_allocations *from, ql_allocations *to) {
  link_after(from, to);
  ql_allocations_detach(from);
}

void ql_allocations_free(ql_allocations *list) {
  while (list->next != list) {
    ql_allocations *links = list->next;
    QL_ASSERT(links->prev == list && links->next->prev == links);
    release(links);
  }
}

static ql_allocations *links_of(void *memory) { return (ql_allocations *)memory - 1; }

static void *memory_allocate(int bytes) {
  QL_CRITICAL_SECTION();
  ql_allocations *links = malloc(sizeof *links + (size_t)bytes), *owner = ql_current_run.owner;
  if (!links) return 0;
  bytes_used += malloc_usable_size(links);
  if (owner) link_after(owner, links);
  else ql_allocations_init(links);
  return links + 1;
}

static void memory_free(void *memory) {
  QL_CRITICAL_SECTION();
  release(links_of(memory));
}

static void *memory_resize(void *memory, int bytes) {
  QL_CRITICAL_SECTION();
  ql_allocations *links = links_of(memory);
  int is_alone = links->next == links;
  size_t bytes_before = malloc_usable_size(links);
  links = realloc(links, sizeof *links + (size_t)bytes);
  if (!links) return 0;
  bytes_used += malloc_usable_size(links) - bytes_before;
  if (is_alone) ql_allocations_init(links);
  else links->prev->next = links->next->prev = links;
  return links + 1;
}

static int memory_size(void *memory) { return (int)(malloc_usable_size(links_of(memory)) - sizeof(ql_allocations)); }

static int memory_round_up(int bytes) { return (bytes + 7) & ~7; }

static int memory_init(void *unused) {
  (void)unused;
  return SQLITE_OK;
}

/* SQLite accepts an allocator only before sqlite3_initialize. */
__attribute__((constructor)) static void install(void) {
  static const sqlite3_mem_methods methods = {
      .xMalloc = memory_allocate,
      .xFree = memory_free,
      .xRealloc = memory_resize,
      .xSize = memory_size,
      .xRoundup = memory_round_up,
      .xInit = memory_init,
  };
  QL_ASSERT(sqlite3_config(SQLITE_CONFIG_MALLOC, &methods) == SQLITE_OK);
  /* By default each page cache begins with 20 pages, which is half the memory of an idle connection. */
  QL_ASSERT(sqlite3_config(SQLITE_CONFIG_PAGECACHE, (void *)0, 0, 0) == SQLITE_OK);
}
