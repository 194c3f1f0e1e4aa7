/* A store: one database as a multi-version page table.
**
**   slot of page 7:  newest ----> [v12 spec] -> [v11 spec] -> [v9] -> [v4, kept for a pin]
**                    committed ------------------------------^
**
** A page version is visible at version v if it is the newest one with a version <= v. Page versions above C belong to the list of
** their ql_version until it is published or aborted. When a newer version of a page is published, the older one is visible only to
** pins in between. Without such a pin, it is freed immediately. Otherwise it is in the keep list of the newest pin that sees it, and
** moves to the next older one when that pin is released. So an old reader keeps only the pages that it can see. */
#ifndef QL_STORE_H
#define QL_STORE_H

#include <stdint.h>

#include "quorumlite.h"

/* A chunk of the page table has slots for 1024 pages. Chunks of the first 1024 pages have only 64, because there
** may be thousands of small databases. */
#define QL_CHUNK_PAGES 1024u
#define QL_SMALL_CHUNK_PAGES 64u
#define QL_SMALL_CHUNKS (QL_CHUNK_PAGES / QL_SMALL_CHUNK_PAGES)
#define QL_CHUNKS (QL_MAX_PAGES / QL_CHUNK_PAGES + QL_SMALL_CHUNKS)

typedef struct ql_page_version ql_page_version;
typedef struct ql_version ql_version;
typedef struct ql_file ql_file;

struct ql_page_version {
  uint64_t version;
  uint64_t hash;          /* 0 if the page is deleted */
  uint8_t *data;          /* 0: the page is deleted from this version on */
  ql_page_version *older; /* of the same page */
  ql_page_version *next;  /* in the list of its unpublished version, or in the keep list of a pin */
  uint32_t pgno;          /* 0: not reachable from its slot any more (aborted, kept for a doomed pin) */
};

typedef struct {
  ql_page_version *newest;
  ql_page_version *committed;
} ql_slot;

typedef struct ql_chunk ql_chunk;
struct ql_chunk {
  uint64_t changed_at; /* all pages of the chunk have lower or equal versions */
  uint32_t gone_count; /* number of page versions that mark deleted pages */
  uint32_t slot_count;
  uint32_t owners;     /* 0: one store uses it. Otherwise it is shared by forks and never changes: a store copies it before a change */
  ql_chunk *next_forgotten; /* in limbo */
  ql_slot slots[];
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
  int is_import;
};

/* A pinned version. Pins of the same version share one object. */
struct ql_pin {
  ql_store *store;
  ql_mark mark;
  uint32_t references;
  int doomed;
  int held;        /* one of the references is for readers in other threads: QL_HELD, or QL_HELD_PINNED */
  uint32_t remote; /* in a reader: number of the pin in the writer's store */
  ql_pin *older; /* neighbours in the store's list, ascending by version */
  ql_pin *newer;
  ql_page_version *kept; /* superseded page versions for which this is the newest pin that sees them */
};

#define QL_HELD 1
#define QL_HELD_PINNED 2 /* set while the pins of readers are examined: a reader still uses this version */

#define QL_SHOWN_PINS 128u

/* The state of a store that readers in other threads use, without its pages. See sharing.h. */
typedef struct {
  uint32_t id;       /* never reused for another store; 0: the store was dropped */
  uint32_t sequence; /* counts committed marks; the current one is marks[sequence & 1] */
  ql_mark marks[2];
  uint64_t evicted_through; /* snapshots up to this version were evicted */
  uint32_t pin_end;         /* all pins are below this index */
  uint32_t pins_taken;      /* by readers, modulo 2^32. It shows whether the store is being read */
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
  ql_pin *pin;                /* likewise: the owner's pin moves to the new version */
  ql_page_version *gone;      /* reserved with the commit frame, if the database shrinks */
} ql_transaction;

/* The staged fragments of a commit of another store. */
typedef struct {
  ql_page_version *pages; /* linked by `next`, and not in any slot */
  uint32_t last_pgno;
  uint32_t record_count;
  uint32_t bytes;
} ql_stage;

struct ql_store {
  char *name;
  ql_store *next;
  ql_mark committed;
  ql_mark speculative;
  uint64_t next_version; /* higher than all versions so far */
  ql_version *oldest;    /* speculative versions, ascending */
  ql_version *newest;
  uint32_t version_count;
  uint32_t chunk_end; /* all chunks are below this index */
  uint32_t max_pages;
  uint32_t max_transaction_pages;
  int limit_reached; /* a write exceeded max_pages or max_transaction_pages */
  uint32_t kept_count;
  uint32_t connection_count;
  uint32_t pin_count;
  uint64_t restoring; /* the version that is being restored, or 0 */
  ql_version *import; /* the version that is being imported, or 0 */
  ql_stage *stage;
  ql_pin *oldest_pin;
  ql_pin *newest_pin;
  ql_file *files;
  int dropped;
  uintptr_t remote; /* in a reader: address and id of the writer's store. Such a store has no pages here (remote.c) */
  uint32_t remote_id;
  ql_transaction transaction;
  ql_chunk *chunks[QL_CHUNKS];
  /* The fields below keep their meaning when the memory is reused for another store. */
  ql_shown shown;
  ql_store *next_shown;
  int is_dead;
};

/* ---- store.c */

/* Frees a dropped store when it has no connections and pins any more. */
void ql_store_release(ql_store *store);
uint32_t ql_store_count(void);

/* ---- page-table.c */

static inline uint32_t ql_chunk_index(uint32_t pgno) {
  return pgno < QL_CHUNK_PAGES ? pgno / QL_SMALL_CHUNK_PAGES : pgno / QL_CHUNK_PAGES + QL_SMALL_CHUNKS - 1;
}

static inline uint32_t ql_chunk_slot_count(uint32_t index) {
  return index < QL_SMALL_CHUNKS ? QL_SMALL_CHUNK_PAGES : QL_CHUNK_PAGES;
}

/* The page number of the chunk's first slot. */
static inline uint32_t ql_chunk_first_page(uint32_t index) {
  return index < QL_SMALL_CHUNKS ? index * QL_SMALL_CHUNK_PAGES : (index - QL_SMALL_CHUNKS + 1) * QL_CHUNK_PAGES;
}

static inline ql_slot *ql_slot_find(const ql_store *store, uint32_t pgno) {
  uint32_t index = ql_chunk_index(pgno);
  ql_chunk *chunk = index < QL_CHUNKS ? store->chunks[index] : 0;
  return chunk ? &chunk->slots[pgno % ql_chunk_slot_count(index)] : 0;
}

/* The page version that is visible at `version`, which may mark a deleted page. 0 if the page was never written. */
static inline ql_page_version *ql_page_at(const ql_store *store, uint32_t pgno, uint64_t version) {
  ql_slot *slot = ql_slot_find(store, pgno);
  if (!slot) return 0;
  ql_page_version *page = version <= store->committed.version ? slot->committed : slot->newest;
  while (page && page->version > version) page = page->older;
  return page;
}

/* Makes sure that a page version can be linked for this page, in a chunk that only this store uses.
** SQLITE_NOMEM. */
int ql_slot_reserve(ql_store *store, uint32_t pgno);
/* A chunk with the committed page versions of another one, which share the content. 0 if there is no memory. */
ql_chunk *ql_chunk_copy(const ql_chunk *source);
/* A page version of `pgno`, with memory for its content unless `gone` is set. 0 if there is no memory. */
ql_page_version *ql_page_version_new(uint32_t pgno, int gone);
/* A page version that shares the content of another store's. 0 if there is no memory. */
ql_page_version *ql_page_version_share(const ql_page_version *other);
void ql_page_version_free(ql_page_version *page);
/* Frees a list linked by `next`. */
void ql_page_list_free(ql_page_version *page);
/* Sorts a list linked by `next` by page number. The sort is stable. */
ql_page_version *ql_page_list_sort(ql_page_version *list);
/* Adds page versions to *list that mark all existing pages of S in from..to as deleted. SQLITE_NOMEM. */
int ql_gone_list_new(ql_store *store, uint32_t from, uint32_t to, ql_page_version **list);
/* Number of the first page >= pgno that has a chunk, or 0. */
uint32_t ql_next_chunked_page(const ql_store *store, uint32_t pgno);
void ql_page_table_free(ql_store *store);
uint32_t ql_page_version_count(void);

/* ---- version.c */

ql_version *ql_version_new(void);
/* Links a page version, whose hash is known, as part of `version`, which must be the next one after S. */
void ql_version_link(ql_store *store, ql_version *version, ql_page_version *page);
/* Assigns the next version number. Nothing can fail from here to ql_version_seal. */
void ql_version_begin(ql_store *store, ql_version *version);
/* Makes the version S. */
void ql_version_seal(ql_store *store, ql_version *version, uint32_t page_count);
/* Frees page versions that were superseded at `until`, or keeps them for the pins that see them. */
void ql_page_retire(ql_store *store, ql_page_version *page, uint64_t until);

/* ---- pins.c */

/* Pins a version. `reserved` is used if a new pin object is needed, and freed otherwise. 0 if there is no
** memory. */
ql_pin *ql_pin_acquire(ql_store *store, const ql_mark *mark, ql_pin *reserved);
ql_pin *ql_pin_new(void);

/* ---- remote.c: stores of a reader, whose pages another instance has */

/* Pins the writer's committed version, and makes it this store's. SQLITE_NOMEM, SQLITE_PROTOCOL (too many pins),
** SQLITE_ABORT_ROLLBACK (the writer's store was dropped). */
int ql_remote_pin(ql_store *store, ql_pin **out);
void ql_remote_unpin(const ql_store *store, uint32_t pin);
/* Copies bytes of a page as seen by the pin. SQLITE_ABORT_ROLLBACK, SQLITE_ERROR_SNAPSHOT (the snapshot was
** evicted). */
int ql_remote_read(const ql_pin *pin, uint32_t pgno, uint32_t within, void *out, uint32_t bytes);

/* ---- restore.c and import.c */

/* Whether SQLite would open a database with this page 1 and 4096-byte pages. */
int ql_is_page1(const uint8_t *page);
void ql_import_discard(ql_store *store);

/* ---- transaction.c: the write transaction of a store */

/* Reserves the memory that the commit needs. SQLITE_NOMEM. `base`: number of frames in the owner's WAL. */
int ql_transaction_begin(ql_store *store, ql_file *owner, uint32_t base);
/* Discards the frames, and releases the WRITE lock. */
void ql_transaction_rollback(ql_store *store);
/* Frames up to `frame_count` (the transaction's own) become version S. Cannot fail. */
void ql_transaction_commit(ql_store *store, uint32_t frame_count, uint32_t page_count);

/* ---- vfs.c: open files of connections */

/* Dooms all files that have read a version above `version`. */
void ql_files_doom(ql_store *store, uint64_t version);

#endif
