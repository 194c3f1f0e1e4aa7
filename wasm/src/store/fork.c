/* A fork is a second store with the committed pages of another one. Both share the chunks of the page table; a
** store copies a chunk before it changes a page in it (ql_slot_reserve). The copies still share the content of
** pages, which never changes after it was hashed: a commit creates new page versions. (A repair writes the same
** content again.) */
#include <string.h>

#include "memory/heap.h"
#include "sharing/sharing.h"

typedef struct {
  uint64_t settled; /* a chunk that did not change after this version has one version of each page */
  uint8_t reserved[QL_CHUNKS]; /* by chunk: slots are reserved for a running operation, so the chunk cannot be replaced by a copy any more */
} fork_source;

static void note_reserved(fork_source *source, const ql_page_version *list) {
  for (; list; list = list->next) source->reserved[ql_chunk_index(list->pgno)] = 1;
}

static void look_at(fork_source *source, const ql_store *store) {
  memset(source, 0, sizeof *source);
  source->settled = store->committed.version;
  if (store->oldest_pin && store->oldest_pin->mark.version < source->settled) {
    source->settled = store->oldest_pin->mark.version;
  }
  const ql_transaction *transaction = &store->transaction;
  for (uint32_t i = 0; i < transaction->frame_count; i++) {
    source->reserved[ql_chunk_index(transaction->frames[i].page->pgno)] = 1;
  }
  note_reserved(source, transaction->gone);
  if (store->stage) note_reserved(source, store->stage->pages);
  if (store->import) note_reserved(source, store->import->pages);
}

static int can_freeze(const fork_source *source, const ql_chunk *chunk, uint32_t index) {
  return chunk->gone_count == 0 && chunk->changed_at <= source->settled && !source->reserved[index];
}

static int fork_pages(const ql_store *store, ql_store *fork) {
  fork_source source;
  look_at(&source, store);
  for (uint32_t index = 0; index < store->chunk_end; index++) {
    ql_chunk *chunk = store->chunks[index];
    if (!chunk) continue;
    if (chunk->owners) {
      chunk->owners++;
    } else if (can_freeze(&source, chunk, index)) {
      chunk->owners = 2;
    } else {
      chunk = ql_chunk_copy(chunk);
      if (!chunk) return SQLITE_NOMEM;
      chunk->changed_at = store->committed.version;
    }
    QL_STORE(fork->chunks[index], chunk);
    fork->chunk_end = index + 1;
  }
  return SQLITE_OK;
}

int ql_store_fork(ql_store *source, const char *name, ql_store **out) {
  *out = 0;
  if (source->committed.page_count == 0) return QL_NOT_A_DATABASE;
  ql_store *fork;
  int code = ql_store_create(name, &fork);
  if (code != SQLITE_OK) return code;
  if (fork_pages(source, fork) != SQLITE_OK) {
    ql_store_drop(fork);
    return SQLITE_NOMEM;
  }
  /* Its pages have the versions of the source, and its own versions are higher. */
  ql_mark mark = source->committed;
  fork->next_version = mark.version + 1;
  mark.version = fork->next_version++;
  mark.change_id = mark.version;
  fork->committed = mark;
  fork->speculative = mark;
  fork->max_pages = source->max_pages;
  fork->max_transaction_pages = source->max_transaction_pages;
  ql_store_show(fork);
  *out = fork;
  return SQLITE_OK;
}
