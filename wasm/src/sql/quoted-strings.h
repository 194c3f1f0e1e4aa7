/* Adds a function that needs SQLite's private structures. defines.txt includes this file last, ahead of
** sqlite3.c. The amalgamation has an include guard, so it is still compiled only once. */
#include "sqlite3.c"

/* As SQLITE_DBCONFIG_DQS_DML and SQLITE_DBCONFIG_DQS_DDL, which would make SQLite compile all
** statements of the connection again at each change. */
void ql_allow_quoted_strings(sqlite3 *db, int allow) {
  const u64 both = SQLITE_DqsDML | SQLITE_DqsDDL;
  db->flags = allow ? db->flags | both : db->flags & ~both;
}
