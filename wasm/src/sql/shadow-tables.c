/* Parses the arguments of a full-text table as its module does, to tell which shadow tables it has:
** see shadow-tables.h. Arguments that the module refuses need no handling, because such a table
** cannot be opened. */
#include "sql/shadow-tables.h"

#include <string.h>

#include "sqlite3.h"

/* The index in argv of the first argument. The names of the module, the database and the table come
** before it. */
#define FIRST_ARGUMENT 3

static int is(const char *text, const char *word) { return sqlite3_stricmp(text, word) == 0; }

/* FTS5 accepts any prefix of an option's name, and takes the first option in this order that begins
** with it. */
enum { CONTENT, CONTENTLESS_DELETE, CONTENTLESS_UNINDEXED, CONTENT_ROWID, COLUMNSIZE, OTHER_OPTION, COLUMN };
static const char *const fts5_options[] = {"content", "contentless_delete", "contentless_unindexed", "content_rowid", "columnsize"};

static int fts5_kind_of(const char *argument) {
  size_t length = strspn(argument, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_");
  if (length == 0 || argument[length + strspn(argument + length, " ")] != '=') return COLUMN;
  int kind = CONTENT;
  while (kind < OTHER_OPTION && sqlite3_strnicmp(fts5_options[kind], argument, (int)length) != 0) kind++;
  return kind;
}

/* Whether an FTS5 table has the shadow table with this suffix. This mirrors sqlite3Fts5ConfigParse
** and sqlite3Fts5StorageOpen. */
static int fts5_has(int argc, char *const *argv, const char *suffix) {
  int stores_content = 1, stores_sizes = 1, stores_unindexed = 0, has_unindexed = 0;
  for (int i = FIRST_ARGUMENT; i < argc; i++) {
    int kind = fts5_kind_of(argv[i]);
    /* The value of a boolean option is 0 or 1, which may be quoted. */
    int is_on = strchr(argv[i], '1') != 0;
    if (kind == CONTENT) stores_content = 0;
    if (kind == COLUMNSIZE) stores_sizes = is_on;
    if (kind == CONTENTLESS_UNINDEXED) stores_unindexed = is_on;
    if (kind == COLUMN && sqlite3_strlike("_%unindexed%", argv[i], 0) == 0) has_unindexed = 1;
  }
  if (is(suffix, "content")) return stores_content || (stores_unindexed && has_unindexed);
  return is(suffix, "docsize") ? stores_sizes : 1;
}

static int fts4_has_option(int argc, char *const *argv, const char *option) {
  for (int i = FIRST_ARGUMENT; i < argc; i++) {
    if (sqlite3_strnicmp(argv[i], option, (int)strlen(option)) == 0) return 1;
  }
  return 0;
}

/* Whether an FTS4 table has the shadow table with this suffix. This mirrors fts3InitVtab. The only
** valid value of `matchinfo` is fts3, which omits `docsize`. */
static int fts4_has(int argc, char *const *argv, const char *suffix) {
  if (is(suffix, "content")) return !fts4_has_option(argc, argv, "content=");
  return is(suffix, "docsize") ? !fts4_has_option(argc, argv, "matchinfo=") : 1;
}

int ql_has_shadow_table(int argc, char *const *argv, const char *suffix) {
  if (is(argv[0], "fts5")) return fts5_has(argc, argv, suffix);
  if (is(argv[0], "fts4")) return fts4_has(argc, argv, suffix);
  /* FTS3 has no table `docsize`. It creates its table `stat` only when it needs it, but uses any
  ** table of that name. An R-tree always has all of its tables. */
  return !(is(argv[0], "fts3") && is(suffix, "docsize"));
}
