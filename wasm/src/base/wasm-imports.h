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

/* Milliseconds since 1970. */
QL_IMPORT("now") double ql_import_now(void);
/* Seconds by which local time is ahead of UTC, at a time in milliseconds since 1970. */
QL_IMPORT("utc_offset") int ql_import_utc_offset(double at_ms);
/* Returns nonzero to interrupt the running statement. */
QL_IMPORT("poll") int ql_import_poll(void);
/* Throws to end the run: see watchdog.h. Not used by native builds. */
QL_IMPORT("watchdog") void ql_import_watchdog(void);
/* Returns 0 to refuse that the memory grows by so many pages of 64 KiB. Not used by native builds. */
QL_IMPORT("may_grow") int ql_import_may_grow(uint32_t pages);
/* Fills a buffer with cryptographically secure random bytes. */
QL_IMPORT("random") void ql_import_random(void *out, int bytes);
/* Calls a function that ql_create_function registered. */
QL_IMPORT("call_function") void ql_import_call_function(uint32_t id, sqlite3_context *context, int argc, sqlite3_value **argv);
/* Writes the hash of a page of a root (8 bytes), and its content unless `page` is 0. Returns 0, 1 for a hole, or -1. */
QL_IMPORT("read_page") int ql_import_read_page(const uint8_t *root, uint32_t pgno, uint8_t *hash, uint8_t *page);
/* For stores of a reader: functions of page-reader.c on the store at `address` in the writer's memory, and a
** copy from there. `pin` writes a ql_mark. */
QL_IMPORT("remote_pin") int ql_import_remote_pin(uintptr_t address, uint32_t id, void *mark);
QL_IMPORT("remote_unpin") void ql_import_remote_unpin(uintptr_t address, uint32_t pin);
QL_IMPORT("remote_read") int ql_import_remote_read(uintptr_t address, uint32_t id, uint32_t pin, uint32_t pgno,
                                                   uint32_t within, void *out, uint32_t bytes, uint8_t *root);
QL_IMPORT("remote_want") void ql_import_remote_want(uintptr_t address, uint32_t pgno);
/* Scratch files. The first returns a handle. Each returns 0 if it has failed. */
QL_IMPORT("scratch_open") int ql_import_scratch_open(void);
QL_IMPORT("scratch_read") int ql_import_scratch_read(int handle, void *out, int bytes, double offset);
QL_IMPORT("scratch_write") int ql_import_scratch_write(int handle, const void *in, int bytes, double offset);
QL_IMPORT("scratch_close") void ql_import_scratch_close(int handle);

#endif
