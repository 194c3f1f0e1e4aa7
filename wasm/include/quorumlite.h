/* quorumlite.h: the functions of quorumlite.wasm.
**
** A *store* is one database: a multi-version page table. C is its committed version, S >= C its
** speculative one. SQLite connections reach a store through the VFS under the store's name.
**
** Conventions, for every function below
** - Pointers are addresses in the module's memory: unsigned 32-bit (JavaScript: `>>> 0`).
** - Numbers in buffers are little-endian. Pages are 4096 bytes. Page numbers start at 1.
** - A version is a store-local integer that is never reused. It is passed as a double (a safe integer), so that JavaScript
**   needs no BigInt.
** - Unless its comment says otherwise, a function returns a code: 0 (SQLITE_OK), one of SQLite's result
**   codes, or one of the QL_ codes below. If it is not 0, the call had no effect.
** - Every call may grow the memory, which detaches typed-array views.
** - Returned buffers (entry, rows) are valid until the next call of a function of the same section.
**
** Imports (module "env"): memory; now() -> f64, milliseconds since 1970; poll() -> i32, not 0 to interrupt
** the running statement; watchdog(), which may throw to end it (ql_unwound);
** random(address, bytes), fills with good randomness; call_function(id, context, argc, argv), for
** ql_create_function; read_page ("Pages on disk"); remote_ functions for readers in other threads, and scratch_ functions for write
** threads (below). Nothing else is imported.
** Call sqlite3_initialize() once after instantiation.
*/
#ifndef QUORUMLITE_H
#define QUORUMLITE_H

#include <stdint.h>
#include "sqlite3.h"

#ifdef __wasm__
#define QL_EXPORT(name) __attribute__((export_name(#name))) name
#else
#define QL_EXPORT(name) name
#endif

#define QL_ABI 18                   /* changes when a signature or a layout below does */
#define QL_PAGE_SIZE 4096
#define QL_MAX_PAGES ((1u << 28) - 1) /* 1 TiB */
#define QL_ROOT_BYTES 32

/* Additional result codes, above SQLite's extended codes. */
#define QL_MALFORMED 100001         /* the bytes are not a valid entry */
#define QL_CHECKSUM_BEFORE 100002   /* the entry is based on other content than this store's */
#define QL_CHECKSUM_AFTER 100003    /* checksum or page count differ from the entry's */
#define QL_PAGE_DAMAGED 100004      /* a page does not match its stored hash */
#define QL_SPECULATIVE 100005       /* speculative versions exist: publish or abort them first */
#define QL_EXISTS 100006            /* a store of that name exists */
#define QL_NOT_EMPTY 100007         /* the store to restore has pages */
#define QL_DOOMED 100008            /* ql_abort discarded the pin's version, or its store was dropped */
#define QL_HOLE 100009              /* inside the database's size, but never written: reads as zeros */
#define QL_OUT_OF_RANGE 100010      /* page number 0, above the page count, or above QL_MAX_PAGES */
#define QL_NO_VERSION 100011        /* no such speculative version, or none left to encode */
#define QL_PARAM_COUNT 100012       /* wrong number of parameters */
#define QL_PARAM_MALFORMED 100013   /* invalid parameter cells */
#define QL_ROW_TOO_BIG 100014       /* a row exceeds the limit of ql_set_row_limit */
#define QL_NOT_A_DATABASE 100015    /* page 1 does not belong to a database with 4096-byte pages */
#define QL_UNREADABLE SQLITE_IOERR_DATA /* a page is not in memory, and could not be read from disk */

typedef struct ql_store ql_store;
typedef struct ql_pin ql_pin;

/* QL_ABI of the module. */
uint32_t QL_EXPORT(ql_abi)(void);

/* ---- Stores ------------------------------------------------------------------------------------ */

/* Creates an empty store (no page) under `name` (NUL-terminated UTF-8, 1..255 bytes) and writes its
** address to *out. QL_EXISTS, SQLITE_NOMEM, SQLITE_MISUSE (bad name). Opening a connection needs page 1. */
int QL_EXPORT(ql_store_create)(const char *name, ql_store **out);

/* The store of that name, or 0. */
ql_store *QL_EXPORT(ql_store_find)(const char *name);

/* Drops a store: its name is free and its pages are freed at once. Connections and pins that are still
** open are doomed; the last of them to close frees the rest. The address must not be used any more. */
void QL_EXPORT(ql_store_drop)(ql_store *store);

/* Publishes the committed content of `source` as the next version of `target`; open read transactions keep theirs. It takes the
** root of `source`, and shares the pages that this lacks until one of the stores changes them. Either store can be dropped first.
** QL_NOT_A_DATABASE (`source` is empty), QL_SPECULATIVE, SQLITE_BUSY (a write is open), SQLITE_NOMEM. */
int QL_EXPORT(ql_store_adopt)(ql_store *target, ql_store *source);

/* ql_store_create and ql_store_adopt. The new store has the limits of `source`. */
int QL_EXPORT(ql_store_fork)(ql_store *source, const char *name, ql_store **out);

/* Limits, 0 = leave as it is. A commit that would make the database larger than `max_pages`, or a
** transaction that writes more than `max_transaction_pages` frames to the WAL, fails with SQLITE_FULL and
** is rolled back. ql_apply and restore do not ask for them. Defaults: QL_MAX_PAGES, 65536. */
void QL_EXPORT(ql_store_set_limits)(ql_store *store, uint32_t max_pages, uint32_t max_transaction_pages);

/* Writes 96 bytes to `out`:
**    0 f64 committed version C        40 u32 speculative versions (S's distance from C)
**    8 f64 speculative version S      44 u32 of them not yet encoded
**   16 u64 checksum at C              48 u32 open connections
**   24 u64 checksum at S              52 u32 distinct pinned versions
**   32 u32 page count at C            56 f64 oldest pinned version, -1 if none
**   36 u32 page count at S            64 u32 pages kept for pins alone
**   68 u32 1 while a write transaction is open
**   72 u32 max_pages                  76 u32 max_transaction_pages
**   80 f64 oldest version held for readers in other threads, -1 if none
**   88 u32 pins that such readers have now
**   92 u32 dirty pages: committed, and not in its newest root; 0 without a root */
void QL_EXPORT(ql_store_info)(ql_store *store, uint8_t *out);

/* Writes the page 1 that a new database starts from: empty schema, WAL mode, 4096-byte pages, UTF-8. */
void QL_EXPORT(ql_blank_page1)(uint8_t *out);

/* Restore: fills an empty store with pages, one by one, in any order; a later page of the same number
** replaces the earlier one. The pages are not visible before ql_restore_finish. `kept_hash`: 8 bytes, as ql_page_hash writes them, that the
** page must have (QL_PAGE_DAMAGED, and nothing has changed), or 0. QL_NOT_EMPTY, QL_OUT_OF_RANGE, SQLITE_NOMEM. */
int QL_EXPORT(ql_restore_put)(ql_store *store, uint32_t pgno, const uint8_t *page, const uint8_t *kept_hash);

/* Makes the restored pages the committed version. Pages above `page_count` that were put are dropped.
** QL_NOT_A_DATABASE unless page 1 is there and sound. The checksum is then in ql_store_info. */
int QL_EXPORT(ql_restore_finish)(ql_store *store, uint32_t page_count);

/* ---- Pages on disk -------------------------------------------------------------------------------
** A *root* is 32 bytes that name one version of a database on disk; all zeros name one without pages. A store with a root keeps
** only some pages in memory, and gets the others from env.read_page(root, pgno, hash, page): see wasm-imports.h. Whatever reads or
** replaces a page may then fail with QL_UNREADABLE. */

/* Makes the root the first version of an empty store. `checksum`: 8 bytes. Reads nothing. QL_NOT_EMPTY, QL_OUT_OF_RANGE,
** SQLITE_NOMEM. */
int QL_EXPORT(ql_root_open)(ql_store *store, const uint8_t *root, uint32_t page_count, const uint8_t *checksum);

/* The root contains this version, so that its pages may be evicted. No effect if the store has a newer root. QL_NO_VERSION,
** SQLITE_NOMEM. */
int QL_EXPORT(ql_root_add)(ql_store *store, double version, const uint8_t *root);

/* Lists the roots whose pages have to stay on disk, from position 0 on; returns 0 after the last one. */
const uint8_t *QL_EXPORT(ql_root_in_use)(ql_store *store, uint32_t position);

/* Loads at most `count` pages from page `from` on, while that evicts nothing. Returns the page to continue from; 0 at the end. */
uint32_t QL_EXPORT(ql_load_pages)(ql_store *store, uint32_t from, uint32_t count);

/* Memory for the pages and page tables of all stores; default: no limit. Pages that are not on disk may exceed it. */
void QL_EXPORT(ql_set_page_memory)(double bytes);

/* Call it often, outside of other calls: loads what readers have asked for, and evicts pages above the limit. Returns the dirty
** pages of all stores, or -1 until ql_damage_take is called. */
int32_t QL_EXPORT(ql_maintain_pages)(void);

/* The last store in which a page could not be read, or 0. Writes the u32 page number to `out`. */
ql_store *QL_EXPORT(ql_damage_take)(uint8_t *out);

/* Evicts so many bytes, whatever the limit is. Returns 0 if no page could be evicted. */
int QL_EXPORT(ql_evict_pages)(double bytes);

/* ---- Versions ---------------------------------------------------------------------------------- */

/* Moves C forward over (at most) the n lowest speculative versions. Returns how many were published. */
uint32_t QL_EXPORT(ql_publish)(ql_store *store, uint32_t n);

/* Discards all speculative versions. Returns the number of discarded versions. Every
** connection that has read one of them is doomed, as is an open write transaction, because its cached
** schema may carry the cookie of a different one: ql_run, ql_query, ql_step_rows, whatever SQLite has to fetch, and
** COMMIT fail with SQLITE_ABORT_ROLLBACK (a write may fail with SQLITE_IOERR_WRITE). Close it and open another. */
uint32_t QL_EXPORT(ql_abort)(ql_store *store);

/* Pins C (speculative = 0) or S (1) without a connection and returns the pin, or 0 if there is no memory. The
** pages of a pinned version stay. Several pins of one version may have one address; each needs its
** ql_unpin. */
ql_pin *QL_EXPORT(ql_pin_take)(ql_store *store, int speculative);
void QL_EXPORT(ql_pin_release)(ql_pin *pin);

/* Writes 64 bytes to `out`: 0 f64 version, 8 u64 checksum, 16 u32 page count, 20 u32 1 if doomed, 24 f64 version of its root (0
** without one), 32 that root. */
void QL_EXPORT(ql_pin_info)(ql_pin *pin, uint8_t *out);

/* Writes the address of the page's 4096 bytes as the pin sees them to *out. They must not be changed and
** stay valid until the next call. QL_HOLE, QL_OUT_OF_RANGE, QL_DOOMED, QL_UNREADABLE. */
int QL_EXPORT(ql_pin_page)(ql_pin *pin, uint32_t pgno, const uint8_t **out);

/* Pages of the pinned version that changed after version `since`, that of its root or a later one (-1: all in memory), from page
** number `from`. Looks at no more than `max_scan` page numbers that could have changed (ranges of 64
** pages without a change cost one) and writes at most `max_records` records. `out`:
**   0 u32 page number to continue from, 0 = done
**   4 u32 records n
**   8 n records of 16 bytes: 0 u32 page number
**                            4 u32 1 = page, 2 = gone (delete what you stored: the page is beyond the size now,
**                                  or a hole if its number is within the page count)
**                            8 u64 hash of the page, 0 if gone
** QL_DOOMED. */
int QL_EXPORT(ql_pin_changes)(ql_pin *pin, double since, uint32_t from, uint32_t max_scan,
                              uint32_t max_records, uint8_t *out);

/* Hashes those of `max_pages` pages of the pinned version from page `from` on that are in memory, and compares them with
** the hashes stored beside them. Writes 16 bytes to `out`: 0 u32 page number to continue from (0 = done),
** 4 u32 the damaged page (0 = none), 8 u64 XOR of the hashes computed. Without a root, the XOR over all calls must equal the
** pin's checksum. QL_PAGE_DAMAGED (stops there; continue behind it), QL_DOOMED. */
int QL_EXPORT(ql_pin_verify)(ql_pin *pin, uint32_t from, uint32_t max_pages, uint8_t *out);

/* Overwrites a damaged committed page in place with bytes from a peer, if they have the stored hash
** (QL_PAGE_DAMAGED if not). QL_OUT_OF_RANGE if the page has no committed content. */
int QL_EXPORT(ql_repair_page)(ql_store *store, uint32_t pgno, const uint8_t *page);

/* XXH3 (64 bits) of the page, seeded with its number; written as u64 to `out`. A store's checksum is the XOR of
** this over its pages. */
void QL_EXPORT(ql_page_hash)(uint32_t pgno, const uint8_t *page, uint8_t *out);

/* ---- Readers in other threads --------------------------------------------------------------------
** The instance whose memory is shared is the writer; it alone changes that memory, and shows its stores' committed versions.
** A reader is another instance of this module, with a memory of its own that is not shared. It opens stores of the writer by
** address and id, and reaches their pages through four imports, which the host answers with page-reader.wasm, instantiated
** over the writer's memory in the reader's thread:
**    remote_pin(store, id, mark) -> pin or code: ql_reader_pin, then copies the 32 bytes of the reader's mark to `mark`
**    remote_unpin(store, pin): ql_reader_unpin
**    remote_read(store, id, pin, pgno, within, out, bytes, root) -> 0, 1 for a hole, 2 if it has copied the root instead, or code:
**       ql_reader_find, copies, ql_reader_leave
**    remote_want(store, pgno): ql_reader_want
** Codes: -1 the store was dropped (SQL fails with SQLITE_ABORT_ROLLBACK for good), -2 the snapshot was evicted
** (SQLITE_ERROR_SNAPSHOT; the next transaction has a new one), -3 too many pins (SQLITE_PROTOCOL).
** A reader's record is 64 bytes, ql_share's address + 64 * (1 + reader); its mark begins 32 bytes in. */

/* Writer: enables readers. Must be called before the first store is created. Returns `sharing` of the ql_reader_ functions. */
struct ql_sharing *QL_EXPORT(ql_share)(void);

/* Writer: identifies a store for readers, together with its address. */
uint32_t QL_EXPORT(ql_store_id)(ql_store *store);

/* Writer: registers a reader, 0..31; releases everything that a reader has pinned, after its thread has ended. SQLITE_MISUSE. */
int QL_EXPORT(ql_reader_attach)(uint32_t reader);
void QL_EXPORT(ql_reader_detach)(uint32_t reader);

/* Writer: releases versions of all stores that readers no longer pin. ql_publish does the same. */
void QL_EXPORT(ql_readers_collect)(void);

/* Writer: evicts the snapshots of all readers up to this version, except the committed one. */
void QL_EXPORT(ql_evict_readers)(ql_store *store, double through_version);

/* Reader: a store of the writer under a name of its own. QL_EXISTS, QL_NOT_A_DATABASE, SQLITE_NOMEM, SQLITE_MISUSE,
** SQLITE_ABORT_ROLLBACK (it was dropped), SQLITE_PROTOCOL (too many pins). Connections to it read C and cannot write. */
int QL_EXPORT(ql_remote_open)(const char *name, uintptr_t address, uint32_t id, ql_store **out);

/* ---- Write threads -------------------------------------------------------------------------------
** A reader can run one transaction at a time on an *overlay* of a store: written pages go to a scratch file, the others come from
** a pin. The store does not change. Journals, sorts and temporary tables are scratch files, too. The host keeps them:
**    scratch_open() -> handle; scratch_read(handle, out, bytes, f64 offset); scratch_write(...); scratch_close(handle)
** The first three return 0 if they fail. After that, the overlay must be discarded. */

/* Makes a new connection to a reader's store write to an overlay. Growth beyond `pages_max` is SQLITE_FULL for good.
** Call ql_overlay_discard also if it fails. */
int QL_EXPORT(ql_overlay_attach)(sqlite3 *conn, uint32_t pages_max, int has_journal);

/* Right after ql_overlay_attach: the first scratch file is a whole database file, which replaces the content. It is only read.
** Without the pin, it cannot be encoded, and the store may change meanwhile. */
int QL_EXPORT(ql_overlay_use_file)(uint32_t page_count, int keeps_pin);

/* Releases the pin, after the connection was closed. The host closes the scratch files that are left. */
void QL_EXPORT(ql_overlay_discard)(void);

/* Writes 16 bytes to `out`, all u32: 0 pages written, 4 page count, 8 1 if all pages are written, 12 QL_LIMIT_* or 0. */
void QL_EXPORT(ql_overlay_info)(uint8_t *out);

/* After the commit: writes the next `pages_max` changed pages to `entry`, as an entry that follows the previous one, and has the
** final page count. The first is based on the pinned version or, if `on_blank`, on ql_blank_page1. SQLITE_DONE after the last. */
int QL_EXPORT(ql_overlay_encode)(int on_blank, uint32_t pages_max, uint8_t *entry);

/* ---- Entries ----------------------------------------------------------------------------------- */
/* An entry is what one commit changed. Header, 32 bytes:
**    0 u8  format, 1                   8 u32 number of page records
**    1 u8  flags, see below           12 u32 length of the entry in bytes, header included
**    2 u16 0                          16 u64 checksum before
**    4 u32 page count after           24 u64 checksum after
** then the records, by ascending page number, each within the page count after:
**    0 u32 page number    4 u16 kind: 1 raw, 2 delta, 3 gone    6 u16 length of what follows
**    raw: the 4096 bytes. gone: nothing; the page becomes a hole.
**    delta: ranges to overwrite in the page's previous version (zeros if it had none), ascending:
**       0 u16 offset    2 u16 length (not 0)    4 bytes
** Pages above the page count after are gone without a record. A page that was written but did not change has
** no record.
** Flags: bit 0 is reserved. Bit 1 = fragmented: the commit exceeds the maximum size of an entry. Its
** records precede the entry in fragments of whole records. The entry is only a header, which counts the records and the bytes of
** all fragments. */
#define QL_ENTRY_HEADER 32
#define QL_ENTRY_PARTED 2

/* Encodes speculative version `version`, or the oldest one not yet encoded (0). `flags`: bit 0 = no
** deltas. Each base page is verified before it is compared. Writes 32 bytes to `out`:
**    0 u32 address of the entry    4 u32 its length    8 f64 its version
**   16 u32 page records           20 u32 damaged page (0 = none)    24 u32 page to continue with (0 = none)
**   28 u32 pages that the version wrote (only ql_encode)
** If the entry would exceed `max_bytes` (0: 2 GiB), returns a header with the fragmented flag, followed by the first fragment.
** ql_encode_part returns the other fragments. If `max_bytes` is not 0, this also happens if there is not enough memory.
** QL_NO_VERSION, QL_PAGE_DAMAGED, SQLITE_NOMEM, SQLITE_TOOBIG, SQLITE_MISUSE (`max_bytes` is too small for one page). */
#define QL_ENCODE_RAW 1
int QL_EXPORT(ql_encode)(ql_store *store, double version, uint32_t flags, uint32_t max_bytes, uint8_t *out);

/* Encodes the next fragment of a version, from page `from` on: only records, at most `max_bytes`. `out` as above. QL_NO_VERSION if
** the version was published or aborted, QL_OUT_OF_RANGE if it has no such page. */
int QL_EXPORT(ql_encode_part)(ql_store *store, double version, uint32_t from, uint32_t flags, uint32_t max_bytes, uint8_t *out);

/* Applies an entry to the committed version and publishes the result. Open read transactions keep their versions.
** Both checksums are verified. QL_MALFORMED, QL_CHECKSUM_BEFORE,
** QL_CHECKSUM_AFTER, QL_SPECULATIVE, SQLITE_BUSY (a write transaction is open), SQLITE_NOMEM. */
#define QL_APPLY_SPECULATIVE 2 /* the result is not published */
int QL_EXPORT(ql_apply)(ql_store *store, const uint8_t *entry, uint32_t length, uint32_t flags);

/* Stages the next fragment of a commit of another store. Its pages are based on the committed version, which must not change until
** ql_stage_apply, and are not visible. If it fails, earlier fragments stay staged. QL_MALFORMED, SQLITE_NOMEM. */
int QL_EXPORT(ql_stage_part)(ql_store *store, const uint8_t *part, uint32_t length);
/* Publishes the staged fragments, as ql_apply does. `header`: a fragmented entry. Discards the fragments, unless it fails with
** SQLITE_NOMEM, QL_SPECULATIVE or SQLITE_BUSY. */
int QL_EXPORT(ql_stage_apply)(ql_store *store, const uint8_t *header, uint32_t length, uint32_t flags);
void QL_EXPORT(ql_stage_drop)(ql_store *store);

/* Checks the format of an entry. Returns 0 or QL_MALFORMED. */
int QL_EXPORT(ql_entry_check)(const uint8_t *entry, uint32_t length);

/* ---- Connections ------------------------------------------------------------------------------- */

#define QL_OPEN_WRITABLE 1          /* may take the WRITE lock (only together with QL_OPEN_SPECULATIVE) */
#define QL_OPEN_SPECULATIVE 2       /* reads S instead of C */

/* Opens a connection with extended result codes, foreign keys on, profile QL_PROFILE_INTERNAL. A connection
** opened with sqlite3_open_v2 and the store's name reads C and cannot write; ql_conn_setup applies the
** same settings to it. QL_NOT_A_DATABASE if the store has no page 1. */
int QL_EXPORT(ql_open)(ql_store *store, uint32_t flags, sqlite3 **out);
int QL_EXPORT(ql_conn_setup)(sqlite3 *conn, uint32_t flags);

/* Closes the connection. Finalise its statements first: otherwise the connection keeps its pin until the last one is finalised
** (sqlite3_close_v2). An open transaction is rolled back. */
int QL_EXPORT(ql_close)(sqlite3 *conn);

/* To be called after a trap or an exception of an import. Returns the connection that was running: the host restores
** __stack_pointer and abandons it. 0 if more than a connection is in an undefined state: the instance must not be used any more. */
sqlite3 *QL_EXPORT(ql_unwound)(void);

/* Frees a connection of ql_open and its statements, in whatever state they are. An open transaction is rolled back. */
void QL_EXPORT(ql_abandon)(sqlite3 *conn);

/* Makes the committed version of another store readable as `alias`, on a connection that is not writable. It cannot be undone. */
int QL_EXPORT(ql_conn_attach)(sqlite3 *conn, ql_store *store, const char *alias);

/* Pins the committed versions that the stores of the connection have at one moment. It reads these until it is closed, which it
** has to be after an error. No statement may be running. */
int QL_EXPORT(ql_conn_freeze)(sqlite3 *conn);

/* Restricts SQL. INTERNAL: no restrictions. READER, WRITER: the
** allow-list of authorizer.c; READER also refuses VACUUM. */
#define QL_PROFILE_INTERNAL 0
#define QL_PROFILE_READER 1
#define QL_PROFILE_WRITER 2
int QL_EXPORT(ql_conn_profile)(sqlite3 *conn, int profile);

/* Whether BEGIN, COMMIT, ROLLBACK, SAVEPOINT may be prepared (default: no). The host must also allow them while it runs its own BEGIN
** and COMMIT, because SQLite may recompile a statement when it runs. */
void QL_EXPORT(ql_conn_allow_transactions)(sqlite3 *conn, int allow);

/* Allows temporary objects of up to `pages_max` pages, until ql_conn_reset. That does not remove them: a connection that has
** compiled a statement which creates one must be closed (ql_conn_state). */
void QL_EXPORT(ql_conn_allow_temp)(sqlite3 *conn, uint32_t pages_max);

/* `pages_max` if the connection uses temporary objects, otherwise 0. Exceeding it is SQLITE_FULL. */
uint32_t QL_EXPORT(ql_conn_temp_limit)(sqlite3 *conn);

/* The reason why the authoriser refused the last ql_prepare, for example "PRAGMA locking_mode is not allowed"; 0 if it did
** not. Valid until the next ql_prepare. */
const char *QL_EXPORT(ql_denied_reason)(sqlite3 *conn);

/* Changes the view of a connection that is outside a transaction (SQLITE_BUSY otherwise). */
int QL_EXPORT(ql_conn_set_view)(sqlite3 *conn, int speculative);

/* Calls env.poll every `operations` VDBE operations (0: never). */
void QL_EXPORT(ql_conn_poll_every)(sqlite3 *conn, int operations);

/* Changes a setting until ql_conn_reset, also inside a transaction: 0 foreign_keys, 1 defer_foreign_keys, 2 recursive_triggers,
** 3 legacy_alter_table, 4 writable_schema. */
int QL_EXPORT(ql_conn_set)(sqlite3 *conn, uint32_t setting, int on);

/* Separates the statements of a request: outputs and ql_conn_state report rowid 0 until a row is inserted. The SQL function
** last_insert_rowid() keeps its value. */
void QL_EXPORT(ql_conn_next_statement)(sqlite3 *conn);

/* The tables whose rows the statements may write that were compiled since the last call, or since the last ql_prepare began.
** Sets `names` to their names, each followed by a 0, and returns their bytes; -1 if they may write anything. Leaves out temporary
** tables, and what is compiled with QL_PROFILE_INTERNAL. The names are valid until the next call for the connection. */
int32_t QL_EXPORT(ql_conn_take_written)(sqlite3 *conn, const char **names);

/* The size limit that a write has exceeded since the last call, or 0. SQLITE_FULL has other causes, too. */
#define QL_LIMIT_DATABASE 1
#define QL_LIMIT_TRANSACTION 2
int QL_EXPORT(ql_conn_take_limit_reached)(sqlite3 *conn);

/* Resets the state between requests: last_insert_rowid() and changes() are 0, the settings of ql_conn_set
** have their defaults, ql_denied_reason is 0. Does not finalise statements. SQLITE_BUSY inside a transaction. */
int QL_EXPORT(ql_conn_reset)(sqlite3 *conn);

/* Separates requests that share a transaction, each of which is a single INSERT, UPDATE or DELETE: sets last_insert_rowid() and
** changes() to 0. SQLITE_CONSTRAINT_FOREIGNKEY if a deferred constraint is violated, so that the request would have failed in its own
** transaction. SQLITE_MISUSE if the transaction has ended, or a setting was changed. */
int QL_EXPORT(ql_conn_next_request)(sqlite3 *conn);

/* Writes 48 bytes to `out`:
**    0 u32 1 in autocommit mode         16 i64 last_insert_rowid
**    4 u32 sqlite3_txn_state            24 i64 changes of the last statement (0 if none since ql_conn_reset)
**    8 u32 1 if doomed                  32 f64 pinned version, -1 if none
**   12 u32 extended error code          40 u32 frames in the open write transaction
**   44 u32 1 if there may be temporary objects or changed settings of an FTS5 table, which ql_conn_reset cannot undo */
void QL_EXPORT(ql_conn_state)(sqlite3 *conn, uint8_t *out);

enum { QL_FUNCTION_SCALAR, QL_FUNCTION_AGGREGATE, QL_FUNCTION_WINDOW };

/* Registers an SQL function that the host implements, as sqlite3_create_function_v2. SQLite calls
** env.call_function(id, context, argc, argv), which sets the result or an error on `context`, and must not throw.
** An aggregate or window function has four ids from `id` on: for xStep, xFinal, xInverse and xValue. */
int QL_EXPORT(ql_create_function)(sqlite3 *conn, const char *name, int argc, int flags, uint32_t id, int kind);

/* Within env.call_function: memory for a result, as from sqlite3_malloc, but ql_abandon frees it, too. Returns 0 and sets the
** error on `context` if there is none. */
void *QL_EXPORT(ql_function_allocate)(sqlite3_context *context, uint32_t bytes);

/* The stack was unwound from within env.call_function, which has used no connection. Call ql_unwound next. */
void QL_EXPORT(ql_function_stopped)(void);

/* ---- Statements -------------------------------------------------------------------------------- */

/* A flag of ql_prepare. On a restricted connection, transaction control and PRAGMAs that change a setting are not refused, but
** compile to empty programs. The host finds them by their kind, and decides what they do. */
#define QL_PREPARE_HOST_CONTROL 0x10000u

/* Kinds of statements. */
#define QL_STATEMENT_ORDINARY 0u
#define QL_STATEMENT_DESCRIBES_SCHEMA 1u /* EXPLAIN, PRAGMA index_list, ...: its rows are those of the schema at ql_prepare */
#define QL_STATEMENT_BEGIN 2u
#define QL_STATEMENT_COMMIT 3u
#define QL_STATEMENT_ROLLBACK 4u
#define QL_STATEMENT_SAVEPOINT 5u /* also RELEASE and ROLLBACK TO */
#define QL_STATEMENT_SETTING 6u   /* plus 2 * setting + on, as for ql_conn_set */

/* Compiles the first statement of sql[0..length); sql[length] must be 0. `flags` are SQLite's
** (SQLITE_PREPARE_PERSISTENT = 1). Writes 12 bytes to `out`: 0 u32 statement (0: only white space and comments),
** 4 u32 offset of the rest, 8 u32 kind. Names, types and so on come from the sqlite3_ functions listed in exports.txt. */
int QL_EXPORT(ql_prepare)(sqlite3 *conn, const char *sql, uint32_t length, uint32_t flags, uint8_t *out);

/* Parameters: u32 count, then as many cells. Rows: cells, column by column. A cell is
**    0 u32 tag = type + 8 * byte length of the payload of text and blob
**    4     payload, padded to a multiple of 4 (rows: with zeros)
** types: 0 null (no payload), 1 int32 (i32), 2 int64 (i64), 3 double (f64), 4 text (UTF-8), 5 blob.
** Rows use type 1 for every integer that fits. */

/* Binds every parameter, with copies of texts and blobs. The count must be the statement's. Resets the
** statement first. QL_PARAM_COUNT, QL_PARAM_MALFORMED, or SQLite's code; after those the bindings are cleared. */
int QL_EXPORT(ql_bind)(sqlite3_stmt *stmt, const uint8_t *params, uint32_t length);

/* The next three functions return the address of the *output*, never 0:
**    0 i32 code: SQLITE_DONE, SQLITE_ROW (more rows to come), or an error; the statement has been reset
**          unless it is SQLITE_ROW
**    4 u32 rows n                     16 i64 last_insert_rowid
**    8 u32 bytes used, header incl.   24 u32 changes (as in ql_conn_state), at most 2^32 - 1
**   12 u32 columns                    28 u32 bit 0: autocommit, bit 1: doomed, bit 2: ql_conn_take_written has something
**   32 cells of n rows
** `params` = 0: keep the bindings as they are. */
#define QL_OUTPUT_HEADER 32

/* sqlite3_step, under the watchdog. */
int QL_EXPORT(ql_step)(sqlite3_stmt *stmt);

/* Binds, runs to the end without keeping rows, resets, and (if it bound) clears the bindings. */
uint8_t *QL_EXPORT(ql_run)(sqlite3_stmt *stmt, const uint8_t *params, uint32_t length);

/* Binds and steps until the end, `max_rows`, or until the output has `max_bytes`. A row is always delivered
** whole: the output may be larger than max_bytes by one row. No row is held back between calls. */
uint8_t *QL_EXPORT(ql_query)(sqlite3_stmt *stmt, const uint8_t *params, uint32_t length, uint32_t max_rows,
                             uint32_t max_bytes);

/* Continues after ql_query or ql_bind. */
uint8_t *QL_EXPORT(ql_step_rows)(sqlite3_stmt *stmt, uint32_t max_rows, uint32_t max_bytes);

/* Limit on the encoded size of one row, default 64 MiB. */
void QL_EXPORT(ql_set_row_limit)(uint32_t bytes);

/* ---- Capture -------------------------------------------------------------------------------------
** Records the rows that a transaction changes in a buffer, which follows all rollbacks. At the start of each transaction, the host
** runs `INSERT INTO sqlite_quorumlite_capture SELECT 0 WHERE 0` with QL_TRUST_ROWS. Before COMMIT it stores and clears the buffer;
** otherwise the commit fails. Records are those of "Change feed" in docs/formats.md, except for two kinds without a payload: */
#define QL_CAPTURE_INSERT 1u
#define QL_CAPTURE_UPDATE 2u
#define QL_CAPTURE_DELETE 3u
#define QL_CAPTURE_LOST 4u   /* the buffer lacks rows of this table */
#define QL_CAPTURE_SCHEMA 5u /* the host knows what its number means */

/* Both forget all tables and records. The other functions need ql_capture_start. */
int QL_EXPORT(ql_capture_start)(sqlite3 *conn);
void QL_EXPORT(ql_capture_stop)(sqlite3 *conn);

/* Beyond this size of the buffer, or without memory, the tables with the most bytes are lost. */
void QL_EXPORT(ql_capture_limit)(sqlite3 *conn, uint32_t bytes);

/* Captures a table of the main schema under the next number, from 0. `description` is its name, a 0, and a byte for each column. */
#define QL_COLUMN_REAL 1u /* its affinity */
#define QL_COLUMN_VIRTUAL 2u
#define QL_COLUMN_DEFAULT 4u
int QL_EXPORT(ql_capture_add_table)(sqlite3 *conn, const uint8_t *description, uint32_t column_count, int stores_rowid);
void QL_EXPORT(ql_capture_retire_table)(sqlite3 *conn, uint32_t number);

/* Appends QL_CAPTURE_LOST or QL_CAPTURE_SCHEMA. */
void QL_EXPORT(ql_capture_mark)(sqlite3 *conn, uint32_t kind, uint32_t number);

/* Removes the last record if it is a deletion. */
void QL_EXPORT(ql_capture_retract)(sqlite3 *conn);
void QL_EXPORT(ql_capture_clear)(sqlite3 *conn);

/* Writes 28 bytes to `out`:
**    0 u32 address of the buffer             12 i32 table of the last record if that is a deletion, otherwise -1
**    4 u32 its bytes                         16 i64 the rowid of that row
**    8 u32 1 if there was no memory for a    24 u32 pages to which the database may grow
**          mark: the transaction is lost */
void QL_EXPORT(ql_capture_info)(sqlite3 *conn, uint8_t *out);

/* For the host's own statements on a restricted connection, while it prepares or runs them. */
#define QL_TRUST_NONE 0
#define QL_TRUST_ROWS 1   /* the authorizer allows everything */
#define QL_TRUST_SCHEMA 2 /* also, sqlite_schema is writable. All statements are compiled again */
void QL_EXPORT(ql_conn_trust)(sqlite3 *conn, int level);

/* ---- Memory ------------------------------------------------------------------------------------ */

/* Writes 96 bytes to `out`, all f64:
**    0 bytes of memory grown to       32 page versions (records)
**    8 bytes handed out by malloc     40 stores
**   16 pages in use                   48 connections
**   24 pages free in the slab         56 limit of ql_set_memory_limit
**   64 bytes that malloc has free in blocks of 1 MiB and more: the rest may be too small for pages
**   72 dirty pages                    80 pages read from disk        88 pages evicted */
void QL_EXPORT(ql_memory)(uint8_t *out);

/* No allocation may grow the memory beyond this many bytes; default 4 GiB less one 64 KiB page. */
void QL_EXPORT(ql_set_memory_limit)(double bytes);

/* The address of sqlite3_free, for wa-sqlite. */
void *QL_EXPORT(getSqliteFree)(void);

#endif
