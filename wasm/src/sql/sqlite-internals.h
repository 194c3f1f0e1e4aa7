/* Small functions that use SQLite's private structures. amalgamation.c includes this file after
** SQLite's source. */

/* As SQLITE_DBCONFIG_DQS_DML and SQLITE_DBCONFIG_DQS_DDL, which would make SQLite compile all
** statements of the connection again at each change. */
void ql_allow_quoted_strings(sqlite3 *db, int allow) {
  const u64 both = SQLITE_DqsDML | SQLITE_DqsDDL;
  db->flags = allow ? db->flags | both : db->flags & ~both;
}

/* Whether SQLite is compiling a statement of its own while it compiles another one, as a virtual
** table does when it is first used. */
int ql_is_nested_compilation(sqlite3 *db) { return db->pParse && db->pParse->pOuterParse; }

/* Discards the compiled foreign key actions. SQLite keeps them in the schema and in statements. */
void ql_forget_actions(sqlite3 *db) {
  for (int i = 0; i < db->nDb; i++) {
    if (db->aDb[i].pSchema) sqlite3FkClearTriggerCache(db, i);
  }
  sqlite3ExpirePreparedStatements(db, 0);
}

/* SQLite inserts a generated key without checking that it is free. Only a key below its own can be
** taken. If the search fails, so does the insert that follows. */
static i64 choose_key(Vdbe *program, const VdbeOp *op, VdbeCursor *cursor, i64 key) {
  if (op->p4type != P4_TABLE || cursor->iDb != 0 || cursor->useRandomRowid) return key;
  sqlite3 *db = program->db;
  const Table *table = op->p4.pTab;
  int flags = table->iPKey >= 0 ? QL_KEY_DECLARED : 0;
  if (!program->pFrame && db->nVdbeExec == 1) flags |= QL_KEY_OUTERMOST;
  if (db->mDbFlags & DBFLAG_SchemaChange) flags |= QL_KEY_NEW_SCHEMA;
  i64 chosen = ql_ask_for_key(db, table->zName, flags, key);
  if (chosen >= key) return chosen;
  int comparison = 0;
  if (sqlite3BtreeTableMoveto(cursor->uc.pCursor, chosen, 0, &comparison) == SQLITE_OK && comparison != 0) return chosen;
  chosen = ql_ask_for_key(db, table->zName, flags | QL_KEY_TAKEN, key);
  return MAX(chosen, key);
}

/* Counts at most the size that the row will have as cells. Above the limit, the table that collects
** the rows gets no further pages, which fails the statement with SQLITE_FULL. */
static void count_returning_row(Vdbe *program, const VdbeOp *make_record, VdbeCursor *cursor) {
  u64 bytes = 0;
  for (int i = 0; i < make_record->p2; i++) {
    const Mem *value = &program->aMem[make_record->p1 + i];
    bytes += 4;
    if (value->flags & MEM_Null) continue;
    if (value->flags & (MEM_Int | MEM_Real | MEM_IntReal)) bytes += 4;
    else if (value->flags & MEM_Blob) bytes += (u64)value->n + (value->flags & MEM_Zero ? value->u.nZero : 0);
    else if (value->flags & MEM_Str) bytes += value->enc == SQLITE_UTF8 ? value->n : value->n / 2;
  }
  if (!ql_count_returning_row(program->db, bytes)) sqlite3PagerMaxPageCount(cursor->uc.pCursor->pBt->pPager, 1);
}

i64 ql_choose_key(Vdbe *program, const VdbeOp *op, VdbeCursor *cursor, i64 key) {
  if (op->p5 == QL_RETURNING_ROW) count_returning_row(program, op - 1, cursor);
  const i64 chosen = choose_key(program, op, cursor, key);
  footprint_new_key(op, cursor, chosen, chosen < key);
  return chosen;
}

int ql_has_statistics(sqlite3 *db) {
  const Hash *tables = &db->aDb[0].pSchema->tblHash;
  return sqlite3HashFind(tables, "sqlite_stat1") || sqlite3HashFind(tables, "sqlite_stat4");
}

int ql_has_other_cookie(sqlite3 *db, int cookie) {
  return DbHasProperty(db, 0, DB_SchemaLoaded) && db->aDb[0].pSchema->schema_cookie != cookie;
}

/* The share of its b-tree that a cursor has passed, if all pages of a level are equally full. */
static int percent_passed(const BtCursor *cursor) {
  double passed = 0, share = 100;
  for (int depth = 0; depth < cursor->iPage; depth++) {
    share /= cursor->apPage[depth]->nCell + 1;
    passed += share * cursor->aiIdx[depth];
  }
  return (int)MIN(passed, 100);
}

/* Returns how far the outermost running scan of a table or index has come, or 0 without one. A cursor
** loses its path while its b-tree is changed, and `previous` then stands. Only the progress handler
** may call this, because cursors are consistent only between instructions. */
int ql_find_scan_percent(sqlite3 *db, int previous) {
  int percent = 0;
  for (const Vdbe *program = db->pVdbe; program; program = program->pVNext) {
    if (program->eVdbeState != VDBE_RUN_STATE) continue;
    /* While a trigger runs, the first frame has the statement's own instructions and cursors. */
    const VdbeFrame *frame = program->pFrame;
    while (frame && frame->pParent) frame = frame->pParent;
    const Op *ops = frame ? frame->aOp : program->aOp;
    const int count = frame ? frame->nOp : program->nOp;
    for (int i = 0; i < count; i++) {
      if (ops[i].opcode != OP_Rewind) continue;
      const VdbeCursor *cursor = (frame ? frame->apCsr : program->apCsr)[ops[i].p1];
      if (!cursor || cursor->eCurType != CURTYPE_BTREE || cursor->isEphemeral || cursor->iDb != 0) continue;
      const BtCursor *btree = cursor->uc.pCursor;
      if (btree->eState == CURSOR_REQUIRESEEK) percent = previous;
      else if (btree->eState == CURSOR_VALID || btree->eState == CURSOR_SKIPNEXT) percent = percent_passed(btree);
      else continue;
      break;
    }
  }
  return percent;
}
