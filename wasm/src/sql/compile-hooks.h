/* Adds three steps to the compilation of statements, for which SQLite has no interface. defines.txt
** includes this file ahead of sqlite3.c, whose text stays unchanged. The macro extends both calls of
** the authorizer, which every connection has, and uses their variable `pParse`.
**
** 1. Every SELECT opens the main database and verifies its schema when it begins to run. SQLite
**    itself does so only for a program that opens a table. A cached query of a view of constants
**    would therefore keep its rows after the view was replaced, and would have no snapshot.
** 2. A write by a trigger or a foreign key action of a shadow table is reported to written-tables.c.
** 3. The rules of planning.h are applied.
**
** test/unit/sqlite/connection/random-schemas.test.ts fails if step 1 or 2 has no effect. */
#ifndef QL_COMPILE_HOOKS_H
#define QL_COMPILE_HOOKS_H

struct sqlite3;
void ql_written_note_shadow_action(struct sqlite3 *db);

#define QL_IS_WRITE(action) (action == SQLITE_INSERT || action == SQLITE_UPDATE || action == SQLITE_DELETE)

#define xAuth(context, action, table, column, schema, trigger)                                               \
  xAuth(context, action, table, column, schema, trigger);                                                    \
  ql_planning_compile(pParse, action, table, schema);                                                        \
  if (action == SQLITE_SELECT && sqlite3ReadSchema(pParse) == SQLITE_OK) sqlite3CodeVerifySchema(pParse, 0); \
  if (QL_IS_WRITE(action) && pParse->pTriggerTab && (pParse->pTriggerTab->tabFlags & TF_Shadow))             \
  ql_written_note_shadow_action(db)

#endif
