/* Reads and changes the nodes of resolved expressions. Nodes are changed in place, because their owners
** are not known, and `is_done` lets SQLite resolve copies of them again. */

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
static Expr *detach_result(typing *, Select *arm, int column);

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

/* Whether the text of the value that a query returns can lack digits of a decimal. */
static int loses_digits_as_text(ql_type type) { return !type.is_lenient && (is_returned_as_number(type) || (type.kind == QL_DECIMAL && type.form == QL_AS_REAL)); }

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
