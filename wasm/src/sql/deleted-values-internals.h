/* Finds the statements that read deleted values: see deleted-values.h and patch 15. amalgamation.c
** includes this file after SQLite's source. */

/* A bit of Parse.prepFlags that is outside SQLITE_PREPARE_MASK. */
#define READS_DELETED_VALUES 0x40

static int deleted_is_one_of(const char *name, const char *const *names) {
  while (*names && sqlite3StrICmp(name, *names) != 0) names++;
  return *names != 0;
}

static int deleted_are_kept_by(const Table *table) {
  /* Only imported files have the samples of earlier releases of SQLite. */
  static const char *const tables[] = {"sqlite_quorumlite_changes", "sqlite_stat2", "sqlite_stat3", "sqlite_stat4", 0};
  static const char *const suffixes[] = {"_data", "_idx", "_segdir", "_segments", "_node", 0};
  if (table->tabFlags & TF_Shadow) return deleted_is_one_of(strrchr(table->zName, '_'), suffixes);
  return sqlite3StrNICmp(table->zName, "sqlite_", 7) == 0 && deleted_is_one_of(table->zName, tables);
}

/* SQLite and its modules read these tables for everyone. They always name them directly, whereas a
** full-text module gives an alias to the table or view that its option `content` names. */
Table *ql_note_deleted_values(Parse *parse, const SrcItem *item, Table *table) {
  /* SQLite removes the authorizer while it only determines the columns of a view. */
  if (!table || parse->nested || !parse->db->xAuth) return table;
  Parse *top = sqlite3ParseToplevel(parse);
  if (parse != top || item->zAlias || IsView(table)) top->prepFlags |= QL_PREPARE_FROM_OUTSIDE;
  if ((top->prepFlags & QL_PREPARE_FROM_OUTSIDE) && deleted_are_kept_by(table)) top->prepFlags |= READS_DELETED_VALUES;
  return table;
}

/* An INSERT does not read its table, and SQL dumps insert samples. An upsert looks the table up again. */
Table *ql_lookup_insert_target(Parse *parse, SrcList *list) {
  Parse *top = sqlite3ParseToplevel(parse);
  const u8 flags = top->prepFlags;
  Table *table = sqlite3SrcListLookup(parse, list);
  top->prepFlags = flags;
  return table;
}

static void deleted_check_permission(sqlite3_context *context, int argc, sqlite3_value **argv) {
  (void)argc, (void)argv;
  if (ql_may_read_deleted(sqlite3_context_db_handle(context))) return;
  sqlite3_result_error(context, QL_DENIED "to use a table that keeps deleted values", -1);
}

/* Adds the check to the code that runs before the statement's first instruction. */
void ql_guard_deleted_values(Parse *parse) {
  static const FuncDef check = {.funcFlags = SQLITE_UTF8, .xSFunc = deleted_check_permission, .zName = "may_read_deleted"};
  if (parse->prepFlags & READS_DELETED_VALUES) sqlite3VdbeAddFunctionCall(parse, 0, 0, ++parse->nMem, 0, &check, 0);
}
