/* Caches the steps of the matcher, which turns it into a deterministic automaton as far as the texts
** need one: https://swtch.com/~rsc/regexp/regexp1.html. The cache has a size limit. Beyond it, or
** without memory, the matcher computes the steps again, so the time stays linear in the text. */
#ifndef QL_REGEXP_STATES_H
#define QL_REGEXP_STATES_H

#include <stdint.h>

#define QL_RE_ASCII 128
#define QL_RE_OTHER_SLOTS 64

/* All that the matcher knows at one position of a text. */
typedef struct ql_regexp_state {
  int32_t count;  /* the length of `instructions` */
  int32_t before; /* a character that assertions treat like the one before this position */
  uint32_t hash;
  struct ql_regexp_state *in_bucket;
  /* The state after each character, or 0 if it is not known. Characters beyond ASCII, and the end
  ** of the text, share slots. */
  struct ql_regexp_state *after_ascii[QL_RE_ASCII], *after_other[QL_RE_OTHER_SLOTS];
  int32_t others[QL_RE_OTHER_SLOTS];
  int32_t instructions[]; /* the instructions with which this position begins, in any order */
} ql_regexp_state;

/* Zeros are an empty cache. */
typedef struct {
  ql_regexp_state **buckets;
  uint32_t bytes;
} ql_regexp_states;

/* Finds or adds a state. Returns 0 if there is no room for it. `marks` has an element for each
** instruction of the program, which must not be `mark` yet, and may be set to it. */
ql_regexp_state *ql_regexp_state_of(ql_regexp_states *states, const int32_t *instructions, int32_t count, int32_t before,
                                    uint64_t *marks, uint64_t mark);

void ql_regexp_states_free(ql_regexp_states *states);

static inline ql_regexp_state *ql_regexp_state_after(const ql_regexp_state *state, int32_t c) {
  if ((uint32_t)c < QL_RE_ASCII) return state->after_ascii[c];
  uint32_t slot = (uint32_t)c % QL_RE_OTHER_SLOTS;
  return state->others[slot] == c ? state->after_other[slot] : 0;
}

static inline void ql_regexp_state_link(ql_regexp_state *state, int32_t c, ql_regexp_state *after) {
  uint32_t slot = (uint32_t)c % QL_RE_OTHER_SLOTS;
  if ((uint32_t)c < QL_RE_ASCII) state->after_ascii[c] = after;
  else state->others[slot] = c, state->after_other[slot] = after;
}

#endif
