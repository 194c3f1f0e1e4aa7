/* Compiles a regular expression by recursive descent. See regexp.h. After the first failure, the
** compiler stands at the end of the pattern and emits nothing, so all its loops end. */
#include <string.h>

#include "functions/regexp.h"
#include "sql/watchdog.h"
#include "sqlite3.h"

/* A program of this size takes 2 MB to run, and up to a millisecond for each character of a text. */
#define INSTRUCTIONS_MAX 65536
/* Limits the recursion, and so the stack. */
#define NESTING_MAX 100
#define CHARACTER_MAX 0x10ffff
#define UNBOUNDED (-1)

enum { IGNORE_CASE = 1, MULTILINE = 2, DOT_ALL = 4 };

typedef struct {
  const uint8_t *at, *end;
  ql_regexp_instruction *code;
  int32_t count, capacity;
  int flags, nesting;
  int status;          /* SQLite's code of the first failure */
  const char *problem; /* the reason for SQLITE_ERROR */
} compiler;

/* A class of ASCII characters. `ranges` has the first and the last character of each range, in
** ascending order. */
typedef struct {
  const char *name; /* as in [[:alpha:]] */
  char letter;      /* as in \d, or 0 */
  const char *ranges;
} character_class;

static const character_class classes[] = {
    {"digit", 'd', "09"}, {"space", 's', "\t\r  "}, {"word", 'w', "09AZ__az"},   {"alnum", 0, "09AZaz"},
    {"alpha", 0, "AZaz"}, {"blank", 0, "\t\t  "},   {"graph", 0, "!~"},          {"lower", 0, "az"},
    {"print", 0, " ~"},   {"upper", 0, "AZ"},       {"punct", 0, "!/:@[`{~"},    {"xdigit", 0, "09AFaf"},
};

#define CLASSES_END (classes + sizeof classes / sizeof *classes)

static void stop(compiler *c, int status, const char *problem) {
  if (c->status == SQLITE_OK) c->status = status, c->problem = problem;
  c->at = c->end;
}

static void refuse(compiler *c, const char *problem) { stop(c, SQLITE_ERROR, problem); }

static void count_work(compiler *c, int32_t work) {
  if (c->status == SQLITE_OK && ql_work_is_overdue((uint32_t)work)) stop(c, SQLITE_INTERRUPT, 0);
}

/* ---- Reading the pattern */

static int peek(const compiler *c) { return c->at < c->end ? *c->at : QL_RE_NONE; }

static int32_t take(compiler *c) {
  int32_t character = ql_regexp_read(&c->at, c->end);
  count_work(c, 1);
  return character;
}

/* Consumes `text` if the pattern continues with it. */
static int accept(compiler *c, const char *text) {
  size_t length = strlen(text);
  if ((size_t)(c->end - c->at) < length || memcmp(c->at, text, length) != 0) return 0;
  c->at += length;
  return 1;
}

/* Reads up to `digits_max` digits. Returns -1 if there are fewer than `digits_min`. */
static int32_t take_number(compiler *c, int base, int digits_min, int digits_max) {
  int32_t number = 0;
  for (int digits = 0; digits < digits_max; digits++, c->at++) {
    int next = ql_regexp_fold(peek(c));
    int digit = next >= '0' && next <= '9' ? next - '0' : next >= 'a' && next <= 'f' ? next - 'a' + 10 : base;
    if (digit >= base) return digits < digits_min ? -1 : number;
    number = number * base + digit;
  }
  return number;
}

/* ---- Writing the program */

/* Makes room for `more` instructions. Returns 0 if compiling has failed. */
static int reserve(compiler *c, int32_t more) {
  if (more > INSTRUCTIONS_MAX - c->count) refuse(c, "it is too large, or repeats too much");
  count_work(c, more);
  if (c->status != SQLITE_OK) return 0;
  if (c->count + more <= c->capacity) return 1;
  int32_t capacity = 2 * (c->count + more) < INSTRUCTIONS_MAX ? 2 * (c->count + more) : INSTRUCTIONS_MAX;
  ql_regexp_instruction *code = sqlite3_realloc64(c->code, (size_t)capacity * sizeof *code);
  if (code) c->code = code, c->capacity = capacity;
  else stop(c, SQLITE_NOMEM, 0);
  return code != 0;
}

static void insert(compiler *c, int32_t at, ql_regexp_operation operation, int32_t a, int32_t b) {
  count_work(c, c->count - at);
  if (!reserve(c, 1)) return;
  memmove(c->code + at + 1, c->code + at, (size_t)(c->count++ - at) * sizeof *c->code);
  c->code[at] = (ql_regexp_instruction){(uint8_t)operation, (c->flags & IGNORE_CASE) != 0, a, b};
}

static void emit(compiler *c, ql_regexp_operation operation, int32_t a, int32_t b) { insert(c, c->count, operation, a, b); }

static void emit_copy(compiler *c, int32_t start, int32_t length) {
  if (!reserve(c, length)) return;
  memcpy(c->code + c->count, c->code + start, (size_t)length * sizeof *c->code);
  c->count += length;
}

static void emit_character(compiler *c, int32_t character) {
  emit(c, QL_RE_CHARACTER, c->flags & IGNORE_CASE ? ql_regexp_fold(character) : character, 0);
}

/* Emits the ranges of a class, or those of all other characters. */
static void emit_ranges(compiler *c, const character_class *class, int is_negated) {
  int32_t gap_start = 0;
  for (const char *range = class->ranges; *range; gap_start = range[1] + 1, range += 2) {
    if (is_negated) emit(c, QL_RE_RANGE, gap_start, range[0] - 1);
    else emit(c, QL_RE_RANGE, range[0], range[1]);
  }
  if (is_negated) emit(c, QL_RE_RANGE, gap_start, CHARACTER_MAX);
}

/* Makes a set of the ranges that were emitted from `start` on. */
static void close_set(compiler *c, int32_t start, int is_negated) { insert(c, start, QL_RE_SET, c->count - start, is_negated); }

/* Makes the instructions from `start` on run `min` to `max` times. */
static void repeat(compiler *c, int32_t start, int32_t min, int32_t max) {
  int32_t length = c->count - start;
  if (max == 0) c->count = start;
  if (max == 0 || length == 0) return;
  /* The existing instructions are the first repetition. If that is optional, a split skips all. */
  for (int32_t i = 1; i < min && c->status == SQLITE_OK; i++) emit_copy(c, start, length);
  if (max == UNBOUNDED) emit(c, QL_RE_SPLIT, -length, 0);
  int32_t optional = max == UNBOUNDED ? 0 : max - (min > 1 ? min : 1);
  if ((int64_t)optional * (length + 1) > INSTRUCTIONS_MAX) reserve(c, INSTRUCTIONS_MAX + 1);
  for (; optional > 0 && c->status == SQLITE_OK; optional--) {
    emit(c, QL_RE_SPLIT, optional * (length + 1), 0);
    emit_copy(c, start, length);
  }
  if (min == 0) insert(c, start, QL_RE_SPLIT, c->count - start + 1, 0);
}

/* ---- Characters and sets */

/* Reads the digits of \xHH or \uHHHH, or those of either in braces. */
static int32_t parse_code_point(compiler *c, int digits) {
  int has_braces = accept(c, "{");
  int32_t character = has_braces ? take_number(c, 16, 1, 6) : take_number(c, 16, digits, digits);
  if (character < 0 || character > CHARACTER_MAX || (has_braces && !accept(c, "}"))) refuse(c, "\\x or \\u has no valid code point");
  if (character >= 0xd800 && character <= 0xdfff) refuse(c, "surrogates are not supported: write \\u{1F600}");
  return character;
}

/* Reads what follows a backslash, if that stands for one character. */
static int32_t parse_escaped_character(compiler *c) {
  int32_t character = take(c);
  switch (character) {
    case 'a': return '\a';
    case 'b': return '\b'; /* only in a set: elsewhere it was taken as a word boundary */
    case 'f': return '\f';
    case 'n': return '\n';
    case 'r': return '\r';
    case 't': return '\t';
    case 'v': return '\v';
    case '0': return take_number(c, 8, 0, 2);
    case 'x': return parse_code_point(c, 2);
    case 'u': return parse_code_point(c, 4);
  }
  if (character == QL_RE_NONE) refuse(c, "it ends with a backslash");
  else if (character == 'k' || (character >= '1' && character <= '9')) refuse(c, "backreferences are not supported");
  else if (character == 'p' || character == 'P') refuse(c, "Unicode properties are not supported");
  else if (character != '_' && ql_regexp_is_word(character)) refuse(c, "it has an unknown escape");
  return character;
}

/* Emits the ranges of \d, \W or the like, if the pattern continues with such a class. */
static int parse_escaped_class(compiler *c) {
  if (c->end - c->at < 2 || c->at[0] != '\\') return 0;
  int letter = c->at[1];
  for (const character_class *class = classes; class->letter; class++) {
    if (ql_regexp_fold(letter) != class->letter) continue;
    c->at += 2;
    emit_ranges(c, class, letter != class->letter);
    return 1;
  }
  return 0;
}

/* Emits the ranges of [:alpha:] or the like, if the pattern continues with such a class. */
static int parse_named_class(compiler *c) {
  const uint8_t *start = c->at;
  if (!accept(c, "[:")) return 0;
  for (const character_class *class = classes; class < CLASSES_END; class++, c->at = start + 2) {
    if (!accept(c, class->name) || !accept(c, ":]")) continue;
    emit_ranges(c, class, 0);
    return 1;
  }
  while (peek(c) >= 'a' && peek(c) <= 'z') take(c);
  if (accept(c, ":]")) refuse(c, "it has an unknown character class");
  if (c->status == SQLITE_OK) c->at = start;
  return c->status != SQLITE_OK;
}

static int32_t parse_character(compiler *c) { return accept(c, "\\") ? parse_escaped_character(c) : take(c); }

/* Reads a set after its opening bracket. A closing bracket at its start is an ordinary character. */
static void parse_set(compiler *c) {
  int32_t start = c->count;
  int is_negated = accept(c, "^");
  do {
    if (peek(c) == QL_RE_NONE) return refuse(c, "a ] is missing");
    if (parse_escaped_class(c) || parse_named_class(c)) continue;
    int32_t first = parse_character(c), last = first;
    if (c->end - c->at >= 2 && c->at[1] != ']' && accept(c, "-")) last = parse_character(c);
    if (last < first) refuse(c, "a range ends before it begins");
    emit(c, QL_RE_RANGE, first, last);
  } while (!accept(c, "]"));
  close_set(c, start, is_negated);
}

/* ---- Expressions */

static void parse_alternatives(compiler *c);

/* Reads flags such as `i` or `s-m`, and applies them. */
static void parse_flags(compiler *c) {
  for (int is_off = 0; peek(c) != ':' && peek(c) != ')';) {
    int32_t letter = take(c);
    int flag = letter == 'i' ? IGNORE_CASE : letter == 'm' ? MULTILINE : letter == 's' ? DOT_ALL : 0;
    if (letter == '-' && !is_off) is_off = 1;
    else if (flag) c->flags = is_off ? c->flags & ~flag : c->flags | flag;
    else return refuse(c, "it has an unknown flag or kind of group: the flags are i, m and s");
  }
}

/* Reads a group after its opening parenthesis. Nothing is captured, so its name is ignored. */
static void parse_group(compiler *c) {
  int outer_flags = c->flags;
  if (accept(c, "?=") || accept(c, "?!") || accept(c, "?<=") || accept(c, "?<!")) {
    return refuse(c, "lookahead and lookbehind are not supported");
  }
  if (accept(c, "?<") || accept(c, "?P<")) {
    while (ql_regexp_is_word(peek(c))) take(c);
    if (!accept(c, ">")) return refuse(c, "a group has an invalid name");
  } else if (accept(c, "?")) {
    parse_flags(c);
    /* Flags without a colon hold until the end of the enclosing group. */
    if (!accept(c, ":")) return (void)accept(c, ")");
  }
  if (++c->nesting > NESTING_MAX) return refuse(c, "its groups are nested too deeply");
  parse_alternatives(c);
  if (!accept(c, ")")) refuse(c, "a ) is missing");
  c->nesting--;
  c->flags = outer_flags;
}

/* Reads *, +, ? or bounds in braces. Braces with any other content are ordinary characters. */
static int parse_quantifier(compiler *c, int32_t *min, int32_t *max) {
  const uint8_t *start = c->at;
  *min = peek(c) == '+';
  *max = peek(c) == '?' ? 1 : UNBOUNDED;
  if (accept(c, "*") || accept(c, "+") || accept(c, "?")) return 1;
  if (!accept(c, "{")) return 0;
  *min = *max = take_number(c, 10, 1, 9);
  if (accept(c, ",")) *max = take_number(c, 10, 1, 9);
  int is_too_long = peek(c) >= '0' && peek(c) <= '9';
  if (!is_too_long && ((*min < 0 && *max < 0) || !accept(c, "}"))) {
    c->at = start;
    return 0;
  }
  if (*min < 0) *min = 0;
  if (is_too_long) refuse(c, "it is too large, or repeats too much");
  if (*max != UNBOUNDED && *max < *min) refuse(c, "a repetition has a maximum below its minimum");
  return 1;
}

static void parse_atom(compiler *c) {
  int32_t start = c->count, min, max;
  int is_multiline = c->flags & MULTILINE;
  if (parse_quantifier(c, &min, &max)) refuse(c, "a repetition has nothing to repeat");
  else if (accept(c, "(")) parse_group(c);
  else if (accept(c, "[")) parse_set(c);
  else if (accept(c, "^")) emit(c, QL_RE_ASSERT, is_multiline ? QL_RE_LINE_START : QL_RE_TEXT_START, 0);
  else if (accept(c, "$")) emit(c, QL_RE_ASSERT, is_multiline ? QL_RE_LINE_END : QL_RE_TEXT_END, 0);
  else if (accept(c, "\\A")) emit(c, QL_RE_ASSERT, QL_RE_TEXT_START, 0);
  else if (accept(c, "\\z") || accept(c, "\\Z")) emit(c, QL_RE_ASSERT, QL_RE_TEXT_END, 0);
  else if (accept(c, "\\b")) emit(c, QL_RE_ASSERT, QL_RE_WORD_BOUNDARY, 0);
  else if (accept(c, "\\B")) emit(c, QL_RE_ASSERT, QL_RE_NO_WORD_BOUNDARY, 0);
  else if (parse_escaped_class(c)) close_set(c, start, 0);
  else if (!accept(c, ".")) emit_character(c, parse_character(c));
  else {
    if (!(c->flags & DOT_ALL)) emit(c, QL_RE_RANGE, '\n', '\n');
    close_set(c, start, 1);
  }
}

static void parse_sequence(compiler *c) {
  while (peek(c) != QL_RE_NONE && peek(c) != '|' && peek(c) != ')') {
    int32_t start = c->count, min, max;
    parse_atom(c);
    count_work(c, 4);
    if (!parse_quantifier(c, &min, &max)) continue;
    accept(c, "?"); /* a lazy repetition matches the same texts as a greedy one */
    repeat(c, start, min, max);
  }
}

/* Each alternative but the last begins with a split to the next one, and ends with a jump to the
** end. Until that end is known, each jump has the position of the previous one. */
static void parse_alternatives(compiler *c) {
  int32_t last_jump = -1;
  for (;;) {
    int32_t start = c->count;
    parse_sequence(c);
    if (!accept(c, "|")) break;
    insert(c, start, QL_RE_SPLIT, c->count - start + 2, 0);
    emit(c, QL_RE_JUMP, last_jump, 0);
    last_jump = c->count - 1;
  }
  while (last_jump >= 0 && c->status == SQLITE_OK) {
    int32_t previous = c->code[last_jump].a;
    c->code[last_jump].a = c->count - last_jump;
    last_jump = previous;
  }
}

int ql_regexp_compile(const uint8_t *pattern, uint32_t bytes, ql_regexp_program *program, char **error) {
  compiler c = {.at = pattern, .end = pattern + bytes};
  parse_alternatives(&c);
  if (peek(&c) == ')') refuse(&c, "a ) has no (");
  emit(&c, QL_RE_MATCH, 0, 0);
  if (c.status == SQLITE_OK) *program = (ql_regexp_program){c.code, c.count};
  else sqlite3_free(c.code);
  if (c.status == SQLITE_ERROR) *error = sqlite3_mprintf("invalid regular expression: %s", c.problem);
  return c.status;
}
