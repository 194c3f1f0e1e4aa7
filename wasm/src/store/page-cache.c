/* Loads pages that are missing, and evicts others by the CLOCK algorithm (Corbato, "A paging
** experiment with the Multics system"). Pages are evicted only between calls of SQLite. Within one,
** loading stops a little above the limit, so a scan replaces few pages. */
#include <string.h>

#include "base/bytes.h"
#include "sharing/sharing.h"

/* Until the next eviction, loads may exceed the memory limit by 1 / SLACK_SHARE of it. */
#define SLACK_SHARE 16u

static uint64_t limit_bytes = UINT64_MAX / 2;
static double misses, evictions;
/* The hand of the CLOCK algorithm: the store and page at which the next eviction continues. */
static ql_store *hand_store;
static uint32_t hand_pgno = 1;
/* The memory that was in use when nothing more could be evicted, or 0 if there may be something to
** evict. It saves repeating a futile search at each call. */
static uint64_t exhausted_bytes;
/* The last page that could not be read, until the host fetches it with ql_damage_take. */
static ql_store *damaged_store;
static uint32_t damaged_pgno;

void ql_cache_wake(void) { exhausted_bytes = 0; }

void ql_set_page_memory(double bytes) {
  limit_bytes = (uint64_t)bytes;
  ql_cache_wake();
}

double ql_cache_misses(void) { return misses; }

double ql_cache_evictions(void) { return evictions; }

void ql_cache_forget(ql_store *store) {
  if (damaged_store == store) damaged_store = 0;
  if (hand_store != store) return;
  hand_store = store->next;
  hand_pgno = 1;
}

/* Evicts the page of a slot, and returns 1. Returns 0 if the slot has several versions, or if a pin
** that sees the page could not read it from its root on disk. */
static int evict(ql_store *store, ql_slot *slot) {
  ql_page_version *page = slot->committed;
  if (!page || page != slot->newest || page->older || page->version > store->root->version) return 0;
  if (!ql_roots_of_pins_have(store, page->version, UINT64_MAX)) return 0;
  QL_STORE(slot->committed, 0);
  slot->newest = 0;
  ql_page_version_forget(page);
  evictions++;
  return 1;
}

/* Adds a page that was read from the newest root to the table, if there is room. The page gets the
** version of that root: older pins do not see it, and for all others it has not changed since. */
static void add_page(ql_store *store, uint32_t pgno, const uint8_t *data, uint64_t hash) {
  if (ql_page_table_bytes() >= limit_bytes + limit_bytes / SLACK_SHARE || ql_slot_reserve(store, pgno) != SQLITE_OK) return;
  ql_slot *slot = ql_slot_find(store, pgno);
  if (slot->newest && !evict(store, slot)) return;
  ql_page_version *page = ql_page_version_new(pgno, 0);
  if (!page) return;
  memcpy(page->data, data, QL_PAGE_SIZE);
  page->hash = hash;
  page->version = store->root->version;
  slot->newest = page;
  QL_STORE(slot->committed, page);
  ql_chunk_reference(ql_chunk_find(store, pgno), pgno);
}

int ql_page_miss(ql_store *store, uint32_t pgno, uint64_t version, int load, const uint8_t **data, uint64_t *hash) {
  const ql_root *root = ql_root_at(store, version);
  if (!root || root->is_empty) return QL_HOLE;
  if (data) misses++;
  int code = ql_root_read(root->bytes, pgno, data, hash);
  if (code == SQLITE_OK && load && root == store->root) add_page(store, pgno, *data, *hash);
  if (code == QL_UNREADABLE) {
    damaged_store = store;
    damaged_pgno = pgno;
  }
  return code;
}

static int load(ql_store *store, uint32_t pgno) {
  const uint8_t *data;
  return ql_page_read(store, pgno, store->committed.version, 1, &data);
}

uint32_t ql_load_pages(ql_store *store, uint32_t from, uint32_t count) {
  for (uint32_t pgno = from; pgno <= store->committed.page_count; pgno++) {
    if (ql_page_at(store, pgno, store->committed.version)) continue;
    if (count-- == 0) return pgno;
    if (ql_page_table_bytes() + 2 * QL_PAGE_SIZE > limit_bytes || load(store, pgno) == QL_UNREADABLE) break;
  }
  return 0;
}

uint32_t ql_unload_pages(ql_store *store, uint32_t from, uint32_t count) {
  uint32_t pgno = store->root ? ql_next_chunked_page(store, from) : 0;
  for (; pgno != 0 && count > 0; count--) {
    evict(store, ql_slot_find(store, pgno));
    if ((pgno + 1) % QL_CHUNK_PAGES == 0) ql_chunk_trim(store, pgno);
    pgno = ql_next_chunked_page(store, pgno + 1);
  }
  ql_limbo_collect();
  return pgno;
}

/* Evicts pages while it moves the CLOCK hand to the end of its store, or until `*excess` bytes are
** freed. */
static void sweep(ql_store *store, int64_t *excess) {
  while (store->root && (hand_pgno = ql_next_chunked_page(store, hand_pgno)) != 0) {
    ql_chunk *chunk = ql_chunk_find(store, hand_pgno);
    do {
      if (*excess <= 0) return;
      uint32_t i = hand_pgno++ % QL_CHUNK_PAGES;
      const ql_page_version *page = chunk->slots[i].committed;
      if (!page || __atomic_exchange_n(&chunk->referenced[i], 0, __ATOMIC_RELAXED)) continue;
      int64_t bytes = (int64_t)sizeof *page + (page->data ? QL_PAGE_SIZE : 0);
      if (evict(store, &chunk->slots[i])) *excess -= bytes;
    } while (hand_pgno % QL_CHUNK_PAGES != 0);
    ql_chunk_trim(store, hand_pgno - 1);
  }
  hand_store = store->next;
  hand_pgno = 1;
}

int ql_evict_pages(double bytes) {
  double before = evictions;
  int64_t excess = (int64_t)bytes;
  /* The hand finishes its current round, makes one that clears the reference bytes, and then one
  ** more. */
  for (int rounds = 0; excess > 0 && ql_store_first();) {
    if (!hand_store && ++rounds > 2) break;
    if (!hand_store) hand_store = ql_store_first();
    sweep(hand_store, &excess);
  }
  ql_limbo_collect();
  exhausted_bytes = excess > 0 ? ql_page_table_bytes() : 0;
  return evictions > before;
}

static int may_evict(uint64_t used) {
  uint64_t distance = used > exhausted_bytes ? used - exhausted_bytes : exhausted_bytes - used;
  return !exhausted_bytes || distance > limit_bytes / SLACK_SHARE / 2;
}

int32_t ql_maintain_pages(void) {
  ql_store *store;
  for (uint32_t pgno, reader = 0; ql_wanted_page_take(&reader, &store, &pgno);) {
    if (pgno > 0 && pgno <= store->committed.page_count) load(store, pgno);
  }
  if (ql_page_table_bytes() > limit_bytes) ql_limbo_collect();
  /* A reader that is suspended in its epoch keeps evicted pages from being freed. They do not count
  ** here, or each call would evict as many again. */
  uint64_t used = ql_page_table_bytes(), allowed = limit_bytes + ql_pages_cost(ql_limbo_pages());
  if (used > allowed && may_evict(used)) ql_evict_pages((double)(used - allowed));
  return damaged_store ? -1 : (int32_t)ql_dirty_pages();
}

ql_store *ql_damage_take(uint8_t *out) {
  ql_store *store = damaged_store;
  ql_put_u32(out, damaged_pgno);
  damaged_store = 0;
  return store;
}
