/* The part of schema-steps.h that needs SQLite's private structures. It follows sqlite3InitOne and
** sqlite3AnalysisLoad. Between two steps, the schema in memory is incomplete and not marked as loaded.
** amalgamation.c includes this file after SQLite's source.
**
** The steps share no transaction. Each change of the schema or of the statistics raises the schema
** cookie (patches/04-change-schema-cookie-with-statistics.patch), so all rows belong together if the
** cookie is still that of the first step. */

/* The work for a row, in addition to its bytes. */
#define QL_SCHEMA_ROW_BYTES 64
/* A larger row would make its step too long. */
#define QL_SCHEMA_VALUE_BYTES_MAX (256 * 1024)

typedef struct {
  InitData init;
  ql_schema_progress *progress;
  int bytes_left;
  int is_paused;
  Index *sampled; /* the index of the last row of sqlite_stat4 */
} ql_schema_step;

/* Ends the step before this row if its work is done. */
static int pauses_at(ql_schema_step *step, const char *rowid) {
  if (step->bytes_left > 0 || !rowid) return 0;
  sqlite3DecOrHexToI64(rowid, &step->progress->next_rowid);
  return step->is_paused = 1;
}

/* Passes the remaining rows of a table to `on_row`, each with its rowid before `columns`. */
static int read_rows(sqlite3 *db, ql_schema_step *step, const char *table, const char *columns, sqlite3_callback on_row) {
  char sql[160];
  sqlite3_snprintf(sizeof sql, sql, "SELECT rowid,%s FROM main.%s WHERE rowid>=%lld ORDER BY rowid", columns, table,
                   step->progress->next_rowid);
  int code = sqlite3_exec(db, sql, on_row, step, 0);
  if (step->init.rc != SQLITE_OK) return step->init.rc;
  return step->is_paused ? SQLITE_OK : code;
}

static int on_object(void *context, int count, char **values, char **names) {
  ql_schema_step *step = context;
  if (pauses_at(step, values[0])) return 1;
  step->bytes_left -= QL_SCHEMA_ROW_BYTES + sqlite3Strlen30(values[5]);
  step->init.mxPage = sqlite3BtreeLastPage(step->init.db->aDb[0].pBt);
  return sqlite3InitCallback(&step->init, count - 1, values + 1, names);
}

static int on_estimate(void *context, int count, char **values, char **names) {
  ql_schema_step *step = context;
  if (pauses_at(step, values[0])) return 1;
  step->bytes_left -= QL_SCHEMA_ROW_BYTES + sqlite3Strlen30(values[3]);
  analysisInfo info = {.db = step->init.db, .zDatabase = "main"};
  return analysisLoader(&info, count - 1, values + 1, names);
}

/* Only finds where the step ends, because SQLite loads all samples of an index at once. ANALYZE writes
** them in a row. Samples that were scattered by hand cannot be read in steps. */
static int on_sample(void *context, int count, char **values, char **names) {
  (void)count, (void)names;
  ql_schema_step *step = context;
  Index *index = values[1] ? findIndexOrPrimaryKey(step->init.db, values[1], "main") : 0;
  if ((!index || index != step->sampled) && pauses_at(step, values[0])) return 1;
  step->sampled = index;
  step->bytes_left -= QL_SCHEMA_ROW_BYTES + (values[2] ? MIN(sqlite3Atoi(values[2]), QL_SCHEMA_VALUE_BYTES_MAX) : 0);
  if ((index && index->aSample) || step->bytes_left < -32 * QL_SCHEMA_VALUE_BYTES_MAX) step->init.rc = SQLITE_TOOBIG;
  return step->init.rc;
}

static int has_ordinary_table(sqlite3 *db, const char *name) {
  const Table *table = sqlite3FindTable(db, name, "main");
  return table && IsOrdinaryTable(table);
}

static int read_estimates(sqlite3 *db, ql_schema_step *step) {
  int code = SQLITE_OK;
  if (has_ordinary_table(db, "sqlite_stat1")) code = read_rows(db, step, "sqlite_stat1", "tbl,idx,stat", on_estimate);
  if (code != SQLITE_OK || step->is_paused) return code;
  for (HashElem *each = sqliteHashFirst(&db->aDb[0].pSchema->idxHash); each; each = sqliteHashNext(each)) {
    Index *index = sqliteHashData(each);
    if (!index->hasStat1) sqlite3DefaultRowEst(index);
  }
  return SQLITE_OK;
}

static int read_samples(sqlite3 *db, ql_schema_step *step) {
  if (!has_ordinary_table(db, "sqlite_stat4")) return SQLITE_OK;
  i64 first = step->progress->next_rowid;
  int code = read_rows(db, step, "sqlite_stat4", "idx,octet_length(sample)", on_sample);
  if (code != SQLITE_OK) return code;
  char rows[128], counts[192], samples[192];
  sqlite3_snprintf(sizeof rows, rows, "FROM main.sqlite_stat4 WHERE rowid>=%lld AND rowid%s%lld", first,
                   step->is_paused ? "<" : "<=", step->is_paused ? step->progress->next_rowid : LARGEST_INT64);
  sqlite3_snprintf(sizeof counts, counts, "SELECT idx,count(*) %s GROUP BY idx COLLATE nocase", rows);
  sqlite3_snprintf(sizeof samples, samples, "SELECT idx,neq,nlt,ndlt,sample %s", rows);
  DisableLookaside;
  code = loadStatTbl(db, counts, samples, "main");
  EnableLookaside;
  return code;
}

static void complete_schema(sqlite3 *db) {
  Schema *schema = db->aDb[0].pSchema;
  for (HashElem *each = sqliteHashFirst(&schema->idxHash); each; each = sqliteHashNext(each)) {
    Index *index = sqliteHashData(each);
    sqlite3_free(index->aiRowEst);
    index->aiRowEst = 0;
  }
  DbSetProperty(db, 0, DB_SchemaLoaded);
  ql_note_parsed_schema(db, schema->schema_cookie);
}

static int read_stage(sqlite3 *db, ql_schema_step *step) {
  switch (step->progress->stage) {
    case QL_SCHEMA_HEADER:
      return sqlite3InitOne(db, 0, step->init.pzErrMsg, QL_INITFLAG_HEADER_ONLY);
    case QL_SCHEMA_OBJECTS:
      return read_rows(db, step, LEGACY_SCHEMA_TABLE, "*", on_object);
    case QL_SCHEMA_ESTIMATES:
      return read_estimates(db, step);
    default:
      return read_samples(db, step);
  }
}

int ql_schema_advance(sqlite3 *db, ql_schema_progress *progress, int bytes) {
  char *message = 0;
  ql_schema_step step = {.init = {.db = db, .pzErrMsg = &message}, .progress = progress, .bytes_left = bytes};
  int length_limit = sqlite3_limit(db, SQLITE_LIMIT_LENGTH, QL_SCHEMA_VALUE_BYTES_MAX);
  sqlite3_xauth authorizer = db->xAuth;
  db->xAuth = 0;
  int code = SQLITE_OK;
  while (progress->stage != QL_SCHEMA_COMPLETE) {
    db->init.busy = 1;
    code = sqlite3ApiExit(db, read_stage(db, &step));
    db->init.busy = 0;
    /* SQLite discards the schema if a compilation notices another cookie. */
    if (code == SQLITE_OK && db->aDb[0].pSchema->tblHash.count == 0) code = SQLITE_SCHEMA;
    if (code != SQLITE_OK || step.is_paused) break;
    progress->stage++;
    progress->next_rowid = SMALLEST_INT64;
  }
  if (progress->stage == QL_SCHEMA_COMPLETE) complete_schema(db);
  db->xAuth = authorizer;
  sqlite3_limit(db, SQLITE_LIMIT_LENGTH, length_limit);
  sqlite3DbFree(db, message);
  sqlite3CommitInternalChanges(db);
  return code;
}

void ql_schema_discard(sqlite3 *db) { sqlite3ResetOneSchema(db, 0, 0); }

int ql_schema_verify(sqlite3 *db, ql_schema_progress *progress) {
  Btree *tree = db->aDb[0].pBt;
  const Schema *schema = db->aDb[0].pSchema;
  int needs_transaction = sqlite3BtreeTxnState(tree) == SQLITE_TXN_NONE;
  int code = needs_transaction ? sqlite3BtreeBeginTrans(tree, 0, 0) : SQLITE_OK;
  if (code != SQLITE_OK) return code;
  u32 cookie;
  sqlite3BtreeGetMeta(tree, BTREE_SCHEMA_VERSION, &cookie);
  if (needs_transaction) sqlite3BtreeCommit(tree);
  /* A schema that was not discarded has at least the table sqlite_schema. */
  int is_kept = schema->tblHash.count > 0 || progress->stage == QL_SCHEMA_UNSUITABLE;
  if (is_kept && (int)cookie == schema->schema_cookie) return SQLITE_OK;
  ql_schema_discard(db);
  *progress = (ql_schema_progress){.stage = QL_SCHEMA_HEADER};
  return SQLITE_OK;
}
