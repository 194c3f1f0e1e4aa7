/* Functions that the module imports from its host. The native tests define them, too. */
#ifndef QL_WASM_IMPORTS_H
#define QL_WASM_IMPORTS_H

#include <stdint.h>

#include "sqlite3.h"

#ifdef __wasm__
#define QL_IMPORT(name) __attribute__((import_module("env"), import_name(name)))
#else
#define QL_IMPORT(name)
#endif

/* Returns the time in milliseconds since 1970. */
QL_IMPORT("now") double ql_import_now(void);
/* Returns the time in 4096ths of a millisecond since 1970, raised above all earlier results. */
QL_IMPORT("next_tick") int64_t ql_import_next_tick(void);
/* Returns the key for a new row of `table`, for which SQLite has generated `key`. See
** generated-keys.h. */
QL_IMPORT("new_key") int64_t ql_import_new_key(sqlite3 *db, const char *table, int flags, int64_t key);
/* Reports a changed row or index entry of the b-tree at page `root`. Returns 0 to refuse the commit.
** See row-journal.h. */
QL_IMPORT("row_changed") int ql_import_row_changed(sqlite3 *db, uint32_t root, int64_t rowid, const void *record, int bytes);
/* Returns the seconds by which local time is ahead of UTC, at a time in milliseconds since 1970. */
QL_IMPORT("utc_offset") int ql_import_utc_offset(double at_ms);
/* Returns nonzero to interrupt the running statement. */
QL_IMPORT("poll") int ql_import_poll(void);
/* Returns nonzero if the statement that is starting may read deleted values: see deleted-values.h. */
QL_IMPORT("may_read_deleted") int ql_import_may_read_deleted(void);
/* The host may throw here to stop the running statement: see watchdog.h. Not used by native
** builds. */
QL_IMPORT("watchdog") void ql_import_watchdog(void);
/* Asks whether the memory may grow by this many pages of 64 KiB. Returns 0 to refuse. Not used by
** native builds. */
QL_IMPORT("may_grow") int ql_import_may_grow(uint32_t pages);
/* Fills a buffer with cryptographically secure random bytes. */
QL_IMPORT("random") void ql_import_random(void *out, int bytes);
/* Calls a function that ql_create_function registered. */
QL_IMPORT("call_function") void ql_import_call_function(uint32_t id, sqlite3_context *context, int argc, sqlite3_value **argv);
/* Reads page `pgno` from the version on disk that `root` names. Writes the page's hash (8 bytes),
** and its content unless `page` is 0. Returns 0 on success, 1 for a hole, or -1 on failure. */
QL_IMPORT("read_page") int ql_import_read_page(const uint8_t *root, uint32_t pgno, uint8_t *hash, uint8_t *page);
/* A reader thread reaches the writer's store through these. The host calls the functions of
** page-reader.c on the store at `address` in the writer's memory, and copies the result from there.
** `remote_pin` writes a ql_mark to `mark`. */
QL_IMPORT("remote_pin") int ql_import_remote_pin(uintptr_t address, uint32_t id, void *mark);
QL_IMPORT("remote_unpin") void ql_import_remote_unpin(uintptr_t address, uint32_t pin);
QL_IMPORT("remote_read") int ql_import_remote_read(uintptr_t address, uint32_t id, uint32_t pin, uint32_t pgno,
                                                   uint32_t within, void *out, uint32_t bytes, uint8_t *root);
QL_IMPORT("remote_want") void ql_import_remote_want(uintptr_t address, uint32_t pgno);
/* The scratch files of a write thread. `scratch_open` returns a handle. Open, read and write return
** 0 if they fail. */
QL_IMPORT("scratch_open") int ql_import_scratch_open(void);
QL_IMPORT("scratch_read") int ql_import_scratch_read(int handle, void *out, int bytes, double offset);
QL_IMPORT("scratch_write") int ql_import_scratch_write(int handle, const void *in, int bytes, double offset);
QL_IMPORT("scratch_close") void ql_import_scratch_close(int handle);

#endif
