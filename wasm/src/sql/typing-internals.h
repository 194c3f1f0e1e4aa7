/* Gives types to resolved expressions, and rewrites the operations on typed ones (column-types.h). An
** operation that is not handled here is refused. Nodes are changed in place, because their owners are
** not known, and `is_done` lets SQLite resolve copies of them again. */

#define CONVERT_FUNCTION "sqlite_convert"
#define CALCULATE_FUNCTION "sqlite_calculate"
#define SHIFT_FUNCTION "sqlite_shift"

typedef struct {
  Parse *parse;
  int is_table_definition; /* a CHECK constraint or a generated column */
  int is_trial;            /* the query is a copy, which is only typed to find the types of a recursion */
} typing;

static const ql_type untyped = {0}, float_type = {.kind = QL_FLOAT};

static ql_type type_of(typing *, Expr *);
static void type_select(typing *, Select *, Table *);
static void coerce(typing *, Expr *, ql_type to, int purpose, const char *column);

/* Whether SQLite is compiling a statement from sqlite_schema. */
static int is_stored_schema(const Parse *parse) { return parse->db->init.busy || (parse->db->mDbFlags & DBFLAG_Vacuum); }

/* A stored schema has to load, even if another build of SQLite has written what would be refused. */
static ql_type refuse(typing *t, const char *operation, ql_type type, const char *hint) {
  if (t->parse->nErr == 0 && !(t->is_table_definition && is_stored_schema(t->parse)))
    sqlite3ErrorMsg(t->parse, "cannot %s a %s value" QL_HINT "%s", operation, ql_type_name(type), hint);
  return untyped;
}

static int is_listed(const char *name, const char *list) {
  for (int length = sqlite3Strlen30(name); list; list = strchr(list, ' '), list += list != 0) {
    if (sqlite3StrNICmp(list, name, length) == 0 && (list[length] == ' ' || list[length] == 0)) return 1;
  }
  return 0;
}

/* ---- Reading nodes */

static int is_call(const Expr *e, const char *names) {
  return (e->op == TK_FUNCTION || e->op == TK_AGG_FUNCTION) && is_listed(e->u.zToken, names);
}

static int argument_count(const Expr *e) { return e->x.pList ? e->x.pList->nExpr : 0; }
static Expr *argument(const Expr *e, int i) { return e->x.pList->a[i].pExpr; }

static Expr *without_plus(Expr *e) {
  while (e->op == TK_UPLUS) e = e->pLeft;
  return e;
}

static const Column *column_of(const Expr *e) {
  int is_column = e->op == TK_COLUMN || e->op == TK_TRIGGER || (e->op == TK_REGISTER && e->op2 == TK_COLUMN);
  if (!is_column || !e->y.pTab) return 0;
  int index = e->iColumn < 0 ? e->y.pTab->iPKey : e->iColumn;
  return index >= 0 && index < e->y.pTab->nCol ? &e->y.pTab->aCol[index] : 0;
}

static int is_stored_column(const Expr *e) {
  return e->op == TK_COLUMN && e->y.pTab && IsOrdinaryTable(e->y.pTab) && !(e->y.pTab->tabFlags & TF_Ephemeral);
}

static int has_decimal_collation(const Column *column) {
  const char *collation = sqlite3ColumnColl((Column *)column);
  return collation && sqlite3StrICmp(collation, "decimal") == 0;
}

static int is_text_decimal(ql_type type) { return type.kind == QL_DECIMAL && ql_is_text(type); }

/* Whether a decimal is text only while it is being calculated. */
static int is_returned_as_number(ql_type type) {
  return type.kind == QL_DECIMAL && (type.form == QL_AS_NEAREST || type.form == QL_AS_NUMBER);
}

/* Whether a literal is a fraction, or an integer that SQLite reads as a REAL. */
static int is_inexact_literal(const Expr *e) {
  i64 value;
  return e->op == TK_FLOAT || (e->op == TK_INTEGER && !ExprHasProperty(e, EP_IntValue) && (e->u.zToken[1] | 0x20) != 'x' &&
                               sqlite3DecOrHexToI64(e->u.zToken, &value) != 0);
}

/* Whether a literal has so few digits that its REAL identifies it. */
static int is_short_literal(const Expr *e) { return strlen(e->u.zToken) <= 16 && !strpbrk(e->u.zToken, "eE"); }

static Expr *without_sign(Expr *e) {
  while (e->op == TK_UPLUS || e->op == TK_UMINUS) e = e->pLeft;
  return e;
}

/* The kind of value that one of SQLite's date functions returns as text. */
static int clock_kind(const Expr *e) {
  if (is_call(e, "current_timestamp datetime")) return QL_TIMESTAMPTZ;
  return is_call(e, "current_date date") ? QL_DATE : is_call(e, "current_time time") ? QL_TIME : QL_UNTYPED;
}

/* ---- Changing nodes */

static ql_type without_marks(ql_type type) {
  type.needs_collation = type.is_assignment = type.is_done = 0;
  return type;
}

static ql_type set_type(Expr *e, ql_type type) {
  const Column *column = is_stored_column(e) ? column_of(e) : 0;
  e->qlType = type = without_marks(type);
  e->qlType.needs_collation = is_text_decimal(type) && !(column && has_decimal_collation(column));
  e->qlType.is_done = 1;
  return type;
}

static ql_type type_again(typing *t, Expr *e) {
  e->qlType.is_done = 0;
  return type_of(t, e);
}

static int packed(ql_type type) { return ((ql_packed_type){.type = without_marks(type)}).number; }

static void add_argument(Parse *parse, Expr *call, Expr *value) {
  if (value) call->x.pList = sqlite3ExprListAppend(parse, call->x.pList, value);
}

static void add_integer(Parse *parse, Expr *call, int value) { add_argument(parse, call, sqlite3ExprInt32(parse->db, value)); }

static void add_text(Parse *parse, Expr *call, const char *text) {
  add_argument(parse, call, sqlite3Expr(parse->db, text ? TK_STRING : TK_NULL, text));
}

/* Makes a node the parent of a copy of itself. Returns 0 if there is no memory. */
static int push_down(Parse *parse, Expr *e, int op) {
  int has_token = !ExprHasProperty(e, EP_IntValue) && e->u.zToken;
  Expr *copy = sqlite3Expr(parse->db, e->op, has_token ? e->u.zToken : 0);
  if (!copy) return 0;
  char *token = copy->u.zToken;
  memcpy(copy, e, sizeof *e);
  if (has_token) copy->u.zToken = token;
  if (ExprHasProperty(copy, EP_WinFunc)) copy->y.pWin->pOwner = copy;
  memset(e, 0, sizeof *e);
  e->op = (u8)op;
  e->flags = copy->flags & (EP_OuterON | EP_InnerON | EP_Agg | EP_Win | EP_FromDDL | EP_Propagate);
  e->w = copy->w;
  e->nHeight = copy->nHeight;
  e->iAgg = -1;
  e->pLeft = copy;
  return 1;
}

/* Turns an operator into a call with its operands, or renames a call. */
static void make_call(Parse *parse, Expr *e, const char *name) {
  if (e->op != TK_FUNCTION) {
    add_argument(parse, e, e->pLeft);
    add_argument(parse, e, e->pRight);
    e->pLeft = e->pRight = 0;
    e->op = TK_FUNCTION;
  }
  e->u.zToken = (char *)name;
  ExprClearProperty(e, EP_Leaf | EP_IsTrue | EP_IsFalse);
  ExprSetProperty(e, EP_HasFunc | EP_ConstFunc);
}

static void add_conversion(Parse *parse, Expr *call, ql_type from, ql_type to, int purpose, const char *column) {
  add_integer(parse, call, packed(from));
  add_integer(parse, call, packed(to));
  add_integer(parse, call, purpose);
  add_text(parse, call, column);
}

static ql_type convert(typing *t, Expr *e, ql_type from, ql_type to, int purpose, const char *column) {
  if (!push_down(t->parse, e, TK_UPLUS)) return untyped;
  make_call(t->parse, e, CONVERT_FUNCTION);
  add_conversion(t->parse, e, from, to, purpose, column);
  return set_type(e, purpose == QL_TO_SPELL || purpose == QL_TO_RETURN ? untyped : to);
}

/* Prepares a value for something that knows no types. */
static void release(typing *t, Expr *e) {
  ql_type type = type_of(t, e);
  if (is_returned_as_number(type)) convert(t, e, type, (ql_type){.kind = QL_DECIMAL}, QL_TO_RETURN, 0);
}

static void spell(typing *t, Expr *e) {
  ql_type type = type_of(t, e);
  int is_stored_text = type.form == QL_AS_SQLITE_TEXT || (type.is_lenient && !is_returned_as_number(type));
  if (ql_is_typed(type) && !is_stored_text) convert(t, e, type, type, QL_TO_SPELL, 0);
}

/* The operator that is left after a cast has been replaced. */
static ql_type pass_through(Expr *e) {
  e->op = TK_UPLUS;
  e->u.zToken = 0;
  return without_marks(e->pLeft->qlType);
}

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
  if (is_arithmetic(e)) return is_numeric(e->pLeft) || is_numeric(e->pRight);
  for (int i = 0; has_list(e) && i < argument_count(e); i++) {
    if (is_operand(e, i) && is_numeric(argument(e, i))) return 1;
  }
  return is_inexact_literal(e) || is_call(e, "avg");
}

/* Makes the literals and calculations in an untyped expression exact, because its value is used as a
** decimal. A quotient of integers stays an integer. */
static ql_type make_exact(typing *t, Expr *e, ql_type context) {
  ql_type type = type_of(t, e), exact = {.kind = QL_DECIMAL, .form = QL_AS_NUMBER, .is_lenient = context.is_lenient};
  if (type.kind != QL_UNTYPED || t->parse->db->mallocFailed) return type;
  if (is_inexact_literal(e)) {
    e->op = TK_STRING;
    return set_type(e, exact);
  }
  if (e->op == TK_PLUS || e->op == TK_MINUS || e->op == TK_STAR || (e->op == TK_CAST && is_numeric(e))) {
    coerce(t, e->pLeft, exact, QL_TO_WIDEN, 0);
  } else if (!is_numeric(e)) {
    return type;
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

/* ---- Comparisons */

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
    }
    make_comparable(t, side_of(e->pLeft, field, width), others, count);
  }
done:
  if (others != few) sqlite3DbFree(t->parse->db, others);
}

/* ---- Calculations */

static ql_type call_calculation(typing *t, Expr *e, int operation, ql_type result) {
  make_call(t->parse, e, CALCULATE_FUNCTION);
  add_integer(t->parse, e, operation);
  add_integer(t->parse, e, packed(result));
  return result;
}

/* A REAL has lost the zeros at its end, which count for the scale of a result. */
static ql_type decimal_operand(typing *t, Expr *e, ql_type context) {
  ql_type type = make_exact(t, e, context);
  if (type.form == QL_AS_REAL) convert(t, e, type, calculated(type), QL_TO_WIDEN, 0);
  return type.kind == QL_DECIMAL ? calculated(type) : context;
}

static ql_type as_quotient(typing *t, ql_type type) {
  if (type.is_money && !type.is_lenient) return refuse(t, "divide", type, "Write `cast(x as decimal)`, and round the result");
  if (type.form == QL_AS_NUMBER) type.form = QL_AS_NEAREST;
  return type;
}

static ql_type calculate_decimals(typing *t, Expr *e, int operation, Expr *a, Expr *b) {
  ql_type type_a = type_of(t, a), type_b = type_of(t, b);
  if (type_a.kind == QL_FLOAT || type_b.kind == QL_FLOAT) {
    coerce(t, a, float_type, QL_TO_COMPARE, 0);
    coerce(t, b, float_type, QL_TO_COMPARE, 0);
    return float_type;
  }
  if (type_a.kind != QL_DECIMAL && type_b.kind != QL_DECIMAL) return untyped;
  ql_type context = calculated(type_a.kind == QL_DECIMAL ? type_a : type_b), result = decimal_operand(t, a, context);
  if (b) result = wider(result, decimal_operand(t, b, context));
  if (operation == QL_DIVIDE || (operation == QL_MODULO && result.is_money)) result = as_quotient(t, result);
  return result.kind == QL_DECIMAL ? call_calculation(t, e, operation, result) : untyped;
}

static ql_type calculate_times(typing *t, Expr *e) {
  if (e->op == TK_PLUS && !ql_is_time(type_of(t, e->pLeft))) SWAP(Expr *, e->pLeft, e->pRight);
  Expr *a = e->pLeft, *b = e->pRight;
  ql_type type_a = type_of(t, a), type_b = type_of(t, b), type = ql_is_time(type_a) ? type_a : type_b;
  int is_sum = e->op == TK_PLUS || e->op == TK_MINUS;
  ql_type source_a = is_sum ? time_source(t, a) : type_a, source_b = is_sum && b ? time_source(t, b) : type_b;
  int is_b_time = ql_is_time(source_b) || (b && without_plus(b)->op == TK_STRING);
  if (is_sum && type.kind == QL_DATE && source_a.kind != QL_TIME && source_a.kind <= QL_DATE && source_b.kind != QL_TIME && source_b.kind <= QL_DATE) {
    if (e->op == TK_MINUS && is_b_time) {
      coerce(t, a, text_time(QL_DATE), QL_TO_WIDEN, 0);
      coerce(t, b, text_time(QL_DATE), QL_TO_WIDEN, 0);
      return call_calculation(t, e, QL_DAYS_BETWEEN, untyped);
    }
    if (!is_b_time && type_b.kind == QL_UNTYPED) {
      coerce(t, a, text_time(QL_DATE), QL_TO_WIDEN, 0);
      return call_calculation(t, e, e->op == TK_PLUS ? QL_ADD_DAYS : QL_SUBTRACT_DAYS, type);
    }
  } else if (ql_is_epoch(type)) {
    /* The import can store an interval as milliseconds. */
    int has_intervals = type.is_lenient || type.form == QL_AS_EPOCH_MS;
    if (e->op == TK_MINUS && has_intervals && are_alike(type_a, type_b, QL_TO_COMPARE)) return untyped;
    int is_interval = b && !is_b_time && type_b.kind == QL_UNTYPED && (type.is_lenient || (column_of(b) && type.kind != QL_TIME));
    if (is_sum && has_intervals && is_interval) return type;
    if (!is_sum && type.is_lenient) return untyped;
  }
  return refuse(t, "calculate with", type,
                type.kind == QL_TIME ? "Write `time(x, '+1 hour')`, or calculate with `unixepoch(x, 'subsec')`"
                                     : "Write `datetime(x, '+1 day')`, or calculate with `unixepoch(x, 'subsec')`");
}

static ql_type type_arithmetic(typing *t, Expr *e) {
  if (ql_is_time(type_of(t, e->pLeft)) || ql_is_time(type_of(t, e->pRight))) return calculate_times(t, e);
  int operation = e->op == TK_PLUS ? QL_ADD : e->op == TK_MINUS ? QL_SUBTRACT : e->op == TK_STAR ? QL_MULTIPLY
                  : e->op == TK_SLASH ? QL_DIVIDE : e->op == TK_REM ? QL_MODULO : QL_NEGATE;
  if (operation == QL_NEGATE && type_of(t, e->pLeft).kind == QL_FLOAT) return float_type;
  return calculate_decimals(t, e, operation, e->pLeft, e->pRight);
}

static ql_type type_cast(typing *t, Expr *e) {
  Expr *value = e->pLeft;
  ql_type from = type_of(t, value), to = ql_parse_cast(e->u.zToken);
  char affinity = sqlite3AffinityType(e->u.zToken, 0);
  ql_type plain = affinity == SQLITE_AFF_REAL ? float_type : untyped;
  if (!ql_is_typed(from) || affinity == SQLITE_AFF_BLOB) return plain;
  if (affinity == SQLITE_AFF_TEXT) {
    spell(t, value);
    return untyped;
  }
  if (to.kind == QL_DECIMAL && from.kind == QL_DECIMAL && !(from.form == QL_AS_SQLITE_TEXT && to.precision == 0)) {
    to.form = calculated(from).form;
    coerce(t, value, to, QL_TO_STORE, 0);
    return pass_through(e);
  }
  if (ql_is_time(to) && ql_is_time(from)) {
    coerce(t, value, to, QL_TO_STORE, 0);
    return pass_through(e);
  }
  if (from.kind == QL_DECIMAL && affinity == SQLITE_AFF_INTEGER) {
    convert(t, value, from, (ql_type){.kind = QL_DECIMAL, .form = QL_AS_INTEGER}, QL_TO_STORE, 0);
  } else if (from.kind == QL_DECIMAL && affinity == SQLITE_AFF_REAL) {
    if (from.form != QL_AS_SQLITE_TEXT) coerce(t, value, float_type, QL_TO_COMPARE, 0);
  } else if (!(ql_is_epoch(from) && affinity >= SQLITE_AFF_INTEGER) && !(from.is_lenient && from.kind == QL_DECIMAL)) {
    return refuse(t, "cast", from, from.kind == QL_DECIMAL ? "Cast it to decimal, integer, real or text" : "Cast it to date, time, timestamptz or text, or write `unixepoch(x)`");
  }
  return plain;
}

/* ---- Functions */

static ql_type type_sum(typing *t, Expr *e, ql_type type) {
  const char *name = is_call(e, "sum") ? "sqlite_sum" : is_call(e, "avg") ? "sqlite_avg" : "sqlite_total";
  ql_type result = decimal_operand(t, argument(e, 0), type);
  if (!is_call(e, "sum") && (result = is_call(e, "avg") ? as_quotient(t, result) : result).kind != QL_DECIMAL) return untyped;
  if (is_call(e, "total") && result.form == QL_AS_NUMBER) result.form = QL_AS_NEAREST;
  e->u.zToken = (char *)name;
  if (IsWindowFunc(e)) e->y.pWin->pWFunc = sqlite3FindFunction(t->parse->db, name, 1, SQLITE_UTF8, 0);
  return result;
}

/* SQLite's date functions read text. A number is left to them if a modifier says what it counts. */
static ql_type type_date_function(typing *t, Expr *e) {
  ql_type first = type_of(t, argument(e, 0));
  /* PostgreSQL has this function too, and keeps an infinity. */
  if (is_call(e, "date") && argument_count(e) == 1 && first.kind >= QL_DATE && !first.is_lenient) {
    make_call(t->parse, e, CONVERT_FUNCTION);
    add_conversion(t->parse, e, first, text_time(QL_DATE), QL_TO_STORE, 0);
    return text_time(QL_DATE);
  }
  for (int i = 0; i < argument_count(e); i++) {
    Expr *value = argument(e, i), *next = i + 1 < argument_count(e) ? argument(e, i + 1) : 0;
    ql_type type = type_of(t, value), text = {.kind = type.kind, .precision = 3, .is_lenient = type.is_lenient};
    if (ql_is_epoch(type) && next && next->op == TK_STRING && is_listed(next->u.zToken, "unixepoch auto")) {
      if (type.form == QL_AS_EPOCH_MS) return refuse(t, "read seconds from", type, "Leave out the modifier, as in `datetime(x)`");
    } else if (ql_is_epoch(type)) {
      convert(t, value, type, text, QL_TO_WIDEN, 0);
    } else {
      release(t, value);
    }
    if (i == 0) first = type_of(t, value);
  }
  if (!ql_is_time(first) || clock_kind(e) == QL_UNTYPED) return untyped;
  ql_type result = text_time(clock_kind(e));
  result.form = result.kind == QL_DATE ? QL_AS_TEXT : QL_AS_SQLITE_TEXT;
  result.is_lenient = first.is_lenient;
  return result;
}

/* These show a value as it is stored or returned. So do the JSON functions, and those of the host. */
#define INSPECTING_FUNCTIONS \
  "typeof quote hex length octet_length unicode instr substr substring replace trim ltrim rtrim lower upper printf format -> ->>"

static ql_type type_call(typing *t, Expr *e) {
  int count = argument_count(e);
  ql_type first = count > 0 ? type_of(t, argument(e, 0)) : untyped, typed = untyped;
  for (int i = count - 1; i >= 0; i--) {
    if (ql_is_typed(type_of(t, argument(e, i)))) typed = type_of(t, argument(e, i));
  }
  if (!ql_is_typed(typed) && first.kind == QL_FLOAT && !is_choice(e, 0) && is_operand(e, 0)) return float_type;
  if (!ql_is_typed(typed) && count == 0) return untyped;
  const FuncDef *function = sqlite3FindFunction(t->parse->db, e->u.zToken, count, SQLITE_UTF8, 0);
  int is_built_in = function && (function->funcFlags & SQLITE_FUNC_BUILTIN);
  if (is_built_in && (is_choice(e, 0) || is_call(e, "iif if"))) return unify_choices(t, e);
  if (!ql_is_typed(typed) || is_call(e, "count")) return untyped;
  int is_formatted = typed.form == QL_AS_SQLITE_TEXT || (typed.kind == QL_DATE && argument(e, count > 1)->op == TK_FUNCTION);
  if (is_call(e, "like glob regexp") && ql_is_time(typed) && !typed.is_lenient && !is_formatted)
    return refuse(t, "match a pattern with", typed, "Compare it with a range, as in `x >= '2027-01-01' and x < '2027-02-01'`, or write `cast(x as text)`");
  if (is_call(e, "like glob regexp concat concat_ws group_concat string_agg")) {
    for (int i = 0; i < count; i++) spell(t, argument(e, i));
    return untyped;
  }
  if (is_built_in && is_call(e, "date time datetime julianday unixepoch strftime timediff")) return type_date_function(t, e);
  if (is_built_in && first.kind == QL_DECIMAL && is_call(e, "sum avg total")) return type_sum(t, e, first);
  if (is_built_in && typed.kind == QL_DECIMAL && is_call(e, "mod")) return calculate_decimals(t, e, QL_MODULO, argument(e, 0), argument(e, 1));
  if (is_built_in && first.kind == QL_DECIMAL && is_call(e, "abs sign round trunc ceil ceiling floor")) {
    int operation = is_call(e, "abs") ? QL_ABS : is_call(e, "sign") ? QL_SIGN : is_call(e, "round") ? QL_ROUND
                    : is_call(e, "trunc") ? QL_TRUNCATE : is_call(e, "floor") ? QL_FLOOR : QL_CEILING;
    return call_calculation(t, e, operation, decimal_operand(t, argument(e, 0), first));
  }
  int is_lenient = typed.is_lenient && (typed.kind == QL_DECIMAL || ql_is_epoch(typed));
  if (is_built_in && !is_lenient && !is_call(e, INSPECTING_FUNCTIONS) && sqlite3StrNICmp(e->u.zToken, "json", 4) != 0) {
    char operation[64];
    sqlite3_snprintf(sizeof operation, operation, "apply %s() to", e->u.zToken);
    return refuse(t, operation, typed, typed.kind == QL_DECIMAL ? "Write `cast(x as real)` to calculate in floating point" : "Write `unixepoch(x, 'subsec')` to calculate with seconds");
  }
  for (int i = 0; i < count; i++) release(t, argument(e, i));
  return untyped;
}

/* ---- The walk */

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
      coerce(t, e->pLeft, without_marks(e->qlType), QL_TO_STORE, e->u.zToken);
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

static void type_source(typing *t, SrcItem *item) {
  for (int i = 0; item->fg.isTabFunc && item->u1.pFuncArg && i < item->u1.pFuncArg->nExpr; i++) release(t, item->u1.pFuncArg->a[i].pExpr);
  if (!item->fg.isSubquery || !item->pSTab) return;
  Select *select = item->u4.pSubq->pSelect;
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
