/* The table-valued function vector_top_k(index, vector, k): the keys of the k rows that are nearest
** to a vector, the nearest first. https://sqlite.org/vtab.html#table_valued_functions
**
** It finds table, column and metric in the definition of the index, and runs an ordinary query that
** scans the table. So the result is exact, and the scan has the limits of any other query. */
#include "functions/added-functions.h"
#include "functions/vector-index.h"
#include "functions/vector.h"

enum { ARGUMENT_INDEX, ARGUMENT_VECTOR, ARGUMENT_K, ARGUMENT_COUNT, COLUMN_ID = ARGUMENT_COUNT };

typedef struct {
  sqlite3_vtab base;
  sqlite3 *db;
  int is_scanning; /* set while a scan runs a step */
} top_k_table;

typedef struct {
  sqlite3_vtab_cursor base;
  sqlite3_stmt *scan; /* stands on the current row; 0 after the last one */
  sqlite3_int64 row_number;
} top_k_cursor;

/* Sets the message of the error to one from sqlite3_mprintf. Returns the code to report. */
static int fail(top_k_table *table, int code, char *message) {
  sqlite3_free(table->base.zErrMsg);
  table->base.zErrMsg = message;
  return message ? code : SQLITE_NOMEM;
}

#define REFUSE(table, ...) fail(table, SQLITE_ERROR, sqlite3_mprintf("vector index(search): " __VA_ARGS__))

/* Passes on the error of a statement that the search has run. */
static int pass_on(top_k_table *table, int code) { return fail(table, code, sqlite3_mprintf("%s", sqlite3_errmsg(table->db))); }

/* Compiles and frees a text from sqlite3_mprintf. It may have parts of the schema, so it gets only
** the rights of the schema. */
static int prepare(top_k_table *table, char *sql, sqlite3_stmt **stmt) {
  if (!sql) return SQLITE_NOMEM;
  int code = sqlite3_prepare_v3(table->db, sql, -1, SQLITE_PREPARE_FROM_DDL, stmt, 0);
  sqlite3_free(sql);
  return code == SQLITE_OK ? code : pass_on(table, code);
}

/* Finds the column that identifies the rows of an index: the rowid, or the primary key of a table
** WITHOUT ROWID. `*key` is its quoted name, which the caller frees. */
static int find_key(top_k_table *table, const char *schema, const char *index, char **key) {
  enum { COLUMN_NUMBER = 1, COLUMN_NAME = 2, IS_INDEXED = 5 };
  sqlite3_stmt *columns = 0;
  int code = prepare(table, sqlite3_mprintf("PRAGMA \"%w\".index_xinfo(%Q)", schema, index), &columns), count = 0;
  if (code != SQLITE_OK) return code;
  while ((code = sqlite3_step(columns)) == SQLITE_ROW) {
    if (sqlite3_column_int(columns, IS_INDEXED) || count++ > 0) continue;
    int is_rowid = sqlite3_column_int(columns, COLUMN_NUMBER) < 0;
    const char *name = is_rowid ? "_rowid_" : (const char *)sqlite3_column_text(columns, COLUMN_NAME);
    if (name) *key = sqlite3_mprintf("\"%w\"", name);
  }
  if (code != SQLITE_DONE) code = pass_on(table, code);
  else if (count != 1) code = REFUSE(table, "the table of %s has neither a rowid nor a primary key of one column", index);
  else code = *key ? SQLITE_OK : SQLITE_NOMEM;
  sqlite3_finalize(columns);
  return code;
}

/* Compiles the scan for an index. Its parameters are the vector and k. Rows at the same distance
** are ordered by their keys, so that the result does not depend on the plan. */
static int compile_scan(top_k_table *table, const char *schema, const char *name, const char *table_name,
                        const ql_vector_index *index, sqlite3_stmt **scan) {
  char *key = 0;
  int code = find_key(table, schema, name, &key);
  if (code == SQLITE_OK) {
    ql_sql_text column = index->column, condition = index->condition.length > 0 ? index->condition : (ql_sql_text){"1", 1};
    char *sql = sqlite3_mprintf(
        "SELECT %s FROM \"%w\".\"%w\" WHERE (%.*s) AND %.*s NOTNULL ORDER BY vector_distance_%s(%.*s, ?1) NULLS LAST, 1 LIMIT ?2",
        key, schema, table_name, condition.length, condition.start, column.length, column.start,
        index->is_euclidean ? "l2" : "cos", column.length, column.start);
    code = prepare(table, sql, scan);
  }
  sqlite3_free(key);
  return code;
}

/* Looks up an index, and compiles its scan for a vector with so many dimensions. */
static int open_index(top_k_table *table, const char *schema, const char *name, uint32_t dimensions, sqlite3_stmt **scan) {
  static const char lookup[] =
      "SELECT tbl_name, sql FROM \"%w\".sqlite_schema WHERE type = 'index' AND name = %Q COLLATE NOCASE AND sql NOTNULL";
  sqlite3_stmt *found = 0;
  int code = prepare(table, sqlite3_mprintf(lookup, schema, name), &found);
  if (code != SQLITE_OK) return code;
  code = sqlite3_step(found);
  if (code == SQLITE_ROW) {
    const char *table_name = (const char *)sqlite3_column_text(found, 0), *sql = (const char *)sqlite3_column_text(found, 1);
    ql_vector_index index;
    if (!table_name || !sql) code = SQLITE_NOMEM;
    else if (!ql_vector_index_parse(sql, &index)) code = REFUSE(table, "%s is not a vector index", name);
    else if (index.dimensions != dimensions) code = REFUSE(table, "dimensions are different: %u != %u", dimensions, index.dimensions);
    else code = compile_scan(table, schema, name, table_name, &index, scan);
  } else {
    code = code == SQLITE_DONE ? REFUSE(table, "index not found: %s", name) : pass_on(table, code);
  }
  sqlite3_finalize(found);
  return code;
}

/* Returns the database that `*name` begins with, as in 'tenant.doc_idx', and removes that prefix.
** Without one, the index is in `main`. */
static const char *take_schema(sqlite3 *db, const char **name) {
  const char *schema;
  for (int i = 0; (schema = sqlite3_db_name(db, i)) != 0; i++) {
    int length = (int)strlen(schema);
    if (sqlite3_strnicmp(*name, schema, length) != 0 || (*name)[length] != '.') continue;
    *name += length + 1;
    return schema;
  }
  return "main";
}

static int begin_scan(top_k_table *table, sqlite3_value **argv, sqlite3_stmt **scan) {
  if (sqlite3_value_type(argv[ARGUMENT_INDEX]) != SQLITE_TEXT) return REFUSE(table, "first parameter (index) must be a string");
  /* A whole REAL is accepted, because JavaScript clients send all numbers in that type. */
  int k_type = sqlite3_value_type(argv[ARGUMENT_K]);
  sqlite3_int64 k = sqlite3_value_int64(argv[ARGUMENT_K]);
  int is_whole = k_type == SQLITE_INTEGER || (k_type == SQLITE_FLOAT && (double)k == sqlite3_value_double(argv[ARGUMENT_K]));
  if (!is_whole || k < 0) return REFUSE(table, "third parameter (k) must be a non-negative integer");
  const char *name = (const char *)sqlite3_value_text(argv[ARGUMENT_INDEX]);
  if (!name) return SQLITE_NOMEM;
  const char *schema = take_schema(table->db, &name);

  ql_vector vector;
  char *error = 0;
  int code = ql_vector_read(argv[ARGUMENT_VECTOR], &vector, &error);
  if (code == SQLITE_OK) code = ql_vector_check_finite(&vector, &error);
  if (code == SQLITE_ERROR) code = fail(table, code, error);
  if (code == SQLITE_OK) code = open_index(table, schema, name, vector.dimensions, scan);
  if (code == SQLITE_OK) code = sqlite3_bind_blob64(*scan, 1, vector.elements, vector.dimensions * sizeof(float), SQLITE_TRANSIENT);
  if (code == SQLITE_OK) code = sqlite3_bind_int64(*scan, 2, k);
  sqlite3_free(vector.parsed);
  return code;
}

/* ---- The methods of the virtual table */

static void end_scan(top_k_cursor *cursor) {
  sqlite3_finalize(cursor->scan);
  cursor->scan = 0;
}

static int top_k_next(sqlite3_vtab_cursor *base) {
  top_k_cursor *cursor = (top_k_cursor *)base;
  top_k_table *table = (top_k_table *)base->pVtab;
  /* The schema of a crafted file could make the scan search again, until the stack overflows. */
  if (table->is_scanning) return REFUSE(table, "an index cannot depend on a search");
  cursor->row_number++;
  table->is_scanning = 1;
  int code = sqlite3_step(cursor->scan);
  table->is_scanning = 0;
  if (code == SQLITE_ROW) return SQLITE_OK;
  code = code == SQLITE_DONE ? SQLITE_OK : pass_on(table, code);
  end_scan(cursor);
  return code;
}

static int top_k_filter(sqlite3_vtab_cursor *base, int plan, const char *plan_text, int argc, sqlite3_value **argv) {
  (void)plan, (void)plan_text, (void)argc;
  top_k_cursor *cursor = (top_k_cursor *)base;
  end_scan(cursor);
  cursor->row_number = -1;
  int code = begin_scan((top_k_table *)base->pVtab, argv, &cursor->scan);
  return code == SQLITE_OK ? top_k_next(base) : code;
}

static int top_k_eof(sqlite3_vtab_cursor *base) { return !((top_k_cursor *)base)->scan; }

static int top_k_column(sqlite3_vtab_cursor *base, sqlite3_context *context, int column) {
  if (column == COLUMN_ID) sqlite3_result_value(context, sqlite3_column_value(((top_k_cursor *)base)->scan, 0));
  return SQLITE_OK;
}

/* As in libSQL, the rowid is the key if that is an integer. LangChain joins on it. */
static int top_k_rowid(sqlite3_vtab_cursor *base, sqlite3_int64 *rowid) {
  top_k_cursor *cursor = (top_k_cursor *)base;
  *rowid = sqlite3_column_type(cursor->scan, 0) == SQLITE_INTEGER ? sqlite3_column_int64(cursor->scan, 0) : cursor->row_number;
  return SQLITE_OK;
}

static int top_k_best_index(sqlite3_vtab *base, sqlite3_index_info *plan) {
  int given = 0, usable = 0;
  for (int i = 0; i < plan->nConstraint; i++) {
    const struct sqlite3_index_constraint *constraint = &plan->aConstraint[i];
    if (constraint->op != SQLITE_INDEX_CONSTRAINT_EQ || constraint->iColumn < 0 || constraint->iColumn >= ARGUMENT_COUNT) continue;
    int bit = 1 << constraint->iColumn;
    given |= bit;
    if (!constraint->usable || usable & bit) continue;
    usable |= bit;
    plan->aConstraintUsage[i].argvIndex = constraint->iColumn + 1;
    plan->aConstraintUsage[i].omit = 1;
  }
  if (given != (1 << ARGUMENT_COUNT) - 1) return REFUSE((top_k_table *)base, "vector_top_k takes an index, a vector and k");
  /* The high cost for few rows makes the search the outer loop of a join, so that it runs once. */
  plan->estimatedCost = 1e9;
  plan->estimatedRows = 10;
  return usable == given ? SQLITE_OK : SQLITE_CONSTRAINT;
}

static int top_k_open(sqlite3_vtab *base, sqlite3_vtab_cursor **out) {
  (void)base;
  top_k_cursor *cursor = sqlite3_malloc(sizeof *cursor);
  if (!cursor) return SQLITE_NOMEM;
  *cursor = (top_k_cursor){0};
  *out = &cursor->base;
  return SQLITE_OK;
}

static int top_k_close(sqlite3_vtab_cursor *base) {
  end_scan((top_k_cursor *)base);
  sqlite3_free(base);
  return SQLITE_OK;
}

static int top_k_connect(sqlite3 *db, void *unused, int argc, const char *const *argv, sqlite3_vtab **out, char **error) {
  (void)unused, (void)argc, (void)argv, (void)error;
  int code = sqlite3_declare_vtab(db, "CREATE TABLE x(idx HIDDEN, vector HIDDEN, k HIDDEN, id)");
  if (code != SQLITE_OK) return code;
  sqlite3_vtab_config(db, SQLITE_VTAB_INNOCUOUS);
  /* The index may be in any attached database, so the statement has to hold a read of each. */
  sqlite3_vtab_config(db, SQLITE_VTAB_USES_ALL_SCHEMAS);
  top_k_table *table = sqlite3_malloc(sizeof *table);
  if (!table) return SQLITE_NOMEM;
  *table = (top_k_table){.db = db};
  *out = &table->base;
  return SQLITE_OK;
}

static int top_k_disconnect(sqlite3_vtab *base) {
  sqlite3_free(base);
  return SQLITE_OK;
}

const sqlite3_module ql_vector_top_k = {
    .xConnect = top_k_connect,
    .xBestIndex = top_k_best_index,
    .xDisconnect = top_k_disconnect,
    .xOpen = top_k_open,
    .xClose = top_k_close,
    .xFilter = top_k_filter,
    .xNext = top_k_next,
    .xEof = top_k_eof,
    .xColumn = top_k_column,
    .xRowid = top_k_rowid,
};
