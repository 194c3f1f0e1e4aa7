/* The roots of a store, each of which names a version of it on disk. Only the host interprets their
** bytes. The roots form a chain, the newest first, and an older one stays while a pin uses it. */
#include <string.h>

#include "base/bytes.h"
#include "base/instance.h"
#include "base/wasm-imports.h"
#include "memory/heap.h"
#include "sharing/sharing.h"
#include "store/page-hash.h"

static uint32_t dirty_pages;

ql_root *ql_root_new(const uint8_t *bytes) {
  ql_root *root = ql_alloc_zeroed(sizeof *root);
  if (!root) return 0;
  root->is_empty = !bytes || memcmp(bytes, root->bytes, QL_ROOT_BYTES) == 0;
  if (bytes) memcpy(root->bytes, bytes, QL_ROOT_BYTES);
  return root;
}

void ql_root_link(ql_store *store, ql_root *root) {
  root->older = store->root;
  QL_STORE(store->root, root);
}

void ql_roots_collect(ql_store *store) {
  const ql_pin *pin = store->newest_pin;
  for (ql_root *newer = store->root; newer && newer->older;) {
    ql_root *root = newer->older;
    while (pin && pin->mark.version >= newer->version) pin = pin->older;
    if (pin && pin->mark.version >= root->version) {
      newer = root;
      continue;
    }
    QL_STORE(newer->older, root->older);
    ql_memory_forget(&root->link);
    ql_cache_wake();
  }
}

void ql_roots_free(ql_store *store) {
  ql_root *root = store->root;
  QL_STORE(store->root, 0);
  for (ql_root *older; root; root = older) {
    older = root->older;
    ql_memory_forget(&root->link);
  }
  ql_dirty_count_set(store, 0);
}

int ql_roots_of_pins_have(const ql_store *store, uint64_t version, uint64_t until) {
  /* The oldest pin that sees the version has the oldest root. */
  const ql_pin *pin = store->oldest_pin;
  while (pin && pin->mark.version < version) pin = pin->newer;
  if (!pin || pin->mark.version >= until) return 1;
  const ql_root *root = ql_root_at(store, pin->mark.version);
  return root && root->version >= version;
}

int ql_root_read(const uint8_t *root, uint32_t pgno, const uint8_t **data, uint64_t *hash) {
  static QL_PER_INSTANCE uint8_t page[QL_PAGE_SIZE] __attribute__((aligned(16)));
  uint8_t stored_hash[8];
  int answer = ql_import_read_page(root, pgno, stored_hash, data ? page : 0);
  if (answer != 0) return answer == QL_READER_HOLE ? QL_HOLE : QL_UNREADABLE;
  *hash = ql_get_u64(stored_hash);
  if (!data) return SQLITE_OK;
  *data = page;
  return ql_hash_page(pgno, page) == *hash ? SQLITE_OK : QL_UNREADABLE;
}

void ql_dirty_count_set(ql_store *store, uint32_t count) {
  dirty_pages += count - store->dirty_count;
  store->dirty_count = count;
}

uint32_t ql_dirty_pages(void) { return dirty_pages; }

static uint32_t count_changed(const ql_store *store, uint64_t since) {
  const ql_directory *directory = since < store->committed.version ? store->directory : 0;
  uint32_t count = 0;
  for (uint32_t index = 0; directory && index < directory->count; index++) {
    const ql_chunk *chunk = directory->chunks[index];
    if (!chunk || chunk->changed_at <= since) continue;
    for (uint32_t i = 0; i < QL_CHUNK_PAGES; i++) {
      count += chunk->slots[i].committed && chunk->slots[i].committed->version > since;
    }
  }
  return count;
}

int ql_root_add(ql_store *store, double version, const uint8_t *bytes) {
  if (version < 0 || version > (double)store->committed.version) return QL_NO_VERSION;
  /* The store has adopted other content since that version, so this root is obsolete. */
  if (store->root && (double)store->root->version > version) return SQLITE_OK;
  ql_root *root = ql_root_new(bytes);
  if (!root) return SQLITE_NOMEM;
  root->version = (uint64_t)version;
  root->floor = store->root ? store->root->floor : 0;
  ql_root_link(store, root);
  ql_dirty_count_set(store, count_changed(store, root->version));
  ql_roots_collect(store);
  ql_cache_wake();
  return SQLITE_OK;
}

int ql_root_open(ql_store *store, const uint8_t *bytes, uint32_t page_count, const uint8_t *checksum) {
  if (store->next_version > 1) return QL_NOT_EMPTY;
  if (page_count == 0 || page_count > QL_MAX_PAGES) return QL_OUT_OF_RANGE;
  ql_root *root = ql_root_new(bytes);
  if (!root) return SQLITE_NOMEM;
  uint64_t version = root->version = store->next_version++;
  ql_root_link(store, root);
  store->committed = (ql_mark){.version = version, .change_id = version, .checksum = ql_get_u64(checksum), .page_count = page_count};
  store->speculative = store->committed;
  ql_store_show(store);
  return SQLITE_OK;
}

const uint8_t *ql_root_in_use(ql_store *store, uint32_t position) {
  if (position == 0) ql_roots_collect(store);
  const ql_root *root = store->root;
  while (root && position-- > 0) root = root->older;
  return root ? root->bytes : 0;
}
