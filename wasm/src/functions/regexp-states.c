/* See regexp-states.h. */
#include "functions/regexp-states.h"

#include <string.h>

#include "sqlite3.h"

#define BUCKETS 1024
/* About 2,000 states. */
#define BYTES_MAX (2u << 20)

/* Returns zeroed memory, or 0. After a failure, the cache counts as full. */
static void *allocate(ql_regexp_states *states, size_t bytes) {
  void *memory = bytes <= BYTES_MAX - states->bytes ? sqlite3_malloc64(bytes) : 0;
  states->bytes = memory ? states->bytes + (uint32_t)bytes : BYTES_MAX;
  return memory ? memset(memory, 0, bytes) : 0;
}

static int are_all_marked(const ql_regexp_state *state, const uint64_t *marks, uint64_t mark) {
  for (int32_t i = 0; i < state->count; i++) {
    if (marks[state->instructions[i]] != mark) return 0;
  }
  return 1;
}

ql_regexp_state *ql_regexp_state_of(ql_regexp_states *states, const int32_t *instructions, int32_t count, int32_t before,
                                    uint64_t *marks, uint64_t mark) {
  if (!states->buckets && !(states->buckets = allocate(states, BUCKETS * sizeof *states->buckets))) return 0;
  /* A sum does not depend on the order of the instructions. */
  uint32_t hash = (uint32_t)before;
  for (int32_t i = 0; i < count; i++) {
    uint32_t mixed = (uint32_t)instructions[i] * 0x9e3779b1u;
    hash += mixed ^ mixed >> 15;
    marks[instructions[i]] = mark;
  }
  ql_regexp_state **bucket = &states->buckets[hash % BUCKETS], *state;
  for (state = *bucket; state; state = state->in_bucket) {
    if (state->hash == hash && state->count == count && state->before == before && are_all_marked(state, marks, mark)) return state;
  }
  size_t bytes = (size_t)count * sizeof *instructions;
  if (!(state = allocate(states, sizeof *state + bytes))) return 0;
  state->count = count;
  state->before = before;
  state->hash = hash;
  memcpy(state->instructions, instructions, bytes);
  state->in_bucket = *bucket;
  return *bucket = state;
}

void ql_regexp_states_free(ql_regexp_states *states) {
  for (int i = 0; states->buckets && i < BUCKETS; i++) {
    for (ql_regexp_state *state = states->buckets[i], *next; state; state = next) {
      next = state->in_bucket;
      sqlite3_free(state);
    }
  }
  sqlite3_free(states->buckets);
}
