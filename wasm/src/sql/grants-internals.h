/* Checks a restricted statement while SQLite compiles it: see grants.h and patch 12. amalgamation.c
** includes this file after SQLite's source.
**
** The checks apply to the schema objects that names have resolved to. A term of a FROM clause is the
** principal's unless SQLite has marked it as `fromDDL`, as it does in the definition of a view. */

static const char *grants_restriction(const Parse *parse) { return sqlite3ParseToplevel(parse)->grants.restriction; }

/* The catalog is the default value of a column. As a part of the schema, it always matches the
** tables that SQLite compiles against. */
static const char *grants_catalog(Schema *schema) {
  Table *table = sqlite3HashFind(&schema->tblHash, QL_CATALOG_TABLE);
  const Expr *span = table && IsOrdinaryTable(table) ? sqlite3ColumnExpr(table, table->aCol) : 0;
  return span && span->op == TK_SPAN && span->pLeft && span->pLeft->op == TK_STRING ? span->pLeft->u.zToken : "";
}

static const char *grants_schema_name(sqlite3 *db, const Table *table) {
  return db->aDb[sqlite3SchemaToIndex(db, table->pSchema)].zDbSName;
}

static int grants_of_table(sqlite3 *db, const char *restriction, const Table *table, int scope, const char *column);

/* Whether the principal could run a view's query itself. */
static int grants_reads_definition(sqlite3 *db, const char *restriction, const Table *view) {
  /* The query of an outer view includes this one. */
  if (db->pParse && db->pParse->grants.checks_views) return 1;
  const u8 suppresses = db->suppressErr;
  Parse parse;
  sqlite3ParseObjectInit(&parse, db);
  parse.grants.restriction = restriction;
  parse.grants.checks_views = 1;
  db->suppressErr = 0;
  Select *select = sqlite3SelectDup(db, view->u.view.pSelect, 0);
  if (select) sqlite3SelectPrep(&parse, select, 0);
  const int is_allowed = select && parse.nErr == 0;
  db->suppressErr = suppresses;
  sqlite3SelectDelete(db, select);
  sqlite3DbFree(db, parse.zErrMsg);
  if (parse.pVdbe) sqlite3VdbeDelete(parse.pVdbe);
  sqlite3ParseObjectReset(&parse);
  return is_allowed;
}

typedef struct {
  Walker base;
  sqlite3 *db;
  const char *restriction;
} grants_input_walker;

static int grants_find_hidden_input(Walker *base, Expr *expr) {
  const grants_input_walker *walker = (grants_input_walker *)base;
  const Table *table = base->u.pTab;
  const int column = expr->op != TK_COLUMN ? -1 : expr->iColumn < 0 ? table->iPKey : expr->iColumn;
  if (column < 0) return WRC_Continue;
  const int rights = grants_of_table(walker->db, walker->restriction, table, QL_ONE_COLUMN, table->aCol[column].zCnName);
  return rights & QL_MAY_READ ? WRC_Continue : WRC_Abort;
}

/* Whether the principal may read what a column is generated from. */
static int grants_reads_inputs(sqlite3 *db, const char *restriction, Table *table, const char *name) {
  const int index = table->tabFlags & TF_HasGenerated ? sqlite3ColumnIndex(table, name) : -1;
  Column *column = index < 0 ? 0 : &table->aCol[index];
  /* SQLite reports a loop of generated columns itself. */
  if (!column || !(column->colFlags & COLFLAG_GENERATED) || (column->colFlags & COLFLAG_BUSY)) return 1;
  grants_input_walker walker = {{.xExprCallback = grants_find_hidden_input, .u.pTab = table}, db, restriction};
  column->colFlags |= COLFLAG_BUSY;
  const int result = sqlite3WalkExpr(&walker.base, sqlite3ColumnExpr(table, column));
  column->colFlags &= ~COLFLAG_BUSY;
  return result != WRC_Abort;
}

/* Returns the rights that a role can give on a table or view. It never leads to revoked data. The
** sources of a virtual table and the effects of a view's triggers are not known. */
static int grants_role_limit(sqlite3 *db, const char *restriction, const Table *table) {
  if ((table->tabFlags & TF_Shadow) || sqlite3StrNICmp(table->zName, "sqlite_", 7) == 0) return 0;
  const char *schema = grants_schema_name(db, table);
  if (IsOrdinaryTable(table) || ql_reads_schema(restriction, schema)) return QL_MAY_READ | QL_MAY_WRITE;
  const int revoked = ql_revoked_rights(restriction, schema, grants_catalog(table->pSchema));
  if (IsVirtual(table)) return revoked & QL_MAY_READ ? 0 : QL_MAY_READ | QL_MAY_WRITE;
  if (!grants_reads_definition(db, restriction, table)) return 0;
  return revoked ? QL_MAY_READ : QL_MAY_READ | QL_MAY_WRITE;
}

static int grants_combine(sqlite3 *db, const char *restriction, const Table *table, int scope, const char *column) {
  const char *schema = grants_schema_name(db, table), *catalog = grants_catalog(table->pSchema);
  const ql_rights rights = ql_granted(restriction, schema, catalog, table->zName, scope, column);
  int implied = rights.by_table;
  if (rights.by_role & ~implied) implied |= rights.by_role & grants_role_limit(db, restriction, table);
  if (implied && scope == QL_ONE_COLUMN && !grants_reads_inputs(db, restriction, (Table *)table, column)) implied = 0;
  return rights.named | implied;
}

static int grants_of_function(sqlite3 *db, const char *restriction, const char *name) {
  if (sqlite3StrICmp(name, "vector_top_k") == 0 && db->nDb <= 2 && ql_reads_schema(restriction, "main")) return QL_MAY_READ;
  return ql_is_granted_table_function(name) ? QL_MAY_READ : 0;
}

/* Returns QL_MAY_* for a table or view. */
static int grants_of_table(sqlite3 *db, const char *restriction, const Table *table, int scope, const char *column) {
  if (table->tabFlags & TF_Ephemeral) return QL_MAY_READ;
  if (table->tabFlags & TF_Eponymous) return grants_of_function(db, restriction, table->zName);
  if (IsOrdinaryTable(table) && table->tnum == SCHEMA_ROOT) return QL_MAY_READ;
  if (!IsVirtual(table)) return grants_combine(db, restriction, table, scope, column);
  /* A virtual table is granted entirely or not at all, because MATCH and snippet() read columns
  ** that the statement does not name. */
  int rights = grants_combine(db, restriction, table, QL_WHOLE_TABLE, 0);
  for (int i = 0; i < table->nCol && rights; i++) {
    if (IsHiddenColumn(&table->aCol[i])) continue;
    rights &= grants_combine(db, restriction, table, QL_ONE_COLUMN, table->aCol[i].zCnName);
  }
  return rights;
}

static int grants_of_scope(const Parse *parse, const Table *table, int scope) {
  return grants_of_table(parse->db, grants_restriction(parse), table, scope, 0);
}

/* A rowid that is no column can be read with any column, and written only with the whole table. */
static int grants_of_column(const Parse *parse, const Table *table, int column) {
  if (column < 0) column = table->iPKey;
  if (column >= 0) {
    return grants_of_table(parse->db, grants_restriction(parse), table, QL_ONE_COLUMN, table->aCol[column].zCnName);
  }
  return (grants_of_scope(parse, table, QL_ANY_COLUMN) & QL_MAY_READ) | grants_of_scope(parse, table, QL_WHOLE_TABLE);
}

static const char *grants_column_name(const Table *table, int column) {
  if (column < 0) column = table->iPKey;
  return column < 0 ? "rowid" : table->aCol[column].zCnName;
}

/* Keeps the first denial of a statement, and replaces any other error. Returns 1. */
static int grants_deny(Parse *parse, const char *format, ...) {
  if (parse->zErrMsg && sqlite3_strnicmp(parse->zErrMsg, QL_DENIED, sizeof QL_DENIED - 1) == 0) return 1;
  va_list arguments;
  va_start(arguments, format);
  char *reason = sqlite3VMPrintf(parse->db, format, arguments);
  va_end(arguments);
  sqlite3ErrorMsg(parse, QL_DENIED "%z", reason);
  /* SQLite then compiles again if its copy of the schema was outdated. */
  sqlite3ParseToplevel(parse)->checkSchema = 1;
  return 1;
}

static int grants_deny_access(Parse *parse, const char *verb, const Table *table, const char *column) {
  const char *schema = grants_schema_name(parse->db, table);
  const char *kind = column ? "column" : IsView(table) ? "view" : "table";
  int is_main = schema == parse->db->aDb[0].zDbSName;
  return grants_deny(parse, "to %s %s %s%s%s%s%s", verb, kind, is_main ? "" : schema, is_main ? "" : ".",
                     sqlite3PreferredTableName(table->zName), column ? "." : "", column);
}

/* ---- Statements */

static int grants_next_token(const char **sql, int *length) {
  int type;
  do {
    *sql += *length;
    *length = (int)sqlite3GetToken((const u8 *)*sql, &type);
  } while (type == TK_SPACE || type == TK_COMMENT || type == TK_SEMI);
  return type;
}

void ql_check_statement(Parse *parse, const char *text) {
  const char *sql = ql_skip_restriction(text);
  if (sql == text) return;
  parse->grants.restriction = text;
  int length = 0, type = grants_next_token(&sql, &length);
  if (type == TK_EXPLAIN) {
    if (grants_next_token(&sql, &length) != TK_QUERY || grants_next_token(&sql, &length) != TK_PLAN) {
      grants_deny(parse, "to run EXPLAIN without QUERY PLAN");
      return;
    }
    type = grants_next_token(&sql, &length);
  }
  static const u8 allowed[] = {TK_SELECT, TK_VALUES, TK_WITH,   TK_INSERT, TK_REPLACE,  TK_UPDATE,    TK_DELETE,
                               TK_PRAGMA, TK_BEGIN,  TK_COMMIT, TK_END,    TK_ROLLBACK, TK_SAVEPOINT, TK_RELEASE};
  /* Every statement begins with a keyword. SQLite reports any other text as a syntax error. */
  int is_keyword = sqlite3_keyword_check(sql, length);
  if (is_keyword && !memchr(allowed, type, sizeof allowed)) grants_deny(parse, "to run %.*s", length, sql);
}

int ql_is_restricted(sqlite3 *db) { return db->pParse && db->pParse->grants.restriction; }

int ql_is_granted_function(sqlite3 *db, const char *name) {
  const Parse *parse = db->pParse;
  if (!parse || !grants_restriction(parse)) return 1;
  /* A trigger would get the key of an earlier insert. */
  if (parse->pToplevel) return !parse->pToplevel->grants.hides_rowid || sqlite3StrICmp(name, "last_insert_rowid") != 0;
  /* One reads any R-tree by its name, and the other rewrites a full-text index. */
  return sqlite3StrICmp(name, "rtreecheck") != 0 && sqlite3StrICmp(name, "optimize") != 0;
}

/* ---- Triggers
**
** A trigger may read and write anything, but none of its steps may carry what the principal cannot
** read to where it can: into a readable table or column, or into an error. INSTEAD OF triggers are
** exempt because they define a view, and the reads of foreign key actions as in PostgreSQL. */

/* A principal that may write every table gains nothing from SQLite's own rules for conflict clauses. */
static int grants_limits_clauses(const Parse *parse) {
  const Db *main = &parse->db->aDb[0];
  const char *restriction = parse->grants.restriction;
  return restriction && !ql_writes_schema(restriction, main->zDbSName, grants_catalog(main->pSchema));
}

/* SQLite lets a statement's conflict clause override those of the triggers that it fires, and treats
** DO UPDATE as OR ABORT. A principal's clause ends at its own statement. A foreign key action, which
** has no name, always gets OR ABORT. */
int ql_conflict_clause_for(const Parse *parse, const Trigger *trigger, int clause) {
  return trigger->zName && grants_limits_clauses(parse) ? OE_Default : clause;
}

/* SQLite would let OR REPLACE delete a row without the triggers that record or refuse a deletion. */
int ql_replace_fires_triggers(const Parse *parse, int clause) { return clause == OE_Replace && grants_limits_clauses(parse); }

void ql_begin_trigger(Parse *parse, const Trigger *trigger, SubProgram *program) {
  parse->grants.program = &program->grants;
  program->grants.is_fired_by_view = parse->pOuterParse->grants.belongs_to_view;
  parse->grants.belongs_to_view = IsView(parse->pTriggerTab) || parse->pOuterParse->grants.belongs_to_view;
  if (grants_restriction(parse) && !parse->grants.belongs_to_view) parse->grants.trigger = trigger->zName;
}

void ql_begin_trigger_step(Parse *parse) {
  ql_parse_grants *state = &parse->grants;
  if (!state->is_in_body) state->is_hidden_in_when = state->hidden_table != 0;
  if (!state->is_hidden_in_when) state->hidden_table = 0;
  state->is_in_body = 1;
  state->has_visible_effect = 0;
}

static void grants_check_flow(Parse *parse, const ql_parse_grants *state) {
  if (!state->hidden_table || !state->has_visible_effect) return;
  const char *column = state->hidden_column;
  grants_deny(parse, "to read %s %s%s%s, which trigger %s would disclose", column ? "column" : "table",
              state->hidden_table, column ? "." : "", column, state->trigger);
}

/* An effect also counts for the triggers that have fired this one. */
void ql_note_visible_effect(Parse *parse) {
  for (Parse *each = parse; each && each->pToplevel; each = each->pOuterParse) {
    each->grants.has_visible_effect = each->grants.program->has_visible_effect = 1;
    grants_check_flow(parse, &each->grants);
  }
}

/* A program that was compiled for a view has not been checked. */
int ql_may_reuse_program(const Parse *parse, const SubProgram *program) {
  return !grants_restriction(parse) || program->grants.is_fired_by_view == parse->grants.belongs_to_view;
}

/* Follows the calls of a program, because it may call one that was incomplete when it was compiled. */
static int grants_reaches_visible_effect(SubProgram *program) {
  if (program->grants.is_visited) return 0;
  program->grants.is_visited = 1;
  /* A trigger that is still being compiled will be running, so SQLite will not fire it again. */
  if (!program->aOp) return 0;
  if (program->grants.has_visible_effect) return 1;
  for (const VdbeOp *op = program->aOp; op < program->aOp + program->nOp; op++) {
    if (op->opcode == OP_Program && grants_reaches_visible_effect(op->p4.pProgram)) return 1;
  }
  return 0;
}

/* The effects of a trigger count for each step that fires it, and not only for the first. */
void ql_reuse_program(Parse *parse, SubProgram *program) {
  const Parse *top = parse->pToplevel;
  if (!top || !top->grants.restriction) return;
  for (const TriggerPrg *each = top->pTriggerPrg; each; each = each->pNext) {
    if (each->pProgram) each->pProgram->grants.is_visited = 0;
  }
  if (grants_reaches_visible_effect(program)) ql_note_visible_effect(parse);
}

/* ---- Reads */

/* SQLite removes the authorizer while it only determines the columns of a view. */
static int grants_checks_reads(const Parse *parse) {
  return parse->grants.restriction || (parse->grants.trigger && parse->db->xAuth);
}

static void grants_refuse_read(Parse *parse, const Table *table, const char *column) {
  ql_parse_grants *state = &parse->grants;
  if (state->restriction) {
    grants_deny_access(parse, "read", table, column);
  } else if (!state->hidden_table) {
    state->hidden_table = table->zName;
    state->hidden_column = column;
    grants_check_flow(parse, state);
  }
}

void ql_check_column(Parse *parse, const Table *table, int column) {
  if (!grants_checks_reads(parse) || (grants_of_column(parse, table, column) & QL_MAY_READ)) return;
  grants_refuse_read(parse, table, grants_column_name(table, column));
}

/* Whether SQLite has made the term itself, to count child rows or to name the columns of RETURNING.
** Only those terms borrow the name of their table. */
static int grants_is_internal(const SrcItem *item) { return item->zName == item->pSTab->zName; }

static int grants_checks_item(const Parse *parse, const SrcItem *item) {
  if (!grants_checks_reads(parse) || !item || grants_is_internal(item)) return 0;
  return !(parse->grants.restriction && item->fg.fromDDL) || parse->grants.checks_views;
}

void ql_check_item_column(Parse *parse, const SrcItem *item, int column, int matches) {
  if (matches > 0 && grants_checks_item(parse, item)) ql_check_column(parse, item->pSTab, column);
}

static int grants_find_hidden(Walker *walker, Expr *expr) {
  if (expr->op != TK_COLUMN || (grants_of_column(walker->pParse, walker->u.pTab, expr->iColumn) & QL_MAY_READ)) return WRC_Continue;
  return WRC_Abort;
}

/* Whether the principal may read the keys of an index, from the key at `first` on. */
static int grants_reads_keys(Parse *parse, const Index *index, int first) {
  Walker walker = {.pParse = parse, .xExprCallback = grants_find_hidden, .u.pTab = index->pTable};
  for (int i = first; i < index->nKeyCol; i++) {
    int column = index->aiColumn[i];
    if (column == XN_EXPR ? sqlite3WalkExpr(&walker, index->aColExpr->a[i].pExpr) == WRC_Abort
                          : !(grants_of_column(parse, index->pTable, column) & QL_MAY_READ)) {
      return 0;
    }
  }
  return 1;
}

/* Whether the rows of the table are stored in this index. */
static int grants_is_table_order(const Index *index) {
  return index->idxType == SQLITE_IDXTYPE_IPK || (IsPrimaryKeyIndex(index) && !HasRowid(index->pTable));
}

void ql_check_table(Parse *parse, const SrcItem *item) {
  if (!grants_checks_item(parse, item)) return;
  const Table *table = item->pSTab;
  if (!(grants_of_scope(parse, table, QL_ANY_COLUMN) & QL_MAY_READ)) grants_refuse_read(parse, table, 0);
  if (!parse->grants.restriction || !item->fg.isIndexedBy) return;
  const Index *index = sqlite3HashFind(&table->pSchema->idxHash, item->u1.zIndexedBy);
  if (index && !grants_is_table_order(index) && !grants_reads_keys(parse, index, 0)) {
    grants_deny(parse, "to read index %s", index->zName);
  }
}

/* Whether the principal's expressions must stay outside a subquery. Inside a view, they could run on
** rows that it hides, and reveal them through an error. */
int ql_is_barrier(Parse *parse, const SrcItem *item) {
  const char *restriction = parse->grants.restriction;
  /* IsView is also true for the table that stands for a subquery, which has no schema. */
  if (!restriction || item->fg.fromDDL || !IsView(item->pSTab) || (item->pSTab->tabFlags & TF_Ephemeral)) return 0;
  return !ql_reads_schema(restriction, grants_schema_name(parse->db, item->pSTab));
}

/* Offers the planner a loop over an index, unless the order of its rows would depend on a hidden
** column. Keys that the loop compares for equality do not affect that order. */
int ql_insert_index_loop(WhereLoopBuilder *builder, WhereLoop *loop) {
  Parse *parse = builder->pWInfo->pParse;
  if (parse->grants.restriction) {
    const SrcItem *item = &builder->pWInfo->pTabList->a[loop->iTab];
    const Index *index = loop->u.btree.pIndex;
    /* A view's own INDEXED BY leaves no other plan. */
    int is_required = grants_is_internal(item) || (item->fg.fromDDL && item->fg.isIndexedBy) || grants_is_table_order(index);
    if (!is_required && !grants_reads_keys(parse, index, loop->nSkip ? 0 : loop->u.btree.nEq)) return SQLITE_OK;
  }
  return whereLoopInsert(builder, loop);
}

/* ---- Writes */

/* Checks a write of the principal, or notes one of a trigger. Returns 1 after a denial. */
static int grants_check_write(Parse *parse, int rights, const char *verb, const Table *table, const char *column) {
  if (!parse->pToplevel) return rights & QL_MAY_WRITE ? 0 : grants_deny_access(parse, verb, table, column);
  if (rights & QL_MAY_READ) ql_note_visible_effect(parse);
  return parse->nErr > 0;
}

/* `column` is as for ql_check_column. The hidden columns of a virtual table take commands, such as
** `rebuild`, which only a principal that may read and write all rows can give. */
static int grants_check_assignment(Parse *parse, const char *verb, const Table *table, int column) {
  int rights = grants_of_column(parse, table, column);
  if (column >= 0 && IsHiddenColumn(&table->aCol[column])) {
    const char *restriction = grants_restriction(parse), *schema = grants_schema_name(parse->db, table);
    rights &= QL_MAY_READ | (ql_reads_schema(restriction, schema) ? ql_role_of(restriction, schema) : 0);
  }
  return grants_check_write(parse, rights, verb, table, grants_column_name(table, column));
}

/* SQLite reports an unknown name itself. */
static int grants_check_name(Parse *parse, const char *verb, const Table *table, const char *name) {
  int column = sqlite3ColumnIndex((Table *)table, name);
  return (column >= 0 || sqlite3IsRowid(name)) && grants_check_assignment(parse, verb, table, column);
}

int ql_check_insert(Parse *parse, const Table *table, const IdList *columns, const ExprList *values, const Select *select) {
  if (!grants_restriction(parse)) return 0;
  if (grants_check_write(parse, grants_of_scope(parse, table, QL_ANY_COLUMN), "insert into", table, 0)) return 1;
  for (int i = 0; columns && i < columns->nId; i++) {
    if (grants_check_name(parse, "insert into", table, columns->a[i].zName)) return 1;
  }
  /* DEFAULT VALUES assigns no column. */
  for (int i = 0; !columns && (values || select) && i < table->nCol; i++) {
    if (!(table->aCol[i].colFlags & COLFLAG_NOINSERT) && grants_check_assignment(parse, "insert into", table, i)) return 1;
  }
  return 0;
}

int ql_check_update(Parse *parse, const Table *table, const ExprList *changes) {
  if (!grants_restriction(parse)) return 0;
  if (!parse->pToplevel && grants_check_write(parse, grants_of_scope(parse, table, QL_ANY_COLUMN), "update", table, 0)) return 1;
  for (int i = 0; i < changes->nExpr; i++) {
    if (grants_check_name(parse, "update", table, changes->a[i].zEName)) return 1;
  }
  return 0;
}

int ql_check_delete(Parse *parse, const Table *table) {
  if (!grants_restriction(parse)) return 0;
  int rights = grants_of_scope(parse, table, parse->pToplevel ? QL_ANY_COLUMN : QL_WHOLE_TABLE);
  return grants_check_write(parse, rights, "delete from", table, 0);
}

/* Returns the flag with which an insert sets last_insert_rowid(), or 0 if the key is hidden. */
int ql_last_rowid_flag(Parse *parse, const Table *table) {
  if (!parse->grants.restriction || (grants_of_column(parse, table, -1) & QL_MAY_READ)) return OPFLAG_LASTROWID;
  parse->grants.hides_rowid = 1;
  return 0;
}

/* ---- Other databases
**
** A definition can name only tables of its own database, but a virtual table such as vector_top_k,
** dbstat or a pragma gets a schema as a value. It then compiles a statement for that schema when its
** scan starts. That statement may read the database whose definition has led to the virtual table,
** and those that the principal may read entirely. */

int ql_authority_of(sqlite3 *db, const SrcItem *item) {
  const Table *table = item->pSTab;
  if (!(table->tabFlags & TF_Eponymous)) return QL_AUTHORITY_SCHEMA + sqlite3SchemaToIndex(db, table->pSchema);
  if (ql_is_granted_table_function(table->zName)) return QL_AUTHORITY_ANY;
  if (!item->fg.fromDDL || !item->fg.fixedSchema) return QL_AUTHORITY_NONE;
  return QL_AUTHORITY_SCHEMA + sqlite3SchemaToIndex(db, item->u4.pSchema);
}

int ql_filter_virtual(sqlite3 *db, const VdbeOp *op, sqlite3_vtab_cursor *cursor, int plan, int argc, sqlite3_value **argv) {
  sqlite3_vtab *table = cursor->pVtab;
  const int outer = db->iAuthority;
  db->iAuthority = op->p5;
  const int code = table->pModule->xFilter(cursor, plan, op->p4.z, argc, argv);
  db->iAuthority = outer;
  /* dbstat does not pass on the message of its statement. */
  if (code == SQLITE_ERROR && !table->zErrMsg && strncmp(sqlite3_errmsg(db), QL_DENIED, sizeof QL_DENIED - 1) == 0) {
    table->zErrMsg = sqlite3_mprintf("%s", sqlite3_errmsg(db));
  }
  return code;
}

/* Whether a running statement must not read all of a schema. Statements that SQLite runs for it have
** no restriction of their own. A connection with attached databases serves one principal at a time. */
static int grants_hides_schema(sqlite3 *db, int schema) {
  if (db->nDb <= 2 || schema == 1) return 0;
  for (const Vdbe *each = db->pVdbe; each; each = each->pVNext) {
    if (each->eVdbeState != VDBE_RUN_STATE || !each->zSql || ql_skip_restriction(each->zSql) == each->zSql) continue;
    if (!ql_reads_schema(each->zSql, db->aDb[schema].zDbSName)) return 1;
  }
  return 0;
}

/* Patch 02 makes every query verify `main`, so a query uses that schema only if it opens a cursor. */
static int grants_uses_schema(const Parse *parse, int schema) {
  const Vdbe *program = parse->pVdbe;
  if (schema != 0 || parse->nSelect == 0) return DbMaskTest(parse->cookieMask, schema) || DbMaskTest(program->btreeMask, schema);
  for (const VdbeOp *op = program->aOp; op < program->aOp + program->nOp; op++) {
    if ((op->opcode == OP_OpenRead || op->opcode == OP_ReopenIdx) && op->p3 == schema) return 1;
  }
  return 0;
}

void ql_check_nested_statement(Parse *parse) {
  sqlite3 *db = parse->db;
  if (db->iAuthority == QL_AUTHORITY_ANY || db->nDb <= 2 || !parse->pVdbe || parse->nErr) return;
  /* Loading a schema or connecting a virtual table returns no rows to the principal. */
  if (db->init.busy || db->pVtabCtx) return;
  for (int i = 0; i < db->nDb; i++) {
    if (db->iAuthority == QL_AUTHORITY_SCHEMA + i || !grants_uses_schema(parse, i) || !grants_hides_schema(db, i)) continue;
    grants_deny(parse, "to read database %s through a definition in another database", db->aDb[i].zDbSName);
  }
}

/* ql_is_granted_function does not see the view from which a full-text table reads its content. */
int ql_check_named_schema(sqlite3_context *context, const char *name) {
  sqlite3 *db = sqlite3_context_db_handle(context);
  const int schema = sqlite3FindDbName(db, name);
  if (schema < 0 || !grants_hides_schema(db, schema)) return 0;
  sqlite3_result_error(context, QL_DENIED "to call rtreecheck()", -1);
  return 1;
}

/* ---- quorumlite_readable() */

void ql_sql_readable(sqlite3_context *context, int argc, sqlite3_value **argv) {
  if (argc < 1 || argc > 2) {
    sqlite3_result_error(context, "wrong number of arguments to function quorumlite_readable()", -1);
    return;
  }
  sqlite3 *db = sqlite3_context_db_handle(context);
  const char *sql = context->pVdbe->zSql, *name = (const char *)sqlite3_value_text(argv[0]);
  const char *column = argc == 2 ? (const char *)sqlite3_value_text(argv[1]) : 0;
  Table *table = sql && name && (argc == 1 || column) ? sqlite3FindTable(db, name, "main") : 0;
  int is_readable = table && ql_skip_restriction(sql) == sql;
  if (table && !is_readable) {
    int index = column && table->nCol > 0 ? sqlite3ColumnIndex(table, column) : -1;
    if (index >= 0) column = table->aCol[index].zCnName;
    is_readable = grants_of_table(db, sql, table, column ? QL_ONE_COLUMN : QL_ANY_COLUMN, column) & QL_MAY_READ;
  }
  sqlite3_result_int(context, is_readable);
}
