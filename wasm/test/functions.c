/* Fuzzes the parsers of vectors, regular expressions and index definitions, and runs the added
** functions while allocations fail or the host interrupts them. Their results are compared with
** references in test/unit/sqlite/functions. */
#include <math.h>

#include "functions/regexp.h"
#include "functions/vector-index.h"
#include "harness.h"

#define COUNT(array) (uint32_t)(sizeof array / sizeof *array)
#define INPUT_BYTES_MAX 4096
/* The inputs are small, so each round tries this many. */
#define INPUTS_PER_ROUND 20

static const char *const pattern_parts[] = {
    "a", "b", "ab", "K", "\xc3\xa9", "\xf0\x9f\x98\x80", "\xf0\x9f", ".", "^", "$", "|", "|", "(", "(", ")", ")", "(a|b)", "(a*)", "()",
    "(?:", "(?i)", "(?ms:", "(?-i)", "(?", "(?<n>", "(?P<", "(?=", "*", "+", "?", "*?", "{2}", "{0}", "{0,3}", "{2,}", "{,2}", "{300}",
    "{999999999}", "{0,999999999}", "{99999999999}", "{", "}", ",", "[", "[^", "]", "]", "-", "[a-z]", "[^\\W]", "[:alpha:]", "[:", ":]",
    "\\", "\\d", "\\S", "\\b", "\\B", "\\A", "\\z", "\\n", "\\0", "\\1", "\\x4", "\\x41", "\\u00e9", "\\u{10ffff}", "\\u{", "\\p"};
static const char *const text_parts[] = {"a", "b", "ab", "k", "A", " ", "\n", "1", "\xc3\xa9", "\xc3", "\xf0\x9f\x98\x80", "\xf4\x90\x80\x80"};
static const char *const vector_parts[] = {"1", "0", "-", "+", ".", ",", ",", ",", "2.5", "1,", "0.25,", "e", "E-", "e38", "e39", "e-46",
                                           "e99999999999", " ", "\n", "[", "]", "nan", "12345678901234567890123456789"};
static const char *const index_parts[] = {"(", ")", ")", ",", "e", "\"", "'", "`", "[", "]", "''", "--", "/*", "*/", "\n", " ", ";", " where ",
                                          "libsql_vector_idx", ",'metric=l2'", ",'dimensions=3'", ",'dimensions=99999999999'", "\xef\xbb\xbf"};

/* Returns a random sequence of parts between a prefix and a suffix, in which a byte may be
** replaced. It is followed by a 0, and its memory is no larger, so that the sanitizer notices a read
** beyond that. The caller frees it. */
static char *random_input(const char *prefix, const char *const *parts, uint32_t count, const char *suffix, int *bytes) {
  char text[INPUT_BYTES_MAX] = "";
  if (random_below(10)) strcat(text, prefix);
  for (uint32_t left = random_below(random_below(4) ? 8 : 100); left > 0; left--) strcat(text, parts[random_below(count)]);
  if (random_below(10)) strcat(text, suffix);
  *bytes = (int)strlen(text);
  char *input = strdup(text);
  if (*bytes > 0 && random_below(8) == 0) input[random_below((uint32_t)*bytes)] = (char)random_below(256);
  return input;
}

static sqlite3_stmt *prepare(sqlite3 *conn, const char *sql) {
  sqlite3_stmt *stmt;
  CHECK_EQUAL(sqlite3_prepare_v2(conn, sql, -1, &stmt, 0), SQLITE_OK);
  return stmt;
}

/* Runs a statement, which must either succeed or report an ordinary error. Returns which. */
static int succeeds(sqlite3_stmt *stmt) {
  int code = sqlite3_step(stmt);
  CHECK(code == SQLITE_ROW || code == SQLITE_ERROR);
  sqlite3_reset(stmt);
  return code == SQLITE_ROW;
}

/* Checks that no jump leaves a program, or lands on a range. */
static void check_program(const ql_regexp_program *program) {
  const ql_regexp_instruction *code = program->instructions;
  CHECK(code[program->count - 1].operation == QL_RE_MATCH);
  for (int32_t at = 0; at < program->count - 1; at++) {
    int operation = code[at].operation;
    CHECK(operation != QL_RE_RANGE && operation != QL_RE_MATCH);
    if (operation == QL_RE_SET) at += code[at].a;
    if (operation != QL_RE_SPLIT && operation != QL_RE_JUMP) continue;
    int32_t target = at + code[at].a;
    CHECK(target >= 0 && target < program->count && code[target].operation != QL_RE_RANGE);
  }
}

static void fuzz_regexp(sqlite3 *conn, uint32_t inputs) {
  sqlite3_stmt *match = prepare(conn, "SELECT ?2 REGEXP ?1");
  uint32_t valid = 0;
  for (uint32_t i = 0; i < inputs; i++) {
    int pattern_bytes, text_bytes;
    char *pattern = random_input("", pattern_parts, COUNT(pattern_parts), "", &pattern_bytes), *error = 0;
    char *text = random_input("", text_parts, COUNT(text_parts), "", &text_bytes);
    /* This copy has no 0 at its end, which the compiler must not rely on. */
    uint8_t *exact = memcpy(malloc((size_t)pattern_bytes), pattern, (size_t)pattern_bytes);
    ql_regexp_program program = {0};
    int is_valid = ql_regexp_compile(exact, (uint32_t)pattern_bytes, &program, &error) == SQLITE_OK;
    if (is_valid) check_program(&program);
    sqlite3_free(program.instructions);
    sqlite3_free(error);
    free(exact);
    sqlite3_bind_text(match, 1, pattern, pattern_bytes, free);
    sqlite3_bind_text(match, 2, text, text_bytes, free);
    CHECK_EQUAL(succeeds(match), is_valid);
    valid += (uint32_t)is_valid;
  }
  CHECK(valid > inputs / 10 && valid < inputs);
  sqlite3_finalize(match);
}

static void fuzz_vectors(sqlite3 *conn, uint32_t inputs) {
  sqlite3_stmt *uses[] = {
      prepare(conn, "SELECT vector32(?1)"),
      prepare(conn, "SELECT vector_extract(?1)"),
      prepare(conn, "SELECT vector_distance_cos(?1, ?1)"),
      prepare(conn, "SELECT vector_distance_l2(?1, ?1)"),
      prepare(conn, "SELECT libsql_vector_idx(?1)"),
  };
  uint32_t valid = 0;
  for (uint32_t i = 0; i < inputs; i++) {
    int bytes, is_text = random_below(4) > 0, is_valid = 0;
    char *input = random_input("[", vector_parts, COUNT(vector_parts), "]", &bytes);
    for (int at = 0; !is_text && at < bytes; at++) input[at] = (char)(random_below(2) ? random_below(256) : random_below(8));
    for (uint32_t use = 0; use < COUNT(uses); use++) {
      if (is_text) sqlite3_bind_text(uses[use], 1, input, bytes, SQLITE_TRANSIENT);
      else sqlite3_bind_blob(uses[use], 1, input, bytes, SQLITE_STATIC);
      /* All functions accept the same vectors. */
      if (use == 0) is_valid = succeeds(uses[use]);
      else CHECK_EQUAL(succeeds(uses[use]), is_valid);
    }
    valid += (uint32_t)is_valid;
    free(input);
  }
  CHECK(valid > inputs / 20 && valid < inputs);
  for (uint32_t use = 0; use < COUNT(uses); use++) sqlite3_finalize(uses[use]);
}

static void fuzz_index_definitions(uint32_t inputs) {
  uint32_t valid = 0;
  for (uint32_t i = 0; i < inputs; i++) {
    int bytes;
    char *sql = random_input("CREATE INDEX i ON t(libsql_vector_idx(e", index_parts, COUNT(index_parts), ",'dimensions=3')) WHERE a", &bytes);
    ql_vector_index index;
    if (ql_vector_index_parse(sql, &index)) {
      CHECK(index.column.start >= sql && index.column.start + index.column.length <= sql + bytes);
      CHECK(index.condition.length == 0 || index.condition.start + index.condition.length <= sql + bytes);
      valid++;
    }
    free(sql);
  }
  CHECK(valid > inputs / 20 && valid < inputs);
}

static const char *const queries[] = {
    "SELECT sum(id) FROM vector_top_k('i', '[1,2,3]', 2)",
    "SELECT sum(vector_distance_cos(e, '[3,2,1]') < 0.25) FROM t",
    "SELECT sum(length(vector_extract(e))) FROM t",
    "SELECT sum(name REGEXP '^(a|b){2,40}[c-e]' OR 'x' REGEXP name) FROM t",
    "SELECT (printf('%.3000c', 'a') || 'é abc') REGEXP '[ab]{5}c|\\bab+c$'",
    "SELECT length(uuid4() || uuid7())",
};

/* Lets each allocation of each query fail in turn. The sanitizer reports what leaks. */
static void fail_allocations(sqlite3 *conn) {
  for (uint32_t query = 0; query < COUNT(queries); query++) {
    sqlite3_int64 expected = query_int(conn, queries[query]);
    for (int64_t allowed = 0, was_refused = 1; was_refused; allowed++) {
      sqlite3_stmt *stmt = prepare(conn, queries[query]);
      fail_allocation_after(allowed, 0);
      int code = sqlite3_step(stmt);
      was_refused = allocation_was_refused();
      fail_allocation_after(-1, 0);
      if (code == SQLITE_ROW) CHECK_EQUAL(sqlite3_column_int64(stmt, 0), expected);
      else CHECK(was_refused && (code & 0xff) == SQLITE_NOMEM);
      sqlite3_finalize(stmt);
    }
  }
}

/* Each of these is one long call, in which SQLite itself does not poll. */
static void interrupt_calls(sqlite3 *conn) {
  static const char *const calls[] = {
      "SELECT printf('%.20000c', 'a') REGEXP '[ab]{200}c'",
      "SELECT 'a' REGEXP '(a{60000}){0}(a{60000}){0}'",
      "SELECT vector_distance_l2(zeroblob(262144), zeroblob(262144))",
      "SELECT vector32('[1' || printf('%.20000c', ' ') || ']')",
      "SELECT vector_extract(zeroblob(40000))",
  };
  for (uint32_t call = 0; call < COUNT(calls); call++) {
    sqlite3_stmt *stmt = prepare(conn, calls[call]);
    poll_answer = 1;
    CHECK_EQUAL(ql_step(stmt), SQLITE_INTERRUPT);
    poll_answer = 0;
    sqlite3_reset(stmt);
    CHECK_EQUAL(ql_step(stmt), SQLITE_ROW);
    sqlite3_finalize(stmt);
  }
}

void test_functions(uint32_t rounds) {
  ql_store *store = store_new_blank("functions");
  sqlite3 *conn = conn_open(store, WRITER);
  uint32_t inputs = INPUTS_PER_ROUND * (rounds < 50 ? 50 : rounds);
  fuzz_regexp(conn, inputs);
  fuzz_vectors(conn, inputs);
  fuzz_index_definitions(inputs);
  SQL(conn, "CREATE TABLE t(name, e F32_BLOB(3)); CREATE INDEX i ON t(libsql_vector_idx(e, 'dimensions=3')) WHERE name NOTNULL;"
            "INSERT INTO t VALUES ('abc', vector32('[1,2,3]')), ('x', '[3,2,1]'), ('aa', vector32('[1,2,4]'))");
  fail_allocations(conn);
  interrupt_calls(conn);
  conn_close(conn);
  ql_store_drop(store);
}
