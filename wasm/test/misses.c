/* SQL on pages that are on disk: reads that fail or are interrupted, the limit of the page memory, and high page numbers. */
#include "harness.h"

#define EVERYTHING 1e12

static ql_store *on_disk(const char *sql) {
  ql_store *store = store_new_blank("main");
  sqlite3 *writer = conn_open(store, WRITER);
  SQL(writer, "%s", sql);
  conn_close(writer);
  ql_publish(store, UINT32_MAX);
  disk_checkpoint(store);
  ql_evict_pages(EVERYTHING);
  return store;
}

#define ROWS(count) "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<" #count ") "

/* Runs one statement as the host does, which compiles it once. */
static int run(sqlite3 *conn, const char *sql, sqlite3_stmt **stmt) {
  uint32_t tail;
  int code = *stmt ? SQLITE_OK : ql_prepare_statement(conn, sql, (uint32_t)strlen(sql), 0, stmt, &tail);
  return code == SQLITE_OK ? (int)ql_get_u32(ql_run(*stmt, 0, 0)) : code;
}

/* One transaction. Some statements fail by themselves, and are rolled back. */
static const struct {
  const char *sql;
  int code;
} script[] = {
    {"BEGIN", SQLITE_DONE},
    {"UPDATE t SET b = b || 'x' WHERE a % 4 = 0", SQLITE_DONE},
    {"SAVEPOINT s", SQLITE_DONE},
    {"DELETE FROM t WHERE a > 12", SQLITE_DONE},
    {"ROLLBACK TO s", SQLITE_DONE},
    {"UPDATE t SET a = CASE a WHEN 20 THEN 21 ELSE a + 100 END", SQLITE_CONSTRAINT_PRIMARYKEY},
    {"INSERT INTO ft VALUES ('more words')", SQLITE_DONE},
    {"INSERT INTO old_ft VALUES ('more words')", SQLITE_DONE},
    {"INSERT INTO box VALUES (2, 3, 4)", SQLITE_DONE},
    {"PRAGMA integrity_check", SQLITE_DONE},
    {"DELETE FROM t WHERE a > 8", SQLITE_DONE},
    {"COMMIT", SQLITE_DONE},
};

#define STATEMENTS (sizeof script / sizeof *script)

/* Returns the code that has ended it. Nothing stays in memory from one statement to the next. */
static int run_script(sqlite3 *conn, sqlite3_stmt **compiled) {
  for (size_t i = 0; i < STATEMENTS; i++) {
    ql_evict_pages(EVERYTHING);
    int code = run(conn, script[i].sql, &compiled[i]);
    if (code != script[i].code || read_was_refused()) return code;
  }
  return SQLITE_OK;
}

/* The statement reports the failure and no other error, nothing is committed, and the connection keeps no wrong state. */
static uint32_t stop_at_each_read(ql_store *source, int expected) {
  uint64_t before = 0, after = 0;
  for (int64_t k = -1;; k++) {
    ql_store *store;
    CHECK_EQUAL(ql_store_clone(source, "clone", &store), SQLITE_OK);
    sqlite3 *conn = conn_open(store, WRITER);
    if (k < 0) before = digest(conn);
    /* Each read fails twice: with a schema that is not loaded yet, and with a cache that spills. */
    if (k % 2) SQL(conn, "PRAGMA cache_size = 3");
    if (expected == QL_UNREADABLE) fail_read_after(k < 0 ? -1 : k / 2);
    else polls_left = k < 0 ? -1 : k / 2;
    sqlite3_stmt *compiled[STATEMENTS] = {0};
    int code = run_script(conn, compiled), was_stopped = k >= 0 && (expected == QL_UNREADABLE ? read_was_refused() : polls_left < 0);
    fail_read_after(polls_left = -1);
    CHECK_EQUAL(code, was_stopped ? expected : SQLITE_OK);
    if (was_stopped) {
      CHECK(sqlite3_get_autocommit(conn) && store->version_count == 0);
      CHECK(digest(conn) == before);
      CHECK_EQUAL(run_script(conn, compiled), SQLITE_OK);
    }
    if (k < 0) after = digest(conn);
    CHECK(digest(conn) == after);
    check_integrity(conn);
    ql_publish(store, 1);
    disk_checkpoint(store);
    for (size_t i = 0; i < STATEMENTS; i++) sqlite3_finalize(compiled[i]);
    conn_close(conn);
    ql_store_drop(store);
    disk_collect();
    if (k >= 0 && !was_stopped && k % 2) return (uint32_t)k;
  }
}

static void statements_end_with_their_reads(void) {
  ql_store *source = on_disk(
      "PRAGMA auto_vacuum = 1; VACUUM; CREATE TABLE t(a INTEGER PRIMARY KEY, b); CREATE INDEX i ON t(b);"
      "INSERT INTO t(b) " ROWS(24) "SELECT printf('%.*c', 900 + i, 'a') FROM n;"
      "CREATE VIRTUAL TABLE ft USING fts5(a); CREATE VIRTUAL TABLE old_ft USING fts4(a); CREATE VIRTUAL TABLE box USING rtree(id, x, y);"
      "INSERT INTO ft VALUES ('words'); INSERT INTO old_ft VALUES ('words'); INSERT INTO box VALUES (1, 2, 3); ANALYZE");
  uint32_t failed = stop_at_each_read(source, QL_UNREADABLE), interrupted = stop_at_each_read(source, SQLITE_INTERRUPT);
  CHECK(failed > 50 && interrupted > 50);
  printf(" %u failed and %u interrupted reads;", failed, interrupted);
  ql_store_drop(source);
}

#define LARGE_TABLE "CREATE TABLE t(a); INSERT INTO t " ROWS(200) "SELECT zeroblob(4000) FROM n"
#define LIMIT (100 * QL_PAGE_SIZE)

static void pages_are_evicted_when_their_pin_ends(void) {
  ql_store *store = on_disk(LARGE_TABLE);
  sqlite3 *writer = conn_open(store, WRITER);
  SQL(writer, "UPDATE t SET a = randomblob(4000)");
  ql_publish(store, 1);
  ql_pin *pin = ql_pin_take(store, 0);
  SQL(writer, "PRAGMA user_version = 1");
  ql_publish(store, 1);
  disk_checkpoint(store);
  ql_set_page_memory(LIMIT);
  ql_maintain_pages();
  CHECK(ql_page_table_bytes() > 2 * LIMIT);
  ql_pin_release(pin);
  ql_maintain_pages();
  CHECK(ql_page_table_bytes() <= LIMIT);
  ql_set_page_memory(EVERYTHING);
  conn_close(writer);
  ql_store_drop(store);
}

/* Evicted pages are not freed while a reader is suspended in its epoch. That is no reason to evict others. */
static void a_suspended_reader_does_not_empty_the_cache(void) {
  ql_store *store = on_disk(LARGE_TABLE);
  CHECK_EQUAL(ql_load_pages(store, 1, 110), 111);
  int pin = ql_reader_pin(sharing, 0, store, ql_store_id(store));
  ql_reader_find(sharing, 0, store, ql_store_id(store), (uint32_t)pin, 1);
  ql_set_page_memory(LIMIT);
  for (int i = 0; i < 50; i++) ql_maintain_pages();
  ql_reader_leave(sharing, 0);
  ql_reader_unpin(store, (uint32_t)pin);
  ql_maintain_pages();
  CHECK(ql_page_table_bytes() <= LIMIT && ql_page_table_bytes() > LIMIT * 9 / 10);
  ql_set_page_memory(EVERYTHING);
  ql_store_drop(store);
}

/* Their offsets are above 2^32, and equal those of page 1 in the lower half. */
static void high_pages_are_read_from_disk(void) {
  static const uint32_t high[] = {(1u << 20) + 1, (5u << 20) + 1, QL_MAX_PAGES};
  ql_store *store = store_new("main"), *remote;
  uint8_t page[QL_PAGE_SIZE];
  ql_blank_page1(page);
  CHECK_EQUAL(ql_restore_put(store, 1, page, 0), SQLITE_OK);
  for (uint32_t i = 0; i < 3; i++) {
    ql_put_u32(page, high[i]);
    CHECK_EQUAL(ql_restore_put(store, high[i], page, 0), SQLITE_OK);
  }
  CHECK_EQUAL(ql_restore_finish(store, QL_MAX_PAGES), SQLITE_OK);
  disk_checkpoint(store);
  ql_evict_pages(EVERYTHING);
  CHECK_EQUAL(ql_page_table_bytes(), 0);
  CHECK_EQUAL(ql_remote_open("remote", (uintptr_t)store, ql_store_id(store), &remote), SQLITE_OK);
  /* The writer's instance loads the pages, so the reader finds them in memory the second time. */
  ql_store *order[] = {remote, store, remote};
  for (uint32_t i = 0; i < 9; i++) {
    ql_file file = {.store = order[i / 3]};
    sqlite3_int64 size;
    CHECK_EQUAL(ql_main_methods.xRead(&file.base, page, QL_PAGE_SIZE, (high[i % 3] - 1ll) * QL_PAGE_SIZE), SQLITE_OK);
    CHECK_EQUAL(ql_get_u32(page), high[i % 3]);
    ql_main_methods.xFileSize(&file.base, &size);
    CHECK_EQUAL(size, (sqlite3_int64)QL_MAX_PAGES * QL_PAGE_SIZE);
    CHECK_EQUAL(ql_pages_used(), i < 3 ? 0 : i < 6 ? i - 2 : 3);
  }
  ql_store_drop(remote);
  ql_store_drop(store);
}

void test_misses(void) {
  uint8_t out[4];
  sharing = ql_share();
  CHECK_EQUAL(ql_reader_attach(0), SQLITE_OK);
  high_pages_are_read_from_disk();
  statements_end_with_their_reads();
  pages_are_evicted_when_their_pin_ends();
  a_suspended_reader_does_not_empty_the_cache();
  ql_reader_detach(0);
  CHECK(!ql_damage_take(out));
}
