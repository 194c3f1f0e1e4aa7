/* The state that quorumlite keeps for each SQLite connection. */
#ifndef QL_CONNECTION_H
#define QL_CONNECTION_H

#include "sql/row-journal.h"
#include "sql/schema-steps.h"
#include "vfs/vfs.h"

/* What the statements that were compiled since the last ql_conn_take_written may write. */
typedef struct {
  int is_noted; /* whether the statements write anything */
  int is_any;   /* whether they may change more than rows of the tables in `names` */
  /* Whether a trigger or a foreign key action of a shadow table was compiled. It is never cleared. */
  int has_shadow_actions;
  uint32_t used;
  char names[1024]; /* table names, each followed by a 0 */
} ql_written;

/* The names of the change feed's tables begin with this prefix. SQLite refuses to create, alter,
** drop or index a table whose name begins with "sqlite_". */
#define QL_RESERVED_PREFIX "sqlite_quorumlite_"

typedef struct {
  sqlite3 *db;
  ql_file *file;
  ql_allocations allocations;
  int profile;
  int allow_transactions;
  int host_chooses_keys;
  int reports_changes; /* see row-journal.h */
  int refuses_commit;
  int is_replaying;
  ql_suspended suspended;
  /* Set during ql_step_result: how much the rows of RETURNING may still take. */
  int has_result_limit;
  int64_t result_bytes_left;
  /* Set during ql_prepare: the statement was written by the user, not by SQLite itself. */
  int preparing;
  int host_control;     /* set during ql_prepare with QL_PREPARE_HOST_CONTROL */
  uint32_t statement_kind;      /* QL_STATEMENT_* of the last ql_prepare */
  /* One bit for each setting that was changed since the last ql_conn_reset. */
  uint32_t settings_changed;
  int refuses_actions;          /* QL_SETTING_REFUSE_ACTIONS */
  sqlite3_int64 earlier_rowid;  /* last_insert_rowid() at the last ql_conn_next_statement */
  sqlite3_int64 changes_before; /* sqlite3_total_changes64 at the last ql_conn_reset */
  /* Set if FTS5 has changed its settings, which it keeps in the connection even after a
  ** rollback. */
  int has_fts_settings;
  ql_schema_progress schema;
  int parsed_cookie;         /* the schema cookie at the last time that the whole schema was read */
  int has_parsed_statistics; /* whether that schema had statistics */
  uint32_t temp_pages_max; /* 0: temporary objects are refused */
  int has_temp;            /* a statement that creates a temporary object was compiled */
  int is_temp_limited;     /* the temporary database has temp_pages_max as its limit */
  ql_written written;
  int trust;               /* QL_TRUST_* */
  int denied;
  char denied_reason[200];
} ql_conn;

/* Returns 0 if ql_conn_setup was not called for the connection. */
ql_conn *ql_conn_of(sqlite3 *db);

static inline ql_allocations *ql_allocations_of(ql_conn *conn) { return conn ? &conn->allocations : 0; }

/* The value of changes() for this request. */
sqlite3_int64 ql_conn_changes(const ql_conn *conn, sqlite3 *db);

/* The last rowid that was inserted since ql_conn_next_statement or ql_conn_reset; 0 if there is
** none. */
sqlite3_int64 ql_conn_inserted_rowid(sqlite3 *db);

/* Runs SQL without the restrictions of the profile. */
int ql_conn_exec(ql_conn *conn, const char *sql);

/* Applies temp_pages_max once the temporary database is in use. Applying it earlier would open that
** database. */
int ql_conn_limit_temp(ql_conn *conn);

/* sqlite-internals.h */
void ql_allow_quoted_strings(sqlite3 *db, int allow);
int ql_is_nested_compilation(sqlite3 *db);
void ql_forget_actions(sqlite3 *db);
int ql_find_scan_percent(sqlite3 *db, int previous);

/* capture.c: whether the host has yet to take the changes of the open transaction. */
int ql_capture_is_pending(sqlite3 *db);

/* settings.c */
#define QL_SETTING_COUNT 6u
/* The last setting. It has no PRAGMA, unlike those before it. */
#define QL_SETTING_REFUSE_ACTIONS 5u
typedef struct {
  const char *name;
  int initial;
} ql_setting;
extern const ql_setting ql_settings[QL_SETTING_COUNT];
int ql_settings_restore(ql_conn *conn);

/* statement.c: ql_prepare, for callers whose addresses do not fit 32 bits (the native tests). */
int ql_prepare_statement(sqlite3 *db, const char *sql, uint32_t length, uint32_t flags, sqlite3_stmt **stmt,
                         uint32_t *tail_offset);

/* written-tables.c. `ql_written_note` takes the arguments of the authorizer. */
void ql_written_note(ql_written *written, int action, const char *table, const char *function, const char *schema);
void ql_written_note_any(ql_written *written);
void ql_written_forget(ql_written *written);

/* authorizer.c: the callback for sqlite3_set_authorizer; `conn` is a ql_conn. */
int ql_authorize(void *conn, int action, const char *a, const char *b, const char *schema, const char *trigger);

#endif
