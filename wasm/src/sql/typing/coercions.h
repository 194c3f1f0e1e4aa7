/* Converts expressions to the type that they meet. */

/* ---- Untyped expressions that meet a typed one */

static ql_type calculated(ql_type type) {
  int form = type.form == QL_AS_REAL ? QL_AS_NEAREST : type.form == QL_AS_INTEGER || type.form == QL_AS_SQLITE_TEXT ? QL_AS_NUMBER : type.form;
  return (ql_type){.kind = QL_DECIMAL, .form = form, .is_money = type.is_money, .is_lenient = type.is_lenient};
}

/* Whether the argument of a call, or the item of a CASE, can become its result. */
static int is_choice(const Expr *e, int i) {
  if (e->op == TK_CASE || is_call(e, "iif if")) return i % 2 == 1 || i == argument_count(e) - 1;
  if (is_call(e, "lag lead")) return i != 1;
  return is_call(e, "coalesce ifnull nullif min max") ||
         (i == 0 && is_call(e, "likely unlikely likelihood first_value last_value nth_value"));
}

static int is_operand(const Expr *e, int i) {
  return is_choice(e, i) || (i == 0 && is_call(e, "sum avg abs round trunc ceil ceiling floor"));
}

static int is_arithmetic(const Expr *e) {
  return e->op == TK_PLUS || e->op == TK_MINUS || e->op == TK_STAR || e->op == TK_SLASH || e->op == TK_REM;
}

static int has_list(const Expr *e) { return e->op == TK_CASE || e->op == TK_FUNCTION || e->op == TK_AGG_FUNCTION; }

/* Whether PostgreSQL would give an untyped expression the type numeric. */
static int is_numeric(const Expr *e) {
  if (e->op == TK_CAST) return ql_parse_cast(e->u.zToken).kind == QL_DECIMAL;
  if (e->op == TK_UMINUS || e->op == TK_UPLUS) return is_numeric(e->pLeft);
  if (e->op == TK_SELECT) return !e->x.pSelect->pPrior && e->x.pSelect->pEList->nExpr == 1 && is_numeric(e->x.pSelect->pEList->a[0].pExpr);
  if (is_arithmetic(e)) return is_numeric(e->pLeft) || is_numeric(e->pRight);
  for (int i = 0; has_list(e) && i < argument_count(e); i++) {
    if (is_operand(e, i) && is_numeric(argument(e, i))) return 1;
  }
  return is_inexact_literal(e) || is_call(e, "avg");
}

/* Turns a number into its text, in the usual spelling. */
static ql_type keep_digits(typing *t, Expr *literal, ql_type type) {
  const char *digits = literal->u.zToken;
  literal->op = TK_STRING;
  if (!ql_is_comparable_text(digits, type) || (digits[0] == '0' && digits[1] != '.'))
    convert(t, literal, untyped, (ql_type){.kind = QL_DECIMAL}, QL_TO_WIDEN, 0);
  return set_type(literal, type);
}

/* Makes the literals and calculations in an untyped expression exact, because its value is used as a
** decimal. A quotient of integers stays an integer. */
static ql_type make_exact(typing *t, Expr *e, ql_type context) {
  ql_type type = type_of(t, e), exact = {.kind = QL_DECIMAL, .form = QL_AS_NUMBER, .is_lenient = context.is_lenient};
  if (type.kind != QL_UNTYPED || t->parse->db->mallocFailed) return type;
  if (is_inexact_literal(e)) return keep_digits(t, e, exact);
  if (e->op == TK_PLUS || e->op == TK_MINUS || e->op == TK_STAR || (e->op == TK_CAST && is_numeric(e))) {
    coerce(t, e->pLeft, exact, QL_TO_WIDEN, 0);
  } else if (!is_numeric(e)) {
    return type;
  } else if (e->op == TK_SELECT) {
    make_exact(t, detach_result(t, e->x.pSelect, 0), context);
  } else if (!has_list(e)) {
    make_exact(t, is_numeric(e->pLeft) ? e->pLeft : e->pRight, context);
  } else {
    for (int i = 0; i < argument_count(e); i++) {
      if (is_operand(e, i) && (is_numeric(argument(e, i)) || is_call(e, "avg"))) coerce(t, argument(e, i), exact, QL_TO_WIDEN, 0);
    }
  }
  return type_again(t, e);
}

/* SQLite's clock drops the fraction of a second, which would put the present before what has just been
** stored. A constraint may use the keywords, but not 'now'. */
static void keep_fraction(typing *t, Expr *e) {
  int kind = clock_kind(e), count = argument_count(e);
  if (kind == QL_UNTYPED || kind == QL_DATE || t->is_table_definition) return;
  if (count == 1 && !(argument(e, 0)->op == TK_STRING && sqlite3StrICmp(argument(e, 0)->u.zToken, "now") == 0)) return;
  make_call(t->parse, e, kind == QL_TIME ? "time" : "datetime");
  if (count == 0) add_text(t->parse, e, "now");
  add_text(t->parse, e, "subsec");
}

static ql_type text_time(int kind) { return (ql_type){.kind = (unsigned)kind, .precision = 6}; }

/* Returns how to read an expression whose value is used as a date or time. */
static ql_type time_source(typing *t, Expr *e) {
  ql_type type = type_of(t, e);
  if (type.kind == QL_TIMESTAMPTZ && is_call(e, "datetime") && argument_count(e) > 1) {
    e->u.zToken = SHIFT_FUNCTION;
    type.form = QL_AS_TEXT;
    return set_type(e, type);
  }
  if (type.kind != QL_UNTYPED || t->parse->db->mallocFailed) return type;
  int op = without_sign(e)->op;
  if (op == TK_STRING || op == TK_VARIABLE || op == TK_INTEGER) return (ql_type){.kind = QL_UNKNOWN};
  if (is_call(e, "unixepoch")) return (ql_type){.kind = QL_TIMESTAMPTZ, .form = QL_AS_EPOCH_S};
  if (e->op == TK_UPLUS) return time_source(t, e->pLeft);
  if (clock_kind(e) != QL_UNTYPED) {
    keep_fraction(t, e);
    type = text_time(clock_kind(e));
    type.form = type.kind == QL_DATE ? QL_AS_TEXT : QL_AS_SQLITE_TEXT;
    return type;
  }
  if (e->op == TK_CAST && ql_is_time(ql_parse_cast(e->u.zToken))) {
    coerce(t, e->pLeft, ql_parse_cast(e->u.zToken), QL_TO_STORE, 0);
    return set_type(e, pass_through(e));
  }
  /* SQLite would calculate with the year. */
  for (int i = 0; i < 2 && is_arithmetic(e); i++) {
    Expr *operand = i == 0 ? e->pLeft : e->pRight;
    if (clock_kind(operand) == QL_UNTYPED && !is_arithmetic(operand) && operand->op != TK_CAST) continue;
    ql_type source = time_source(t, operand);
    if (!ql_is_time(source)) continue;
    set_type(operand, source);
    return type_again(t, e);
  }
  for (int i = 0; has_list(e) && i < argument_count(e); i++) {
    if (is_choice(e, i) && is_call(argument(e, i), "current_timestamp datetime")) keep_fraction(t, argument(e, i));
  }
  return type;
}

/* ---- Conversions */

/* Whether SQLite compares values of two types correctly, or with QL_TO_WIDEN, whether one can stand for the other. */
static int are_alike(ql_type a, ql_type b, int purpose) {
  if (a.kind == QL_DECIMAL && b.kind == QL_DECIMAL) {
    if (ql_is_text(a) || ql_is_text(b)) return ql_is_text(a) && ql_is_text(b);
    return purpose == QL_TO_COMPARE || (a.form == b.form && a.scale == b.scale);
  }
  if (!ql_is_time(a) || !ql_is_time(b) || a.form != b.form || (a.kind == QL_TIME) != (b.kind == QL_TIME)) return 0;
  return ql_is_epoch(a) || (a.kind == b.kind && (a.kind <= QL_DATE || (a.precision <= 3) == (b.precision <= 3)));
}

static void coerce(typing *t, Expr *e, ql_type to, int purpose, const char *column) {
  ql_type from = type_of(t, e);
  if (t->parse->db->mallocFailed) return;
  if (e->op == TK_NULL) {
    set_type(e, to);
    return;
  }
  if (ql_is_time(to)) from = time_source(t, e);
  else if (to.kind == QL_DECIMAL) from = make_exact(t, e, to);
  int takes_time_of_day = to.kind == QL_TIME && from.kind > QL_DATE && purpose == QL_TO_STORE;
  if (ql_is_typed(from) && (ql_is_time(from) != ql_is_time(to) || (from.kind == QL_TIME) != (to.kind == QL_TIME)) && !takes_time_of_day) {
    char operation[48];
    sqlite3_snprintf(sizeof operation, operation, "use a %s value as", ql_type_name(from));
    refuse(t, operation, to, "Convert it with `unixepoch(x)`, `time(x)` or `cast(x as text)`");
  } else if (to.kind == QL_FLOAT) {
    if (is_text_decimal(from)) convert(t, e, from, to, QL_TO_WIDEN, 0);
    else if (from.kind == QL_DECIMAL && purpose == QL_TO_WIDEN) set_type(e, to);
  } else if (purpose == QL_TO_STORE || !are_alike(from, to, purpose)) {
    convert(t, e, from, to, purpose, column);
  } else if (purpose == QL_TO_WIDEN) {
    set_type(e, to);
  }
}

/* Prepares the conversion of a query's result. */
static Expr *detach_result(typing *t, Select *arm, int column) {
  struct ExprList_item *item = &arm->pEList->a[column];
  const Column *source = item->pExpr->op == TK_COLUMN ? column_of(item->pExpr) : 0;
  if (source && item->fg.eEName == ENAME_SPAN) {
    sqlite3DbFree(t->parse->db, item->zEName);
    item->zEName = sqlite3DbStrDup(t->parse->db, source->zCnName);
    item->fg.eEName = ENAME_NAME;
  }
  /* SQLite would take the result from a sort key that is a copy of it. */
  for (int i = 0; !arm->pPrior && arm->pOrderBy && i < arm->pOrderBy->nExpr; i++) {
    if (arm->pOrderBy->a[i].u.x.iOrderByCol == column + 1) arm->pOrderBy->a[i].u.x.iOrderByCol = 0;
  }
  return item->pExpr;
}

/* Collects the values that can become one result. */
typedef struct {
  ql_type type;
  int differ, has_float, has_timestamp, has_string;
} alternatives;

static ql_type wider(ql_type a, ql_type b) {
  ql_type type = a;
  if (a.kind == QL_DECIMAL && b.kind == QL_DECIMAL) {
    int forms[2] = {ql_is_text(a) ? a.form : calculated(a).form, ql_is_text(b) ? b.form : calculated(b).form};
    type = (ql_type){.kind = QL_DECIMAL, .form = (unsigned)MIN(forms[0], forms[1]), .is_money = a.is_money | b.is_money};
  } else if (a.kind >= QL_DATE && b.kind >= QL_DATE) {
    type.kind = MAX(a.kind, b.kind);
    type.precision = MAX(a.kind == QL_DATE ? 0 : a.precision, b.kind == QL_DATE ? 0 : b.precision);
  } else if (a.kind == b.kind) {
    type.precision = MAX(a.precision, b.precision);
  }
  if (ql_is_time(type)) type.form = ql_is_epoch(a) && ql_is_epoch(b) ? MIN(a.form, b.form) : QL_AS_TEXT;
  type.is_lenient = a.is_lenient & b.is_lenient;
  return type;
}

static void add_alternative(typing *t, alternatives *all, Expr *e) {
  ql_type type = type_of(t, e);
  if (e->op == TK_NULL) return;
  if (!ql_is_typed(type)) {
    all->differ = 1;
    all->has_float |= type.kind == QL_FLOAT;
    all->has_timestamp |= clock_kind(e) == QL_TIMESTAMPTZ || (e->op == TK_CAST && ql_parse_cast(e->u.zToken).kind > QL_DATE);
    all->has_string |= e->op == TK_BLOB || (e->op == TK_CAST && sqlite3AffinityType(e->u.zToken, 0) == SQLITE_AFF_BLOB);
  } else if (!ql_is_typed(all->type)) {
    all->type = type;
  } else if (packed(all->type) != packed(type)) {
    all->type = wider(all->type, type);
  }
}

/* With a BLOB among them, the values keep their stored forms and lose their types. */
static ql_type common_type(const alternatives *all) {
  ql_type type = all->type;
  if (all->has_string) return untyped;
  if (!ql_is_time(type) && all->has_float) return float_type;
  if (!ql_is_typed(type) || !all->differ) return type;
  if (type.kind == QL_DATE && all->has_timestamp) {
    type.kind = QL_TIMESTAMPTZ;
    type.precision = 6;
  }
  return wider(type, type);
}

static void widen(typing *t, Expr *e, ql_type to) {
  if (to.kind != QL_UNTYPED) coerce(t, e, to, QL_TO_WIDEN, 0);
  else if (ql_is_typed(type_of(t, e))) release(t, e);
}

static ql_type unify_choices(typing *t, Expr *e) {
  alternatives all = {0};
  for (int i = 0; i < argument_count(e); i++) {
    if (is_choice(e, i)) add_alternative(t, &all, argument(e, i));
  }
  ql_type type = common_type(&all);
  for (int i = 0; i < argument_count(e) && ql_is_typed(all.type); i++) {
    if (is_choice(e, i)) widen(t, argument(e, i), type);
  }
  return type;
}
