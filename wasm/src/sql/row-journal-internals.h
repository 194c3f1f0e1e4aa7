/* Finds the keys for row-journal.h in SQLite's cursors. amalgamation.c includes this file after
** SQLite's source, and footprint-internals.h calls it for each write. */

static void journal_note(const VdbeCursor *cursor, i64 rowid, const void *record, int bytes) {
  ql_journal_note(cursor->uc.pCursor->pBtree->db, cursor->pgnoRoot, rowid, record, bytes);
}

static int journal_covers(const VdbeCursor *cursor) {
  return ql_has_journals && cursor->eCurType == CURTYPE_BTREE && !cursor->isEphemeral && cursor->iDb == 0;
}

/* A cursor that another one has displaced keeps its key in `nKey` and `pKey`. */
static void journal_delete(const VdbeCursor *cursor) {
  BtCursor *position = cursor->uc.pCursor;
  if (position->eState == CURSOR_REQUIRESEEK) {
    return journal_note(cursor, position->nKey, position->pKey, cursor->isTable ? QL_KEY_IS_ROWID : (int)position->nKey);
  }
  if (position->eState != CURSOR_VALID) return journal_note(cursor, 0, 0, QL_KEY_IS_UNKNOWN);
  if (cursor->isTable) return journal_note(cursor, sqlite3BtreeIntegerKey(position), 0, QL_KEY_IS_ROWID);
  Mem record;
  sqlite3VdbeMemInit(&record, position->pBtree->db, MEM_Null);
  const int code = sqlite3VdbeMemFromBtreeZeroOffset(position, sqlite3BtreePayloadSize(position), &record);
  journal_note(cursor, 0, record.z, code == SQLITE_OK ? record.n : QL_KEY_IS_UNKNOWN);
  sqlite3VdbeMemRelease(&record);
}

void ql_swap_suspended(sqlite3 *db, ql_suspended *other) {
  const u64 swapped = SQLITE_ForeignKeys | SQLITE_EnableTrigger;
  const ql_suspended own = {db->flags & swapped, db->xPreUpdateCallback, db->lastRowid, db->nChange, db->nTotalChange};
  db->flags = (db->flags & ~swapped) | other->flags;
  db->xPreUpdateCallback = other->preupdate_hook;
  db->lastRowid = other->last_rowid;
  db->nChange = other->changes;
  db->nTotalChange = other->total_changes;
  *other = own;
  sqlite3ExpirePreparedStatements(db, 0);
}
