/* Looks up grants in a restriction and a catalog: see grants.h. Any client can send a text that
** looks like a restriction, so both are read as untrusted. */
#include "sql/grants.h"

#include <string.h>

#include "sqlite3.h"

#define START "/*quorumlite:grants"
#define ID_LENGTH 12
#define ALL_RIGHTS (QL_MAY_READ | QL_MAY_WRITE)
/* The ids of the catalog's entries for what a load could not identify. */
#define UNKNOWN_TABLE "unknowntable"
#define UNKNOWN_COLUMNS "unknownfield"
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

int ql_role_of(const char *restriction, const char *schema) {
  const char *item = grants_of(restriction, schema);
  if (item && is_name(item, "all")) item = next_item(item, ',');
  return !item ? 0 : is_name(item, "role_write") ? ALL_RIGHTS : is_name(item, "role_read") ? QL_MAY_READ : 0;
}

/* Returns the letter for the kind of a grant or revocation, or 0 for any other item. */
static char kind_of(const char *item) { return strspn(item, DIGITS) >= ID_LENGTH ? item[ID_LENGTH] : 0; }

static int rights_revoked_by(char kind) { return kind == 'x' ? ALL_RIGHTS : kind == 'y' ? QL_MAY_WRITE : 0; }

/* Returns the table and columns of the next entry, and moves `id` to its start. Returns 0 at the end. */
static const char *next_entry(const char **id) {
  while (*(*id += strcspn(*id, "\n\t")) != 0) {
    const char *entry = next_item(++*id, ' ');
    if (entry && entry - *id > ID_LENGTH) return entry;
  }
  return 0;
}

/* For an entry that lists the copies of one object, returns that object's position. Otherwise -1. */
static int copied_position(const char *id) {
  if (id[ID_LENGTH] != 'c') return -1;
  int position = 0;
  for (const char *at = id + ID_LENGTH + 1; *at >= '0' && *at <= '9' && position < 1000; at++) position = 10 * position + *at - '0';
  return position;
}

/* Whether the catalog has the object at a position of the revocation's mask, or else a copy of it. */
static int has_object(const char *catalog, const char *revocation, size_t position, int counts_copies) {
  for (const char *id = catalog, *entry; (entry = next_entry(&id)) != 0;) {
    if (strncmp(id, revocation, ID_LENGTH) != 0) continue;
    if (copied_position(id) >= 0) {
      if (counts_copies && (size_t)copied_position(id) == position) return 1;
      continue;
    }
    for (size_t i = 0; entry && i < position; i++) entry = next_item(entry, ' ');
    if (entry && *entry != '-') return 1;
  }
  return 0;
}

/* Returns the rights that are revoked on objects that exist, or on those that do not. */
static int revoked_where(const char *first, const char *catalog, int exists) {
  int rights = 0;
  for (const char *item = first; item; item = next_item(item, ',')) {
    const int revoked = rights_revoked_by(kind_of(item));
    if (!revoked) continue;
    const char *mask = item + ID_LENGTH + 1;
    for (size_t position = 0, end = 4 * strspn(mask, DIGITS); position < end && (revoked & ~rights); position++) {
      if (has_position(mask, position) && has_object(catalog, item, position, exists) == exists) rights |= revoked;
    }
  }
  return rights;
}

int ql_revoked_rights(const char *restriction, const char *schema, const char *catalog) {
  return revoked_where(grants_of(restriction, schema), catalog, 1);
}

int ql_writes_schema(const char *restriction, const char *schema, const char *catalog) {
  const char *first = grants_of(restriction, schema);
  if (ql_role_of(restriction, schema) != ALL_RIGHTS || revoked_where(first, catalog, 1)) return 0;
  if (!revoked_where(first, catalog, 0)) return 1;
  for (const char *id = catalog; next_entry(&id);) {
    if (is_name(id, UNKNOWN_TABLE) || is_name(id, UNKNOWN_COLUMNS)) return 0;
  }
  return 1;
}

/* What a restriction says about one object, as QL_MAY_*. An object *inherits* the revocations of the
** objects whose data it has, or may have. A grant that names it overrides those. */
typedef struct {
  int by_column, by_table, by_all_tables;
  int revoked_table, revoked_column, inherited_table, inherited_column;
} findings;

static void note_item(findings *found, const char *item, const char *entry, int is_copy, int scope, const char *column) {
  const char kind = kind_of(item), *mask = item + ID_LENGTH + 1;
  const int revoked = rights_revoked_by(kind);
  if (revoked) {
    if (has_position(mask, 0)) *(is_copy ? &found->inherited_table : &found->revoked_table) |= revoked;
    /* The whole table includes each of its columns. */
    if (scope != QL_ANY_COLUMN && covers(mask, entry, scope == QL_WHOLE_TABLE ? QL_ANY_COLUMN : scope, column)) {
      *(is_copy ? &found->inherited_column : &found->revoked_column) |= revoked;
    }
  } else if (is_copy) {
    return;
  } else if (kind == 'R' || kind == 'W') {
    found->by_table |= kind == 'W' ? ALL_RIGHTS : QL_MAY_READ;
  } else if (kind == 'S' || kind == 'T') {
    found->by_all_tables |= kind == 'T' ? ALL_RIGHTS : QL_MAY_READ;
  } else if ((kind == 'r' || kind == 'w') && covers(mask, entry, scope, column)) {
    found->by_column |= kind == 'w' ? ALL_RIGHTS : QL_MAY_READ;
  }
}

static int lists_column(const char *entry, const char *column) {
  while ((entry = next_item(entry, ' ')) != 0 && !is_name(entry, column)) continue;
  return entry != 0;
}

/* Notes what a revocation means for the entry of a copy, which lists no columns if it is a whole table. */
static void note_copy(findings *found, const char *item, int position, const char *entry, int scope, const char *column) {
  const int revoked = rights_revoked_by(kind_of(item));
  if (!revoked || !has_position(item + ID_LENGTH + 1, (size_t)position)) return;
  if (!next_item(entry, ' ')) found->inherited_table |= revoked;
  else if (scope == QL_WHOLE_TABLE || (scope == QL_ONE_COLUMN && lists_column(entry, column))) found->inherited_column |= revoked;
}

static int is_one_of(const char *name, const char *const *names) {
  while (*names && sqlite3_stricmp(name, *names) != 0) names++;
  return *names != 0;
}

/* These decide which migrations run, so only a grant that names one can write it. `isMigrationHistory`
** in the wire package has the same names. */
static const char *const migration_histories[] = {"quorumlite_migrations", "__drizzle_migrations", "_prisma_migrations", 0};

ql_rights ql_granted(const char *restriction, const char *schema, const char *catalog, const char *table, int scope,
                     const char *column) {
  const char *first = grants_of(restriction, schema);
  findings found = {0};
  for (const char *id = catalog, *entry; (entry = next_entry(&id)) != 0;) {
    if (!is_name(entry, table)) continue;
    if (is_name(id, UNKNOWN_TABLE)) {
      found.inherited_table |= revoked_where(first, catalog, 0);
    } else if (is_name(id, UNKNOWN_COLUMNS)) {
      if (scope == QL_ONE_COLUMN && lists_column(entry, column)) found.inherited_column |= revoked_where(first, catalog, 0);
    } else {
      for (const char *item = first; item; item = next_item(item, ',')) {
        if (strncmp(item, id, ID_LENGTH) != 0) continue;
        if (copied_position(id) >= 0) note_copy(&found, item, copied_position(id), entry, scope, column);
        else note_item(&found, item, entry, id[ID_LENGTH] != ' ', scope, column);
      }
    }
  }
  const int kept_by_table = ~(found.revoked_table | found.revoked_column | found.inherited_column);
  const int needs_name = is_one_of(table, migration_histories) ? QL_MAY_WRITE : 0;
  const int kept_by_database = kept_by_table & ~(found.inherited_table | needs_name);
  return (ql_rights){
      .named = (ql_reads_schema(restriction, schema) ? QL_MAY_READ : 0) | (found.by_column & ~found.revoked_column),
      .by_table = (found.by_table & kept_by_table) | (found.by_all_tables & kept_by_database),
      .by_role = ql_role_of(restriction, schema) & kept_by_database,
  };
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
