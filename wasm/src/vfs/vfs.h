/* The files of a store that SQLite has opened. */
#ifndef QL_VFS_H
#define QL_VFS_H

#include "store/store.h"
#include "sql/watchdog.h"

#define QL_SHM_REGION_BYTES 32768
/* A statement checks its deadline after this many page reads. For pages in memory, they take a
** tenth of a millisecond or more. */
#define QL_READS_PER_POLL 256u

/* A connection's database file. */
struct ql_file {
  sqlite3_file base;
  ql_store *store;
  ql_file *prev; /* neighbours among the store's files */
  ql_file *next;
  ql_file *sibling; /* the next in the ring of the connection's database files */
  int is_frozen;    /* keeps its pin between transactions */
  /* Whether the file reads the newest speculative version instead of the committed one. */
  int speculative;
  int writable;
  int doomed;      /* has read a version that was aborted: it can only be closed */
  uint64_t seen;   /* the highest version that the file has read */
  ql_pin *pin;     /* set while the file holds a read lock or the WRITE lock */
  uint64_t change_id; /* identifies the content that the wal-index header describes */
  uint16_t shared_locks;
  uint32_t reads;
  uint8_t **regions; /* the regions of the file's private wal-index */
  uint32_t region_count;
};

/* A connection's -wal file. */
typedef struct {
  sqlite3_file base;
  ql_file *main;
} ql_wal_file;

/* A journal or temporary file, which the host keeps. */
typedef struct {
  sqlite3_file base;
  int handle;
  sqlite3_int64 size;
} ql_scratch_file;

/* Whether this file holds its store's WRITE lock. */
static inline int ql_file_writes(const ql_file *file) { return file->store->transaction.owner == file; }

/* Number of open database files of all stores, and the function that is called when one is
** closed. */
uint32_t ql_file_count(void);
void ql_file_closed(void);

/* Makes the database files that are opened next belong to the connection of `main`, for ATTACH.
** With 0, each belongs to a new connection. */
void ql_files_attach_to(ql_file *main);

/* Closes all database files of a connection that the watchdog has stopped, without calling
** SQLite. */
void ql_files_abandon(ql_file *main);

/* The file of a connection's main database; 0 if another VFS opened it. */
ql_file *ql_file_of(sqlite3 *conn);

/* Sets *data to a page of the version that the file reads, from a store in this instance. It is
** valid until the next read. A hole reads as zeros. May fail with SQLITE_INTERRUPT or
** QL_UNREADABLE. */
int ql_file_read_page(const ql_file *file, uint32_t pgno, const uint8_t **data);

/* Converts the code of a read for SQLite, and notes a failure that has to end the statement. An
** interrupt becomes an I/O error too: SQLite's pager discards its cache only after an I/O error,
** and it must do so if the read was part of a rollback. */
static inline int ql_read_result(int code) {
  if (code != SQLITE_INTERRUPT && code != QL_UNREADABLE) return code;
  ql_current_run.read_failure = code;
  return QL_UNREADABLE;
}

extern const sqlite3_io_methods ql_main_methods; /* main-file.c */
extern const sqlite3_io_methods ql_wal_methods;  /* wal-file.c */
extern const sqlite3_io_methods ql_scratch_methods; /* scratch-file.c */
/* overlay-file.c: in a write thread, these methods replace those of the database file. */
extern sqlite3_io_methods ql_overlay_methods;
uint32_t ql_overlay_pages_max(void);       /* the size limit of the overlay, in pages */

/* Opens a new scratch file. Fails with SQLITE_CANTOPEN outside a write thread. */
int ql_scratch_open(ql_scratch_file *file);

/* ---- wal-index.c */

int ql_shm_map(sqlite3_file *file, int region, int bytes, int extend, void volatile **out);
int ql_shm_lock(sqlite3_file *file, int offset, int n, int flags);
void ql_shm_barrier(sqlite3_file *file);
int ql_shm_unmap(sqlite3_file *file, int delete_flag);
/* Pins the committed version until the file is closed, or this is called again. Sets *has_moved
** unless the file had already pinned that version. */
int ql_shm_freeze(ql_file *file, int *has_moved);
/* Makes the file read the version of `pin`, whose reference it then owns. Without a pin, each
** transaction reads the newest version again. */
void ql_shm_freeze_at(ql_file *file, ql_pin *pin);
/* Releases the file's pin and rolls back its write transaction, when the file is closed. */
void ql_shm_release(ql_file *file);
/* Returns the page number of a WAL frame (counted from 1) according to the wal-index, or 0 if it is
** unknown. */
uint32_t ql_frame_page(const ql_file *file, uint32_t frame);

/* The result of all operations after the store was dropped or a version that the file has read was
** aborted. */
#define QL_FILE_DOOMED SQLITE_ABORT_ROLLBACK

#endif
