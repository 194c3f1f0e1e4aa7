/* The write transaction of a store. It collects WAL frames until SQLite releases the WRITE lock,
** and then creates a version from them or discards them. Releasing the lock cannot report an error,
** so everything that the commit needs is reserved earlier:
** - with the lock, the version and its pin;
** - with each frame, a page version, its slot, and the hash of the content that it replaces;
** - with the commit frame, the deletions of a shrinking database. */
#include "base/check.h"
#include "memory/heap.h"
#include "store/page-hash.h"
#include "store/store.h"

/* The array of frames is kept for the next transaction if it has at most this capacity. */
#define FRAMES_KEPT 1024u

int ql_transaction_begin(ql_store *store, ql_file *owner, uint32_t base) {
  ql_transaction *transaction = &store->transaction;
  if (!transaction->version) transaction->version = ql_version_new();
  if (!transaction->pin) transaction->pin = ql_pin_new();
  if (!transaction->version || !transaction->pin) return SQLITE_NOMEM;
  transaction->owner = owner;
  transaction->base = base;
  return SQLITE_OK;
}

static void end(ql_transaction *transaction) {
  transaction->owner = 0;
  transaction->frame_count = 0;
  ql_page_list_free(transaction->gone);
  transaction->gone = 0;
  if (transaction->frame_capacity <= FRAMES_KEPT) return;
  ql_free(transaction->frames);
  transaction->frames = 0;
  transaction->frame_capacity = 0;
}

void ql_transaction_rollback(ql_store *store) {
  ql_transaction *transaction = &store->transaction;
  for (uint32_t i = 0; i < transaction->frame_count; i++) ql_page_version_free(transaction->frames[i].page);
  end(transaction);
}

void ql_transaction_commit(ql_store *store, uint32_t frame_count, uint32_t page_count) {
  ql_transaction *transaction = &store->transaction;
  QL_ASSERT(frame_count <= transaction->frame_count && transaction->version);
  ql_version *version = transaction->version;
  transaction->version = 0;
  ql_version_begin(store, version);
  for (uint32_t i = 0; i < transaction->frame_count; i++) {
    ql_page_version *page = transaction->frames[i].page;
    /* A frame is unused if it was rolled back to a savepoint, or if its page was spilled and the
    ** database has shrunk below it since. */
    if (i >= frame_count || page->pgno > page_count) {
      ql_page_version_free(page);
      continue;
    }
    page->hash = ql_hash_page(page->pgno, page->data);
    ql_version_link(store, version, page);
  }
  while (transaction->gone) {
    ql_page_version *gone = transaction->gone;
    transaction->gone = gone->next;
    ql_version_link(store, version, gone);
  }
  ql_version_seal(store, version, page_count);
  end(transaction);
}
