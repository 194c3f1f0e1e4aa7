/* The page table: chunks of slots, which are created on demand, and the page versions of each
** slot. */
#include <string.h>

#include "base/check.h"
#include "memory/heap.h"
#include "memory/page-slab.h"
#include "sharing/sharing.h"

/* The memory of a page, a page version and a chunk, including the overhead of the allocators. */
#define PAGE_COST (QL_PAGE_SIZE + 64u)
#define PAGE_VERSION_COST 64u
#define CHUNK_COST 608u

static uint32_t page_version_count, chunk_count;

static int directory_reserve(ql_store *store, uint32_t count) {
  ql_directory *before = store->directory;
  uint32_t count_before = before ? before->count : 0;
  if (count <= count_before) return SQLITE_OK;
  count += count / 2;
  ql_directory *directory = ql_alloc_zeroed(sizeof *directory + count * sizeof *directory->chunks);
  if (!directory) return SQLITE_NOMEM;
  directory->count = count;
  if (before) memcpy(directory->chunks, before->chunks, count_before * sizeof *before->chunks);
  QL_STORE(store->directory, directory);
  if (before) ql_memory_forget(&before->link);
  return SQLITE_OK;
}

int ql_slot_reserve(ql_store *store, uint32_t pgno) {
  QL_ASSERT(pgno > 0 && pgno <= QL_MAX_PAGES);
  if (ql_chunk_find(store, pgno)) return SQLITE_OK;
  uint32_t index = pgno / QL_CHUNK_PAGES;
  ql_chunk *chunk = directory_reserve(store, index + 1) == SQLITE_OK ? ql_alloc_zeroed(sizeof *chunk) : 0;
  if (!chunk) return SQLITE_NOMEM;
  chunk_count++;
  QL_STORE(store->directory->chunks[index], chunk);
  return SQLITE_OK;
}

static void chunk_free(ql_store *store, uint32_t index) {
  ql_chunk *chunk = store->directory->chunks[index];
  QL_STORE(store->directory->chunks[index], 0);
  for (uint32_t i = 0; i < QL_CHUNK_PAGES; i++) {
    for (ql_page_version *page = chunk->slots[i].newest, *older; page; page = older) {
      older = page->older;
      ql_page_version_forget(page);
    }
  }
  chunk_count--;
  ql_memory_forget(&chunk->link);
}

void ql_chunk_trim(ql_store *store, uint32_t pgno) {
  if (store->transaction.frame_count > 0 || store->stage) return;
  const ql_chunk *chunk = ql_chunk_find(store, pgno);
  for (uint32_t i = 0; i < QL_CHUNK_PAGES; i++) {
    if (chunk->slots[i].newest) return;
  }
  chunk_free(store, pgno / QL_CHUNK_PAGES);
}

static ql_page_version *new_record(uint32_t pgno) {
  ql_page_version *page = ql_alloc(sizeof *page);
  if (!page) return 0;
  *page = (ql_page_version){.pgno = pgno};
  page_version_count++;
  return page;
}

ql_page_version *ql_page_version_new(uint32_t pgno, int gone) {
  ql_page_version *page = new_record(pgno);
  if (!page || gone) return page;
  page->data = ql_page_alloc();
  if (page->data) return page;
  ql_page_version_free(page);
  return 0;
}

ql_page_version *ql_page_version_share(const ql_page_version *other) {
  ql_page_version *page = new_record(other->pgno);
  if (!page) return 0;
  if (other->data) ql_page_share(other->data);
  page->data = other->data;
  page->hash = other->hash;
  return page;
}

void ql_page_version_free(ql_page_version *page) {
  if (!page) return;
  page_version_count--;
  ql_page_free(page->data);
  ql_free(page);
}

void ql_page_list_free(ql_page_version *page) {
  while (page) {
    ql_page_version *next = page->next;
    ql_page_version_free(page);
    page = next;
  }
}

static ql_page_version *merge(ql_page_version *a, ql_page_version *b) {
  ql_page_version *head = 0, **tail = &head;
  while (a && b) {
    ql_page_version **from = b->pgno < a->pgno ? &b : &a;
    *tail = *from;
    tail = &(*from)->next;
    *from = *tail;
  }
  *tail = a ? a : b;
  return head;
}

ql_page_version *ql_page_list_sort(ql_page_version *list) {
  /* SQLite writes the pages of a commit in ascending order, so most lists are already sorted. */
  ql_page_version *at = list;
  while (at && at->next && at->pgno <= at->next->pgno) at = at->next;
  if (!at || !at->next) return list;

  /* Bottom-up merge sort: run[i] has 2^i elements or is empty. */
  ql_page_version *run[32] = {0};
  int i;
  while (list) {
    ql_page_version *carry = list;
    list = list->next;
    carry->next = 0;
    for (i = 0; run[i]; i++) {
      carry = merge(run[i], carry);
      run[i] = 0;
    }
    run[i] = carry;
  }
  ql_page_version *sorted = 0;
  for (i = 0; i < 32; i++) sorted = merge(run[i], sorted);
  return sorted;
}

uint32_t ql_next_chunked_page(const ql_store *store, uint32_t pgno) {
  const ql_directory *directory = store->directory;
  for (uint32_t index = pgno / QL_CHUNK_PAGES; directory && index < directory->count; index++) {
    if (!directory->chunks[index]) continue;
    uint32_t first = index * QL_CHUNK_PAGES;
    return pgno > first ? pgno : first;
  }
  return 0;
}

/* Looks up the hash of a page at the version `mark`. SQLite also overwrites pages that it has not
** read. Their hashes are in the page map on disk, so their content is not read here either. May
** return QL_HOLE or QL_UNREADABLE. */
static int hash_at(ql_store *store, const ql_mark *mark, uint32_t pgno, uint64_t *hash) {
  *hash = 0;
  if (pgno > mark->page_count) return QL_HOLE;
  const ql_page_version *page = ql_page_at(store, pgno, mark->version);
  if (!page) return ql_page_miss(store, pgno, mark->version, 0, 0, hash);
  *hash = page->hash;
  return page->data ? SQLITE_OK : QL_HOLE;
}

int ql_page_version_prepare(ql_store *store, const ql_mark *base, ql_page_version *page) {
  int code = hash_at(store, base, page->pgno, &page->base_hash);
  page->has_base = code == SQLITE_OK;
  return code == QL_UNREADABLE ? code : ql_slot_reserve(store, page->pgno);
}

int ql_gone_list_new(ql_store *store, const ql_mark *base, uint32_t from, uint32_t to, ql_page_version **list) {
  for (uint32_t pgno = from; pgno <= to; pgno++) {
    uint64_t hash;
    int code = hash_at(store, base, pgno, &hash);
    if (code == QL_HOLE) continue;
    if (code != SQLITE_OK) return code;
    ql_page_version *gone = ql_slot_reserve(store, pgno) == SQLITE_OK ? ql_page_version_new(pgno, 1) : 0;
    if (!gone) return SQLITE_NOMEM;
    gone->base_hash = hash;
    gone->has_base = 1;
    gone->next = *list;
    *list = gone;
  }
  return SQLITE_OK;
}

void ql_page_table_free(ql_store *store) {
  ql_directory *directory = store->directory;
  if (!directory) return;
  for (uint32_t index = 0; index < directory->count; index++) {
    if (directory->chunks[index]) chunk_free(store, index);
  }
  QL_STORE(store->directory, 0);
  ql_memory_forget(&directory->link);
}

uint32_t ql_page_version_count(void) { return page_version_count; }

uint64_t ql_pages_cost(uint32_t count) { return (uint64_t)count * (PAGE_COST + PAGE_VERSION_COST); }

uint64_t ql_page_table_bytes(void) {
  return (uint64_t)ql_pages_used() * PAGE_COST + (uint64_t)page_version_count * PAGE_VERSION_COST + (uint64_t)chunk_count * CHUNK_COST;
}
