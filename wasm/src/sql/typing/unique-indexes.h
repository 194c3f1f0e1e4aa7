/* An index has SQLite's meaning (column-types.h), so a new unique one is refused unless that is also its
** meaning in a query. Lenient columns are exempt, because their indexes may be older than their types. */

static int is_decimal_collation(const char *name) { return name && sqlite3StrICmp(name, "decimal") == 0; }

/* Without a scale, equal decimals can have different texts. */
static void check_keys_of_column(Parse *parse, const Table *table, int column, ql_type type) {
  if (!is_text_decimal(type) || type.precision > 0) return;
  for (const Index *index = table->pIndex; index; index = index->pNext) {
    for (int i = 0; IsUniqueIndex(index) && i < index->nKeyCol && parse->nErr == 0; i++) {
      if (index->aiColumn[i] == column && !is_decimal_collation(index->azColl[i]))
        sqlite3ErrorMsg(parse, "the key on column %s would accept both 1.0 and 1.00" QL_HINT "Declare the column with COLLATE decimal, or give it a scale",
                        table->aCol[column].zCnName);
    }
  }
}

static ql_type refuse_in_index(typing *t, ql_type type) {
  return refuse(t, "use this expression in a unique index on", type,
                is_text_decimal(type) ? "Compare the column as in `x collate decimal > 50`, or index a generated column that has the expression"
                                      : "Compare the column with a literal in the form that a query returns, or index a generated column that has the expression");
}

/* The operands of a node are its left one, its right one and its list. The first two can be 0. */
static int operand_count(const Expr *e) { return ExprHasProperty(e, EP_Leaf | EP_TokenOnly) ? 0 : 2 + (ExprUseXList(e) ? argument_count(e) : 0); }
static Expr *operand(const Expr *e, int i) { return i == 0 ? e->pLeft : i == 1 ? e->pRight : argument(e, i - 2); }

/* Whether SQLite compares an untyped value correctly with stored values. An affinity turns a number into text. */
static int is_stored_literal(Expr *e, ql_type type, int has_affinity) {
  e = without_plus(sqlite3ExprSkipCollate(e));
  const Expr *number = without_sign(e);
  if (e->op == TK_NULL) return 1;
  if (e->op == TK_STRING && type.kind == QL_DECIMAL)
    return ql_is_text(type) && (ql_is_comparable_text(e->u.zToken, type) || is_listed(e->u.zToken, "NaN Infinity -Infinity"));
  if (e->op == TK_STRING) return type.form == QL_AS_TEXT && (ql_is_comparable_text(e->u.zToken, type) || strcmp(e->u.zToken, "-infinity") == 0);
  if (ql_is_text(type) && (ql_is_time(type) || !has_affinity)) return 0;
  const Column *column = column_of(e);
  if ((number->op == TK_INTEGER && !is_inexact_literal(number)) || (column && column->affinity == SQLITE_AFF_INTEGER)) return 1;
  return type.kind == QL_DECIMAL && number->op == TK_FLOAT && is_short_literal(number);
}

static int compares_by_value(typing *t, const Expr *e) {
  const CollSeq *collation = e->pRight ? sqlite3ExprCompareCollSeq(t->parse, e) : sqlite3ExprCollSeq(t->parse, e->pLeft);
  return collation && is_decimal_collation(collation->zName);
}

/* Returns the type of a cast or call that has the same result as in a query, and refuses any other. */
static ql_type indexed_result(typing *t, const Expr *e, ql_type type) {
  if (e->op == TK_CAST) {
    char affinity = sqlite3AffinityType(e->u.zToken, 0);
    if (affinity == SQLITE_AFF_REAL && type.kind == QL_DECIMAL) return untyped;
    if (affinity == SQLITE_AFF_INTEGER && type.form >= QL_AS_INTEGER) return untyped;
    if (affinity == SQLITE_AFF_TEXT && ql_is_text(type) && (type.kind == QL_DECIMAL || type.kind == QL_DATE)) return untyped;
  } else if (is_call(e, "date time datetime julianday unixepoch strftime") && ql_is_time(type) && ql_is_text(type)) {
    ql_type result = text_time(clock_kind(e));
    result.form = result.kind == QL_DATE ? QL_AS_TEXT : QL_AS_SQLITE_TEXT;
    return ql_is_typed(result) ? result : untyped;
  } else if (is_call(e, INSPECTING_FUNCTIONS) && !is_call(e, "printf format")) {
    return untyped;
  }
  return refuse_in_index(t, type);
}

/* Returns the type whose stored values an expression has, and refuses what SQLite would compute differently. */
static ql_type indexed_type(typing *t, Expr *e) {
  const Column *column = e ? column_of(e) : 0;
  if (!e || column) return column && ql_is_typed(column->qlType) && !column->qlType.is_lenient ? column->qlType : untyped;
  int count = operand_count(e), first = -1;
  ql_type *types = count > 0 ? sqlite3DbMallocZero(t->parse->db, sizeof(ql_type) * (u64)count) : 0;
  if (!types) return untyped;
  int is_comparison = e->op == TK_IS || e->op == TK_ISNOT || e->op == TK_BETWEEN || e->op == TK_IN || (e->op >= TK_NE && e->op <= TK_GE);
  for (int i = count - 1; i >= 0; i--) {
    if (ql_is_typed(types[i] = indexed_type(t, operand(e, i)))) first = i;
    if (!is_comparison || i == 0 || !operand(e, i)) continue;
    check_formatted_time(t, e->pLeft, operand(e, i));
    check_formatted_time(t, operand(e, i), e->pLeft);
  }
  ql_type type = first < 0 ? untyped : types[first];
  int is_selection = e->op == TK_CASE || is_call(e, "coalesce ifnull iif if") || (is_call(e, "nullif min max") && !is_text_decimal(type));
  if (first < 0 || e->op == TK_ISNULL || e->op == TK_NOTNULL) {
    type = untyped;
  } else if (is_comparison || is_selection) {
    int has_affinity = is_comparison && first < 2 && sqlite3ExprAffinity(operand(e, first)) == SQLITE_AFF_TEXT;
    int is_right = !is_comparison || !is_text_decimal(type) || compares_by_value(t, e);
    for (int i = 0; i < count; i++) {
      if (!is_comparison && (i < 2 || !is_choice(e, i - 2))) is_right &= !ql_is_typed(types[i]);
      else if (ql_is_typed(types[i])) is_right &= are_alike(types[i], type, QL_TO_COMPARE);
      else if (operand(e, i)) is_right &= is_stored_literal(operand(e, i), type, has_affinity);
    }
    type = !is_right ? refuse_in_index(t, type) : is_comparison ? untyped : type;
  } else if (e->op != TK_COLLATE) {
    type = indexed_result(t, e, type);
  }
  sqlite3DbFree(t->parse->db, types);
  return type;
}

static void check_unique_index(Parse *parse, const ExprList *terms, Expr *condition) {
  typing t = {.parse = parse};
  ql_type type = indexed_type(&t, condition);
  if (ql_is_typed(type)) refuse_in_index(&t, type);
  for (int i = 0; i < terms->nExpr; i++) {
    Expr *term = terms->a[i].pExpr;
    type = indexed_type(&t, term);
    /* A column without a collation gets the right one (ql_collate_index). */
    const Column *column = column_of(term);
    const char *collation = term->op == TK_COLLATE ? term->u.zToken : column ? sqlite3ColumnColl((Column *)column) : "BINARY";
    int has_one_text = type.precision > 0 && column_of(sqlite3ExprSkipCollate(term));
    if (is_text_decimal(type) && collation && !is_decimal_collation(collation) && !has_one_text)
      refuse(&t, "create a unique index on the text of", type, "Write COLLATE decimal after the expression");
  }
}
