/* The function regexp(pattern, text), which SQLite calls for `text REGEXP pattern`. See regexp.h. */
#include <string.h>

#include "functions/added-functions.h"
#include "functions/regexp-states.h"
#include "functions/regexp.h"
#include "sql/watchdog.h"

/* A matcher caches nothing before it has done this much work, so that one for a single short text
** stays cheap. */
#define CACHE_AFTER_WORK 4096

/* The state after a match. It is never written. */
static ql_regexp_state matched = {.count = -1};

/* A program with the memory to run it. Each array has one element for each instruction, which is
** enough because an instruction runs at most once at each position of the text. */
typedef struct {
  ql_regexp_program program;
  uint64_t position;   /* counts the positions of all texts, so `reached_at` is never cleared */
  int32_t *pending;    /* the instructions that still have to run at this position */
  int32_t *successors; /* the instructions with which the next position begins */
  int32_t pending_count, successor_count;
  int32_t before; /* the character before the next position */
  int has_assertions;
  uint64_t uncached_work;
  ql_regexp_states states;
  ql_regexp_state *start; /* the state at the start of a text, if it is cached */
  uint64_t reached_at[]; /* the last position at which each instruction was reached */
} matcher;

static int holds(ql_regexp_assertion assertion, int32_t before, int32_t after) {
  switch (assertion) {
    case QL_RE_TEXT_START:
      return before == QL_RE_NONE;
    case QL_RE_TEXT_END:
      return after == QL_RE_NONE;
    case QL_RE_LINE_START:
      return before == QL_RE_NONE || before == '\n';
    case QL_RE_LINE_END:
      return after == QL_RE_NONE || after == '\n';
    default:
      return (ql_regexp_is_word(before) != ql_regexp_is_word(after)) == (assertion == QL_RE_WORD_BOUNDARY);
  }
}

static int is_in_ranges(const ql_regexp_instruction *set, int32_t c) {
  for (const ql_regexp_instruction *range = set + 1; range <= set + set->a; range++) {
    if (c >= range->a && c <= range->b) return 1;
  }
  return 0;
}

static int is_in_set(const ql_regexp_instruction *set, int32_t c) {
  int is_listed = is_in_ranges(set, c);
  if (!is_listed && set->ignores_case) is_listed = is_in_ranges(set, ql_regexp_fold(c)) || is_in_ranges(set, (int32_t)towupper((wint_t)c));
  return is_listed != set->b;
}

static inline void reach(matcher *m, int32_t instruction) {
  if (m->reached_at[instruction] == m->position) return;
  m->reached_at[instruction] = m->position;
  m->pending[m->pending_count++] = instruction;
}

/* Follows all paths at the position between two characters, and notes those that consume `after`.
** Returns whether one has reached the end of the program. Adds its steps to `*work`. */
static int advance(matcher *m, int32_t before, int32_t after, uint32_t *work) {
  m->position++;
  m->pending_count = 0;
  reach(m, 0); /* a match may begin at any position */
  while (m->successor_count > 0) reach(m, m->successors[--m->successor_count]);
  while (m->pending_count > 0) {
    int32_t at = m->pending[--m->pending_count];
    const ql_regexp_instruction *instruction = &m->program.instructions[at];
    ++*work;
    switch (instruction->operation) {
      case QL_RE_CHARACTER:
        if ((instruction->ignores_case ? ql_regexp_fold(after) : after) == instruction->a) m->successors[m->successor_count++] = at + 1;
        break;
      case QL_RE_SET:
        *work += (uint32_t)instruction->a;
        if (after != QL_RE_NONE && is_in_set(instruction, after)) m->successors[m->successor_count++] = at + 1 + instruction->a;
        break;
      case QL_RE_ASSERT:
        if (holds((ql_regexp_assertion)instruction->a, before, after)) reach(m, at + 1);
        break;
      case QL_RE_SPLIT:
        reach(m, at + 1);
        reach(m, at + instruction->a);
        break;
      case QL_RE_JUMP:
        reach(m, at + instruction->a);
        break;
      default:
        return 1;
    }
  }
  return 0;
}

/* Returns the cached state for `successors` and `before`, or 0. */
static ql_regexp_state *current_state(matcher *m) {
  if (m->uncached_work < CACHE_AFTER_WORK) return 0;
  int32_t c = m->before;
  int32_t kind = !m->has_assertions ? ' ' : c == QL_RE_NONE || c == '\n' ? c : ql_regexp_is_word(c) ? 'a' : ' ';
  return ql_regexp_state_of(&m->states, m->successors, m->successor_count, kind, m->reached_at, ++m->position);
}

/* Consumes one character. A state of 0 stands for the one in `successors` and `before`. */
static ql_regexp_state *step(matcher *m, ql_regexp_state *state, int32_t c, uint32_t *work) {
  ql_regexp_state *next = state ? ql_regexp_state_after(state, c) : 0;
  if (next) return next;
  if (state) {
    memcpy(m->successors, state->instructions, (size_t)state->count * sizeof *m->successors);
    m->successor_count = state->count;
    m->before = state->before;
  }
  uint32_t own_work = 0;
  int is_match = advance(m, m->before, c, &own_work);
  m->before = c;
  m->uncached_work += own_work;
  *work += own_work;
  next = is_match ? &matched : current_state(m);
  if (state && next) ql_regexp_state_link(state, c, next);
  return next;
}

static int has_no_paths(const matcher *m, const ql_regexp_state *state) { return (state ? state->count : m->successor_count) == 0; }

/* Sets `*is_match` to whether any part of the text matches. Returns SQLITE_OK or SQLITE_INTERRUPT. */
static int search(matcher *m, const uint8_t *at, const uint8_t *end, int *is_match) {
  const ql_regexp_instruction *first = m->program.instructions;
  int is_anchored = first->operation == QL_RE_ASSERT && first->a == QL_RE_TEXT_START;
  int begins_with_byte = first->operation == QL_RE_CHARACTER && !first->ignores_case && first->a < 0x80;
  /* Such patterns leave the inner loop when no path is left, to end the search or to skip ahead. */
  int32_t count_min = is_anchored || begins_with_byte;
  m->successor_count = 0;
  m->before = QL_RE_NONE;
  if (!m->start) m->start = current_state(m);
  for (ql_regexp_state *state = m->start, *next;;) {
    uint32_t work = 0;
    if (begins_with_byte && has_no_paths(m, state)) {
      /* The character before is wrong after this skip, but only the first instruction runs next. */
      const uint8_t *found = memchr(at, first->a, (size_t)(end - at));
      work = (uint32_t)((found ? found : end) - at) / 16;
      at = found ? found : end;
    }
    const uint8_t *from = at, *stop = (size_t)(end - at) > QL_WORK_PER_POLL ? at + QL_WORK_PER_POLL : end;
    int32_t c = ql_regexp_read(&at, end);
    state = step(m, state, c, &work);
    if (state) {
      for (; state->count >= count_min && at < stop && *at < QL_RE_ASCII && (next = state->after_ascii[*at]); at++) state = next;
    }
    *is_match = state == &matched;
    if (ql_work_is_overdue(work + (uint32_t)(at - from))) return SQLITE_INTERRUPT;
    if (*is_match || c == QL_RE_NONE || (is_anchored && has_no_paths(m, state))) return SQLITE_OK;
  }
}

static void free_matcher(void *m) {
  ql_regexp_states_free(&((matcher *)m)->states);
  sqlite3_free(((matcher *)m)->program.instructions);
  sqlite3_free(m);
}

static int create_matcher(sqlite3_value *pattern, matcher **out, char **error) {
  const uint8_t *text = sqlite3_value_text(pattern);
  if (!text) return SQLITE_NOMEM;
  ql_regexp_program program;
  int code = ql_regexp_compile(text, (uint32_t)sqlite3_value_bytes(pattern), &program, error);
  if (code != SQLITE_OK) return code;
  size_t count = (size_t)program.count;
  matcher *m = sqlite3_malloc64(sizeof *m + count * (sizeof *m->reached_at + 2 * sizeof *m->pending));
  if (!m) {
    sqlite3_free(program.instructions);
    return SQLITE_NOMEM;
  }
  memset(m, 0, sizeof *m + count * sizeof *m->reached_at);
  m->program = program;
  m->pending = (int32_t *)(m->reached_at + count);
  m->successors = m->pending + count;
  for (size_t i = 0; i < count; i++) m->has_assertions |= program.instructions[i].operation == QL_RE_ASSERT;
  *out = m;
  return SQLITE_OK;
}

void ql_sql_regexp(sqlite3_context *context, int argc, sqlite3_value **argv) {
  (void)argc;
  if (sqlite3_value_type(argv[0]) == SQLITE_NULL) return;
  /* SQLite keeps the matcher for the next rows if the pattern is constant. */
  matcher *kept = sqlite3_get_auxdata(context, 0), *m = kept;
  char *error = 0;
  int code = kept ? SQLITE_OK : create_matcher(argv[0], &m, &error);
  if (code == SQLITE_OK && sqlite3_value_type(argv[1]) != SQLITE_NULL) {
    const uint8_t *text = sqlite3_value_text(argv[1]);
    int is_match = 0;
    code = text ? search(m, text, text + sqlite3_value_bytes(argv[1]), &is_match) : SQLITE_NOMEM;
    if (code == SQLITE_OK) sqlite3_result_int(context, is_match);
  }
  if (code != SQLITE_OK) ql_fail_call(context, code, error);
  if (m != kept) sqlite3_set_auxdata(context, 0, m, free_matcher);
}
