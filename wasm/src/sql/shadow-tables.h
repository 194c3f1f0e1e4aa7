/* Makes SQLite treat a table as a shadow table only if its virtual table really has it. defines.txt
** includes this file ahead of sqlite3.c, whose text stays unchanged.
**
** SQLite asks a module only about the suffix of a name
** (https://sqlite.org/vtab.html#the_xshadowname_method). So it mistakes an ordinary table
** `page_content` for a shadow table of the FTS5 table `page`, even if `page` has external content.
** It then refuses writes to that table, and `PRAGMA table_list` hides it from the change feed and
** from all tools.
**
** The macro adds two conditions to both calls of xShadowName, in sqlite3IsShadowTableOf and
** sqlite3MarkAllShadowTablesOf. It uses their variables: `pTab` is the virtual table. The first
** condition applies while a schema is read, when SQLite would also match the schema's tables with a
** temporary virtual table. test/integration/semantics/shadow-tables.test.ts fails if the macro has
** no effect. */
#ifndef QL_SHADOW_TABLES_H
#define QL_SHADOW_TABLES_H

/* Whether a virtual table has the shadow table with this suffix. The suffix must be one that its
** module knows. `argv` has the arguments of xCreate. */
int ql_has_shadow_table(int argc, char *const *argv, const char *suffix);

#define xShadowName(suffix)                                                                    \
  xShadowName(suffix) && (!db->init.busy || pTab->pSchema == db->aDb[db->init.iDb].pSchema) && \
      ql_has_shadow_table(pTab->u.vtab.nArg, pTab->u.vtab.azArg, suffix)

#endif
