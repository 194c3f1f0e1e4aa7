/* Adds the functions that need SQLite's private structures. defines.txt includes this file after the hooks, ahead of
** sqlite3.c. The amalgamation has an include guard, so it is still compiled only once. */
#include "sqlite3.c"

/* As SQLITE_DBCONFIG_DQS_DML and SQLITE_DBCONFIG_DQS_DDL, which would make SQLite compile all
** statements of the connection again at each change. */
void ql_allow_quoted_strings(sqlite3 *db, int allow) {
  const u64 both = SQLITE_DqsDML | SQLITE_DqsDDL;
  db->flags = allow ? db->flags | both : db->flags & ~both;
}

static int writes_statistics(int action, const char *table, const char *schema) {
  if (action != SQLITE_ANALYZE && !QL_IS_WRITE(action)) return 0;
  if (sqlite3_stricmp(schema, "main") != 0) return 0;
  return action == SQLITE_ANALYZE || sqlite3_stricmp(table, "sqlite_stat1") == 0 || sqlite3_stricmp(table, "sqlite_stat4") == 0;
}

void ql_planning_compile(Parse *parse, int action, const char *table, const char *schema) {
  /* A connection reads the statistics only with the schema, so a new cookie has to announce them. */
  if (writes_statistics(action, table, schema) && sqlite3GetVdbe(parse)) sqlite3ChangeCookie(parse, 0);

  /* `smimask` marks the parameters for which it only matters to the plan whether they are 0 or 1.
  ** sqlite3VdbeSwap passes these marks on to the next program of the statement. If that one depends on
  ** the whole value, by sqlite_stat4 or a partial index, it would be kept for all later values. */
  Vdbe *previous = parse->pReprepare;
  if (previous) {
    previous->expmask &= ~previous->smimask;
    previous->smimask = 0;
  }
}

/* Loads all statistics, or fails. While SQLite reads a schema it ignores any failure of this step, and
** would keep planning with the part that it has read before an interrupt or a missing page. */
int ql_load_statistics(sqlite3 *db, int database) {
  /* Connections have different limits on the size of a value, and each needs all samples. */
  int length_limit = sqlite3_limit(db, SQLITE_LIMIT_LENGTH, SQLITE_MAX_LENGTH);
  int code = original_analysis_load(db, database);
  sqlite3_limit(db, SQLITE_LIMIT_LENGTH, length_limit);
  if (!db->init.busy) return code;
  if (database == 0) ql_note_parsed_schema(db, db->aDb[0].pSchema->schema_cookie);
  /* Malformed statistics are the same for all connections, and must not make a database unreadable. */
  int is_malformed = (code & 0xff) == SQLITE_ERROR || (code & 0xff) == SQLITE_CORRUPT;
  return is_malformed ? SQLITE_OK : code;
}

int ql_has_statistics(sqlite3 *db) {
  const Hash *tables = &db->aDb[0].pSchema->tblHash;
  return sqlite3HashFind(tables, "sqlite_stat1") || sqlite3HashFind(tables, "sqlite_stat4");
}

int ql_has_other_cookie(sqlite3 *db, int cookie) {
  return DbHasProperty(db, 0, DB_SchemaLoaded) && db->aDb[0].pSchema->schema_cookie != cookie;
}
