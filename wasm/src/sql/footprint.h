/* Records what a statement reads and writes (patches/13-report-reads-and-writes.patch), so that the
** host can tell whether earlier transactions may have changed its outcome. Each item is a hash of a
** row, of a prefix of an index key, or of one of these facts about a b-tree: its content, or the
** largest key apart from generated ones. A collision only makes statements seem to overlap. */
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
#define QL_ITEMS_MAX 1024

/* footprint.ts reads the first three fields. */
typedef struct {
  uint32_t count;
  uint32_t unknown; /* whether the statement may have read, or written, more than its items */
  uint32_t items[QL_ITEMS_MAX];
  int is_recording;
  uint32_t generated_root; /* with `generated_key`: the last generated key; 0 if there is none */
  long long generated_key;
} ql_footprint;

extern ql_footprint ql_current_footprint;

void ql_note_item(int kind, uint64_t hash);
void ql_note_unknown(int kinds);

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

#endif
