/* Makes the sides of a comparison comparable, without hiding a column from its indexes. */

/* One side of a comparison: an expression, or a column of a query. */
typedef struct {
  Expr *e;
  Select *select;
  int column;
} side;

static side side_of(Expr *e, int field, int width) {
  if (width > 1 && e->op == TK_SELECT) return (side){e->x.pSelect->pEList->a[field].pExpr, e->x.pSelect, field};
  return (side){.e = e->op == TK_VECTOR ? argument(e, field) : e};
}

static ql_type side_type(side s) { return without_marks(s.e->qlType); }

/* Whether SQLite already compares an untyped value correctly with `anchor`. Leaving it alone lets the
** comparison match a partial index. */
static int needs_no_conversion(const Expr *anchor, ql_type type, Expr *e) {
  Expr *literal = without_sign(e);
  if (without_plus(e)->op == TK_STRING) return ql_is_comparable_text(literal->u.zToken, type);
  if (e->op == TK_COLLATE && is_text_decimal(type)) return sqlite3StrICmp(e->u.zToken, "decimal") != 0;
  int is_integer = literal->op == TK_INTEGER && !is_inexact_literal(literal);
  if (ql_is_text(type)) return is_integer && type.kind == QL_DECIMAL && anchor && is_stored_column(anchor);
  const Column *column = is_stored_column(e) ? column_of(e) : 0;
  is_integer |= column && column->affinity == SQLITE_AFF_INTEGER;
  if (ql_is_time(type)) return is_integer && type.kind > QL_DATE;
  return is_integer || (literal->op == TK_FLOAT && is_short_literal(literal));
}

static void compare_with(typing *t, side s, const Expr *anchor, ql_type type, int purpose) {
  if (s.select && !are_alike(side_type(s), type, purpose)) {
    for (Select *arm = s.select; arm; arm = arm->pPrior) coerce(t, detach_result(t, arm, s.column), type, purpose, 0);
  } else if (!s.select && (side_type(s).kind != QL_UNTYPED || type.kind == QL_FLOAT || !needs_no_conversion(anchor, type, s.e))) {
    coerce(t, s.e, type, purpose, 0);
  }
}

/* Prepares `left` and `others` to be compared. A typed side stays as it is, preferably a column. */
static void make_comparable(typing *t, side left, side *others, int count) {
  if (count == 1 && ql_is_typed(side_type(others[0])) &&
      (!ql_is_typed(side_type(left)) || (!others[0].select && others[0].e->op == TK_COLUMN && left.e->op != TK_COLUMN))) {
    side other = left;
    left = others[0];
    others[0] = other;
  }
  alternatives all = {0};
  int has_float = side_type(left).kind == QL_FLOAT, has_untyped = 0;
  for (int i = 0; i < count; i++) {
    has_float |= side_type(others[i]).kind == QL_FLOAT;
    if (ql_is_typed(side_type(others[i]))) add_alternative(t, &all, others[i].e);
    else has_untyped = 1;
  }
  int is_anchored = ql_is_typed(side_type(left));
  ql_type type = is_anchored ? side_type(left) : all.type;
  if (!ql_is_typed(type)) return;
  if (type.kind == QL_DECIMAL && has_float) {
    type = float_type;
    compare_with(t, left, 0, type, QL_TO_COMPARE);
  } else if (ql_is_time(type) && type.form == QL_AS_SQLITE_TEXT) {
    compare_with(t, left, 0, type = wider(type, type), QL_TO_COMPARE);
  } else if (!is_anchored) {
    compare_with(t, left, 0, type = has_untyped ? wider(type, type) : type, QL_TO_COMPARE);
  }
  for (int i = 0; i < count; i++) compare_with(t, others[i], is_anchored && !left.select ? left.e : 0, type, QL_TO_COMPARE);
}

/* strftime() returns text, which SQLite orders after every number. */
static void check_formatted_time(typing *t, const Expr *call, Expr *other) {
  int op = without_sign(other)->op;
  if (!is_call(call, "strftime") || argument_count(call) < 2 || (op != TK_INTEGER && op != TK_FLOAT)) return;
  const Column *column = column_of(argument(call, 1));
  ql_type type = column ? column->qlType : argument(call, 1)->qlType;
  if (ql_is_time(type) && !type.is_lenient)
    refuse(t, "compare a number with the text that strftime() returns for", type, "Write `cast(strftime('%Y', x) as integer)`");
}

/* Compares `e->pLeft` with the right operand, the query, or every `step`th item of the list. */
static void type_comparison(typing *t, Expr *e, int step) {
  int width = sqlite3ExprVectorSize(e->pLeft), is_query = ExprUseXSelect(e);
  int count = e->pRight || is_query ? 1 : argument_count(e) / step;
  side few[2], *others = count <= 2 ? few : sqlite3DbMallocRawNN(t->parse->db, sizeof(side) * (u64)count);
  for (int field = 0; others && field < width; field++) {
    for (int i = 0; i < count; i++) {
      Expr *other = e->pRight ? e->pRight : is_query ? 0 : argument(e, i * step);
      /* SQLite reports rows of different sizes later. */
      if ((other ? sqlite3ExprVectorSize(other) : e->x.pSelect->pEList->nExpr) != width) goto done;
      others[i] = other ? side_of(other, field, width) : (side){e->x.pSelect->pEList->a[field].pExpr, e->x.pSelect, field};
      check_formatted_time(t, side_of(e->pLeft, field, width).e, others[i].e);
      check_formatted_time(t, others[i].e, side_of(e->pLeft, field, width).e);
    }
    make_comparable(t, side_of(e->pLeft, field, width), others, count);
  }
done:
  if (others != few) sqlite3DbFree(t->parse->db, others);
}
