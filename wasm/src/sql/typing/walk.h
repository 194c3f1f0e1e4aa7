/* Gives types to the resolved expressions of a statement (column-types.h), from the leaves up. An operation
** on a typed value that is not handled is refused. */

static void type_list(typing *t, ExprList *list) {
  for (int i = 0; list && i < list->nExpr; i++) type_of(t, list->a[i].pExpr);
}

static void type_window(typing *t, Window *window) {
  type_list(t, window->pPartition);
  type_list(t, window->pOrderBy);
  type_of(t, window->pFilter);
  if (window->eFrmType != TK_RANGE || (!window->pStart && !window->pEnd) || !window->pOrderBy) return;
  ql_type type = type_of(t, window->pOrderBy->a[0].pExpr);
  if (ql_is_typed(type) && type.form != QL_AS_INTEGER && !(type.is_lenient && !ql_is_text(type)))
    refuse(t, "use RANGE with an offset on", type, type.kind == QL_DECIMAL ? "Use ROWS or GROUPS, or order by `cast(x as real)`" : "Use ROWS or GROUPS, or order by `unixepoch(x)`");
}

static ql_type type_column(typing *t, const Expr *e) {
  const Column *column = column_of(e);
  if (!column) return untyped;
  if (column->qlType.kind != QL_UNTYPED && !(column->qlType.is_lenient && t->is_table_definition)) return column->qlType;
  return column->affinity == SQLITE_AFF_REAL ? float_type : untyped;
}

static ql_type result_type(const Select *select, int column) {
  return column < select->pEList->nExpr ? without_marks(select->pEList->a[column].pExpr->qlType) : untyped;
}

static ql_type infer(typing *t, Expr *e) {
  if (ExprHasProperty(e, EP_TokenOnly)) return untyped;
  if (e->op == TK_COLUMN || e->op == TK_TRIGGER || e->op == TK_REGISTER) return type_column(t, e);
  if (ExprHasProperty(e, EP_Leaf)) return untyped;
  ql_type left = type_of(t, e->pLeft), right = type_of(t, e->pRight);
  if (ExprUseXSelect(e)) type_select(t, e->x.pSelect, 0);
  else type_list(t, e->x.pList);
  if (ExprHasProperty(e, EP_WinFunc)) type_window(t, e->y.pWin);
  if (t->parse->nErr || t->parse->db->mallocFailed) return untyped;
  switch (e->op) {
    case TK_UPLUS:
      if (!e->qlType.is_assignment) return left;
      if (ql_is_typed(e->qlType)) coerce(t, e->pLeft, without_marks(e->qlType), QL_TO_STORE, e->u.zToken);
      else if (loses_digits_as_text(left)) spell(t, e->pLeft);
      else release(t, e->pLeft);
      e->flags |= e->pLeft->flags & EP_Propagate;
      left = pass_through(e);
      /* A calculated column of a view keeps its text for the view's triggers. */
      if (is_returned_as_number(left)) left.form = QL_AS_TEXT;
      return left;
    case TK_COLLATE:
      /* The views of earlier imports select a decimal in this way. */
      if (e->pLeft->op == TK_CAST && sqlite3AffinityType(e->pLeft->u.zToken, 0) == SQLITE_AFF_TEXT &&
          is_text_decimal(e->pLeft->pLeft->qlType) && sqlite3StrICmp(e->u.zToken, "decimal") == 0)
        return e->pLeft->pLeft->qlType;
      return !is_text_decimal(left) || sqlite3StrICmp(e->u.zToken, "decimal") == 0 ? left : (release(t, e->pLeft), untyped);
    case TK_SELECT:
      return e->x.pSelect->pEList->nExpr == 1 ? result_type(e->x.pSelect, 0) : untyped;
    case TK_SELECT_COLUMN:
      return e->pLeft->op == TK_SELECT ? result_type(e->pLeft->x.pSelect, e->iColumn) : untyped;
    case TK_EQ: case TK_NE: case TK_LT: case TK_LE: case TK_GT: case TK_GE: case TK_IS: case TK_ISNOT:
    case TK_BETWEEN: case TK_IN:
      type_comparison(t, e, 1);
      return untyped;
    case TK_CASE:
      if (e->pLeft) type_comparison(t, e, 2);
      return unify_choices(t, e);
    case TK_PLUS: case TK_MINUS: case TK_STAR: case TK_SLASH: case TK_REM: case TK_UMINUS:
      return type_arithmetic(t, e);
    case TK_CAST:
      return type_cast(t, e);
    case TK_CONCAT:
      spell(t, e->pLeft);
      spell(t, e->pRight);
      return untyped;
    case TK_FUNCTION: case TK_AGG_FUNCTION:
      return type_call(t, e);
    case TK_ISNULL: case TK_NOTNULL: case TK_TRUTH: case TK_NOT: case TK_AND: case TK_OR:
    case TK_EXISTS: case TK_VECTOR: case TK_ORDER: case TK_IF_NULL_ROW:
      return untyped;
    case TK_LIMIT: case TK_RAISE:
      release(t, e->pLeft);
      release(t, e->pRight);
      return untyped;
    default:
      if (!ql_is_typed(left)) left = right;
      if (ql_is_typed(left) && !left.is_lenient) return refuse(t, "apply this operator to", left, "Write `cast(x as integer)` or `unixepoch(x)`");
      release(t, e->pLeft);
      release(t, e->pRight);
      return untyped;
  }
}

static ql_type type_of(typing *t, Expr *e) {
  if (!e) return untyped;
  if (e->qlType.is_done) return without_marks(e->qlType);
  ql_type type = infer(t, e);
  if (!ExprHasProperty(e, EP_Leaf | EP_TokenOnly) && e->op != TK_SELECT_COLUMN) {
    /* SQLite evaluates a constant that contains a call only when it is reached. */
    if (e->pLeft) e->flags |= e->pLeft->flags & EP_HasFunc;
    if (e->pRight) e->flags |= e->pRight->flags & EP_HasFunc;
    if (ExprUseXList(e) && e->x.pList) e->flags |= sqlite3ExprListFlags(e->x.pList) & EP_HasFunc;
  }
  return set_type(e, type);
}

/* It is not known yet whether a column of a subquery will meet a decimal, so a literal whose digits a REAL
** would lose becomes one. */
static void keep_long_literals(typing *t, Select *select) {
  for (Select *arm = select; arm; arm = arm->pPrior) {
    for (int i = 0; i < arm->pEList->nExpr; i++) {
      Expr *literal = without_sign(arm->pEList->a[i].pExpr);
      if (literal->qlType.is_done || !is_inexact_literal(literal) || strlen(literal->u.zToken) <= (literal->op == TK_FLOAT ? 16 : 19)) continue;
      keep_digits(t, literal, (ql_type){.kind = QL_DECIMAL, .form = QL_AS_NEAREST, .is_lenient = 1});
    }
  }
}

static void type_source(typing *t, SrcItem *item) {
  for (int i = 0; item->fg.isTabFunc && item->u1.pFuncArg && i < item->u1.pFuncArg->nExpr; i++) release(t, item->u1.pFuncArg->a[i].pExpr);
  if (!item->fg.isSubquery || !item->pSTab) return;
  Select *select = item->u4.pSubq->pSelect;
  if (!item->fg.viaCoroutine) keep_long_literals(t, select);
  type_select(t, select, item->pSTab);
  if (t->parse->nErr || t->parse->db->mallocFailed) return;
  /* SQLite determines the affinities in a subquery of an expression before the outermost resolution ends. */
  if ((select->selFlags & SF_HasTypeInfo) && (item->pSTab->tabFlags & TF_Ephemeral))
    sqlite3SubqueryColumnTypes(t->parse, item->pSTab, select, SQLITE_AFF_NONE);
  else ql_type_subquery_columns(item->pSTab, select);
}

static void type_arms(typing *t, Select *select, u32 recursive) {
  for (Select *arm = select; arm; arm = arm->pPrior) {
    if ((arm->selFlags & SF_Recursive) != recursive) continue;
    for (int i = 0; arm->pSrc && i < arm->pSrc->nSrc; i++) type_source(t, &arm->pSrc->a[i]);
    type_list(t, arm->pEList);
    type_of(t, arm->pWhere);
    type_list(t, arm->pGroupBy);
    type_of(t, arm->pHaving);
    type_list(t, arm->pOrderBy);
    type_of(t, arm->pLimit);
  }
}

static alternatives results_of(typing *t, Select *select, int column, u32 recursive) {
  alternatives all = {0};
  for (Select *arm = select; arm; arm = arm->pPrior) {
    if ((arm->selFlags & SF_Recursive) == recursive) add_alternative(t, &all, arm->pEList->a[column].pExpr);
  }
  return all;
}

static void widen_results(typing *t, Select *select, int column, ql_type to) {
  for (Select *arm = select; arm; arm = arm->pPrior) {
    Expr *e = detach_result(t, arm, column);
    widen(t, e, to);
    if (!ql_is_typed(to)) set_type(e, to);
  }
}

/* The recursive arms read the columns that they also produce. A column gets the type of the other arms,
** or else the type that a trial of the recursive arms shows. */
static void type_recursion(typing *t, Select *select, Table *table) {
  int count = MIN(table->nCol, select->pEList->nExpr);
  for (int i = 0; i < count; i++) {
    alternatives all = results_of(t, select, i, 0);
    all.differ = 1;
    table->aCol[i].qlType = common_type(&all);
  }
  Select *copy = t->is_trial ? 0 : sqlite3SelectDup(t->parse->db, select, 0);
  if (copy && !t->parse->db->mallocFailed) {
    typing trial = {.parse = t->parse, .is_trial = 1};
    type_arms(&trial, copy, SF_Recursive);
    for (int i = 0; i < count; i++) {
      alternatives all = results_of(&trial, copy, i, SF_Recursive);
      all.differ = 1;
      ql_type found = common_type(&all), *type = &table->aCol[i].qlType;
      if (type->kind == QL_UNTYPED) *type = found;
      else if (ql_is_typed(*type) && ql_is_typed(found)) *type = wider(*type, found);
    }
  }
  sqlite3SelectDelete(t->parse->db, copy);
  type_arms(t, select, SF_Recursive);
  for (int i = 0; i < count && t->parse->nErr == 0; i++) {
    ql_type type = table->aCol[i].qlType, found = results_of(t, select, i, SF_Recursive).type;
    if (type.kind == QL_UNTYPED && ql_is_typed(found) && !found.is_lenient && !t->is_trial)
      refuse(t, "let a recursion change an untyped column to", found, "Start the column with a value of this type");
    else if (ql_is_typed(type) || ql_is_typed(found)) widen_results(t, select, i, type);
  }
}

/* Afterwards, all arms of a compound query have the same types. `table` is 0 unless it is in a FROM clause. */
static void type_select(typing *t, Select *select, Table *table) {
  type_arms(t, select, 0);
  if (t->parse->nErr || t->parse->db->mallocFailed) return;
  if (table && (select->selFlags & SF_Recursive)) {
    type_recursion(t, select, table);
    return;
  }
  for (int i = 0; i < select->pEList->nExpr; i++) {
    if (select->selFlags & SF_UpdateFrom) release(t, detach_result(t, select, i));
    if (!select->pPrior) continue;
    alternatives all = results_of(t, select, i, 0);
    if (ql_is_typed(all.type)) widen_results(t, select, i, common_type(&all));
  }
}
