/* Makes the plan of a statement depend only on its text, its parameters and the version of the
** database, and not on what its connection has done before. A plan decides the order of rows, and a
** transaction that runs again on another connection has to get the same rows. "Plans" in README.md
** has the rules. defines.txt includes this file ahead of sqlite3.c, whose text stays unchanged.
**
** test/unit/sqlite/connection/plans.test.ts fails if a hook has no effect. */
#ifndef QL_PLANNING_H
#define QL_PLANNING_H

struct sqlite3;
struct Parse;

/* sqlite-internals.h */

/* Adds to the statement that is being compiled. It takes the arguments of the authorizer. */
void ql_planning_compile(struct Parse *parse, int action, const char *table, const char *schema);
int ql_load_statistics(struct sqlite3 *db, int database);
/* Whether the schema of `main` that the connection has in memory has a table of statistics. */
int ql_has_statistics(struct sqlite3 *db);
/* Whether the connection has a schema of `main` in memory, and its cookie is not this one. */
int ql_has_other_cookie(struct sqlite3 *db, int cookie);

/* planning.c */

void ql_note_parsed_schema(struct sqlite3 *db, int cookie);
/* Whether the connection may have other estimates than one that reads the same schema anew. */
int ql_has_own_estimates(struct sqlite3 *db);

/* Redirects both calls of sqlite3AnalysisLoad, and stores the result in their variable `rc`. The first
** token in the parentheses tells a call (`db`) from the declaration and the definition (`sqlite3`).
** One call already follows `rc =`, which SQLITE_OK completes. */
#define sqlite3AnalysisLoad(first, second) QL_ANALYSIS_LOAD_##first, second)
#define QL_ANALYSIS_LOAD_sqlite3 original_analysis_load(sqlite3
#define QL_ANALYSIS_LOAD_db SQLITE_OK, rc = ql_load_statistics(db

#endif
