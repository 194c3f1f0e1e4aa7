/* Looks up grants in a restriction and a catalog: see grants.h. Any client can send a text that
** looks like a restriction, so both are read as untrusted. */
#include "sql/grants.h"

#include <string.h>

#include "sqlite3.h"

#define START "/*quorumlite:grants"
#define ID_LENGTH 12
#define DIGITS "0123456789abcdef"
#define NAME_CHARS DIGITS "ghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_%"

const char *ql_skip_restriction(const char *sql) {
  if (sql[0] != '/' || strncmp(sql, START, sizeof START - 1) != 0) return sql;
  const char *end = strstr(sql + 2, "*/");
  return end ? end + 2 : sql;
}

/* Returns -1 for anything but a hex digit in lower case. */
static int digit_value(char c) { return c >= '0' && c <= '9' ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1; }

/* Whether `text` begins with the percent-encoded `name`, and with no longer name. */
static int is_name(const char *text, const char *name) {
  for (const char *end = text + strspn(text, NAME_CHARS); text < end; name++) {
    int byte = (unsigned char)*text++;
    if (byte == '%') {
      if (digit_value(text[0]) < 0 || digit_value(text[1]) < 0) return 0;
      byte = 16 * digit_value(text[0]) + digit_value(text[1]);
      text += 2;
    }
    if (!*name || byte != (unsigned char)*name) return 0;
  }
  return !*name && *text != '-';
}

/* Returns the start of the item after `at`, if `separator` precedes it. */
static const char *next_item(const char *at, char separator) {
  at += strspn(at, NAME_CHARS "-");
  return *at == separator ? at + 1 : 0;
}

/* Returns the first grant for a schema, or 0. */
static const char *grants_of(const char *restriction, const char *schema) {
  for (const char *at = restriction + sizeof START - 1; *at == ';'; at += strcspn(at, ";*")) {
    if (is_name(++at, schema)) return next_item(at, ',');
  }
  return 0;
}

int ql_reads_schema(const char *restriction, const char *schema) {
  const char *first = grants_of(restriction, schema);
  return first && is_name(first, "all");
}

/* Whether a grant's bit mask has a position. Each digit holds four, and the lowest come first. */
static int has_position(const char *mask, size_t position) {
  return position / 4 < strspn(mask, DIGITS) && (digit_value(mask[position / 4]) >> position % 4 & 1);
}

/* Whether a mask covers the scope. `entry` is the name of the table, which its columns follow. */
static int covers(const char *mask, const char *entry, int scope, const char *column) {
  if (scope == QL_WHOLE_TABLE) return has_position(mask, 0);
  for (size_t position = 1; (entry = next_item(entry, ' ')) != 0; position++) {
    int matches = scope == QL_ANY_COLUMN ? *entry != '-' : is_name(entry, column);
    if (matches && has_position(mask, position)) return 1;
  }
  return 0;
}

int ql_granted(const char *restriction, const char *schema, const char *catalog, const char *table, int scope,
               const char *column) {
  int rights = ql_reads_schema(restriction, schema) ? QL_MAY_READ : 0;
  for (const char *id = catalog; (id = strchr(id, '\n')) != 0;) {
    const char *entry = next_item(++id, ' ');
    if (!entry || entry - id != ID_LENGTH + 1 || !is_name(entry, table)) continue;
    for (const char *grant = grants_of(restriction, schema); grant; grant = next_item(grant, ',')) {
      if (strncmp(grant, id, ID_LENGTH) != 0 || !grant[ID_LENGTH]) continue;
      if (!covers(grant + ID_LENGTH + 1, entry, scope, column)) continue;
      rights |= grant[ID_LENGTH] == 'w' ? QL_MAY_READ | QL_MAY_WRITE : QL_MAY_READ;
    }
  }
  return rights;
}

static int is_one_of(const char *name, const char *const *names) {
  while (*names && sqlite3_stricmp(name, *names) != 0) names++;
  return *names != 0;
}

/* These describe the schema, which every principal may read, or have a fixed value. */
static const char *const describing_pragmas[] = {
    "auto_vacuum", "collation_list", "compile_options", "database_list", "encoding",    "foreign_key_list",
    "function_list", "index_info",   "index_list",      "index_xinfo",   "journal_mode", "module_list",
    "page_size",   "pragma_list",    "table_info",      "table_list",    "table_xinfo", 0};
/* These may be read, but not set. */
static const char *const readable_pragmas[] = {
    "application_id", "defer_foreign_keys", "foreign_keys", "legacy_alter_table", "recursive_triggers",
    "schema_version", "user_version",       "writable_schema", 0};
static const char *const true_words[] = {"1", "on", "true", "yes", 0};
static const char *const json_functions[] = {"json_each", "json_tree", "jsonb_each", "jsonb_tree", 0};

int ql_is_granted_pragma(const char *name, const char *argument) {
  if (is_one_of(name, describing_pragmas)) return 1;
  if (!argument) return is_one_of(name, readable_pragmas);
  /* Many clients send this when they connect. It changes nothing. */
  return sqlite3_stricmp(name, "foreign_keys") == 0 && is_one_of(argument, true_words);
}

int ql_is_granted_table_function(const char *name) {
  if (sqlite3_strnicmp(name, "pragma_", 7) == 0) return ql_is_granted_pragma(name + 7, 0);
  return is_one_of(name, json_functions);
}
