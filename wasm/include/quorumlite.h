/* quorumlite.h declares the functions that quorumlite.wasm exports to JavaScript, which is called the host here.
**
** A *store* is one database, kept as a table of pages in several versions. C stands for its committed version, and
** S for its newest speculative version (S >= C). SQLite connections reach a store through the VFS, under the name of
** the store.
**
** These conventions hold for every function below:
** - A pointer is an address in the module's memory. It is an unsigned 32-bit integer, so JavaScript has to convert
**   it with `>>> 0`.
** - Numbers in buffers are little-endian. A page has 4096 bytes, and page numbers start at 1.
** - A version is an integer that belongs to one store and is never reused. It is passed as a double (a safe
**   integer), so that JavaScript needs no BigInt.
** - Unless its comment says otherwise, a function returns a code: 0 (SQLITE_OK), one of SQLite's result codes, or
**   one of the QL_ codes below. If the code is not 0, the call had no effect.
** - Every call may grow the memory, which detaches typed-array views.
** - A returned buffer (an entry, or rows) is valid until the next call of a function of the same section.
**
** The host calls sqlite3_initialize() once after it has instantiated the module. The module imports only the
** following, from "env":
** - `memory` is the module's memory.
** - now() returns the milliseconds since 1970, as f64.
** - poll() returns an i32. Any value but 0 interrupts the running statement.
** - watchdog() may throw to end the running statement. See ql_unwound.
** - random(address, bytes) fills the range with random bytes of good quality.
** - call_function(id, context, argc, argv) runs a function of ql_create_function.
** - read_page is described under "Pages on disk", the remote_ functions under "Readers in other threads", and the
**   scratch_ functions under "Write threads".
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

#define QL_ABI 26                   /* is raised whenever a signature or a layout below changes */
#define QL_PAGE_SIZE 4096
#define QL_MAX_PAGES ((1u << 28) - 1) /* a database can have about 1 TiB */
#define QL_ROOT_BYTES 32

/* These result codes are our own. Their values are above SQLite's extended codes. */
#define QL_MALFORMED 100001         /* the bytes are not a valid entry */
#define QL_CHECKSUM_BEFORE 100002   /* the entry is based on other content than this store's */
#define QL_CHECKSUM_AFTER 100003    /* checksum or page count differ from the entry's */
#define QL_PAGE_DAMAGED 100004      /* a page does not match its stored hash */
#define QL_SPECULATIVE 100005       /* speculative versions exist: publish or abort them first */
#define QL_EXISTS 100006            /* a store of that name exists */
#define QL_NOT_EMPTY 100007         /* the store to restore has pages */
#define QL_DOOMED 100008            /* ql_abort discarded the pin's version, or its store was dropped */
#define QL_HOLE 100009              /* the page is within the page count, but was never written; it reads as zeros */
#define QL_OUT_OF_RANGE 100010      /* the page number is 0, above the page count, or above QL_MAX_PAGES */
#define QL_NO_VERSION 100011        /* there is no such speculative version, or none is left to encode */
#define QL_PARAM_COUNT 100012       /* the number of parameters is wrong */
#define QL_PARAM_MALFORMED 100013   /* the parameter cells are invalid */
#define QL_ROW_TOO_BIG 100014       /* a row exceeds the limit of ql_set_row_limit */
#define QL_NOT_A_DATABASE 100015    /* page 1 does not belong to a database with 4096-byte pages */
#define QL_UNREADABLE SQLITE_IOERR_DATA /* a page is not in memory, and could not be read from disk */
#define QL_RESULT_TOO_BIG 100016    /* the rows exceed the limit of ql_step_result */

typedef struct ql_store ql_store;
typedef struct ql_pin ql_pin;

/* Returns the QL_ABI with which the module was built. */
uint32_t QL_EXPORT(ql_abi)(void);

/* ---- Stores ------------------------------------------------------------------------------------ */

/* Creates a store without pages, and writes its address to *out. `name` is NUL-terminated UTF-8 of 1 to 255 bytes. A
** connection can be opened only when the store has page 1. Fails with QL_EXISTS, SQLITE_NOMEM, or SQLITE_MISUSE if
** the name is invalid. */
int QL_EXPORT(ql_store_create)(const char *name, ql_store **out);

/* Returns the store with this name, or 0 if there is none. */
ql_store *QL_EXPORT(ql_store_find)(const char *name);

/* Drops a store, whose address must not be used afterwards. Its name and its pages are freed at once. Connections
** and pins that are still open are doomed, which means that they fail when they read. The rest of the store is freed
** when the last of them is closed. */
void QL_EXPORT(ql_store_drop)(ql_store *store);

/* Publishes the committed content of `source` as the next version of `target`. Open read transactions keep their
** versions. `target` takes the root of `source`. The pages that are not in that root are shared until one of the
** stores changes them, and either store can be dropped first. Fails with QL_NOT_A_DATABASE if `source` is empty,
** with SQLITE_BUSY if a write transaction is open, and with QL_SPECULATIVE or SQLITE_NOMEM. */
int QL_EXPORT(ql_store_adopt)(ql_store *target, ql_store *source);

/* Creates a store with the content and the limits of `source`, by calling ql_store_create and ql_store_adopt. */
int QL_EXPORT(ql_store_clone)(ql_store *source, const char *name, ql_store **out);

/* Sets the size limits of a store; 0 leaves a limit as it is. A commit that would make the database larger than
** `max_pages`, or a transaction that writes more than `max_transaction_pages` frames to the WAL, fails with
** SQLITE_FULL and is rolled back. ql_apply and the ql_restore_ functions ignore the limits. The defaults are
** QL_MAX_PAGES and 65536. */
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

/* Writes the page 1 of a new database to `out`. That database has an empty schema, WAL mode, pages of 4096 bytes,
** and UTF-8. */
void QL_EXPORT(ql_blank_page1)(uint8_t *out);

/* Adds one page to an empty store that is being restored. Pages may come in any order, and a later page replaces an
** earlier one with the same number. They are not visible before ql_restore_finish. `kept_hash` is 0, or points to
** the hash that the page must have, as the 8 bytes that ql_page_hash writes. Fails with QL_PAGE_DAMAGED if the page
** has another hash, and with QL_NOT_EMPTY, QL_OUT_OF_RANGE or SQLITE_NOMEM. */
int QL_EXPORT(ql_restore_put)(ql_store *store, uint32_t pgno, const uint8_t *page, const uint8_t *kept_hash);

/* Makes the restored pages the committed version, and drops those above `page_count`. Afterwards ql_store_info
** reports their checksum. Fails with QL_NOT_A_DATABASE if page 1 is missing or invalid. */
int QL_EXPORT(ql_restore_finish)(ql_store *store, uint32_t page_count);

/* ---- Pages on disk -------------------------------------------------------------------------------
** A *root* is 32 bytes that name one version of a database on disk. A root of zeros names a version without pages. A
** store with a root keeps only some of its pages in memory, and gets the others from env.read_page(root, pgno, hash,
** page), which wasm-imports.h describes. Any function that reads or replaces a page of such a store may fail with
** QL_UNREADABLE. */

/* Makes a root the first version of an empty store, without reading from disk. `checksum` points to the 8 bytes of
** that version's checksum. Fails with QL_NOT_EMPTY, QL_OUT_OF_RANGE or SQLITE_NOMEM. */
int QL_EXPORT(ql_root_open)(ql_store *store, const uint8_t *root, uint32_t page_count, const uint8_t *checksum);

/* Tells the store that `version` is on disk under this root, so that its pages may be evicted from memory. The call
** has no effect if the store has a newer root. Fails with QL_NO_VERSION or SQLITE_NOMEM. */
int QL_EXPORT(ql_root_add)(ql_store *store, double version, const uint8_t *root);

/* Returns one of the roots whose pages have to stay on disk. Positions start at 0, and the result is 0 after the
** last root. */
const uint8_t *QL_EXPORT(ql_root_in_use)(ql_store *store, uint32_t position);

/* Loads at most `count` pages from disk, from page `from` on, as long as no other page has to be evicted for them.
** Returns the page number to continue from, or 0 at the end. */
uint32_t QL_EXPORT(ql_load_pages)(ql_store *store, uint32_t from, uint32_t count);

/* Evicts those pages of one store that are on disk, from page `from` on, and examines at most `count` pages. Returns
** the page number to continue from, or 0 at the end. */
uint32_t QL_EXPORT(ql_unload_pages)(ql_store *store, uint32_t from, uint32_t count);

/* Limits the memory for the pages and page tables of all stores. By default there is no limit. Pages that are not on
** disk yet cannot be evicted, so they may exceed the limit. */
void QL_EXPORT(ql_set_page_memory)(double bytes);

/* Loads the pages that readers have asked for, and evicts pages while the memory limit is exceeded. The host has to
** call this function often, and never from within another call. Returns the number of dirty pages in all stores.
** After a page could not be read, it returns -1 until ql_damage_take is called. */
int32_t QL_EXPORT(ql_maintain_pages)(void);

/* Returns the last store in which a page could not be read, or 0, and forgets it. Writes the number of that page to
** `out`, as u32. */
ql_store *QL_EXPORT(ql_damage_take)(uint8_t *out);

/* Evicts pages of this total size, regardless of the memory limit. Returns 0 if no page could be evicted. */
int QL_EXPORT(ql_evict_pages)(double bytes);

/* ---- Versions ---------------------------------------------------------------------------------- */

/* Publishes the `n` oldest speculative versions, or all if there are fewer, which moves C forward. Returns how many
** were published. */
uint32_t QL_EXPORT(ql_publish)(ql_store *store, uint32_t n);

/* Discards all speculative versions, and returns their number. An open write transaction is doomed. So is every
** connection that has read a discarded version, because its cached schema may have the same schema cookie as a
** different, later one. On a doomed connection, ql_run, ql_query, ql_step_rows, COMMIT and every read of a page fail
** with SQLITE_ABORT_ROLLBACK, and a write may fail with SQLITE_IOERR_WRITE. The host has to close it and open
** another one. */
uint32_t QL_EXPORT(ql_abort)(ql_store *store);

/* Pins C (if `speculative` is 0) or S (if it is 1) without a connection, so that the pages of that version are kept.
** Returns the pin, or 0 if there is no memory. Several pins of one version may have the same address, but each needs
** its own call of ql_pin_release. */
ql_pin *QL_EXPORT(ql_pin_take)(ql_store *store, int speculative);
void QL_EXPORT(ql_pin_release)(ql_pin *pin);

/* Writes 64 bytes to `out`:
**    0 f64 version                    20 u32 1 if the pin is doomed
**    8 u64 checksum                   24 f64 version of its root, 0 without a root
**   16 u32 page count                 32 the 32 bytes of that root */
void QL_EXPORT(ql_pin_info)(ql_pin *pin, uint8_t *out);

/* Writes the address of a page of the pinned version to *out. Its 4096 bytes must not be changed, and are valid
** until the next call. Fails with QL_HOLE, QL_OUT_OF_RANGE, QL_DOOMED or QL_UNREADABLE. */
int QL_EXPORT(ql_pin_page)(ql_pin *pin, uint32_t pgno, const uint8_t **out);

/* Lists the pages of the pinned version that changed after version `since`, from page number `from` on. `since` is
** the version of the pin's root or a later one; -1 lists all pages in memory. One call writes at most `max_records`
** records, and examines at most `max_scan` page numbers, where a range of 64 unchanged pages counts as one. Fails
** with QL_DOOMED. Writes to `out`:
**   0 u32 page number to continue from, 0 = done
**   4 u32 number of records
**   8 the records, of 16 bytes each: 0 u32 page number
**                                    4 u32 1 = page, 2 = gone
**                                    8 u64 hash of the page, 0 if it is gone
** A page that is gone is now beyond the page count, or is a hole. The host has to delete its stored copy. */
int QL_EXPORT(ql_pin_changes)(ql_pin *pin, double since, uint32_t from, uint32_t max_scan,
                              uint32_t max_records, uint8_t *out);

/* Compares pages of the pinned version with the hashes that are stored beside them. It examines `max_pages` pages
** from page `from` on, and skips those that are not in memory. Writes 16 bytes to `out`:
**    0 u32 page number to continue from, 0 = done
**    4 u32 the damaged page, 0 = none
**    8 u64 XOR of the computed hashes
** If the store has no root, the XOR over all calls must equal the checksum of the pin. The function stops at a
** damaged page with QL_PAGE_DAMAGED, and the host can continue after that page. It also fails with QL_DOOMED. */
int QL_EXPORT(ql_pin_verify)(ql_pin *pin, uint32_t from, uint32_t max_pages, uint8_t *out);

/* Overwrites a damaged committed page in place with the bytes from a peer. Fails with QL_PAGE_DAMAGED if those bytes
** do not have the stored hash, and with QL_OUT_OF_RANGE if the page has no committed content. */
int QL_EXPORT(ql_repair_page)(ql_store *store, uint32_t pgno, const uint8_t *page);

/* Writes the hash of a page to `out`, as u64. The hash is XXH3 with 64 bits, seeded with the page number. The
** checksum of a store is the XOR of the hashes of its pages. */
void QL_EXPORT(ql_page_hash)(uint32_t pgno, const uint8_t *page, uint8_t *out);

/* ---- Readers in other threads --------------------------------------------------------------------
** The *writer* is the instance whose memory is shared. Only the writer changes that memory, and it shows the
** committed versions of its stores there. A *reader* is another instance of this module, whose own memory is not
** shared. It opens a store of the writer by its address and id, and reaches the pages through four imports. The host
** implements them with page-reader.wasm, which it instantiates over the writer's memory in the reader's thread:
** - remote_pin(store, id, mark) calls ql_reader_pin, and copies the 32 bytes of the reader's mark to `mark`. It
**   returns the pin or a code.
** - remote_unpin(store, pin) calls ql_reader_unpin.
** - remote_read(store, id, pin, pgno, within, out, bytes, root) calls ql_reader_find, copies the bytes, and calls
**   ql_reader_leave. It returns 0, 1 for a hole, 2 if it has copied the root instead of the page, or a code.
** - remote_want(store, pgno) calls ql_reader_want.
** The codes of these imports are negative:
** - -1 means that the store was dropped. From then on, SQL fails with SQLITE_ABORT_ROLLBACK.
** - -2 means that the snapshot was evicted. SQL fails with SQLITE_ERROR_SNAPSHOT, and the next transaction gets a
**   new snapshot.
** - -3 means that there are too many pins. SQL fails with SQLITE_PROTOCOL.
** Each reader has a record of 64 bytes, at the address that ql_share returns + 64 * (1 + reader). Its mark begins at
** byte 32 of that record. */

/* Enables readers. The writer must call this before it creates its first store. Returns the argument `sharing` of
** the ql_reader_ functions in page-reader.wasm. */
struct ql_sharing *QL_EXPORT(ql_share)(void);

/* Returns the id of a store of the writer. Readers identify the store by this id together with its address. */
uint32_t QL_EXPORT(ql_store_id)(ql_store *store);

/* The writer calls ql_reader_attach to register a reader under a number from 0 to 31. It fails with SQLITE_MISUSE if
** the number is invalid or in use, or if ql_share was not called. After the reader's thread has ended,
** ql_reader_detach releases all of its pins. */
int QL_EXPORT(ql_reader_attach)(uint32_t reader);
void QL_EXPORT(ql_reader_detach)(uint32_t reader);

/* Releases, in all stores of the writer, the versions that readers no longer pin. ql_publish does that too. */
void QL_EXPORT(ql_readers_collect)(void);

/* Evicts the snapshots that readers have of this store of the writer, up to and including `through_version`.
** Snapshots of the committed version are kept. */
void QL_EXPORT(ql_evict_readers)(ql_store *store, double through_version);

/* Lets another connection read a version that is the committed one, or that a reader has pinned. Writes 32 bytes that
** describe it to `out`, for ql_conn_use_version. Unless `reader` is negative, pins the version for that reader, and
** returns the number of the pin. Returns a negative number if the version is gone, or if no pin is free. */
int QL_EXPORT(ql_version_lend)(ql_store *store, double version, int reader, uint8_t *out);

/* Opens a store of the writer in a reader, under a name that the reader chooses. Connections to it read C and cannot
** write. Fails with SQLITE_ABORT_ROLLBACK if the store was dropped, with SQLITE_PROTOCOL if there are too many pins,
** and with QL_EXISTS, QL_NOT_A_DATABASE, SQLITE_NOMEM or SQLITE_MISUSE. */
int QL_EXPORT(ql_remote_open)(const char *name, uintptr_t address, uint32_t id, ql_store **out);

/* ---- Write threads -------------------------------------------------------------------------------
** A reader can run one transaction at a time on an *overlay* of a store. The pages that it writes go to a scratch
** file, and all others come from a pinned version, so the store does not change. Journals, sorts and temporary
** tables are scratch files too. The host keeps these files, and provides four imports for them:
**    scratch_open() -> handle; scratch_read(handle, out, bytes, f64 offset); scratch_write(...); scratch_close(handle)
** The first three return 0 if they fail. The overlay must then be discarded. */

/* Makes a new connection to a reader's store write to an overlay. If the database grows beyond `pages_max`, the
** write fails with SQLITE_FULL, and the overlay does not recover from that. The host has to call ql_overlay_discard
** also if this function fails. `cache_kib` is the size of the page cache and of each sort's memory, or 0 for the
** default. It must be 0 if ql_overlay_use_file follows. */
int QL_EXPORT(ql_overlay_attach)(sqlite3 *conn, uint32_t pages_max, int has_journal, int cache_kib);

/* Declares that the first scratch file is a whole database file, which replaces the content of the store. The file
** is only read. The host calls this right after ql_overlay_attach. If `keeps_pin` is 0, the pin is released: the
** store may then change meanwhile, but the overlay cannot be encoded. */
int QL_EXPORT(ql_overlay_use_file)(uint32_t page_count, int keeps_pin);

/* Ends the overlay and releases its pin. The host closes the connection before this call, and also closes the
** scratch files that are left. */
void QL_EXPORT(ql_overlay_discard)(void);

/* Writes 16 bytes to `out`:
**    0 u32 number of written pages     8 u32 1 if all pages are written
**    4 u32 page count                 12 u32 the QL_LIMIT_ that was exceeded, or 0 */
void QL_EXPORT(ql_overlay_info)(uint8_t *out);

/* How much of a table the statement on an overlay has scanned, from 0 to 100, as of a few polls ago. It is 0
** without a scan. The host may call this while it is being polled. */
int QL_EXPORT(ql_overlay_scan_percent)(void);

/* Encodes the next `pages_max` changed pages of a committed overlay as an entry, and writes it to `entry`. Each
** entry is based on the previous one, and has the final page count. The first entry is based on the pinned version,
** or on ql_blank_page1 if `on_blank` is set. Returns SQLITE_DONE after the last entry. */
int QL_EXPORT(ql_overlay_encode)(int on_blank, uint32_t pages_max, uint8_t *entry);

/* ---- Entries ----------------------------------------------------------------------------------- */
/* An entry describes what one commit has changed. It begins with a header of 32 bytes:
**    0 u8  format, 1                   8 u32 number of page records
**    1 u8  flags, see below           12 u32 length of the entry in bytes, header included
**    2 u16 0                          16 u64 checksum before
**    4 u32 page count after           24 u64 checksum after
** The records follow by ascending page number. No page number is above the page count after the commit. A record is:
**    0 u32 page number    4 u16 kind: 1 raw, 2 delta, 3 gone    6 u16 length of what follows
** A raw record continues with the 4096 bytes of the page. A gone record has no content, and the page becomes a hole.
** A delta continues with ascending ranges, which overwrite the previous version of the page, or zeros if it had
** none. A range is:
**    0 u16 offset    2 u16 length (not 0)    4 the bytes
** Pages above the new page count are gone without a record. A page that was written but did not change has no record
** either.
**
** Bit 0 of the flags is reserved. Bit 1 means that the commit is fragmented, because it exceeds the maximum size of
** an entry. Its records then precede the entry, in fragments of whole records. The entry is only a header, which
** counts the records and the bytes of all fragments. */
#define QL_ENTRY_HEADER 32
#define QL_ENTRY_PARTED 2

/* Encodes a speculative version as an entry. If `version` is 0, it takes the oldest one that is not encoded yet. The
** flag QL_ENCODE_RAW turns deltas off. Each base page is verified before it is compared. Writes 32 bytes to `out`:
**    0 u32 address of the entry    4 u32 its length    8 f64 its version
**   16 u32 page records           20 u32 damaged page (0 = none)    24 u32 page to continue with (0 = none)
**   28 u32 pages that the version wrote (only ql_encode)
** If the entry would exceed `max_bytes` (0 stands for 2 GiB), the result is a header with the fragmented flag,
** followed by the first fragment. ql_encode_part returns the other fragments. If `max_bytes` is not 0, the commit is
** also fragmented when there is not enough memory for one entry. Fails with SQLITE_MISUSE if `max_bytes` is too
** small for one page, and with QL_NO_VERSION, QL_PAGE_DAMAGED, SQLITE_NOMEM or SQLITE_TOOBIG. */
#define QL_ENCODE_RAW 1
int QL_EXPORT(ql_encode)(ql_store *store, double version, uint32_t flags, uint32_t max_bytes, uint8_t *out);

/* Encodes the next fragment of a version, from page `from` on. The fragment has only records, and at most
** `max_bytes`. `out` is filled as by ql_encode. Fails with QL_NO_VERSION if the version was published or aborted,
** and with QL_OUT_OF_RANGE if it has no such page. */
int QL_EXPORT(ql_encode_part)(ql_store *store, double version, uint32_t from, uint32_t flags, uint32_t max_bytes, uint8_t *out);

/* Applies an entry to the committed version, verifies both of its checksums, and publishes the result. Open read
** transactions keep their versions. Fails with SQLITE_BUSY if a write transaction is open, and with QL_MALFORMED,
** QL_CHECKSUM_BEFORE, QL_CHECKSUM_AFTER, QL_SPECULATIVE or SQLITE_NOMEM. */
#define QL_APPLY_SPECULATIVE 2 /* the result is not published */
#define QL_APPLY_UNCHECKED 4   /* the checksums of the entry are ignored */
int QL_EXPORT(ql_apply)(ql_store *store, const uint8_t *entry, uint32_t length, uint32_t flags);

/* Stages the next fragment of a commit of another store. Staged pages are not visible. They are based on the
** committed version, which must not change until ql_stage_apply. Fails with QL_MALFORMED or SQLITE_NOMEM, and
** earlier fragments then stay staged. */
int QL_EXPORT(ql_stage_part)(ql_store *store, const uint8_t *part, uint32_t length);
/* Publishes the staged fragments, as ql_apply publishes an entry. `header` is the entry with the fragmented flag.
** The fragments are discarded afterwards, unless the call fails with SQLITE_NOMEM, QL_SPECULATIVE or SQLITE_BUSY.
** ql_stage_drop discards them without publishing them. */
int QL_EXPORT(ql_stage_apply)(ql_store *store, const uint8_t *header, uint32_t length, uint32_t flags);
void QL_EXPORT(ql_stage_drop)(ql_store *store);

/* Checks the format of an entry. Returns 0 or QL_MALFORMED. */
int QL_EXPORT(ql_entry_check)(const uint8_t *entry, uint32_t length);

/* ---- Connections ------------------------------------------------------------------------------- */

/* The connection may write. Without QL_OPEN_SPECULATIVE, and so in every reader, the changes stay in the page
** cache of the connection: a COMMIT fails, and so does a transaction that outgrows the cache. */
#define QL_OPEN_WRITABLE 1
#define QL_OPEN_SPECULATIVE 2       /* the connection reads S instead of C */

/* Opens a connection with extended result codes, enforced foreign keys, and the profile QL_PROFILE_INTERNAL. Fails
** with QL_NOT_A_DATABASE if the store has no page 1. A connection can also be opened with sqlite3_open_v2 and the
** name of the store. It then reads C and cannot write, and ql_conn_setup gives it the same settings. */
int QL_EXPORT(ql_open)(ql_store *store, uint32_t flags, sqlite3 **out);
int QL_EXPORT(ql_conn_setup)(sqlite3 *conn, uint32_t flags);

/* Closes the connection, and rolls an open transaction back. The host should finalise its statements first.
** Otherwise the connection keeps its pin until the last one is finalised, as with sqlite3_close_v2. */
int QL_EXPORT(ql_close)(sqlite3 *conn);

/* The host calls this after a trap, or after an import has thrown. Returns the connection that was running; the host
** then restores __stack_pointer and passes that connection to ql_abandon. Returns 0 if the undefined state is not
** confined to that connection. The instance must not be used any more in that case. */
sqlite3 *QL_EXPORT(ql_unwound)(void);

/* Frees a connection of ql_open and its statements, in whatever state they are. An open transaction is rolled back. */
void QL_EXPORT(ql_abandon)(sqlite3 *conn);

/* Makes the committed version of another store readable under the schema name `alias`. The connection must not be
** writable. The store cannot be detached again. */
int QL_EXPORT(ql_conn_attach)(sqlite3 *conn, ql_store *store, const char *alias);

/* Pins the committed versions that all stores of the connection have at one moment. The connection reads these
** versions until it is closed. No statement may be running during the call. If the call fails, the host has to close
** the connection. */
int QL_EXPORT(ql_conn_freeze)(sqlite3 *conn);

/* Makes a connection read the version that ql_version_lend has described in `shared`, until ql_conn_reset. In a reader,
** it owns the pin with the number `pin`, also if it fails. No transaction may be open. */
int QL_EXPORT(ql_conn_use_version)(sqlite3 *conn, const uint8_t *shared, uint32_t pin);

/* Sets the profile, which determines the SQL that a connection accepts. QL_PROFILE_INTERNAL has no restrictions. The
** other two accept what the allow-list in authorizer.c has, and QL_PROFILE_READER also refuses VACUUM. */
#define QL_PROFILE_INTERNAL 0
#define QL_PROFILE_READER 1
#define QL_PROFILE_WRITER 2
int QL_EXPORT(ql_conn_profile)(sqlite3 *conn, int profile);

/* Sets whether BEGIN, COMMIT, ROLLBACK and SAVEPOINT may be prepared. By default they may not. The host must also
** allow them while it runs its own BEGIN and COMMIT, because SQLite may recompile a statement when it runs. */
void QL_EXPORT(ql_conn_allow_transactions)(sqlite3 *conn, int allow);

/* Sets whether the connection calls the import `new_key` for each key that it generates in the main database. */
void QL_EXPORT(ql_conn_choose_keys)(sqlite3 *conn, int chooses);

/* Sets whether the connection calls the import `row_changed`, and forgets that a commit is refused. */
void QL_EXPORT(ql_conn_report_changes)(sqlite3 *conn, int reports);

/* While this is on, foreign keys, the preupdate hook and all triggers but temporary ones are off. Afterwards,
** changes() and last_insert_rowid() have their earlier values. */
void QL_EXPORT(ql_conn_set_replaying)(sqlite3 *conn, int on);

/* Whether a row with a rowid was inserted since ql_conn_next_statement or the start of the request. */
int QL_EXPORT(ql_conn_has_inserted)(sqlite3 *conn);

/* Between these calls, statements record what they read and write. The second one returns the
** ql_footprint of src/sql/footprint.h. */
void QL_EXPORT(ql_footprint_begin)(void);
/* Suspends or resumes the recording, and returns whether it was on. */
int QL_EXPORT(ql_footprint_enable)(int on);
const void *QL_EXPORT(ql_footprint_end)(void);

/* Allows temporary objects of up to `pages_max` pages, until ql_conn_reset. The reset does not remove such objects,
** so the host must close a connection that has compiled a statement which creates one. ql_conn_state reports whether
** that is the case. */
void QL_EXPORT(ql_conn_allow_temp)(sqlite3 *conn, uint32_t pages_max);

/* Returns the `pages_max` of ql_conn_allow_temp if the connection uses temporary objects, and otherwise 0. A
** statement that exceeds this limit fails with SQLITE_FULL. */
uint32_t QL_EXPORT(ql_conn_temp_limit)(sqlite3 *conn);

/* Returns why the authorizer refused the last ql_prepare, for example "PRAGMA locking_mode is not allowed", or 0 if
** it did not refuse. The text is valid until the next ql_prepare. */
const char *QL_EXPORT(ql_denied_reason)(sqlite3 *conn);

/* Sets whether the connection reads S or C. Fails with SQLITE_BUSY inside a transaction. */
int QL_EXPORT(ql_conn_set_view)(sqlite3 *conn, int speculative);

/* Makes the connection call env.poll after every `operations` steps of SQLite's virtual machine. With 0, it never
** does. */
void QL_EXPORT(ql_conn_poll_every)(sqlite3 *conn, int operations);

/* Reads about `bytes` more of the schema and its statistics. Returns SQLITE_DONE if the connection has all of the current
** schema, SQLITE_ROW if more is left, SQLITE_TOOBIG if it cannot be read in steps or within `memory_max` bytes, or an error.
** After the first call, a statement that needs an unread schema fails with SQLITE_SCHEMA. The connection must not change
** the schema itself. */
int QL_EXPORT(ql_conn_read_schema)(sqlite3 *conn, int bytes, double memory_max);

/* Changes a setting until ql_conn_reset, also inside a transaction. `setting` is 0 for foreign_keys, 1 for
** defer_foreign_keys, 2 for recursive_triggers, 3 for legacy_alter_table, 4 for writable_schema, and 5 for refusing
** statements that would change rows through a foreign key action. */
int QL_EXPORT(ql_conn_set)(sqlite3 *conn, uint32_t setting, int on);

/* Separates the statements of a request: outputs and ql_conn_state report rowid 0 until a row is inserted. The SQL function
** last_insert_rowid() keeps its value. */
void QL_EXPORT(ql_conn_next_statement)(sqlite3 *conn);

/* Reports the tables that recently compiled statements may write: those compiled since the last call, or since the
** last ql_prepare began. Sets *names to the names of the tables, each followed by a 0, and returns their length in
** bytes. Returns -1 if the statements may write anything, and always once a trigger or a foreign key action of a shadow
** table was compiled. Temporary tables are left out, and so are statements that were compiled with QL_PROFILE_INTERNAL.
** The names are valid until the next call for this connection. */
int32_t QL_EXPORT(ql_conn_take_written)(sqlite3 *conn, const char **names);

/* Returns the size limit that a write has exceeded since the last call, or 0. The host needs this because
** SQLITE_FULL has other causes too. */
#define QL_LIMIT_DATABASE 1
#define QL_LIMIT_TRANSACTION 2
int QL_EXPORT(ql_conn_take_limit_reached)(sqlite3 *conn);

/* Resets the state of a connection between requests. Afterwards last_insert_rowid(), changes() and ql_denied_reason
** are 0, and the settings of ql_conn_set have their defaults. Statements are not finalised. Fails with SQLITE_BUSY
** inside a transaction. */
int QL_EXPORT(ql_conn_reset)(sqlite3 *conn);

/* Separates requests that share a transaction. It restores the settings, and sets last_insert_rowid() and changes()
** to 0. Fails with SQLITE_CONSTRAINT_FOREIGNKEY if a deferred constraint is violated, because the request would have
** failed in a transaction of its own. Fails with SQLITE_MISUSE if the transaction has ended. */
int QL_EXPORT(ql_conn_next_request)(sqlite3 *conn);

/* Writes 48 bytes to `out`:
**    0 u32 1 in autocommit mode         16 i64 last_insert_rowid
**    4 u32 sqlite3_txn_state            24 i64 changes of the last statement (0 if none since ql_conn_reset)
**    8 u32 1 if doomed                  32 f64 pinned version, -1 if none
**   12 u32 extended error code          40 u32 frames in the open write transaction
**   44 u32 1 if there may be state that ql_conn_reset cannot undo: temporary objects, changed settings of an FTS5 table,
**          or estimates for the planner that a new connection would not have */
void QL_EXPORT(ql_conn_state)(sqlite3 *conn, uint8_t *out);

enum { QL_FUNCTION_SCALAR, QL_FUNCTION_AGGREGATE, QL_FUNCTION_WINDOW };

/* Registers an SQL function that the host implements, as sqlite3_create_function_v2. SQLite calls
** env.call_function(id, context, argc, argv), which sets the result or an error on `context`, and must not throw.
** An aggregate or window function has four ids from `id` on: for xStep, xFinal, xInverse and xValue. */
int QL_EXPORT(ql_create_function)(sqlite3 *conn, const char *name, int argc, int flags, uint32_t id, int kind);

/* Allocates memory for the result of a function, from within env.call_function. It works like sqlite3_malloc, but
** ql_abandon also frees the memory. If there is no memory, it sets the error on `context` and returns 0. */
void *QL_EXPORT(ql_function_allocate)(sqlite3_context *context, uint32_t bytes);

/* Tells the module that the stack was unwound from within env.call_function, and that the function has used no
** connection. The host calls ql_unwound next. */
void QL_EXPORT(ql_function_stopped)(void);

/* ---- Statements -------------------------------------------------------------------------------- */

/* With this flag of ql_prepare, a restricted connection does not refuse transaction control, or PRAGMAs that change
** a setting. They compile to empty programs instead. The host recognises them by their kind, and decides what they
** do. */
#define QL_PREPARE_HOST_CONTROL 0x10000u

/* ql_prepare reports one of these kinds for each statement. */
#define QL_STATEMENT_ORDINARY 0u
#define QL_STATEMENT_DESCRIBES_SCHEMA 1u /* EXPLAIN, PRAGMA index_list, ...: its rows are those of the schema at ql_prepare */
#define QL_STATEMENT_BEGIN 2u
#define QL_STATEMENT_COMMIT 3u
#define QL_STATEMENT_ROLLBACK 4u
#define QL_STATEMENT_SAVEPOINT 5u /* also RELEASE and ROLLBACK TO */
#define QL_STATEMENT_SETTING 6u   /* plus 2 * setting + on, as for ql_conn_set */

/* Compiles the first statement of sql[0..length), where sql[length] must be 0. `flags` are those of SQLite, such as
** SQLITE_PREPARE_PERSISTENT = 1, and QL_PREPARE_HOST_CONTROL. Writes 12 bytes to `out`:
**    0 u32 the statement, or 0 if the text has only white space and comments
**    4 u32 offset of the rest of the text
**    8 u32 kind of the statement
** The host reads names, types and other properties with the sqlite3_ functions that exports.txt lists. */
int QL_EXPORT(ql_prepare)(sqlite3 *conn, const char *sql, uint32_t length, uint32_t flags, uint8_t *out);

/* Values cross the boundary as cells. Parameters are a u32 count, followed by that many cells. A row is one cell for
** each column. A cell is:
**    0 u32 tag = type + 8 * byte length of the payload of text and blob
**    4     payload, padded to a multiple of 4 (in rows, with zeros)
** The types are 0 null (no payload), 1 int32 (i32), 2 int64 (i64), 3 double (f64), 4 text (UTF-8) and 5 blob. Rows
** use type 1 for every integer that fits. */

/* Resets the statement and binds all of its parameters. Texts and blobs are copied. Fails with QL_PARAM_COUNT if the
** count is not that of the statement, and with QL_PARAM_MALFORMED or a code of SQLite. The bindings are cleared
** after a failure. */
int QL_EXPORT(ql_bind)(sqlite3_stmt *stmt, const uint8_t *params, uint32_t length);

/* ql_run, ql_query and ql_step_rows return the address of the *output*, which is never 0:
**    0 i32 code: SQLITE_DONE, SQLITE_ROW (more rows to come), or an error
**    4 u32 rows n                     16 i64 last_insert_rowid
**    8 u32 bytes used, header incl.   24 u32 changes (as in ql_conn_state), at most 2^32 - 1
**   12 u32 columns                    28 u32 bit 0: autocommit, bit 1: doomed, bit 2: ql_conn_take_written has something
**   32 cells of n rows
** The statement has been reset unless the code is SQLITE_ROW. If `params` is 0, the statement keeps its bindings. */
#define QL_OUTPUT_HEADER 32

/* Calls sqlite3_step in such a way that env.watchdog can end it. */
int QL_EXPORT(ql_step)(sqlite3_stmt *stmt);

/* Binds the parameters, runs the statement to its end without keeping rows, and resets it. If it has bound
** parameters, it clears them afterwards. */
uint8_t *QL_EXPORT(ql_run)(sqlite3_stmt *stmt, const uint8_t *params, uint32_t length);

/* Binds the parameters, and runs the statement until it ends, or until the output has `max_rows` rows or `max_bytes`
** bytes. A row is always delivered whole, so the output may exceed `max_bytes` by one row. No row is held back
** between calls. */
uint8_t *QL_EXPORT(ql_query)(sqlite3_stmt *stmt, const uint8_t *params, uint32_t length, uint32_t max_rows,
                             uint32_t max_bytes);

/* Returns the next rows of a statement, after ql_query or ql_bind. The limits work as in ql_query. */
uint8_t *QL_EXPORT(ql_step_rows)(sqlite3_stmt *stmt, uint32_t max_rows, uint32_t max_bytes);

/* As ql_step_rows, but the statement fails with QL_RESULT_TOO_BIG before it copies a row that would take the cells of
** this call above `limit` bytes, or as soon as its rows of RETURNING exceed that. With `may_borrow`, a row with values
** of 1 MiB or more ends the output, and those values stay in SQLite's memory until the statement's next step. */
uint8_t *QL_EXPORT(ql_step_result)(sqlite3_stmt *stmt, uint32_t max_rows, uint32_t max_bytes, uint32_t limit, int may_borrow);

#define QL_BORROWED_MAX 72u

/* The `length` bytes at `address` belong at `offset` of the output. */
typedef struct {
  uint32_t offset, address, length;
} ql_borrowed_value;

typedef struct {
  uint32_t count, bytes;
  ql_borrowed_value each[QL_BORROWED_MAX];
} ql_borrowed_values;

/* The values that the last output lacks, in their order. */
const ql_borrowed_values *QL_EXPORT(ql_last_borrowed)(void);

/* Limits the encoded size of one row. The default is 64 MiB. */
void QL_EXPORT(ql_set_row_limit)(uint32_t bytes);

/* ---- Capture -------------------------------------------------------------------------------------
** A capture records the rows that a transaction changes in a buffer. A rollback, also of a statement or to a
** savepoint, removes its records from the buffer. At the start of each transaction, the host runs `INSERT INTO
** sqlite_quorumlite_capture SELECT 0 WHERE 0` with QL_TRUST_ROWS. Before COMMIT, the host has to store and clear the
** buffer, or the commit fails. The records are those of "Change feed" in docs/internals/formats.md, except for QL_CAPTURE_LOST
** and QL_CAPTURE_SCHEMA, which have no payload. */
#define QL_CAPTURE_INSERT 1u
#define QL_CAPTURE_UPDATE 2u
#define QL_CAPTURE_DELETE 3u
#define QL_CAPTURE_LOST 4u   /* the buffer lacks rows of this table */
#define QL_CAPTURE_SCHEMA 5u /* the schema has changed; the host gives the number its meaning */

/* These functions start and stop the capture of a connection. Both forget all tables and records. The other
** ql_capture_ functions may only be called after ql_capture_start. */
int QL_EXPORT(ql_capture_start)(sqlite3 *conn);
void QL_EXPORT(ql_capture_stop)(sqlite3 *conn);

/* Limits the size of the buffer. When the limit is exceeded or memory runs out, the tables with the most bytes lose
** their records, which QL_CAPTURE_LOST then reports. */
void QL_EXPORT(ql_capture_limit)(sqlite3 *conn, uint32_t bytes);

/* ql_capture_add_table captures a table of the main schema. Tables are numbered from 0, in the order of the calls.
** `description` is the name of the table, a 0, and one byte of QL_COLUMN_ flags for each column.
** ql_capture_retire_table ends the capture of a table. */
#define QL_COLUMN_REAL 1u /* the column has the affinity REAL */
#define QL_COLUMN_VIRTUAL 2u
int QL_EXPORT(ql_capture_add_table)(sqlite3 *conn, const uint8_t *description, uint32_t column_count, int stores_rowid);
void QL_EXPORT(ql_capture_retire_table)(sqlite3 *conn, uint32_t number);

/* Appends a record of the kind QL_CAPTURE_LOST or QL_CAPTURE_SCHEMA to the buffer. */
void QL_EXPORT(ql_capture_mark)(sqlite3 *conn, uint32_t kind, uint32_t number);

/* ql_capture_retract removes the last record if it is a deletion. ql_capture_clear removes all records. */
void QL_EXPORT(ql_capture_retract)(sqlite3 *conn);
void QL_EXPORT(ql_capture_clear)(sqlite3 *conn);

/* Writes 28 bytes to `out`:
**    0 u32 address of the buffer             12 i32 table of the last record if that is a deletion, otherwise -1
**    4 u32 its bytes                         16 i64 the rowid of that row
**    8 u32 1 if there was no memory for a    24 u32 pages to which the database may grow
**          mark: the transaction is lost */
void QL_EXPORT(ql_capture_info)(sqlite3 *conn, uint8_t *out);

/* Lifts the restrictions of a connection, while the host prepares or runs its own statements on it. */
#define QL_TRUST_NONE 0
#define QL_TRUST_ROWS 1   /* the authorizer allows everything */
#define QL_TRUST_SCHEMA 2 /* sqlite_schema is writable too, and all statements are compiled again */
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

/* Returns the bytes of all connections: their schemas, statements, page caches, sorts and wal-indexes. */
double QL_EXPORT(ql_connection_memory)(void);

/* Limits the size to which allocations may grow the module's memory. The default is 4 GiB less one WebAssembly page
** of 64 KiB. */
void QL_EXPORT(ql_set_memory_limit)(double bytes);

/* Returns the address of sqlite3_free, which wa-sqlite needs. */
void *QL_EXPORT(getSqliteFree)(void);

#endif
