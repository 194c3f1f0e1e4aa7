/* Tells the host which rows of the main database a connection changes, and lets the host refuse the
** commit. A long write uses this to catch up with the writes beside it. Changes that are rolled back
** are reported too. */
#ifndef QL_ROW_JOURNAL_H
#define QL_ROW_JOURNAL_H

#include <stdint.h>

struct sqlite3;

/* The root page that stands for any virtual table, if a statement writes to it without a trigger. */
#define QL_ROOT_VIRTUAL 0
/* The root page of sqlite_schema, which also stands for the header of the file. */
#define QL_ROOT_SCHEMA 1
/* Values of `bytes` that come without a record: the key is the rowid; any row may have changed. */
#define QL_KEY_IS_ROWID 0
#define QL_KEY_IS_UNKNOWN (-1)

/* What ql_conn_set_replaying takes out of a connection, and puts back afterwards. */
typedef struct {
  uint64_t flags;
  void (*preupdate_hook)(void *, struct sqlite3 *, int, const char *, const char *, long long, long long);
  long long last_rowid, changes, total_changes;
} ql_suspended;

/* Set once any connection has reported its changes. Until then, a write pays only for this test. */
extern int ql_has_journals;

void ql_journal_note(struct sqlite3 *db, uint32_t root, long long rowid, const void *record, int bytes);

/* row-journal-internals.h */
void ql_swap_suspended(struct sqlite3 *db, ql_suspended *other);

#endif
