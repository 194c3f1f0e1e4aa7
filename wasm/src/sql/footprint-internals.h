/* Turns the cursor operations of SQLite's virtual machine into the items of footprint.h. amalgamation.c
** includes this file after SQLite's source. Every opcode that positions or changes a cursor on a table
** or index must call one of these functions, except those that only step from such a position. */

#define FOOTPRINT_HOOK __attribute__((noinline))
/* A longer index key is represented by this prefix. */
#define FOOTPRINT_FIELDS_MAX 8

enum { FACT_CONTENT = 1, FACT_LARGEST_KEY, FACT_ENTRY };

static u64 footprint_mix(u64 hash, u64 value) {
  hash = (hash ^ value) * 0x9e3779b97f4a7c15ull;
  return (hash ^ (hash >> 32)) * 0xd6e8feb86659fd93ull;
}

static u64 footprint_fact(Pgno root, int fact) { return footprint_mix((u64)root << 8, (u64)fact); }

static int footprint_covers(const VdbeCursor *cursor) {
  return ql_current_footprint.is_recording && cursor->eCurType == CURTYPE_BTREE && !cursor->isEphemeral;
}

static Pgno footprint_sequences(const sqlite3 *db) {
  const Table *table = db->aDb[0].pSchema->pSeqTab;
  return table ? table->tnum : 0;
}

static int footprint_is_sequences(const VdbeCursor *cursor) {
  return cursor->pgnoRoot == footprint_sequences(cursor->uc.pCursor->pBtree->db);
}

static int footprint_fields(const VdbeCursor *cursor) { return MIN(cursor->pKeyInfo->nKeyField, FOOTPRINT_FIELDS_MAX); }

/* Other collations than the three of SQLite may find any two texts equal. NOCASE stops at a zero. */
static u64 footprint_text(u64 hash, const u8 *text, int bytes, const CollSeq *collation, int encoding) {
  const int folds = collation && collation->xCmp == nocaseCollatingFunc && encoding == SQLITE_UTF8;
  if (collation && collation->xCmp == rtrimCollFunc && encoding == SQLITE_UTF8) {
    while (bytes > 0 && text[bytes - 1] == ' ') bytes--;
  } else if (!folds && !sqlite3IsBinary(collation)) return hash;
  for (int i = 0; i < bytes && (text[i] || !folds); i++) {
    hash = (hash ^ (folds ? sqlite3UpperToLower[text[i]] : text[i])) * 0x100000001b3ull;
  }
  return hash;
}

/* Values that compare as equal have the same hash. The types are tested in the order of
** sqlite3VdbeRecordCompareWithSkip. */
static u64 footprint_value(u64 hash, const Mem *value, const KeyInfo *index, int field) {
  if (value->flags & (MEM_Int | MEM_IntReal | MEM_Real)) {
    double number = value->flags & (MEM_Int | MEM_IntReal) ? (double)value->u.i : value->u.r;
    u64 bits = 0;
    if (number != 0) memcpy(&bits, &number, sizeof bits);
    return footprint_mix(hash, bits);
  }
  if (value->flags & (MEM_Str | MEM_Blob)) {
    const CollSeq *collation = value->flags & MEM_Str ? index->aColl[field] : 0;
    hash = footprint_text(hash, (const u8 *)value->z, value->n, collation, index->enc);
  }
  return footprint_mix(hash, 1);
}

FOOTPRINT_HOOK void ql_note_scan(VdbeCursor *cursor) {
  if (footprint_covers(cursor)) ql_note_item(QL_ITEM_READ, footprint_fact(cursor->pgnoRoot, FACT_CONTENT));
}

/* P3 marks the search for the counter of AUTOINCREMENT, which only raises a generated key. */
FOOTPRINT_HOOK void ql_note_rewind(Vdbe *program, const VdbeOp *op) {
  VdbeCursor *cursor = program->apCsr[op->p1];
  if (!footprint_covers(cursor)) return;
  const int is_counter = op->p3 == 1 && footprint_is_sequences(cursor);
  ql_note_item(QL_ITEM_READ, footprint_fact(cursor->pgnoRoot, is_counter ? FACT_LARGEST_KEY : FACT_CONTENT));
}

/* A search for the index entries that begin with the P4 values from register P3 on. A key with
** a NULL never violates a UNIQUE constraint, whatever the index has. */
FOOTPRINT_HOOK void ql_note_probe(Vdbe *program, const VdbeOp *op) {
  VdbeCursor *cursor = program->apCsr[op->p1];
  if (!footprint_covers(cursor)) return;
  for (int i = 0; op->opcode == OP_NoConflict && i < op->p4.i; i++) {
    if (program->aMem[op->p3 + i].flags & MEM_Null) return;
  }
  const int fields = MIN(op->p4.i, footprint_fields(cursor));
  u64 hash = footprint_fact(cursor->pgnoRoot, fields > 0 ? FACT_ENTRY : FACT_CONTENT);
  for (int i = 0; i < fields; i++) {
    const Mem *value = &program->aMem[op->p3 + i];
    if (value->flags & MEM_Zero) return ql_note_scan(cursor);
    hash = footprint_value(hash, value, cursor->pKeyInfo, i);
  }
  ql_note_item(QL_ITEM_READ, hash);
}

/* With BTREE_SEEK_EQ, the loop that follows ends at the first entry with another prefix. */
FOOTPRINT_HOOK void ql_note_seek(Vdbe *program, const VdbeOp *op) {
  VdbeCursor *cursor = program->apCsr[op->p1];
  if (!footprint_covers(cursor)) return;
  if (!cursor->isTable && sqlite3BtreeCursorHasHint(cursor->uc.pCursor, BTREE_SEEK_EQ)) ql_note_probe(program, op);
  else ql_note_scan(cursor);
}

FOOTPRINT_HOOK void ql_note_lookup(VdbeCursor *cursor, i64 rowid) {
  if (!footprint_covers(cursor)) return;
  if (footprint_is_sequences(cursor)) ql_note_scan(cursor);
  else ql_note_item(QL_ITEM_READ, footprint_mix(footprint_fact(cursor->pgnoRoot, FACT_ENTRY), (u64)rowid));
}

/* Called by ql_choose_key. A random key depends on all others. P3 is set for AUTOINCREMENT. */
static void footprint_new_key(const VdbeOp *op, VdbeCursor *cursor, i64 key, int is_overtaken) {
  if (!footprint_covers(cursor) || footprint_is_sequences(cursor)) return;
  if (cursor->useRandomRowid) return ql_note_scan(cursor);
  ql_note_item(QL_ITEM_READ, footprint_fact(cursor->pgnoRoot, FACT_LARGEST_KEY));
  ql_note_item(QL_ITEM_GENERATED, footprint_fact(cursor->pgnoRoot, FACT_LARGEST_KEY));
  ql_current_footprint.generated_root = cursor->pgnoRoot;
  ql_current_footprint.generated_key = key;
  if (cursor->iDb == 0) ql_note_generated_key(cursor->pgnoRoot, key, is_overtaken, op->p3 != 0);
}

/* An explicit key raises the counter of AUTOINCREMENT even if its row is then ignored. A generated key
** directly precedes this call, and is used up by OP_Insert, unless its row is ignored too. Any key
** counts as a write of the counter, because it raises that in an order in which it comes first. */
FOOTPRINT_HOOK void ql_note_counter(Vdbe *program, const Mem *counter, const Mem *key) {
  const ql_footprint *it = &ql_current_footprint;
  if (!it->is_recording) return;
  ql_note_item(QL_ITEM_WRITTEN, footprint_fact(footprint_sequences(program->db), FACT_CONTENT));
  if (key->u.i <= counter->u.i || (it->generated_root && it->generated_key == key->u.i)) return;
  ql_note_item(QL_ITEM_WRITTEN, footprint_fact(footprint_sequences(program->db), FACT_LARGEST_KEY));
}

static void footprint_row(VdbeCursor *cursor, i64 rowid, int may_change_largest) {
  const Pgno root = cursor->pgnoRoot;
  ql_note_item(QL_ITEM_WRITTEN, footprint_fact(root, FACT_CONTENT));
  ql_note_item(QL_ITEM_WRITTEN, footprint_mix(footprint_fact(root, FACT_ENTRY), (u64)rowid));
  if (may_change_largest) ql_note_item(QL_ITEM_WRITTEN, footprint_fact(root, FACT_LARGEST_KEY));
}

/* An UPDATE that changes a rowid deletes the row first. AUTOINCREMENT stores its counter with no other
** flag than OPFLAG_APPEND. */
FOOTPRINT_HOOK void ql_note_insert(VdbeCursor *cursor, i64 rowid, int flags) {
  ql_footprint *it = &ql_current_footprint;
  if (journal_covers(cursor)) journal_note(cursor, rowid, 0, QL_KEY_IS_ROWID);
  if (!footprint_covers(cursor)) return;
  if (footprint_is_sequences(cursor)) {
    if (flags != OPFLAG_APPEND) ql_note_unknown(QL_UNKNOWN_KEYS);
    return footprint_row(cursor, rowid, flags != OPFLAG_APPEND);
  }
  const int is_moved = it->deleted_root == cursor->pgnoRoot && it->deleted_key != rowid;
  if (cursor->iDb == 0 && (is_moved || !(flags & OPFLAG_ISUPDATE))) ql_note_added_key(cursor->pgnoRoot, rowid);
  const int is_generated = it->generated_root == cursor->pgnoRoot && it->generated_key == rowid;
  it->generated_root = it->deleted_root = 0;
  footprint_row(cursor, rowid, !is_generated && !(flags & OPFLAG_ISUPDATE));
}

/* Notes each prefix of an index record, of which `bytes` are available. */
static void footprint_entry(VdbeCursor *cursor, const u8 *record, u32 bytes) {
  ql_note_item(QL_ITEM_WRITTEN, footprint_fact(cursor->pgnoRoot, FACT_CONTENT));
  u64 hash = footprint_fact(cursor->pgnoRoot, FACT_ENTRY);
  u32 header_bytes, type;
  u32 at = getVarint32(record, header_bytes);
  u64 offset = header_bytes;
  for (int i = 0; i < footprint_fields(cursor); i++) {
    if (at >= header_bytes || header_bytes > bytes) return ql_note_unknown(QL_ITEM_WRITTEN);
    at += getVarint32(record + at, type);
    const u32 length = sqlite3VdbeSerialTypeLen(type);
    if (offset + length > bytes) return ql_note_unknown(QL_ITEM_WRITTEN);
    Mem value = {0};
    sqlite3VdbeSerialGet(record + offset, type, &value);
    offset += length;
    hash = footprint_value(hash, &value, cursor->pKeyInfo, i);
    ql_note_item(QL_ITEM_WRITTEN, hash);
  }
}

FOOTPRINT_HOOK void ql_note_index_insert(VdbeCursor *cursor, const Mem *record, int flags) {
  if (journal_covers(cursor)) journal_note(cursor, 0, record->z, flags & OPFLAG_PREFORMAT ? QL_KEY_IS_UNKNOWN : record->n);
  if (!footprint_covers(cursor)) return;
  if (flags & OPFLAG_PREFORMAT) ql_note_unknown(QL_ITEM_WRITTEN);
  else footprint_entry(cursor, (const u8 *)record->z, (u32)record->n);
}

FOOTPRINT_HOOK void ql_note_delete(VdbeCursor *cursor) {
  if (journal_covers(cursor)) journal_delete(cursor);
  if (!footprint_covers(cursor)) return;
  BtCursor *position = cursor->uc.pCursor;
  if (position->eState != CURSOR_VALID) return ql_note_unknown(QL_ITEM_WRITTEN | QL_UNKNOWN_KEYS);
  if (cursor->isTable) {
    ql_current_footprint.deleted_root = cursor->pgnoRoot;
    ql_current_footprint.deleted_key = sqlite3BtreeIntegerKey(position);
    return footprint_row(cursor, ql_current_footprint.deleted_key, 1);
  }
  getCellInfo(position);
  u32 bytes;
  const u8 *record = sqlite3BtreePayloadFetch(position, &bytes);
  footprint_entry(cursor, record, bytes);
}

FOOTPRINT_HOOK void ql_note_clear(Vdbe *program, const VdbeOp *op) {
  if (ql_has_journals && op->p2 == 0) ql_journal_note(program->db, (uint32_t)op->p1, 0, 0, QL_KEY_IS_UNKNOWN);
  ql_note_unknown(QL_ITEM_READ | QL_ITEM_WRITTEN);
}

FOOTPRINT_HOOK void ql_note_virtual_write(Vdbe *program) {
  if (ql_has_journals && !program->pFrame) ql_journal_note(program->db, QL_ROOT_VIRTUAL, 0, 0, QL_KEY_IS_UNKNOWN);
  ql_note_unknown(QL_ITEM_READ | QL_ITEM_WRITTEN);
}

/* json_each and json_tree read only their arguments. */
FOOTPRINT_HOOK void ql_note_virtual_read(const VdbeOp *op) {
  if (op->p4.pVtab->pMod->pModule != &jsonEachModule) ql_note_unknown(QL_ITEM_READ);
}

/* Every statement depends on the schema. A PRAGMA reads the other cookies without a cursor. */
FOOTPRINT_HOOK void ql_note_cookie(Vdbe *program, const VdbeOp *op) {
  if (op->p1 != 0) return;
  if (ql_has_journals) ql_journal_note(program->db, QL_ROOT_SCHEMA, 0, 0, QL_KEY_IS_UNKNOWN);
  ql_note_unknown(QL_ITEM_READ | QL_ITEM_WRITTEN);
  if (op->p2 == BTREE_SCHEMA_VERSION) ql_note_unknown(QL_UNKNOWN_KEYS | QL_UNKNOWN_SCHEMA);
}
