/* The settings of a connection that a request may change. */
#include "sql/settings.h"

#include "sql/connection.h"

#define FOREIGN_KEYS 0

const ql_setting ql_settings[QL_SETTING_COUNT] = {
    {"foreign_keys", 1},
    {"defer_foreign_keys", 0},
    {"recursive_triggers", 0},
    {"legacy_alter_table", 0},
    /* Allowed because SQL dumps set it. Restricted connections are in defensive mode, in which
    ** writes to sqlite_schema still fail. */
    {"writable_schema", 0},
    {"refuse_actions", 0},
};

int ql_refuses_actions(sqlite3 *db) {
  const ql_conn *conn = ql_conn_of(db);
  return conn && conn->refuses_actions;
}

int ql_conn_set(sqlite3 *db, uint32_t setting, int on) {
  ql_conn *conn = ql_conn_of(db);
  if (!conn || setting >= QL_SETTING_COUNT) return SQLITE_MISUSE;
  QL_CRITICAL_SECTION(); /* callers do not expect to lose the connection */
  QL_RUN(&conn->allocations);
  conn->settings_changed |= 1u << setting;
  /* Unlike the PRAGMA, this also works inside a transaction. */
  if (setting == FOREIGN_KEYS) return sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_FKEY, on != 0, (int *)0);
  if (setting == QL_SETTING_REFUSE_ACTIONS) {
    if (conn->refuses_actions != (on != 0)) ql_forget_actions(db);
    conn->refuses_actions = on != 0;
    return SQLITE_OK;
  }
  char sql[48];
  sqlite3_snprintf(sizeof sql, sql, "PRAGMA %s=%d", ql_settings[setting].name, on != 0);
  return ql_conn_exec(conn, sql);
}

int ql_settings_restore(ql_conn *conn) {
  for (uint32_t i = 0; i < QL_SETTING_COUNT; i++) {
    if (!(conn->settings_changed & 1u << i)) continue;
    int code = ql_conn_set(conn->db, i, ql_settings[i].initial);
    if (code != SQLITE_OK) return code;
  }
  conn->settings_changed = 0;
  return SQLITE_OK;
}
