/* Restricts SQL text by an allow-list: everything else is refused, including features of later
** SQLite versions. Connections are shared by the requests of many clients. SQL may change the
** database, which is replicated, but not the connection, which would affect later requests.
** docs/reference/pragmas.md lists the rules for users. */
#include <stddef.h>

#include "sql/connection.h"
#include "sql/grants.h"

#define COUNT(array) (sizeof array / sizeof *array)

/* How a PRAGMA may be used. The PRAGMAs that change the connection are in settings.c. */
enum {
  QUERY,    /* allowed without an argument, or with the value that it always has */
  /* Describes the schema as it was when the PRAGMA was compiled. The argument is a name or a
  ** limit. */
  DESCRIBE,
  WRITE,    /* changes only the database */
  OPTIMIZE, /* as WRITE, but SQLite reports it as read-only */
};

typedef struct {
  const char *name;
  int use;
  const char *fixed_value;
} pragma_rule;

static const pragma_rule pragma_rules[] = {
    {"application_id", WRITE, 0},
    {"auto_vacuum", QUERY, 0},
    {"collation_list", QUERY, 0},
    {"compile_options", QUERY, 0},
    {"database_list", QUERY, 0},
    {"encoding", QUERY, "UTF-8"},
    {"foreign_key_check", DESCRIBE, 0},
    {"foreign_key_list", DESCRIBE, 0},
    {"freelist_count", QUERY, 0},
    {"function_list", QUERY, 0},
    {"incremental_vacuum", WRITE, 0},
    {"index_info", DESCRIBE, 0},
    {"index_list", DESCRIBE, 0},
    {"index_xinfo", DESCRIBE, 0},
    {"integrity_check", DESCRIBE, 0},
    {"journal_mode", QUERY, "WAL"},
    {"max_page_count", QUERY, 0},
    {"module_list", QUERY, 0},
    {"optimize", OPTIMIZE, 0},
    {"page_count", QUERY, 0},
    {"page_size", QUERY, "4096"},
    {"pragma_list", QUERY, 0},
    {"quick_check", DESCRIBE, 0},
    {"schema_version", QUERY, 0},
    {"table_info", DESCRIBE, 0},
    {"table_list", DESCRIBE, 0},
    {"table_xinfo", DESCRIBE, 0},
    {"user_version", WRITE, 0},
};

/* These functions are refused: total_changes() includes the changes of earlier requests, sqlite_log
** writes to the host's log, and fts3_tokenizer reads and sets addresses of functions. */
static const char *const denied_functions[] = {"total_changes", "load_extension", "sqlite_log", "fts3_tokenizer"};

static const char *const allowed_modules[] = {"dbstat", "fts3",      "fts3tokenize", "fts4",  "fts4aux",
                                              "fts5",   "fts5vocab", "geopoly",      "rtree", "rtree_i32"};

static int deny(ql_conn *conn, const char *format, const char *a, const char *b) {
  conn->denied = 1;
  sqlite3_snprintf(sizeof conn->denied_reason, conn->denied_reason, format, a ? a : "", b ? b : "");
  return SQLITE_DENY;
}

static int is_one_of(const char *name, const char *const *names, size_t count) {
  for (size_t i = 0; name && i < count; i++) {
    if (sqlite3_stricmp(name, names[i]) == 0) return 1;
  }
  return 0;
}

static int is_temp(const char *schema) { return schema && sqlite3_stricmp(schema, "temp") == 0; }

/* Whether a table belongs to the change feed. Only the schema `main` counts, because VACUUM has to
** copy these tables into another schema. */
static int is_reserved(const char *table, const char *schema) {
  return sqlite3_strnicmp(table, QL_RESERVED_PREFIX, sizeof QL_RESERVED_PREFIX - 1) == 0 && sqlite3_stricmp(schema, "main") == 0;
}

/* Decides on a statement that adds something to the temporary database. */
static int authorize_temp(ql_conn *conn) {
  if (conn->temp_pages_max == 0) return deny(conn, "TEMP objects cannot be created here", 0, 0);
  conn->has_temp = 1;
  return SQLITE_OK;
}

/* Makes SQLite compile an empty program, and reports the statement to the host. */
static int leave_to_host(ql_conn *conn, uint32_t kind) {
  conn->statement_kind = kind;
  return SQLITE_IGNORE;
}

static const char *const true_words[] = {"1", "on", "true", "yes"};
static const char *const false_words[] = {"0", "off", "false", "no"};

/* Decides on a PRAGMA that changes a setting. It never returns SQLITE_OK, because SQLite would then
** change the setting while it compiles the statement, which may never run. */
static int authorize_setting(ql_conn *conn, uint32_t setting, const char *argument) {
  const char *name = ql_settings[setting].name;
  int on = is_one_of(argument, true_words, COUNT(true_words));
  if (!on && !is_one_of(argument, false_words, COUNT(false_words))) {
    return deny(conn, "PRAGMA %s is ON or OFF, not %s", name, argument);
  }
  if (conn->host_control) return leave_to_host(conn, QL_STATEMENT_SETTING + 2 * setting + (uint32_t)on);
  return deny(conn, "PRAGMA %s cannot be set here", name, 0);
}

static int authorize_pragma(ql_conn *conn, const char *name, const char *argument, const char *schema) {
  /* The value of data_version belongs to one connection, and a client has none of its own, so it
  ** could not detect changes with it. Only FTS5 may read it. */
  if (sqlite3_stricmp(name, "data_version") == 0 && (!conn->preparing || ql_is_nested_compilation(conn->db))) return SQLITE_OK;
  for (uint32_t i = 0; i < QL_SETTING_REFUSE_ACTIONS; i++) {
    if (sqlite3_stricmp(name, ql_settings[i].name) != 0) continue;
    if (is_temp(schema)) return deny(conn, "PRAGMA temp.%s is not allowed", name, 0);
    return argument ? authorize_setting(conn, i, argument) : SQLITE_OK;
  }
  for (const pragma_rule *rule = pragma_rules; rule < pragma_rules + COUNT(pragma_rules); rule++) {
    if (sqlite3_stricmp(name, rule->name) != 0) continue;
    if (rule->use == QUERY && argument && sqlite3_stricmp(argument, rule->fixed_value) != 0) {
      return deny(conn, "PRAGMA %s cannot be set", name, 0);
    }
    if (rule->use == OPTIMIZE && conn->profile == QL_PROFILE_READER) {
      return deny(conn, "PRAGMA %s writes, and this is a read", name, 0);
    }
    if (rule->use == WRITE || rule->use == OPTIMIZE) ql_written_note_any(&conn->written);
    if (rule->use == DESCRIBE) conn->statement_kind = QL_STATEMENT_DESCRIBES_SCHEMA;
    return rule->use == WRITE && argument && is_temp(schema) ? authorize_temp(conn) : SQLITE_OK;
  }
  return deny(conn, "PRAGMA %s is not allowed", name, 0);
}

static uint32_t transaction_kind(int action, const char *verb) {
  if (action == SQLITE_SAVEPOINT) return QL_STATEMENT_SAVEPOINT;
  return verb[0] == 'B' ? QL_STATEMENT_BEGIN : verb[0] == 'C' ? QL_STATEMENT_COMMIT : QL_STATEMENT_ROLLBACK;
}

static int authorize_function(ql_conn *conn, const char *name) {
  if (is_one_of(name, denied_functions, COUNT(denied_functions))) {
    return deny(conn, "%s() is not allowed", name, 0);
  }
  return ql_is_granted_function(conn->db, name) ? SQLITE_OK : deny(conn, QL_DENIED "to call %s()", name, 0);
}

/* Applies table grants to a PRAGMA for which authorize_pragma has returned `code`. */
static int restrict_pragma(ql_conn *conn, int code, const char *name, const char *argument) {
  if (code == SQLITE_DENY || !ql_is_restricted(conn->db) || ql_is_granted_pragma(name, argument)) return code;
  return deny(conn, QL_DENIED "to run PRAGMA %s", name, 0);
}

static int authorize_module(ql_conn *conn, const char *module) {
  if (is_one_of(module, allowed_modules, COUNT(allowed_modules))) return SQLITE_OK;
  return deny(conn, "virtual tables of module %s are not allowed", module, 0);
}

/* Whether the statement comes from VACUUM, which attaches an unnamed database and begins a
** transaction. SQLite prepares those statements itself while VACUUM runs, whereas the same SQL from
** a user is prepared by ql_prepare. */
static int is_vacuum(const ql_conn *conn) { return conn->profile == QL_PROFILE_WRITER && !conn->preparing; }

int ql_authorize(void *context, int action, const char *a, const char *b, const char *schema, const char *trigger) {
  ql_conn *conn = context;
  (void)trigger;
  if (conn->profile == QL_PROFILE_INTERNAL || conn->trust != QL_TRUST_NONE) return SQLITE_OK;
  ql_written_note(&conn->written, action, a, b, schema);
  switch (action) {
    case SQLITE_SELECT:
    case SQLITE_RECURSIVE:
      return SQLITE_OK;

    case SQLITE_READ:
      /* This table runs its PRAGMA in the same way as FTS5 does: see authorize_pragma. */
      if (sqlite3_stricmp(a, "pragma_data_version") == 0) return deny(conn, "PRAGMA data_version is not allowed", 0, 0);
      return SQLITE_OK;

    case SQLITE_INSERT:
    case SQLITE_UPDATE:
    case SQLITE_DELETE:
      if (is_reserved(a, schema)) return deny(conn, "table %s belongs to the change feed, and may not be modified", a, 0);
      if (!conn->preparing && sqlite3_strglob("*_config", a) == 0) conn->has_fts_settings = 1;
      /* SQLite reports each new object as an INSERT into its schema table, so temporary objects are
      ** detected here. The CREATE actions below do not identify all of them: SQLite reports `CREATE
      ** TRIGGER temp.x ... ON t` with the schema of t. */
      return action == SQLITE_INSERT && is_temp(schema) ? authorize_temp(conn) : SQLITE_OK;

    case SQLITE_CREATE_INDEX:
    case SQLITE_CREATE_TABLE:
    case SQLITE_CREATE_TRIGGER:
    case SQLITE_CREATE_VIEW:
    case SQLITE_CREATE_TEMP_INDEX:
    case SQLITE_CREATE_TEMP_TABLE:
    case SQLITE_CREATE_TEMP_TRIGGER:
    case SQLITE_CREATE_TEMP_VIEW:
    case SQLITE_DROP_INDEX:
    case SQLITE_DROP_TABLE:
    case SQLITE_DROP_TRIGGER:
    case SQLITE_DROP_VIEW:
    case SQLITE_DROP_TEMP_INDEX:
    case SQLITE_DROP_TEMP_TABLE:
    case SQLITE_DROP_TEMP_TRIGGER:
    case SQLITE_DROP_TEMP_VIEW:
    case SQLITE_DROP_VTABLE:
    case SQLITE_ALTER_TABLE:
    case SQLITE_REINDEX:
    case SQLITE_ANALYZE:
      return SQLITE_OK;

    case SQLITE_CREATE_VTABLE:
      return authorize_module(conn, b);

    case SQLITE_FUNCTION:
      return authorize_function(conn, b);

    case SQLITE_PRAGMA:
      return restrict_pragma(conn, authorize_pragma(conn, a, b, schema), a, b);

    case SQLITE_TRANSACTION:
    case SQLITE_SAVEPOINT:
      if (conn->host_control) return leave_to_host(conn, transaction_kind(action, a));
      if (conn->allow_transactions || is_vacuum(conn)) return SQLITE_OK;
      return deny(conn, action == SQLITE_SAVEPOINT ? "SAVEPOINT is not allowed here" : "%s is not allowed here", a, 0);

    case SQLITE_ATTACH:
      if (is_vacuum(conn) && (!a || !*a)) return SQLITE_OK;
      return deny(conn, "ATTACH is not allowed", 0, 0);

    case SQLITE_DETACH:
      return deny(conn, "DETACH is not allowed", 0, 0);

    default:
      return deny(conn, "this statement is not allowed", 0, 0);
  }
}
