/* The overlay of a write thread: what becomes of page 1 in a write and in a load. */
#include "base/wasm-imports.h"
#include "harness.h"

#define FORMATS_AT 18
#define SCHEMA_COOKIE_AT 40
#define FILE_PAGES 8

/* Scratch files, by their handles from 1 on. The first one has the pages of the overlay. */
static uint8_t files[4][FILE_PAGES * QL_PAGE_SIZE];
static int opened;

int ql_import_scratch_open(void) { return opened < (int)(sizeof files / sizeof *files) ? ++opened : 0; }

void ql_import_scratch_close(int handle) { (void)handle; }

int ql_import_scratch_read(int handle, void *out, int bytes, double offset) {
  CHECK(offset + bytes <= sizeof *files);
  memcpy(out, files[handle - 1] + (size_t)offset, (size_t)bytes);
  return 1;
}

int ql_import_scratch_write(int handle, const void *in, int bytes, double offset) {
  CHECK(offset + bytes <= sizeof *files);
  memcpy(files[handle - 1] + (size_t)offset, in, (size_t)bytes);
  return 1;
}

static sqlite3 *begin_overlay(ql_store *remote) {
  sqlite3 *conn = conn_open(remote, 0);
  opened = 0;
  CHECK_EQUAL(ql_overlay_attach(conn, FILE_PAGES, 1, 0), SQLITE_OK);
  return conn;
}

/* Applies the overlay to the store, which must stay in WAL mode. Returns its schema cookie. */
static uint32_t commit_overlay(sqlite3 *conn, ql_store *store) {
  static uint8_t entry[QL_ENTRY_HEADER + FILE_PAGES * (QL_RECORD_HEADER + QL_PAGE_SIZE)];
  CHECK_EQUAL(ql_overlay_encode(0, FILE_PAGES, entry), SQLITE_OK);
  conn_close(conn);
  ql_overlay_discard();
  CHECK_EQUAL(ql_apply(store, entry, ql_get_u32(entry + 12), 0), SQLITE_OK);
  const uint8_t *page1;
  CHECK_EQUAL(ql_page_read(store, 1, store->committed.version, 0, &page1), SQLITE_OK);
  CHECK(page1[FORMATS_AT] == 2 && page1[FORMATS_AT + 1] == 2);
  return ql_get_be32(page1 + SCHEMA_COOKIE_AT);
}

/* Loads the file that the last write has left, with another schema cookie. */
static uint32_t load_with_cookie(ql_store *remote, ql_store *store, uint32_t cookie) {
  sqlite3 *conn = begin_overlay(remote);
  ql_put_be32(files[0] + SCHEMA_COOKIE_AT, cookie);
  CHECK_EQUAL(ql_overlay_use_file(store->committed.page_count, 1), SQLITE_OK);
  return commit_overlay(conn, store);
}

void test_overlay(void) {
  sharing = ql_share();
  CHECK_EQUAL(ql_reader_attach(0), SQLITE_OK);
  ql_store *store = store_new_blank("main"), *remote;
  CHECK_EQUAL(ql_remote_open("remote", (uintptr_t)store, ql_store_id(store), &remote), SQLITE_OK);

  sqlite3 *conn = begin_overlay(remote);
  SQL(conn, "BEGIN; CREATE TABLE t(a); INSERT INTO t VALUES (7); COMMIT");
  CHECK(files[0][FORMATS_AT] == 1 && files[0][FORMATS_AT + 1] == 1);
  CHECK_EQUAL(commit_overlay(conn, store), 1);

  CHECK_EQUAL(load_with_cookie(remote, store, 1), 2);
  CHECK_EQUAL(load_with_cookie(remote, store, 1), 3);
  CHECK_EQUAL(load_with_cookie(remote, store, 10), 11);
  CHECK_EQUAL(load_with_cookie(remote, store, UINT32_MAX), 12);

  conn = conn_open(store, 0);
  CHECK_EQUAL(query_int(conn, "SELECT a FROM t"), 7);
  conn_close(conn);
  ql_store_drop(remote);
  ql_store_drop(store);
  ql_reader_detach(0);
}
