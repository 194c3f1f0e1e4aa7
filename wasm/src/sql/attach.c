/* Read-only connections that keep their versions: those of several attached stores at one moment,
** or one that another reader has pinned. */
#include <string.h>

#include "sql/connection.h"

/* The size of SQLite's page cache for an attached database. It is small because a miss only copies
** the page from the store, and ten caches of the usual size would take 160 MB. */
#define CACHE_KIB 2000

int ql_conn_attach(sqlite3 *db, ql_store *store, const char *alias) {
  ql_conn *conn = ql_conn_of(db);
  if (!conn || conn->file->writable || conn->file->is_frozen) return SQLITE_MISUSE;
  QL_RUN(&conn->allocations);
  char *sql = sqlite3_mprintf("ATTACH %Q AS %Q; PRAGMA \"%w\".cache_size=-%d", store->name, alias, alias, CACHE_KIB);
  if (!sql) return SQLITE_NOMEM;
  ql_files_attach_to(conn->file);
  int code = ql_conn_exec(conn, sql);
  ql_files_attach_to(0);
  sqlite3_free(sql);
  return ql_current_run.read_failure ? ql_current_run.read_failure : code;
}

/* Pins versions of all attached stores that were current at the same moment. The stores change in
** another thread, one at a time, and never return to an earlier version. If a round finds each
** store at the version that the round before has pinned, all had these versions at the moment
** between the two rounds. Like ql_reader_pin, this repeats only if the writer has published during
** a round, which takes less time than a commit. */
static int pin_together(ql_file *main) {
  QL_CRITICAL_SECTION();
  for (int has_moved = 1; has_moved;) {
    has_moved = 0;
    ql_file *file = main;
    do {
      int code = ql_shm_freeze(file, &has_moved);
      if (code != SQLITE_OK) return code;
    } while ((file = file->sibling) != main);
  }
  return SQLITE_OK;
}

/* Makes SQLite check each schema again, because ATTACH has read them before their versions were
** pinned. SQLite notices a change only when a statement reads the database. */
static int refresh_schemas(ql_conn *conn) {
  int code = SQLITE_OK;
  const char *name;
  for (int i = 0; code == SQLITE_OK && (name = sqlite3_db_name(conn->db, i)) != 0; i++) {
    if (sqlite3_stricmp(name, "temp") == 0) continue;
    char *sql = sqlite3_mprintf("SELECT 1 FROM \"%w\".sqlite_schema LIMIT 0", name);
    code = sql ? ql_conn_exec(conn, sql) : SQLITE_NOMEM;
    sqlite3_free(sql);
  }
  return code;
}

int ql_conn_freeze(sqlite3 *db) {
  ql_conn *conn = ql_conn_of(db);
  if (!conn || conn->file->speculative || conn->file->pin) return SQLITE_MISUSE;
  QL_RUN(&conn->allocations);
  int code = pin_together(conn->file);
  if (code == SQLITE_OK) code = refresh_schemas(conn);
  return ql_current_run.read_failure ? ql_current_run.read_failure : code;
}

int ql_conn_use_version(sqlite3 *db, const uint8_t *shared, uint32_t remote_pin) {
  QL_CRITICAL_SECTION();
  ql_file *file = ql_file_of(db);
  ql_store *store = file->store;
  ql_mark mark;
  memcpy(&mark, shared, sizeof mark);
  ql_pin *pin = ql_pin_acquire(store, &mark, 0);
  if (store->remote && (!pin || pin->references > 1)) ql_remote_unpin(store, remote_pin);
  if (!pin) return SQLITE_NOMEM;
  if (pin->references == 1) pin->remote = remote_pin;
  ql_shm_freeze_at(file, pin);
  return SQLITE_OK;
}
