/* See vector-index.h. */
#include "functions/vector-index.h"

#include "functions/vector.h"

static int is_word_character(char c) {
  return (c & 0x80) || c == '_' || c == '$' || (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');
}

static const char *after(const char *at, const char *closing) {
  const char *found = strstr(at, closing);
  return found ? found + strlen(closing) : at + strlen(at);
}

/* Skips white space, byte order marks and comments. */
static const char *skip_blanks(const char *at) {
  for (;;) {
    if (*at == ' ' || (*at >= '\t' && *at <= '\r')) at++;
    else if (strncmp(at, "\xef\xbb\xbf", 3) == 0) at += 3;
    else if (at[0] == '-' && at[1] == '-') at = after(at, "\n");
    else if (at[0] == '/' && at[1] == '*') at = after(at + 2, "*/");
    else return at;
  }
}

/* Returns the token that follows `previous`: a word, a quoted text or name, or one character. It is
** empty at the end of the statement. */
static ql_sql_text next_token(ql_sql_text previous) {
  const char *start = skip_blanks(previous.start + previous.length), *end = start;
  char first = *start, quote[] = {first, 0};
  if (first == '[') {
    end = after(start, "]");
  } else if (first == '\'' || first == '"' || first == '`') {
    /* A doubled quote stands for itself. */
    while (*end == first) end = after(end + 1, quote);
  } else if (is_word_character(first)) {
    while (is_word_character(*end)) end++;
  } else if (first != 0 && first != ';') {
    end++;
  }
  return (ql_sql_text){start, (int)(end - start)};
}

/* Compares a token with a text, regardless of case and quotes. */
static int is(ql_sql_text token, const char *text) {
  int quoted = token.length >= 2 && strchr("'\"`[", *token.start), length = token.length - 2 * quoted;
  return length == (int)strlen(text) && sqlite3_strnicmp(token.start + quoted, text, length) == 0;
}

int ql_vector_index_parse(const char *sql, ql_vector_index *index) {
  *index = (ql_vector_index){.condition = {"", 0}};
  ql_sql_text token = {sql, 0};
  do token = next_token(token);
  while (token.length > 0 && *token.start != '(');
  while (*token.start == '(') token = next_token(token);
  if (!is(token, "libsql_vector_idx")) return 0;
  token = next_token(token);
  if (*token.start != '(') return 0;
  index->column = token = next_token(token);
  while (*(token = next_token(token)).start == ',') {
    token = next_token(token);
    if (*token.start != '\'') return 0;
    if (sqlite3_strnicmp(token.start, "'metric=", 8) == 0) index->is_euclidean = is(token, "metric=l2");
    index->dimensions = ql_vector_declared_dimensions(token.start + 1);
  }
  if (*token.start != ')' || index->dimensions == 0) return 0;
  while (token.length > 0 && !is(token, "where")) token = next_token(token);
  token = next_token(token);
  /* The condition ends with its last token, so that no comment after it is included. */
  for (const char *start = token.start; token.length > 0; token = next_token(token)) {
    index->condition = (ql_sql_text){start, (int)(token.start + token.length - start)};
  }
  return 1;
}
