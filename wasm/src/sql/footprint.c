/* Collects the items of a statement for the host. See footprint.h. */
#include "sql/footprint.h"

#include <limits.h>
#include <stddef.h>

#include "quorumlite.h"

static_assert(sizeof(ql_added_keys) == 40 && offsetof(ql_footprint, tables) == 16, "footprint.ts has this layout");

ql_footprint ql_current_footprint;

void ql_footprint_begin(void) {
  ql_footprint *it = &ql_current_footprint;
  it->count = it->unknown = it->table_count = it->is_overtaken = 0;
  it->generated_root = it->deleted_root = 0;
  it->is_recording = 1;
}

int ql_footprint_enable(int on) {
  const int was_on = ql_current_footprint.is_recording;
  ql_current_footprint.is_recording = on;
  return was_on;
}

const void *ql_footprint_end(void) {
  ql_current_footprint.is_recording = 0;
  return &ql_current_footprint;
}

void ql_note_unknown(int kinds) {
  if (ql_current_footprint.is_recording) ql_current_footprint.unknown |= (uint32_t)kinds;
}

void ql_note_item(int kind, uint64_t hash) {
  ql_footprint *it = &ql_current_footprint;
  const uint32_t item = ((uint32_t)(hash >> 32) & ~3u) | (uint32_t)kind;
  uint32_t *recent = &it->recent[item & 255];
  if (*recent < it->count && it->items[*recent] == item) return;
  if (it->count < QL_ITEMS_MAX) it->items[*recent = it->count++] = item;
  else ql_note_unknown(kind == QL_ITEM_READ ? QL_ITEM_READ : QL_ITEM_WRITTEN);
}

/* Null if there are too many tables. */
static ql_added_keys *keys_of(uint32_t root) {
  ql_footprint *it = &ql_current_footprint;
  for (uint32_t i = 0; i < it->table_count; i++) {
    if (it->tables[i].root == root) return &it->tables[i];
  }
  if (it->table_count == QL_TABLES_MAX) {
    ql_note_unknown(QL_UNKNOWN_KEYS);
    return nullptr;
  }
  it->tables[it->table_count] = (ql_added_keys){.root = root, .lowest = LLONG_MAX, .highest = LLONG_MIN};
  return &it->tables[it->table_count++];
}

void ql_note_generated_key(uint32_t root, long long key, int is_overtaken, int is_counted) {
  ql_added_keys *keys = keys_of(root);
  if (!keys) {
    ql_current_footprint.is_overtaken |= is_overtaken != 0;
    return;
  }
  keys->pending = key;
  keys->pending_flags = QL_KEYS_GENERATED | (is_overtaken ? QL_KEYS_OVERTAKEN : 0);
  if (is_counted && !is_overtaken) ql_note_added_key(root, key);
}

void ql_note_added_key(uint32_t root, long long key) {
  ql_added_keys *keys = keys_of(root);
  if (!keys) return;
  const uint32_t flags = keys->pending == key ? keys->pending_flags : 0;
  keys->flags |= flags;
  ql_current_footprint.is_overtaken |= (flags & QL_KEYS_OVERTAKEN) != 0;
  if (flags & QL_KEYS_OVERTAKEN && key < keys->highest) keys->flags |= QL_KEYS_DESCENDING;
  if (key < keys->lowest) keys->lowest = key;
  if (key > keys->highest) keys->highest = key;
}
