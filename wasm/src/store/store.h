/* A store: one database as a multi-version page table. C is its committed version, and S >= C its
** newest speculative version.
**
**   slot of page 7:  newest ----> [v12 spec] -> [v11 spec] -> [v9] -> [v4, kept for a pin]
**                    committed ------------------------------^
**
** A page version is visible at version v if it is the newest one with a version <= v. Page versions
** above C belong to the list of their ql_version until it is published or aborted. When a newer
** version of a page is published, the older one is visible only to pins in between. Without such a
** pin, it is freed immediately. Otherwise it is in the keep list of the newest pin that sees it,
** and moves to the next older one when that pin is released. So an old reader keeps only the pages
** that it can see.
**
** The table is a cache of a database on disk. A *root* is one version of it there, and root(v) is
** the newest root that is not newer than v. A page that has no version <= v in the table is read
** from root(v). So a page version may leave the table if it is the oldest of its slot, and root(v)
** contains it for every v that sees it. */
#ifndef QL_STORE_H
#define QL_STORE_H

#include <stdint.h>

#include "quorumlite.h"

/* The number of slots in a chunk of the page table. It is small, because there may be thousands of
** small databases, or cached pages that are scattered over a large one. */
#define QL_CHUNK_PAGES 64u

typedef struct ql_page_version ql_page_version;
typedef struct ql_version ql_version;
typedef struct ql_file ql_file;

struct ql_page_version {
  uint64_t version;
  uint64_t hash;          /* 0 if the page is deleted */
  /* The hash of the content that this version replaces, which need not be in memory; 0 if there is
  ** none. */
  uint64_t base_hash;
  uint8_t *data;          /* 0: the page is deleted from this version on */
  ql_page_version *older; /* the previous version of the same page */
  /* The next in the list of an unpublished ql_version, or in the keep list of a pin. */
  ql_page_version *next;
  /* 0 if the page version was aborted, and is only kept for a doomed pin. It is then not reachable
  ** from its slot. */
  uint32_t pgno;
  int has_base;
};

typedef struct {
  ql_page_version *newest;
  ql_page_version *committed;
} ql_slot;

/* The link by which unlinked memory waits until no reader thread can use it (the limbo list of
** sharing.h). It is the first member of chunks, directories and roots. Page versions use `next`
** instead. */
typedef struct ql_limbo_link {
  struct ql_limbo_link *next;
} ql_limbo_link;

typedef struct {
  ql_limbo_link link;
  uint64_t changed_at; /* no commit after this version has changed a page of the chunk */
  ql_slot slots[QL_CHUNK_PAGES];
  uint8_t referenced[QL_CHUNK_PAGES]; /* set by each use of a page, cleared by the eviction */
} ql_chunk;

/* The array of a store's chunks. To grow, it is replaced by a larger copy. */
typedef struct {
  ql_limbo_link link;
  uint32_t count;
  ql_chunk *chunks[];
} ql_directory;

typedef struct ql_root ql_root;
struct ql_root {
  ql_limbo_link link;
  ql_root *older;
  uint64_t version; /* the version of the store that this root contains */
  /* Page versions below this belong to content that ql_store_adopt has replaced. */
  uint64_t floor;
  uint8_t bytes[QL_ROOT_BYTES];
  int is_empty;     /* all pages are holes */
};

/* The description of a version, without its pages. */
typedef struct {
  uint64_t version;
  uint64_t change_id; /* identifies the content for SQLite: see wal-index.c */
  uint64_t checksum;
  uint32_t page_count;
} ql_mark;

/* A speculative version. */
struct ql_version {
  ql_mark mark;
  uint64_t checksum_before;
  ql_page_version *pages; /* in ascending order after ql_version_seal */
  ql_page_version *last;
  ql_version *next;
  int encoded;
};

/* A pinned version. Pins of the same version share one object. */
struct ql_pin {
  ql_store *store;
  ql_mark mark;
  uint32_t references;
  int doomed;
  /* Nonzero (QL_HELD or QL_HELD_PINNED) if one of the references is held for reader threads. */
  int held;
  uint32_t remote; /* in a reader thread: the number of the pin in the writer's store */
  ql_pin *older; /* neighbours in the store's list, ascending by version */
  ql_pin *newer;
  /* The superseded page versions for which this is the newest pin that sees them. */
  ql_page_version *kept;
};

#define QL_HELD 1
/* Set while the pins of readers are examined: a reader still uses this version. */
#define QL_HELD_PINNED 2

#define QL_SHOWN_PINS 128u

/* The state of a store that readers in other threads use, without its pages. See sharing.h. */
typedef struct {
  uint32_t id;       /* never reused for another store; 0: the store was dropped */
  uint32_t sequence; /* counts committed marks; the current one is marks[sequence & 1] */
  ql_mark marks[2];
  uint64_t evicted_through; /* snapshots up to this version were evicted */
  uint32_t pin_end;         /* all pins are below this index */
  uint64_t pins[QL_SHOWN_PINS];
} ql_shown;

/* One frame of the running transaction's WAL. */
typedef struct {
  uint8_t header[24];
  ql_page_version *page;
} ql_frame;

/* The running write transaction, with all memory that its commit needs. */
typedef struct {
  ql_file *owner; /* holds the WRITE lock; 0: no connection does */
  uint32_t base;  /* number of frames before this transaction, as counted by the owner */
  uint32_t frame_count;
  uint32_t frame_capacity;
  ql_frame *frames;
  uint8_t wal_header[32];
  ql_version *version;        /* reserved when the WRITE lock is taken */
  /* Also reserved with the WRITE lock: at the commit, the owner's pin moves to the new version. */
  ql_pin *pin;
  /* The deletions of pages if the database shrinks, reserved with the commit frame. */
  ql_page_version *gone;
} ql_transaction;

/* The fragments of another store's commit that ql_stage_part has received so far. */
typedef struct {
  ql_page_version *pages; /* linked by `next`, and not in any slot */
  uint32_t last_pgno;
  uint32_t record_count;
  uint32_t bytes;
} ql_stage;

struct ql_store {
  char *name;
  ql_store *prev, *next; /* all stores; `next` also links the unused memory of sharing.c */
  ql_store *in_bucket;   /* the next store whose name has the same hash */
  ql_mark committed;
  ql_mark speculative;
  uint64_t next_version; /* higher than all versions so far */
  ql_version *oldest;    /* speculative versions, ascending */
  ql_version *newest;
  uint32_t version_count;
  /* The number of committed page versions that the newest root lacks; 0 without a root. */
  uint32_t dirty_count;
  uint32_t max_pages;
  uint32_t max_transaction_pages;
  int limit_reached; /* see ql_conn_take_limit_reached */
  uint32_t kept_count;
  uint32_t connection_count;
  uint32_t pin_count;
  uint64_t restoring; /* the version that is being restored, or 0 */
  ql_stage *stage;
  ql_pin *oldest_pin;
  ql_pin *newest_pin;
  ql_file *files;
  int dropped;
  /* In a reader thread, `remote` and `remote_id` are the address and id of the writer's store. Such
  ** a store has no pages here (remote.c). */
  uintptr_t remote;
  uint32_t remote_id;
  ql_transaction transaction;
  /* The fields below keep their meaning when the memory is reused for another store. */
  ql_directory *directory;
  ql_root *root; /* the newest root; 0 if all pages are in the table */
  ql_shown shown;
  ql_store *next_shown;
};

/* ---- store.c */

/* Frees a dropped store when it has no connections and pins any more. */
void ql_store_release(ql_store *store);
uint32_t ql_store_count(void);
/* Returns the first store in the list of all stores, which is linked by `next`. */
ql_store *ql_store_first(void);

/* ---- page-table.c */

static inline ql_chunk *ql_chunk_find(const ql_store *store, uint32_t pgno) {
  const ql_directory *directory = store->directory;
  return directory && pgno / QL_CHUNK_PAGES < directory->count ? directory->chunks[pgno / QL_CHUNK_PAGES] : 0;
}

static inline ql_slot *ql_slot_find(const ql_store *store, uint32_t pgno) {
  ql_chunk *chunk = ql_chunk_find(store, pgno);
  return chunk ? &chunk->slots[pgno % QL_CHUNK_PAGES] : 0;
}

/* Marks a page as recently used, which delays its eviction. Reader threads call this too. It writes
** only if the mark is missing, so that the threads can share the cache line. */
static inline void ql_chunk_reference(ql_chunk *chunk, uint32_t pgno) {
  uint8_t *referenced = &chunk->referenced[pgno % QL_CHUNK_PAGES];
  if (!__atomic_load_n(referenced, __ATOMIC_RELAXED)) __atomic_store_n(referenced, 1, __ATOMIC_RELAXED);
}

/* Returns the newest root that is not newer than `version`, or 0. */
static inline ql_root *ql_root_at(const ql_store *store, uint64_t version) {
  ql_root *root = store->root;
  while (root && root->version > version) root = root->older;
  return root;
}

/* Returns the page version that is visible at `version`, which may mark a deleted page. Returns 0
** if it is not in memory. */
static inline ql_page_version *ql_page_at(const ql_store *store, uint32_t pgno, uint64_t version) {
  ql_slot *slot = ql_slot_find(store, pgno);
  if (!slot) return 0;
  ql_page_version *page = version <= store->committed.version ? slot->committed : slot->newest;
  while (page && page->version > version) page = page->older;
  const ql_root *root = ql_root_at(store, version);
  return page && root && page->version < root->floor ? 0 : page;
}

/* Creates the slot of a page, so that linking a page version cannot fail later. The slot stays
** reserved while a write of the store is open. May fail with SQLITE_NOMEM. */
int ql_slot_reserve(ql_store *store, uint32_t pgno);
/* Frees the chunk of this page if it is empty, and no write may have reserved a slot in it. */
void ql_chunk_trim(ql_store *store, uint32_t pgno);
/* Allocates a page version of `pgno`, with memory for its content unless `gone` (a deletion) is
** set. Returns 0 if there is no memory. */
ql_page_version *ql_page_version_new(uint32_t pgno, int gone);
/* Allocates a page version that shares the content of `other`, from another store. Returns 0 if
** there is no memory. */
ql_page_version *ql_page_version_share(const ql_page_version *other);
void ql_page_version_free(ql_page_version *page);
/* Frees a list linked by `next`. */
void ql_page_list_free(ql_page_version *page);
/* Sorts a list linked by `next` by page number. The sort is stable. */
ql_page_version *ql_page_list_sort(ql_page_version *list);
/* Reserves the slot of a page version that follows version `base`, and notes the hash of the
** content that it replaces. May fail with SQLITE_NOMEM or QL_UNREADABLE. */
int ql_page_version_prepare(ql_store *store, const ql_mark *base, ql_page_version *page);
/* Adds page versions to *list that mark all existing pages of `base` in from..to as deleted. After
** SQLITE_NOMEM or QL_UNREADABLE the caller frees the list. */
int ql_gone_list_new(ql_store *store, const ql_mark *base, uint32_t from, uint32_t to, ql_page_version **list);
/* Returns the first page number >= pgno whose chunk exists, or 0 if there is none. */
uint32_t ql_next_chunked_page(const ql_store *store, uint32_t pgno);
void ql_page_table_free(ql_store *store);
uint32_t ql_page_version_count(void);
/* Returns the bytes of memory that `count` pages take, with their page versions. */
uint64_t ql_pages_cost(uint32_t count);
/* Returns the bytes of memory that the pages, page versions and chunks of all stores take. */
uint64_t ql_page_table_bytes(void);

/* ---- roots.c */

/* Allocates a root, without linking it to a store. `bytes` may be 0, for an empty root. Returns 0
** if there is no memory. */
ql_root *ql_root_new(const uint8_t *bytes);
/* Makes `root` the newest root of the store. */
void ql_root_link(ql_store *store, ql_root *root);
/* Frees the older roots that no pin uses. Must not be called within ql_publish, where readers may
** use a version that has no pin yet. */
void ql_roots_collect(ql_store *store);
void ql_roots_free(ql_store *store);
/* Whether every pin of a version in [`version`, `until`) has a root that includes `version`, so
** that it can read a page of that version from disk. */
int ql_roots_of_pins_have(const ql_store *store, uint64_t version, uint64_t until);
/* Reads a page from disk, and verifies it. *data is valid until the next call. If `data` is 0, only
** the hash is looked up. May return QL_HOLE or QL_UNREADABLE. */
int ql_root_read(const uint8_t *root, uint32_t pgno, const uint8_t **data, uint64_t *hash);
void ql_dirty_count_set(ql_store *store, uint32_t count);
uint32_t ql_dirty_pages(void);

/* ---- page-cache.c */

/* Reads a page that is not in memory from the root of `version`, as ql_root_read does. With `load`,
** it also adds the page to the table if there is room. */
int ql_page_miss(ql_store *store, uint32_t pgno, uint64_t version, int load, const uint8_t **data, uint64_t *hash);

/* Sets *data to the content of a page at a version, which is valid until the next read. May return
** QL_HOLE or QL_UNREADABLE. */
static inline int ql_page_read(ql_store *store, uint32_t pgno, uint64_t version, int load, const uint8_t **data) {
  const ql_page_version *page = ql_page_at(store, pgno, version);
  uint64_t hash;
  if (!page) return ql_page_miss(store, pgno, version, load, data, &hash);
  ql_chunk_reference(ql_chunk_find(store, pgno), pgno);
  *data = page->data;
  return page->data ? SQLITE_OK : QL_HOLE;
}

/* Tells the cache that pages may have become evictable, so that it searches for them again. */
void ql_cache_wake(void);
/* Removes the cache's references to a store, before the store is dropped. */
void ql_cache_forget(ql_store *store);
/* The number of pages that were read from disk, and of pages that were evicted, since the start. */
double ql_cache_misses(void);
double ql_cache_evictions(void);

/* ---- version.c */

ql_version *ql_version_new(void);
/* Links a page version, whose hash is known, as part of `version`, which must be the next one after
** the newest speculative version. */
void ql_version_link(ql_store *store, ql_version *version, ql_page_version *page);
/* Assigns the next version number. Nothing can fail from here to ql_version_seal. */
void ql_version_begin(ql_store *store, ql_version *version);
/* Completes `version`, and makes it the store's newest speculative version. */
void ql_version_seal(ql_store *store, ql_version *version, uint32_t page_count);
/* Frees a page version that was superseded at version `until`, or keeps it for the pins that still
** see it. */
void ql_page_retire(ql_store *store, ql_page_version *page, uint64_t until);

/* ---- pins.c */

/* Pins a version. `reserved` is used if a new pin object is needed, and freed otherwise. Returns 0
** if there is no memory. */
ql_pin *ql_pin_acquire(ql_store *store, const ql_mark *mark, ql_pin *reserved);
ql_pin *ql_pin_new(void);

/* ---- remote.c: the stores of a reader thread, whose pages are in the writer's memory */

/* Pins the writer's committed version, and makes it the committed version of this store too. May
** fail with SQLITE_NOMEM, SQLITE_PROTOCOL (too many pins) or SQLITE_ABORT_ROLLBACK (the writer's
** store was dropped). */
int ql_remote_pin(ql_store *store, ql_pin **out);
void ql_remote_unpin(const ql_store *store, uint32_t pin);
/* Copies bytes of a page as seen by the pin. May return QL_HOLE (the bytes are zeros),
** QL_UNREADABLE, SQLITE_INTERRUPT, SQLITE_ABORT_ROLLBACK (the store was dropped) or
** SQLITE_ERROR_SNAPSHOT (the snapshot was evicted). */
int ql_remote_read(const ql_pin *pin, uint32_t pgno, uint32_t within, void *out, uint32_t bytes);

/* ---- restore.c */

/* Whether SQLite would open a database with this page 1 and 4096-byte pages. */
int ql_is_page1(const uint8_t *page);

/* ---- transaction.c: the write transaction of a store */

/* Begins a write transaction, and reserves the memory that its commit needs. `base` is the number
** of frames in the owner's WAL. May fail with SQLITE_NOMEM. */
int ql_transaction_begin(ql_store *store, ql_file *owner, uint32_t base);
/* Discards the frames, and releases the WRITE lock. */
void ql_transaction_rollback(ql_store *store);
/* Makes the first `frame_count` frames of the transaction the newest speculative version. Cannot
** fail. */
void ql_transaction_commit(ql_store *store, uint32_t frame_count, uint32_t page_count);

/* ---- vfs.c: open files of connections */

/* Dooms all files that have read a version above `version`, or that hold the WRITE lock: they can
** then only be closed. An open write transaction is rolled back. */
void ql_files_doom(ql_store *store, uint64_t version);

#endif
