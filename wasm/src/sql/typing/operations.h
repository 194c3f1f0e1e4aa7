/* Replaces operators, casts and functions on typed values, or refuses them. */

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

/* printf() reads a number as a REAL or an INTEGER. Returns the type of a decimal whose digits that could change. */
static ql_type misprinted_type(typing *t, const Expr *e) {
  const char *at = argument(e, 0)->op == TK_STRING ? argument(e, 0)->u.zToken : 0;
  for (int i = 1; i < argument_count(e); i++) {
    int conversion = 0, digits = -1;
    while (at && !conversion && (at = strchr(at, '%'))) {
      const char *end = at + 1 + strspn(at + 1, "-+ #,.l0123456789"), *point = memchr(at, '.', (size_t)(end - at));
      digits = point ? sqlite3Atoi(point + 1) : -1;
      conversion = *end == '%' ? 0 : *end;
      /* After any other conversion, such as one with `*`, the positions of the arguments are not known. */
      at = *end && strchr("%sqQwzdiuxXocfeEgG", *end) ? end + 1 : 0;
      if (!at) conversion = 0;
    }
    ql_type type = type_of(t, argument(e, i));
    int is_exact = (conversion && strchr("sqQwz", conversion)) || (type.form == QL_AS_INTEGER && (conversion == 'd' || conversion == 'i')) ||
                   (type.form == QL_AS_REAL && conversion == 'f' && digits == type.scale);
    if (type.kind == QL_DECIMAL && !type.is_lenient && !is_exact) return type;
  }
  return untyped;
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
  ql_type misprinted = is_built_in && is_call(e, "printf format") ? misprinted_type(t, e) : untyped;
  if (ql_is_typed(misprinted))
    return refuse(t, "use this format for", misprinted, "Write `cast(round(x, 2) as text)`, or `cast(x as real)` to format it in floating point");
  int is_lenient = typed.is_lenient && (typed.kind == QL_DECIMAL || ql_is_epoch(typed));
  if (is_built_in && !is_lenient && !is_call(e, INSPECTING_FUNCTIONS) && sqlite3StrNICmp(e->u.zToken, "json", 4) != 0) {
    char operation[64];
    sqlite3_snprintf(sizeof operation, operation, "apply %s() to", e->u.zToken);
    return refuse(t, operation, typed, typed.kind == QL_DECIMAL ? "Write `cast(x as real)` to calculate in floating point" : "Write `unixepoch(x, 'subsec')` to calculate with seconds");
  }
  for (int i = 0; i < count; i++) release(t, argument(e, i));
  return untyped;
}
