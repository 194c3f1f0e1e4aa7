/* The calls that patch 16 adds to SQLite (column-types.h): declarations, assignments and results. */

#define TYPE_PREFIX "type "
#define TYPE_PREFIX_BYTES 5

static int is_renaming(const Parse *parse) { return parse->eParseMode >= PARSE_MODE_RENAME; }
static int is_virtual_declaration(const Parse *parse) { return parse->eParseMode == PARSE_MODE_DECLARE_VTAB; }

/* datetime(x, modifiers) that keeps the microseconds of x, which SQLite's date functions drop. */
static void shift_function(sqlite3_context *context, int argc, sqlite3_value **argv) {
  const ql_type result = {.kind = QL_TIMESTAMPTZ, .precision = 6};
  const i64 julian_1970_ms = 210866760000000;
  long long ms = 0;
  int rest_us = 0;
  DateTime time;
  const char *text = sqlite3_value_type(argv[0]) == SQLITE_TEXT ? (const char *)sqlite3_value_text(argv[0]) : 0;
  if (text && is_listed(text, "infinity -infinity")) {
    sqlite3_result_value(context, argv[0]);
    return;
  }
  int is_split = text && ql_split_timestamp(argv[0], &ms, &rest_us);
  if (!is_split && isDate(context, argc, argv, &time)) return;
  /* SQLite would round the fraction. */
  if (is_split) {
    memset(&time, 0, sizeof time);
    time.iJD = ms + julian_1970_ms;
    time.validJD = 1;
  }
  for (int i = 1; i < argc && is_split; i++) {
    const char *modifier = (const char *)sqlite3_value_text(argv[i]);
    if (!modifier || parseModifier(context, modifier, sqlite3_value_bytes(argv[i]), &time, i) || time.isError) return;
    if (sqlite3StrNICmp(modifier, "start of ", 9) == 0) rest_us = 0;
  }
  computeJD(&time);
  if (!time.isError && validJulianDay(time.iJD)) ql_result_time(context, (time.iJD - julian_1970_ms) * 1000 + rest_us, result, QL_TO_WIDEN, 0);
}

void ql_register_type_functions(void) {
#define SCALAR(name, count, call) \
  {count, SQLITE_FUNC_BUILTIN | SQLITE_FUNC_INTERNAL | SQLITE_FUNC_CONSTANT | SQLITE_UTF8, 0, 0, call, 0, 0, 0, name, {0}}
#define SUM(name, which) WAGGREGATE(name, 1, which, 0, ql_sum_step, ql_sum_final, ql_sum_value, ql_sum_inverse, SQLITE_FUNC_INTERNAL | SQLITE_FUNC_ANYORDER)
  static FuncDef functions[] = {
      SCALAR(CONVERT_FUNCTION, 5, ql_sql_convert),
      SCALAR(CALCULATE_FUNCTION, -1, ql_sql_calculate),
      SCALAR(SHIFT_FUNCTION, -1, shift_function),
      SUM(sqlite_sum, QL_SUM),
      SUM(sqlite_total, QL_TOTAL),
      SUM(sqlite_avg, QL_AVERAGE),
  };
#undef SCALAR
#undef SUM
  sqlite3InsertBuiltinFuncs(functions, ArraySize(functions));
}

/* ---- Declarations */

static Token next_token(const char **at, int *kind) {
  Token token;
  do {
    token = (Token){*at, **at ? (unsigned)sqlite3GetToken((const u8 *)*at, kind) : 0};
    *at += token.n;
    if (token.n == 0) *kind = TK_SEMI;
  } while (*kind == TK_SPACE || *kind == TK_COMMENT);
  return token;
}

static void give_type(Parse *parse, Table *table, Column *column, ql_type type) {
  column->qlType = type;
  table->qlHasTypes = parse->db->qlHasTypes = 1;
  parse->types.is_used = 1;
}

static int is_new_definition(const Parse *parse) { return !is_stored_schema(parse) && !is_renaming(parse); }

/* Whether the text after "type " is meant as a type, and not as the name of the constraint that follows. */
static int is_meant_as_type(const char *name, const Token *token) {
  const char *at = token->z + token->n, *parenthesis = strchr(name, '(');
  int next;
  next_token(&at, &next);
  if (next == TK_COMMA || next == TK_RP || next == TK_SEMI || next == TK_CONSTRAINT) return 1;
  if (parenthesis && parenthesis == name + strcspn(name, " (") && sqlite3Isdigit(parenthesis[1])) return 1;
  return next != TK_CHECK && is_listed(name, "numeric datetime timetz interval");
}

/* Returns QL_VALID_TYPE only if the column can get the type. A stored schema loads in any case. */
static int read_declaration(Parse *parse, const Column *column, const char *name, int must_be_type, ql_type *type) {
  char affinity = column->affinity;
  int storage = affinity == SQLITE_AFF_TEXT ? QL_AS_TEXT : affinity == SQLITE_AFF_REAL ? QL_AS_REAL : affinity == SQLITE_AFF_INTEGER ? QL_AS_INTEGER : -1;
  int found = ql_parse_type(name, storage, type);
  int has_type = ql_is_typed(column->qlType) && !column->qlType.is_lenient;
  int is_label = storage == QL_AS_INTEGER && sqlite3StrICmp(name, "boolean") == 0;
  if (found == QL_NO_TYPE && must_be_type && !is_label && is_new_definition(parse))
    sqlite3ErrorMsg(parse, "column %s cannot have the type %s" QL_HINT "Write decimal, decimal(p,s), money(p,s), timestamptz, timestamp, date or time, "
                    "or boolean for an INTEGER column", column->zCnName, name);
  if (found == QL_NO_TYPE || (found == QL_VALID_TYPE && !has_type)) return found;
  if (is_new_definition(parse))
    sqlite3ErrorMsg(parse, "column %s cannot have the type %s" QL_HINT "%s", column->zCnName, name,
                    has_type                   ? "Rebuild the table to change the type that the column has"
                    : type->kind == QL_DECIMAL ? "Declare it as TEXT, as REAL for at most 15 digits, or as INTEGER for at most 18 digits and no fraction"
                                               : "Declare it as TEXT, or as INTEGER with epoch-ms or epoch-s after the type. The precision is at most 6");
  return QL_INVALID_TYPE;
}

static int has_type_prefix(const char *name) { return name && sqlite3StrNICmp(name, TYPE_PREFIX, TYPE_PREFIX_BYTES) == 0; }

void ql_declare_type(Parse *parse) {
  Table *table = parse->pNewTable;
  if (!table || table->nCol == 0 || is_virtual_declaration(parse)) return;
  char *name = sqlite3NameFromToken(parse->db, &parse->u1.cr.constraintName);
  Column *column = &table->aCol[table->nCol - 1];
  ql_type type;
  const char *rest = has_type_prefix(name) ? name + TYPE_PREFIX_BYTES : 0;
  if (rest && read_declaration(parse, column, rest, is_meant_as_type(rest, &parse->u1.cr.constraintName), &type) == QL_VALID_TYPE) {
    give_type(parse, table, column, type);
    /* A CHECK constraint that follows would get this name. */
    parse->u1.cr.constraintName.n = 0;
  }
  sqlite3DbFree(parse->db, name);
}

void ql_declare_collation(Parse *parse, const char *collation) {
  Table *table = parse->pNewTable;
  Column *column = &table->aCol[table->nCol - 1];
  if (column->affinity == SQLITE_AFF_TEXT && !ql_is_typed(column->qlType) && !is_virtual_declaration(parse) && sqlite3StrICmp(collation, "decimal") == 0)
    give_type(parse, table, column, (ql_type){.kind = QL_DECIMAL, .form = QL_AS_SQLITE_TEXT, .is_lenient = 1});
}

void ql_declare_added_type(Parse *parse, Table *table, const Token *token, const Expr *check, int is_trial) {
  if (!table || !token || token->n == 0 || !check || check->op != TK_IS || is_virtual_declaration(parse)) return;
  if (!check->pLeft || !check->pRight || check->pLeft->op != TK_ID || check->pRight->op != TK_ID) return;
  int index = sqlite3ColumnIndex(table, check->pLeft->u.zToken);
  if (index < 0 || sqlite3StrICmp(check->pLeft->u.zToken, check->pRight->u.zToken) != 0) return;
  char *name = sqlite3NameFromToken(parse->db, token);
  const char *last = 0;
  for (const char *at = name; at && *at; at++) {
    if ((at == name || at[-1] == ' ') && has_type_prefix(at)) last = at + TYPE_PREFIX_BYTES;
  }
  Column *column = &table->aCol[index];
  ql_type type;
  int is_valid = last && read_declaration(parse, column, last, 1, &type) == QL_VALID_TYPE;
  if (is_valid && is_trial && !has_decimal_collation(column)) {
    check_keys_of_column(parse, table, index, type);
  } else if (is_valid && !is_trial) {
    type.is_lenient = 1;
    if (type.kind == QL_DECIMAL && column->qlType.form == QL_AS_SQLITE_TEXT) type.form = QL_AS_SQLITE_TEXT;
    give_type(parse, table, column, type);
  }
  sqlite3DbFree(parse->db, name);
}

void ql_check_keys(Parse *parse, const Table *table) {
  for (int i = 0; table->qlHasTypes && i < table->nCol && is_new_definition(parse); i++) {
    if (!table->aCol[i].qlType.is_lenient) check_keys_of_column(parse, table, i, table->aCol[i].qlType);
  }
}

/* Generated columns would get other values than their indexes have. */
int ql_refuse_to_drop_type(Parse *parse, const Token *token) {
  char *name = token ? sqlite3NameFromToken(parse->db, token) : 0;
  ql_type type;
  int is_type = has_type_prefix(name) && ql_parse_type(name + TYPE_PREFIX_BYTES, -1, &type) != QL_NO_TYPE;
  if (is_type) sqlite3ErrorMsg(parse, "cannot drop the type of a column" QL_HINT "Rebuild the table without the constraint");
  sqlite3DbFree(parse->db, name);
  return is_type;
}

/* Existing rows read the default of a new column as it is written, in every build of SQLite. */
void ql_check_added_default(Parse *parse, const char *schema, const char *table, const Column *column, const Expr *value) {
  ql_type type = column->qlType;
  if (!value || !ql_is_typed(type) || type.is_lenient || (column->colFlags & COLFLAG_GENERATED)) return;
  sqlite3NestedParse(parse,
                     "SELECT sqlite_fail('the default of column %q is not in its stored form" QL_HINT "Write DEFAULT ' || quote(stored), %d) "
                     "FROM (SELECT given, " CONVERT_FUNCTION "(given, %d, %d, %d, %Q) AS stored FROM (SELECT (%s\n) AS given)) "
                     "WHERE CAST(given AS %s) IS NOT stored COLLATE %s AND EXISTS (SELECT 1 FROM \"%w\".\"%w\")",
                     column->zCnName, SQLITE_ERROR, packed((ql_type){.kind = QL_UNKNOWN}), packed(type), QL_TO_STORE, column->zCnName,
                     value->u.zToken, ql_is_text(type) ? "TEXT" : "NUMERIC", type.kind == QL_DECIMAL ? "decimal" : "BINARY", schema, table);
}

/* An index orders a TEXT decimal by its value. Its stored statement has to say so, because other builds
** of SQLite would take it to be in the order of the text. */
char *ql_collate_index(Parse *parse, Index *index, const ExprList *terms, const Token *name, char *statement) {
  if (!statement || !terms || !index->pTable->qlHasTypes || is_stored_schema(parse)) return statement;
  if (IsUniqueIndex(index)) check_unique_index(parse, terms, index->pPartIdxWhere);
  const char *start = strstr(statement, " INDEX ");
  int shift = (int)(start - statement) + 7 - (int)(name->z - parse->zTail);
  for (int i = index->nKeyCol - 1; i >= 0 && statement; i--) {
    const Expr *term = terms->a[i].pExpr;
    const Column *column = term->op == TK_COLUMN ? column_of(term) : 0;
    if (!column || !is_text_decimal(column->qlType) || sqlite3ColumnColl((Column *)column)) continue;
    int end = term->w.iOfst + shift, kind;
    end += (int)sqlite3GetToken((const u8 *)statement + end, &kind);
    char *collated = sqlite3MPrintf(parse->db, "%.*s COLLATE decimal%s", end, statement, statement + end);
    sqlite3DbFree(parse->db, statement);
    statement = collated;
    index->azColl[i] = "decimal";
  }
  return statement;
}

/* ---- Typing */

static int uses_types(Parse *parse) { return sqlite3ParseToplevel(parse)->types.is_used && !is_renaming(parse); }

static int is_ready(Parse *parse) { return parse->types.depth == 0 && uses_types(parse) && parse->nErr == 0 && !parse->db->mallocFailed; }

/* The expression is a condition, or a value that is assigned or returned. */
void ql_type_expression(NameContext *names, Expr *e) {
  if (!is_ready(names->pParse) || (names->ncFlags & (NC_IdxExpr | NC_PartIdx))) return;
  typing t = {.parse = names->pParse, .is_table_definition = (names->ncFlags & (NC_IsCheck | NC_GenCol)) != 0};
  release(&t, e);
}

void ql_type_query(Parse *parse, Select *select) {
  if (is_ready(parse)) type_select(&(typing){.parse = parse}, select, 0);
}

void ql_type_subquery_columns(Table *table, const Select *select) {
  while (select->pPrior) select = select->pPrior;
  for (int i = 0; i < table->nCol; i++) {
    table->aCol[i].qlType = result_type(select, i);
    table->qlHasTypes |= ql_is_typed(table->aCol[i].qlType);
  }
}

/* ---- Assignments */

/* The parser has not passed on the table of an INSERT yet when it reaches the values. */
static int inserts_into_ordinary_table(Parse *parse) {
  const char *at = parse->zTail;
  int kind;
  next_token(&at, &kind);
  if (kind != TK_INSERT && kind != TK_REPLACE) return 0;
  while (kind != TK_INTO && kind != TK_SEMI) next_token(&at, &kind);
  Token table_name = next_token(&at, &kind), schema_name = {0};
  next_token(&at, &kind);
  if (kind == TK_DOT) {
    schema_name = table_name;
    table_name = next_token(&at, &kind);
  }
  char *name = sqlite3NameFromToken(parse->db, &table_name), *schema = schema_name.n ? sqlite3NameFromToken(parse->db, &schema_name) : 0;
  const Table *table = name ? sqlite3FindTable(parse->db, name, schema) : 0;
  sqlite3DbFree(parse->db, name);
  sqlite3DbFree(parse->db, schema);
  return table && !IsView(table) && !table->qlHasTypes;
}

/* Whether a token is a value that means the same if SQLite computes it before its column is known. */
static int is_plain_value(int kind, const char *text, size_t length) {
  if (kind == TK_FLOAT) return length <= 16 && text[length - 1] != '0' && !memchr(text, 'e', length) && !memchr(text, 'E', length);
  return kind == TK_INTEGER ? length <= 18 : kind == TK_STRING || kind == TK_VARIABLE || kind == TK_NULL || kind == TK_BLOB;
}

static int is_plain_row(const ExprList *row) {
  for (int i = 0; i < row->nExpr; i++) {
    const Expr *e = without_sign(row->a[i].pExpr);
    if (!ExprHasProperty(e, EP_IntValue) && !(e->u.zToken && is_plain_value(e->op, e->u.zToken, strlen(e->u.zToken)))) return 0;
  }
  return 1;
}

/* SQLite compiles the rows of a VALUES clause while it parses them, unless this returns 1. The choice is
** made for all rows at the second one, because SQLite compiles a mixture by recursion. */
int ql_needs_typed_values(Parse *parse, const Select *first, const ExprList *row) {
  if (!row || parse->nErr || first->pSrc->nSrc > 0) return 0;
  if (!(parse->db->mDbFlags & DBFLAG_SchemaKnownOk)) sqlite3ReadSchema(parse);
  if (!parse->db->qlHasTypes || inserts_into_ordinary_table(parse)) return 0;
  if (first->pPrior || !is_plain_row(first->pEList) || !is_plain_row(row)) return 1;
  const char *at = parse->sLastToken.z;
  for (int depth = 0, kind;;) {
    Token token = next_token(&at, &kind);
    if (kind == TK_SEMI || (depth == 0 && kind != TK_COMMA && kind != TK_LP)) return 0;
    if (kind == TK_LP || kind == TK_RP) depth += kind == TK_LP ? 1 : -1;
    else if (kind != TK_COMMA && kind != TK_MINUS && !is_plain_value(kind, token.z, token.n)) return 1;
  }
}

/* Whether the rows of `b` can be copied to `a` unchanged. Both have the same number of columns. */
int ql_have_same_types(const Table *a, const Table *b) {
  for (int i = 0; a->qlHasTypes && i < a->nCol; i++) {
    if (ql_is_typed(a->aCol[i].qlType) && packed(a->aCol[i].qlType) != packed(b->aCol[i].qlType)) return 0;
  }
  return 1;
}

/* Marks an unresolved value, so that the mark survives the copies that SQLite makes. */
void ql_assign(Parse *parse, const Column *column, Expr *value) {
  if (!value || !ql_is_typed(column->qlType) || is_renaming(parse)) return;
  if (column->qlType.is_lenient && (column->colFlags & COLFLAG_GENERATED)) return;
  if (!push_down(parse, value, TK_UPLUS)) return;
  sqlite3ParseToplevel(parse)->types.is_used = 1;
  value->u.zToken = column->zCnName;
  value->qlType = column->qlType;
  value->qlType.is_assignment = 1;
}

/* An ordinary TEXT column gets all digits of a decimal. The mark has no effect on any other value. */
static void assign_value(Parse *parse, const Column *column, Expr *value) {
  if (ql_is_typed(column->qlType)) {
    ql_assign(parse, column, value);
  } else if (value && column->affinity == SQLITE_AFF_TEXT && value->op != TK_STRING && value->op != TK_VARIABLE && value->op != TK_NULL &&
             !parse->nested && !is_renaming(parse) && push_down(parse, value, TK_UPLUS)) {
    value->qlType.is_assignment = 1;
  }
}

void ql_assign_changes(Parse *parse, const Table *table, ExprList *changes) {
  for (int i = 0; parse->db->qlHasTypes && i < changes->nExpr; i++) {
    int index = sqlite3ColumnIndex((Table *)table, changes->a[i].zEName);
    if (index >= 0) assign_value(parse, &table->aCol[index], changes->a[i].pExpr);
  }
}

/* Returns the column that gets the value at `position`, and advances `next`, which starts at 0. */
static const Column *inserted_column(const Table *table, const IdList *columns, int position, int *next) {
  if (columns) {
    int index = position < columns->nId ? sqlite3ColumnIndex((Table *)table, columns->a[position].zName) : -1;
    return index >= 0 ? &table->aCol[index] : 0;
  }
  while (*next < table->nCol && (table->aCol[*next].colFlags & COLFLAG_NOINSERT)) ++*next;
  return *next < table->nCol ? &table->aCol[(*next)++] : 0;
}

/* Makes the untyped results of a query exact. They are converted later, so that DISTINCT and ORDER BY
** see them unrounded. Returns their type. */
static ql_type prepare_inserted(typing *t, Select *select, int position, const Column *column) {
  ql_type type = result_type(select, position), to = column->qlType;
  for (Select *arm = select; arm && !ql_is_typed(type); arm = arm->pPrior) {
    Expr *e = detach_result(t, arm, position);
    if (to.kind == QL_DECIMAL) make_exact(t, e, to);
    else if (ql_is_time(time_source(t, e))) coerce(t, e, to, QL_TO_STORE, column->zCnName);
    if (e->qlType.kind != QL_FLOAT) type = untyped;
  }
  if (ql_is_typed(type) && (ql_is_time(type) != ql_is_time(to) || (type.kind == QL_TIME && to.kind != QL_TIME)))
    refuse(t, "insert this query's result as", to, "Convert it with `unixepoch(x)`, `time(x)` or `cast(x as text)`");
  for (Select *arm = select; arm && type.kind == QL_TIMESTAMPTZ && type.form == QL_AS_SQLITE_TEXT; arm = arm->pPrior)
    time_source(t, detach_result(t, arm, position));
  return type.kind == QL_UNTYPED ? (ql_type){.kind = QL_UNKNOWN} : type;
}

static void allocate_results(Parse *parse, int count) {
  void *results = sqlite3DbMallocZero(parse->db, sizeof(ql_type) * (u64)count);
  parse->types.results = results ? sqlite3ParserAddCleanup(parse, sqlite3DbFree, results) : 0;
  parse->types.result_count = parse->types.results ? count : 0;
}

void ql_note_results(Parse *parse, const Select *select) {
  parse->types.result_count = 0;
  if (!uses_types(parse)) return;
  allocate_results(parse, select->pEList->nExpr);
  for (int i = 0; i < parse->types.result_count; i++) parse->types.results[i] = result_type(select, i);
}

void ql_assign_inserted(Parse *parse, const Table *table, const IdList *columns, ExprList *values, Select *select) {
  int next = 0;
  parse->types.result_count = 0;
  for (int i = 0; values && parse->db->qlHasTypes && i < values->nExpr; i++) {
    const Column *column = inserted_column(table, columns, i, &next);
    if (column) assign_value(parse, column, values->a[i].pExpr);
  }
  if (!select || !parse->db->qlHasTypes) return;
  sqlite3SelectPrep(parse, select, 0);
  if (parse->nErr || parse->db->mallocFailed) return;
  ql_note_results(parse, select);
  typing t = {.parse = parse};
  for (int i = 0; table->qlHasTypes && i < parse->types.result_count; i++) {
    const Column *column = inserted_column(table, columns, i, &next);
    if (column && ql_is_typed(column->qlType)) parse->types.results[i] = prepare_inserted(&t, select, i, column);
  }
}

Expr *ql_typed_default(Parse *parse, Table *table, Column *column) {
  Expr *value = sqlite3ColumnExprAuth(table, column, parse);
  if (!value || !ql_is_typed(column->qlType)) return value;
  Expr *copy = sqlite3ExprDup(parse->db, value->op == TK_SPAN ? value->pLeft : value, 0);
  if (!copy || !sqlite3ParserAddCleanup(parse, sqlite3ExprDeleteGeneric, copy)) return value;
  coerce(&(typing){.parse = parse}, copy, column->qlType, QL_TO_STORE, column->zCnName);
  return copy;
}

/* ---- Rows in registers */

static void code_conversion(Parse *parse, int value, ql_type from, ql_type to, int purpose, const char *column) {
  Vdbe *program = parse->pVdbe;
  int arguments = parse->nMem + 1;
  parse->nMem += 5;
  sqlite3VdbeAddOp2(program, OP_Copy, value, arguments);
  sqlite3VdbeAddOp2(program, OP_Integer, packed(from), arguments + 1);
  sqlite3VdbeAddOp2(program, OP_Integer, packed(to), arguments + 2);
  sqlite3VdbeAddOp2(program, OP_Integer, purpose, arguments + 3);
  if (column) sqlite3VdbeLoadString(program, arguments + 4, column);
  else sqlite3VdbeAddOp2(program, OP_Null, 0, arguments + 4);
  sqlite3VdbeAddFunctionCall(parse, 0, arguments, value, 5, sqlite3FindFunction(parse->db, CONVERT_FUNCTION, 5, SQLITE_UTF8, 0), 0);
}

static void code_release(Parse *parse, int value, ql_type type) {
  if (is_returned_as_number(type)) code_conversion(parse, value, type, (ql_type){.kind = QL_DECIMAL}, QL_TO_RETURN, 0);
}

/* Calculations become numbers only here, after they have been sorted and compared. */
void ql_code_results(Parse *parse, int first_register) {
  for (int i = 0; i < parse->types.result_count; i++) code_release(parse, first_register + i, parse->types.results[i]);
}

void ql_code_inserted(Parse *parse, const Table *table, const IdList *columns, int first_register, int count) {
  for (int i = 0, next = 0; i < count && (table->qlHasTypes || i < parse->types.result_count); i++) {
    const Column *column = inserted_column(table, columns, i, &next);
    ql_type from = i < parse->types.result_count ? parse->types.results[i] : (ql_type){.kind = QL_UNKNOWN};
    if (column && ql_is_typed(column->qlType)) code_conversion(parse, first_register + i, from, column->qlType, QL_TO_STORE, column->zCnName);
    else if (column && column->affinity == SQLITE_AFF_TEXT && loses_digits_as_text(from)) code_conversion(parse, first_register + i, from, from, QL_TO_SPELL, 0);
    else code_release(parse, first_register + i, from);
  }
}
