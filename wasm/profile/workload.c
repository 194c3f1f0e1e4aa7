/* Runs workload.sql on the page store, like a node, to find the hot functions of SQLite for the compiler (make.sh). Each line has a
** count and a statement, which is repeated that many times; ?1 is the number of the repetition, ?2 a text. Each commit is encoded and
** published. Every run is the same: the clock is constant, and random bytes come from a counter. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "sql/connection.h"
#include "entry/entry.h"
#include "store/store.h"
#include "base/wasm-imports.h"

#define LINE_MAX_BYTES 4096
#define CELL_INT32 1u
#define CELL_TEXT 4u

static const char text[] = "a text of some forty bytes, as they come";

double ql_import_now(void) { return 1.8e12; }
int64_t ql_import_new_key(sqlite3 *db, const char *table, int flags, int64_t key) {
  (void)db, (void)table, (void)flags;
  return key;
}
int ql_import_row_changed(sqlite3 *db, uint32_t root, int64_t rowid, const void *record, int bytes) {
  (void)db, (void)root, (void)rowid, (void)record, (void)bytes;
  return 1;
}
int64_t ql_import_next_tick(void) { return 0; }
int ql_import_may_read_deleted(void) { return 1; }
int ql_import_poll(void) { return 0; }
int ql_import_scratch_open(void) { return 0; }
int ql_import_scratch_read(int handle, void *out, int bytes, double offset) { return (void)handle, (void)out, (void)bytes, (void)offset, 0; }
int ql_import_scratch_write(int handle, const void *in, int bytes, double offset) { return (void)handle, (void)in, (void)bytes, (void)offset, 0; }
void ql_import_scratch_close(int handle) { (void)handle; }
void ql_import_random(void *out, int bytes) {
  static uint32_t state = 1;
  for (int i = 0; i < bytes; i++) ((uint8_t *)out)[i] = (uint8_t)((state = state * 1664525u + 1013904223u) >> 24);
}
void ql_import_call_function(uint32_t id, sqlite3_context *context, int argc, sqlite3_value **argv) {
  (void)id, (void)context, (void)argc, (void)argv;
}
int ql_import_remote_pin(uintptr_t address, uint32_t id, void *mark) { return (void)address, (void)id, (void)mark, SQLITE_ERROR; }
void ql_import_remote_unpin(uintptr_t address, uint32_t pin) { (void)address, (void)pin; }
int ql_import_remote_read(uintptr_t address, uint32_t id, uint32_t pin, uint32_t pgno, uint32_t within, void *out, uint32_t bytes,
                          uint8_t *root) {
  return (void)address, (void)id, (void)pin, (void)pgno, (void)within, (void)out, (void)bytes, (void)root, SQLITE_ERROR;
}
void ql_import_remote_want(uintptr_t address, uint32_t pgno) { (void)address, (void)pgno; }
int ql_import_read_page(const uint8_t *root, uint32_t pgno, uint8_t *hash, uint8_t *page) {
  return (void)root, (void)pgno, (void)hash, (void)page, -1;
}

static void require(int holds, const char *what) {
  if (holds) return;
  fprintf(stderr, "failed: %s\n", what);
  exit(1);
}

/* Binds the number of the repetition, and the text if the statement has a second parameter. */
static uint32_t put_parameters(sqlite3_stmt *stmt, int round, uint8_t *params) {
  uint32_t count = (uint32_t)sqlite3_bind_parameter_count(stmt), length = 4;
  ql_put_u32(params, count);
  if (count > 0) {
    ql_put_u32(params + length, CELL_INT32);
    ql_put_u32(params + length + 4, (uint32_t)round);
    length += 8;
  }
  if (count > 1) {
    uint32_t bytes = sizeof text - 1;
    ql_put_u32(params + length, CELL_TEXT | bytes << 3);
    memcpy(params + length + 4, text, bytes);
    length += 4 + ((bytes + 3) & ~3u);
  }
  return length;
}

static void run_line(ql_store *store, sqlite3 *conn, int rounds, const char *sql) {
  uint8_t params[128], out[64];
  sqlite3_stmt *stmt;
  uint32_t tail;
  require(ql_prepare_statement(conn, sql, (uint32_t)strlen(sql), SQLITE_PREPARE_PERSISTENT, &stmt, &tail) == SQLITE_OK, sql);
  for (int round = 1; round <= rounds; round++) {
    uint32_t length = put_parameters(stmt, round, params);
    const uint8_t *output = sqlite3_column_count(stmt) == 0 ? ql_run(stmt, params, length)
                                                            : ql_query(stmt, params, length, INT32_MAX, 256 * 1024);
    while (ql_get_u32(output) == SQLITE_ROW) output = ql_step_rows(stmt, INT32_MAX, 256 * 1024);
    require(ql_get_u32(output) == SQLITE_DONE, sql);
    while (ql_encode(store, 0, 0, 0, out) == SQLITE_OK) ql_publish(store, 1);
  }
  sqlite3_finalize(stmt);
}

int main(int argc, char **argv) {
  require(argc == 2 && sqlite3_initialize() == SQLITE_OK, "usage: workload FILE.sql");
  ql_store *store;
  uint8_t page[QL_PAGE_SIZE], hash[8];
  ql_blank_page1(page);
  ql_page_hash(1, page, hash);
  require(ql_store_create("workload", &store) == SQLITE_OK, "a store");
  require(ql_restore_put(store, 1, page, hash) == SQLITE_OK && ql_restore_finish(store, 1) == SQLITE_OK, "its first page");
  sqlite3 *conn;
  require(ql_open(store, QL_OPEN_WRITABLE | QL_OPEN_SPECULATIVE, &conn) == SQLITE_OK, "a connection");

  FILE *file = fopen(argv[1], "r");
  require(file != 0, argv[1]);
  char line[LINE_MAX_BYTES];
  while (fgets(line, sizeof line, file)) {
    line[strcspn(line, "\n")] = 0;
    char *sql;
    long rounds = strtol(line, &sql, 10);
    if (rounds > 0) run_line(store, conn, (int)rounds, sql + 1);
  }
  fclose(file);
  return 0;
}
