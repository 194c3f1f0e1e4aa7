/* Lets the host replace the keys that SQLite generates (patches/11-let-the-host-choose-keys.patch). */
#ifndef QL_GENERATED_KEYS_H
#define QL_GENERATED_KEYS_H

struct sqlite3;
struct Vdbe;
struct VdbeOp;
struct VdbeCursor;

/* The flags of ql_import_new_key. */
#define QL_KEY_DECLARED 1   /* the table has an INTEGER PRIMARY KEY */
#define QL_KEY_OUTERMOST 2  /* the row is not inserted by a trigger or a virtual table */
#define QL_KEY_TAKEN 4      /* the previous answer is the key of an existing row */
#define QL_KEY_NEW_SCHEMA 8 /* the open transaction has changed the schema */

/* P5 of an OP_NewRowid that follows the OP_MakeRecord of a row of RETURNING (patches/14-mark-returning-rows.patch). */
#define QL_RETURNING_ROW 1

/* statement.c: counts the encoded size of a row of RETURNING. Returns whether the result is still within its limit. */
int ql_count_returning_row(struct sqlite3 *db, unsigned long long bytes);

/* sqlite-internals.h: returns the key that OP_NewRowid uses instead of `key`. */
long long ql_choose_key(struct Vdbe *program, const struct VdbeOp *op, struct VdbeCursor *cursor, long long key);

/* generated-keys.c: returns the host's answer, or `key` if the host has not asked to choose. */
long long ql_ask_for_key(struct sqlite3 *db, const char *table, int flags, long long key);

#endif
