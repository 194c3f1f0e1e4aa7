/* Records what a statement reads and writes (patches/13-report-reads-and-writes.patch), so that the
** host can tell whether earlier transactions may have changed its outcome. Each item is a hash of a
** row, of a prefix of an index key, or of one of these facts about a b-tree: its content, or the
** largest key apart from generated ones. A collision only makes statements seem to overlap. The range
** of the keys that it adds to each table is recorded too. */
#ifndef QL_FOOTPRINT_H
#define QL_FOOTPRINT_H

#include <stdint.h>

struct Vdbe;
struct VdbeOp;
struct VdbeCursor;
struct sqlite3_value;

/* The kind of an item, in its two lowest bits. Also the bits of `unknown`. */
#define QL_ITEM_READ 1
#define QL_ITEM_WRITTEN 2
/* The statement has generated a key for the table whose largest key this item stands for. */
#define QL_ITEM_GENERATED 3
#define QL_ITEMS_MAX (128 * 1024)

/* Further bits of `unknown`: tables may have got keys that are not recorded; the schema has changed. */
#define QL_UNKNOWN_KEYS 4
#define QL_UNKNOWN_SCHEMA 8

/* The flags of ql_added_keys: SQLite has generated one of the keys; the host has replaced one with a
** lower key; such a key is also below one that was recorded earlier. */
#define QL_KEYS_GENERATED 1
#define QL_KEYS_OVERTAKEN 2
#define QL_KEYS_DESCENDING 4
#define QL_TABLES_MAX 64

/* The keys added to one table. footprint.ts reads the first four fields. */
typedef struct {
  uint32_t root;
  uint32_t flags;
  long long lowest; /* above `highest` until a key is added */
  long long highest;
  long long pending; /* with `pending_flags`: a generated key whose row is not inserted yet */
  uint32_t pending_flags;
} ql_added_keys;

/* footprint.ts reads the fields up to `items`. */
typedef struct {
  uint32_t count;
  uint32_t unknown; /* whether the statement may have read, or written, more than its items */
  uint32_t table_count;
  uint32_t is_overtaken; /* whether QL_KEYS_OVERTAKEN holds for a table, even one that `tables` lacks */
  ql_added_keys tables[QL_TABLES_MAX];
  uint32_t items[QL_ITEMS_MAX];
  uint32_t recent[256]; /* positions in `items` by hash, which find most repeated items */
  int is_recording;
  uint32_t generated_root; /* with `generated_key`: the last generated key; 0 if there is none */
  long long generated_key;
  uint32_t deleted_root; /* with `deleted_key`: the last deleted row; 0 if a row was inserted since */
  long long deleted_key;
} ql_footprint;

extern ql_footprint ql_current_footprint;

void ql_note_item(int kind, uint64_t hash);
void ql_note_unknown(int kinds);
/* With `is_counted`, the key raises the counter of AUTOINCREMENT even if its row is not inserted. */
void ql_note_generated_key(uint32_t root, long long key, int is_overtaken, int is_counted);
void ql_note_added_key(uint32_t root, long long key);

/* footprint-internals.h */
void ql_note_scan(struct VdbeCursor *cursor);
void ql_note_rewind(struct Vdbe *program, const struct VdbeOp *op);
void ql_note_seek(struct Vdbe *program, const struct VdbeOp *op);
void ql_note_probe(struct Vdbe *program, const struct VdbeOp *op);
void ql_note_lookup(struct VdbeCursor *cursor, long long rowid);
void ql_note_counter(struct Vdbe *program, const struct sqlite3_value *counter, const struct sqlite3_value *key);
void ql_note_insert(struct VdbeCursor *cursor, long long rowid, int flags);
void ql_note_index_insert(struct VdbeCursor *cursor, const struct sqlite3_value *record, int flags);
void ql_note_delete(struct VdbeCursor *cursor);
void ql_note_virtual_read(const struct VdbeOp *op);
void ql_note_clear(struct Vdbe *program, const struct VdbeOp *op);
void ql_note_virtual_write(struct Vdbe *program);
void ql_note_cookie(struct Vdbe *program, const struct VdbeOp *op);

#endif
