/* Collects the items of a statement for the host. See footprint.h. */
#include "sql/footprint.h"

#include "quorumlite.h"

ql_footprint ql_current_footprint;

void ql_footprint_begin(void) {
  ql_footprint *it = &ql_current_footprint;
  it->count = it->unknown = it->generated_root = 0;
  it->is_recording = 1;
}

const void *ql_footprint_end(void) {
  ql_current_footprint.is_recording = 0;
  return &ql_current_footprint;
}

void ql_note_unknown(int kinds) { ql_current_footprint.unknown |= (uint32_t)kinds; }

void ql_note_item(int kind, uint64_t hash) {
  ql_footprint *it = &ql_current_footprint;
  const uint32_t item = ((uint32_t)(hash >> 32) & ~3u) | (uint32_t)kind;
  if (it->count > 0 && it->items[it->count - 1] == item) return;
  if (it->count < QL_ITEMS_MAX) it->items[it->count++] = item;
  else ql_note_unknown(kind == QL_ITEM_READ ? QL_ITEM_READ : QL_ITEM_WRITTEN);
}
