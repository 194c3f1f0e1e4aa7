/* Creates, publishes and aborts versions, and frees page versions that are not visible any more. */
#include "base/check.h"
#include "memory/heap.h"
#include "sharing/sharing.h"

ql_version *ql_version_new(void) { return ql_alloc_zeroed(sizeof(ql_version)); }

void ql_version_begin(ql_store *store, ql_version *version) {
  version->mark.version = store->next_version++;
  version->mark.change_id = version->mark.version;
  version->mark.checksum = store->speculative.checksum;
  version->checksum_before = store->speculative.checksum;
}

void ql_version_link(ql_store *store, ql_version *version, ql_page_version *page) {
  ql_slot *slot = ql_slot_find(store, page->pgno);
  QL_ASSERT(slot);
  ql_page_version *below = slot->newest;
  int is_repeated = below && below->version == version->mark.version;
  version->mark.checksum ^= page->hash ^ (is_repeated ? below->hash : page->base_hash);
  if (is_repeated) {
    /* The page was written twice in one transaction, for example after a cache spill. The later
    ** content counts. */
    uint8_t *stale = below->data;
    below->data = page->data;
    below->hash = page->hash;
    page->data = stale;
    ql_page_version_free(page);
    return;
  }
  page->version = version->mark.version;
  page->older = below;
  page->next = 0;
  slot->newest = page;
  if (version->last) version->last->next = page;
  else version->pages = page;
  version->last = page;
  ql_chunk *chunk = ql_chunk_find(store, page->pgno);
  chunk->changed_at = page->version;
  ql_chunk_reference(chunk, page->pgno);
}

void ql_version_seal(ql_store *store, ql_version *version, uint32_t page_count) {
  version->mark.page_count = page_count;
  version->pages = ql_page_list_sort(version->pages);
  version->last = 0;
  version->next = 0;
  if (store->newest) store->newest->next = version;
  else store->oldest = version;
  store->newest = version;
  store->version_count++;
  store->speculative = version->mark;
}

/* Returns the newest pin whose version is below `until`, or 0. */
static ql_pin *pin_below(const ql_store *store, uint64_t until) {
  ql_pin *pin = store->newest_pin;
  while (pin && pin->mark.version >= until) pin = pin->older;
  return pin;
}

static void page_drop(ql_store *store, ql_page_version *page) {
  if (page->pgno) {
    ql_slot *slot = ql_slot_find(store, page->pgno);
    /* Retired page versions are below the committed one, so the search starts there. */
    ql_page_version *newer = slot->committed;
    while (newer->older != page) newer = newer->older;
    QL_STORE(newer->older, page->older);
  }
  ql_page_version_forget(page);
}

void ql_page_retire(ql_store *store, ql_page_version *page, uint64_t until) {
  ql_pin *pin = pin_below(store, until);
  int is_seen = pin && pin->mark.version >= page->version;
  /* A page version that pins still see may be dropped if they can read it from their roots. But it
  ** has to be the oldest in its slot, or a reader would find an older version there before it asks
  ** its root. */
  if (!is_seen || (page->pgno && !page->older && ql_roots_of_pins_have(store, page->version, until))) {
    page_drop(store, page);
    return;
  }
  page->next = pin->kept;
  pin->kept = page;
  store->kept_count++;
}

static void publish_oldest(ql_store *store) {
  ql_version *version = store->oldest;
  store->oldest = version->next;
  if (!store->oldest) store->newest = 0;
  store->version_count--;
  ql_mark superseded = store->committed;
  store->committed = version->mark;
  /* The pages are linked before the mark is published, because a reader that uses the new mark must
  ** find them. Only then are readers with the old mark outdated. */
  uint32_t dirty_count = store->dirty_count;
  for (ql_page_version *page = version->pages; page; page = page->next) {
    if (store->root && (!page->older || page->older->version <= store->root->version)) dirty_count++;
    QL_STORE(ql_slot_find(store, page->pgno)->committed, page);
  }
  ql_dirty_count_set(store, dirty_count);
  ql_store_show(store);
  ql_store_hold(store, &superseded);
  for (ql_page_version *page = version->pages, *next; page; page = next) {
    next = page->next;
    page->next = 0;
    if (page->older) ql_page_retire(store, page->older, page->version);
  }
  ql_free(version);
}

uint32_t ql_publish(ql_store *store, uint32_t n) {
  uint32_t published = 0;
  while (published < n && store->oldest) {
    publish_oldest(store);
    published++;
  }
  ql_limbo_collect();
  return published;
}

uint32_t ql_abort(ql_store *store) {
  uint32_t lost = store->version_count;
  uint64_t end = store->speculative.version + 1;
  ql_files_doom(store, store->committed.version);
  for (ql_pin *pin = store->newest_pin; pin && pin->mark.version > store->committed.version; pin = pin->older) {
    pin->doomed = 1;
  }
  while (store->oldest) {
    ql_version *version = store->oldest;
    store->oldest = version->next;
    for (ql_page_version *page = version->pages, *next; page; page = next) {
      next = page->next;
      ql_slot *slot = ql_slot_find(store, page->pgno);
      slot->newest = slot->committed;
      /* The page version is not reachable any more, but the holder of a doomed pin may still have
      ** its address. */
      page->pgno = 0;
      page->older = 0;
      ql_page_retire(store, page, end);
    }
    ql_free(version);
  }
  store->newest = 0;
  store->version_count = 0;
  /* The committed content gets a new change id: the next commit must differ from all aborted
  ** ones. */
  store->committed.change_id = store->next_version - 1;
  store->speculative = store->committed;
  ql_store_show(store);
  return lost;
}
