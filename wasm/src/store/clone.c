/* Lets one store take the content of another: its root on disk, and the pages in memory that the
** root lacks. Both stores share the content of these pages, which never changes after it was
** hashed, since a commit creates new page versions. (A repair writes the same content again.) */
#include "memory/heap.h"
#include "sharing/sharing.h"

/* Adds page versions to *list for all committed pages of `source` that are not in its root. */
static int share_dirty_pages(ql_store *target, const ql_store *source, ql_page_version **list) {
  uint64_t since = source->root ? source->root->version : 0;
  for (uint32_t pgno = 1; (pgno = ql_next_chunked_page(source, pgno)) != 0; pgno++) {
    if (ql_chunk_find(source, pgno)->changed_at <= since) {
      pgno |= QL_CHUNK_PAGES - 1;
      continue;
    }
    const ql_page_version *dirty = ql_slot_find(source, pgno)->committed;
    if (!dirty || dirty->version <= since) continue;
    ql_page_version *page = ql_slot_reserve(target, pgno) == SQLITE_OK ? ql_page_version_share(dirty) : 0;
    if (!page) return SQLITE_NOMEM;
    *list = page;
    list = &page->next;
  }
  return SQLITE_OK;
}

int ql_store_adopt(ql_store *target, ql_store *source) {
  if (source->committed.page_count == 0) return QL_NOT_A_DATABASE;
  if (target->version_count > 0) return QL_SPECULATIVE;
  if (target == source || target->transaction.owner || target->restoring) return SQLITE_BUSY;
  int needs_root = source->root || target->next_version > 1;
  ql_page_version *pages = 0;
  ql_version *version = ql_version_new();
  ql_root *root = needs_root ? ql_root_new(source->root ? source->root->bytes : 0) : 0;
  if (!version || (needs_root && !root) || share_dirty_pages(target, source, &pages) != SQLITE_OK) {
    ql_page_list_free(pages);
    ql_free(version);
    ql_free(root);
    return SQLITE_NOMEM;
  }
  ql_stage_drop(target);
  /* The root gets a version that is never published. It hides all older pages of the target, which
  ** are later evicted like any others. */
  if (root) {
    root->version = root->floor = target->next_version++;
    ql_root_link(target, root);
    ql_dirty_count_set(target, 0);
  }
  ql_version_begin(target, version);
  for (ql_page_version *page = pages; page; page = pages) {
    pages = page->next;
    ql_version_link(target, version, page);
  }
  version->mark.checksum = source->committed.checksum;
  ql_version_seal(target, version, source->committed.page_count);
  ql_publish(target, 1);
  ql_roots_collect(target);
  ql_cache_wake();
  return SQLITE_OK;
}

int ql_store_clone(ql_store *source, const char *name, ql_store **out) {
  int code = ql_store_create(name, out);
  if (code != SQLITE_OK) return code;
  (*out)->max_pages = source->max_pages;
  (*out)->max_transaction_pages = source->max_transaction_pages;
  code = ql_store_adopt(*out, source);
  if (code == SQLITE_OK) return code;
  ql_store_drop(*out);
  *out = 0;
  return code;
}
