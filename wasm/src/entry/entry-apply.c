/* Applies an entry (an encoded commit) to a store, as its next committed version. All checks and
** allocations precede the first change of the store, so a failure changes nothing. */
#include <string.h>

#include "base/bytes.h"
#include "entry/entry.h"
#include "memory/heap.h"
#include "store/page-hash.h"
#include "store/store.h"

static int apply_delta(ql_store *store, const ql_record *record, ql_page_version *page) {
  const uint8_t *base;
  int code = page->has_base ? ql_page_read(store, page->pgno, store->committed.version, 0, &base) : QL_HOLE;
  if (code == QL_UNREADABLE) return code;
  if (code == SQLITE_OK) memcpy(page->data, base, QL_PAGE_SIZE);
  else memset(page->data, 0, QL_PAGE_SIZE);
  ql_delta_apply(record->payload, record->length, page->data);
  return SQLITE_OK;
}

/* Applies a record to the committed page, and puts the new page version in front of the list. */
static int build_page(ql_store *store, const ql_record *record, ql_page_version **list) {
  if (record->kind == QL_RECORD_GONE) return ql_gone_list_new(store, &store->committed, record->pgno, record->pgno, list);
  ql_page_version *page = ql_page_version_new(record->pgno, 0);
  if (!page) return SQLITE_NOMEM;
  page->next = *list;
  *list = page;
  int code = ql_page_version_prepare(store, &store->committed, page);
  if (code != SQLITE_OK) return code;
  if (record->kind == QL_RECORD_RAW) memcpy(page->data, record->payload, QL_PAGE_SIZE);
  else code = apply_delta(store, record, page);
  if (code == SQLITE_OK) page->hash = ql_hash_page(record->pgno, page->data);
  return code;
}

/* Builds a page version for each record, and adds it to *list. After an error, the caller frees the
** list. */
static int build_pages(ql_store *store, const uint8_t *at, uint32_t length, ql_page_version **list) {
  int code = SQLITE_OK;
  for (const uint8_t *end = at + length; at < end && code == SQLITE_OK;) {
    ql_record record;
    at = ql_record_read(at, &record);
    code = build_page(store, &record, list);
  }
  return code;
}

/* Adds a deletion to *list for each page above the entry's page count. The entry has no records for
** these pages. */
static int build_rest(ql_store *store, const ql_entry *entry, ql_page_version **list) {
  return ql_gone_list_new(store, &store->committed, entry->page_count + 1, store->committed.page_count, list);
}

/* Checks that the pages lead to the entry's checksum and page count. The checksum does not cover
** the page count directly. But it covers page 1, which contains the count at offset 28. */
static int verify_pages(ql_store *store, const ql_page_version *list, const ql_entry *entry, uint32_t flags) {
  uint64_t checksum = store->committed.checksum;
  const ql_page_version *first = 0;
  for (; list; list = list->next) {
    checksum ^= list->hash ^ list->base_hash;
    if (list->pgno == 1) first = list;
  }
  if (checksum != entry->checksum_after && !(flags & QL_APPLY_UNCHECKED)) return QL_CHECKSUM_AFTER;
  const uint8_t *page1 = first ? first->data : 0;
  if (!first && ql_page_read(store, 1, store->committed.version, 1, &page1) == QL_UNREADABLE) return QL_UNREADABLE;
  return page1 && ql_get_be32(page1 + 28) == entry->page_count ? SQLITE_OK : QL_CHECKSUM_AFTER;
}

/* Makes a complete list of pages the next version, and publishes it unless QL_APPLY_SPECULATIVE is
** set. If the verification fails, frees the list and `version` instead. */
static int publish_pages(ql_store *store, ql_version *version, ql_page_version *pages, const ql_entry *entry, uint32_t flags) {
  int code = verify_pages(store, pages, entry, flags);
  if (code != SQLITE_OK) {
    ql_page_list_free(pages);
    ql_free(version);
    return code;
  }
  ql_version_begin(store, version);
  while (pages) {
    ql_page_version *page = pages;
    pages = page->next;
    ql_version_link(store, version, page);
  }
  ql_version_seal(store, version, entry->page_count);
  if (!(flags & QL_APPLY_SPECULATIVE)) ql_publish(store, 1);
  return SQLITE_OK;
}

/* Returns SQLITE_OK if an entry from another store can be applied now, and otherwise the code that
** says why not. */
static int may_apply(const ql_store *store, const ql_entry *entry) {
  if (store->version_count > 0) return QL_SPECULATIVE;
  if (store->transaction.owner) return SQLITE_BUSY;
  if (store->restoring) return QL_NOT_EMPTY;
  return entry->checksum_before != store->committed.checksum ? QL_CHECKSUM_BEFORE : SQLITE_OK;
}

int ql_apply(ql_store *store, const uint8_t *bytes, uint32_t length, uint32_t flags) {
  if (ql_entry_check(bytes, length) != SQLITE_OK) return QL_MALFORMED;
  ql_entry entry;
  ql_entry_read(bytes, &entry);
  if (flags & QL_APPLY_UNCHECKED) entry.checksum_before = store->committed.checksum;
  int code = may_apply(store, &entry);
  if (code != SQLITE_OK) return code;
  ql_page_version *pages = 0;
  ql_version *version = ql_version_new();
  code = version ? build_pages(store, bytes + QL_ENTRY_HEADER, length - QL_ENTRY_HEADER, &pages) : SQLITE_NOMEM;
  if (code == SQLITE_OK) code = build_rest(store, &entry, &pages);
  if (code == SQLITE_OK) return publish_pages(store, version, pages, &entry, flags);
  ql_page_list_free(pages);
  ql_free(version);
  return code;
}

/* ---- Commits in fragments */

int ql_stage_part(ql_store *store, const uint8_t *bytes, uint32_t length) {
  if (store->restoring) return QL_NOT_EMPTY;
  ql_stage *stage = store->stage;
  uint32_t previous = stage ? stage->last_pgno : 0, count = stage ? stage->record_count : 0;
  if (length == 0 || length > INT32_MAX - (stage ? stage->bytes : 0)) return QL_MALFORMED;
  if (ql_records_check(bytes, length, &previous, QL_MAX_PAGES, &count) != SQLITE_OK) return QL_MALFORMED;
  ql_page_version *pages = 0;
  int code = build_pages(store, bytes, length, &pages);
  if (code == SQLITE_OK && !stage) {
    stage = store->stage = ql_alloc_zeroed(sizeof *stage);
    if (!stage) code = SQLITE_NOMEM;
  }
  if (code != SQLITE_OK) {
    ql_page_list_free(pages);
    return code;
  }
  /* The list is in descending order of page numbers, so the pages of this fragment go before those
  ** of earlier fragments. */
  ql_page_version **end = &pages;
  while (*end) end = &(*end)->next;
  *end = stage->pages;
  stage->pages = pages;
  stage->last_pgno = previous;
  stage->record_count = count;
  stage->bytes += length;
  return SQLITE_OK;
}

int ql_stage_apply(ql_store *store, const uint8_t *header, uint32_t length, uint32_t flags) {
  ql_stage *stage = store->stage;
  if (!stage || length != QL_ENTRY_HEADER || ql_header_check(header, length, QL_ENTRY_PARTED) != SQLITE_OK) return QL_MALFORMED;
  ql_entry entry;
  ql_entry_read(header, &entry);
  if (entry.record_count != stage->record_count || entry.length != QL_ENTRY_HEADER + stage->bytes ||
      stage->last_pgno > entry.page_count) {
    return QL_MALFORMED;
  }
  int code = may_apply(store, &entry);
  if (code != SQLITE_OK) return code;
  ql_page_version *rest = 0;
  ql_version *version = ql_version_new();
  code = version ? build_rest(store, &entry, &rest) : SQLITE_NOMEM;
  if (code != SQLITE_OK) {
    ql_page_list_free(rest);
    ql_free(version);
    return code;
  }
  ql_page_version **end = &rest;
  while (*end) end = &(*end)->next;
  *end = stage->pages;
  stage->pages = 0;
  ql_stage_drop(store);
  return publish_pages(store, version, rest, &entry, flags);
}

void ql_stage_drop(ql_store *store) {
  if (!store->stage) return;
  ql_page_list_free(store->stage->pages);
  ql_free(store->stage);
  store->stage = 0;
}
