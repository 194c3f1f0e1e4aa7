/* Fills an empty store with the pages of a database. */
#include <string.h>

#include "base/bytes.h"
#include "base/check.h"
#include "memory/heap.h"
#include "store/page-hash.h"
#include "sharing/sharing.h"

/* Offsets in page 1 (https://sqlite.org/fileformat2.html#the_database_header). */
#define PAGE_SIZE_AT 16
#define WRITE_FORMAT_AT 18
#define READ_FORMAT_AT 19
#define CHANGE_COUNTER_AT 24
#define PAGE_COUNT_AT 28
#define SCHEMA_FORMAT_AT 44
#define TEXT_ENCODING_AT 56
#define VERSION_VALID_FOR_AT 92
#define SQLITE_VERSION_AT 96
#define BTREE_AT 100

#define LEAF_TABLE_PAGE 0x0d
#define WAL_FORMAT 2

int ql_is_page1(const uint8_t *page) {
  return memcmp(page, "SQLite format 3", 16) == 0 && page[PAGE_SIZE_AT] == QL_PAGE_SIZE >> 8 &&
         page[PAGE_SIZE_AT + 1] == 0 && page[WRITE_FORMAT_AT] <= WAL_FORMAT && page[READ_FORMAT_AT] <= WAL_FORMAT;
}

void ql_blank_page1(uint8_t *out) {
  memset(out, 0, QL_PAGE_SIZE);
  memcpy(out, "SQLite format 3", 16);
  out[PAGE_SIZE_AT] = QL_PAGE_SIZE >> 8;
  out[WRITE_FORMAT_AT] = WAL_FORMAT;
  out[READ_FORMAT_AT] = WAL_FORMAT;
  out[21] = 64; /* payload fractions, which the format defines */
  out[22] = 32;
  out[23] = 32;
  ql_put_be32(out + CHANGE_COUNTER_AT, 1);
  ql_put_be32(out + PAGE_COUNT_AT, 1);
  ql_put_be32(out + SCHEMA_FORMAT_AT, 4);
  ql_put_be32(out + TEXT_ENCODING_AT, SQLITE_UTF8);
  ql_put_be32(out + VERSION_VALID_FOR_AT, 1);
  ql_put_be32(out + SQLITE_VERSION_AT, SQLITE_VERSION_NUMBER);
  out[BTREE_AT] = LEAF_TABLE_PAGE;
  out[BTREE_AT + 5] = QL_PAGE_SIZE >> 8; /* cells begin at the end of the page */
}

int ql_restore_put(ql_store *store, uint32_t pgno, const uint8_t *bytes, const uint8_t *kept_hash) {
  if (!store->restoring && (store->committed.page_count > 0 || store->version_count > 0)) return QL_NOT_EMPTY;
  if (pgno == 0 || pgno > QL_MAX_PAGES) return QL_OUT_OF_RANGE;
  uint64_t hash = ql_hash_page(pgno, bytes);
  if (kept_hash && ql_get_u64(kept_hash) != hash) return QL_PAGE_DAMAGED;
  ql_page_version *page = ql_slot_reserve(store, pgno) == SQLITE_OK ? ql_page_version_new(pgno, 0) : 0;
  if (!page) return SQLITE_NOMEM;
  if (!store->restoring) store->restoring = store->next_version++;
  page->version = store->restoring;
  memcpy(page->data, bytes, QL_PAGE_SIZE);
  page->hash = hash;
  ql_chunk_find(store, pgno)->changed_at = page->version;
  ql_slot *slot = ql_slot_find(store, pgno);
  ql_page_version_free(slot->newest);
  slot->newest = page;
  return SQLITE_OK;
}

int ql_restore_finish(ql_store *store, uint32_t page_count) {
  const ql_slot *first = store->restoring ? ql_slot_find(store, 1) : 0;
  if (!first || !first->newest || !ql_is_page1(first->newest->data)) return QL_NOT_A_DATABASE;
  if (page_count == 0 || page_count > QL_MAX_PAGES) return QL_OUT_OF_RANGE;
  ql_mark mark = {.version = store->restoring, .change_id = store->restoring, .page_count = page_count};
  for (uint32_t pgno = 1; (pgno = ql_next_chunked_page(store, pgno)) != 0; pgno++) {
    ql_slot *slot = ql_slot_find(store, pgno);
    if (!slot->newest) continue;
    if (pgno > page_count) {
      ql_page_version_free(slot->newest);
      slot->newest = 0;
      continue;
    }
    mark.checksum ^= slot->newest->hash;
    QL_STORE(slot->committed, slot->newest);
  }
  store->committed = mark;
  store->speculative = mark;
  store->restoring = 0;
  ql_store_show(store);
  return SQLITE_OK;
}
