/* Some tables keep the values of deleted rows: the change feed, the samples of ANALYZE, and the shadow
** tables with the index of a full-text or R-tree table. A statement that reads one asks the host for
** permission whenever it starts, so a compiled statement can be shared by all principals, and other
** statements cost nothing more. */
#ifndef QL_DELETED_VALUES_H
#define QL_DELETED_VALUES_H

/* A flag of sqlite3_prepare_v3 for the statements that do not come from SQLite or its modules. SQLite
** ignores SQLITE_PREPARE_NORMALIZE, but passes it on when it compiles a statement again. */
#define QL_PREPARE_FROM_OUTSIDE 0x02

struct sqlite3;
struct Parse;
struct SrcItem;
struct SrcList;
struct Table;

/* connection.c */
int ql_may_read_deleted(struct sqlite3 *db);

/* deleted-values-internals.h: the calls that patch 15 adds to SQLite. */

/* Returns `table`, which is what `item` has resolved to, or 0. */
struct Table *ql_note_deleted_values(struct Parse *parse, const struct SrcItem *item, struct Table *table);
struct Table *ql_lookup_insert_target(struct Parse *parse, struct SrcList *list);
void ql_guard_deleted_values(struct Parse *parse);

#endif
