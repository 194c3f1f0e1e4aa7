/* Column types: exact decimals, dates and times with PostgreSQL's meaning. Their declarations and
** stored values are defined in packages/core/wire/src/browser/column-types.ts.
**
** After SQLite has resolved the names of a statement that uses a table with such a column, each
** expression gets a type, and operations on typed expressions become calls of the functions in
** src/types (typing/walk.h). A comparison leaves the column as it is and converts the other side,
** so indexes apply. The expressions of an index are never rewritten: other builds of SQLite have to
** compute the same keys (typing/unique-indexes.h). */
#ifndef QL_COLUMN_TYPES_H
#define QL_COLUMN_TYPES_H

/* The kinds from QL_DECIMAL on are column types. A literal or parameter is QL_UNKNOWN: as in
** PostgreSQL, it is read as a value of the type that it meets. */
enum { QL_UNTYPED, QL_UNKNOWN, QL_FLOAT, QL_DECIMAL, QL_TIME, QL_DATE, QL_TIMESTAMP, QL_TIMESTAMPTZ };

/* How the values of an expression are represented. The first four are text. Where two of those meet in a
** decimal expression, the lower one decides how the result is returned. */
enum {
  QL_AS_TEXT,
  /* A decimal column that only has the collation, and whose calculations return numbers. For a time,
  ** the result of SQLite's datetime() or time(). */
  QL_AS_SQLITE_TEXT,
  QL_AS_NEAREST, /* returned as the nearest REAL */
  QL_AS_NUMBER,  /* returned as an INTEGER or REAL, unless that would lose digits */
  QL_AS_REAL,
  QL_AS_INTEGER,
  QL_AS_EPOCH_MS,
  QL_AS_EPOCH_S,
};

/* Patch 16 adds this to `Column` and `Expr`. All zeros is an ordinary column. */
typedef struct {
  unsigned kind : 3;
  unsigned form : 3;
  unsigned precision : 10; /* 0 for a decimal without limits */
  signed scale : 11;
  unsigned is_money : 1;
  /* The column may be older than its type. Its table's constraints and generated columns keep SQLite's
  ** meaning, and so do operations that would be refused only because PostgreSQL lacks them. */
  unsigned is_lenient : 1;
  /* The rest is only for expressions. */
  unsigned needs_collation : 1; /* a decimal in text, for which SQLite would not find the collation */
  unsigned is_assignment : 1;   /* a unary plus, whose operand is to be stored in a column of this type, or else in a TEXT column */
  unsigned is_done : 1;
} ql_type;

/* The state of one compilation. Patch 16 adds it to `Parse`. */
typedef struct {
  int depth;        /* of name resolution. Expressions are typed when the outermost one ends */
  int is_used;      /* the statement names a table with a typed column */
  int result_count; /* of the query whose rows are being returned or inserted; 0 if none is typed */
  ql_type *results;
} ql_parse_types;

/* What a conversion is for. */
enum {
  QL_TO_STORE,   /* rounds to the type, and fails if the value is too large */
  QL_TO_COMPARE, /* the result compares with values of the type as the exact value would */
  QL_TO_WIDEN,   /* keeps the value */
  QL_TO_SPELL,   /* PostgreSQL's text of the value */
  QL_TO_RETURN,  /* see QL_AS_NEAREST and QL_AS_NUMBER */
};

enum {
  QL_ADD, QL_SUBTRACT, QL_MULTIPLY, QL_DIVIDE, QL_MODULO, QL_NEGATE, QL_ABS, QL_SIGN,
  QL_ROUND, QL_TRUNCATE, QL_CEILING, QL_FLOOR, QL_ADD_DAYS, QL_SUBTRACT_DAYS, QL_DAYS_BETWEEN,
};

/* The host makes the rest of a message the hint of the error. */
#define QL_HINT ". Hint: "

static inline int ql_is_typed(ql_type type) { return type.kind >= QL_DECIMAL; }
static inline int ql_is_time(ql_type type) { return type.kind >= QL_TIME; }
static inline int ql_is_epoch(ql_type type) { return type.form >= QL_AS_EPOCH_MS; }
static inline int ql_is_text(ql_type type) { return type.form <= QL_AS_NUMBER; }

/* A type is passed to an SQL function as an integer. */
typedef union {
  ql_type type;
  int number;
} ql_packed_type;

/* types/type-names.c */

enum { QL_NO_TYPE, QL_VALID_TYPE, QL_INVALID_TYPE };

/* Reads a name such as "decimal(12,2)" for a column whose values have the form QL_AS_TEXT, QL_AS_REAL or
** QL_AS_INTEGER. `storage` is -1 for any other column. */
int ql_parse_type(const char *name, int storage, ql_type *type);
/* Reads the type name of a CAST. Returns an untyped type unless it is a decimal, date or time. */
ql_type ql_parse_cast(const char *name);
const char *ql_type_name(ql_type type);

/* types/conversions.c, types/calculations.c */

struct sqlite3_context;
struct sqlite3_value;

/* Whether a text needs no conversion to be compared with values of the type. */
int ql_is_comparable_text(const char *text, ql_type type);
/* (value, its type, the target type, QL_TO_*, the name of a column or NULL) */
void ql_sql_convert(struct sqlite3_context *context, int argc, struct sqlite3_value **argv);
/* (one or two operands, the operation, the type of the result) */
void ql_sql_calculate(struct sqlite3_context *context, int argc, struct sqlite3_value **argv);
/* The aggregates' user data is one of these. */
enum { QL_SUM, QL_TOTAL, QL_AVERAGE };
void ql_sum_step(struct sqlite3_context *context, int argc, struct sqlite3_value **argv);
void ql_sum_inverse(struct sqlite3_context *context, int argc, struct sqlite3_value **argv);
void ql_sum_value(struct sqlite3_context *context);
void ql_sum_final(struct sqlite3_context *context);
/* Splits a timestamp into milliseconds since 1970 and the remaining microseconds. Returns 0 if it is
** infinite or invalid. */
int ql_split_timestamp(struct sqlite3_value *value, long long *ms, int *us);
/* Returns microseconds since 1970 as a value of a date or time type. */
void ql_result_time(struct sqlite3_context *context, long long us, ql_type type, int purpose, const char *column);

/* The calls that patch 16 adds to SQLite: column-types-internals.h */

struct Column;
struct Expr;
struct ExprList;
struct IdList;
struct Index;
struct NameContext;
struct Parse;
struct Select;
struct Table;
struct Token;

void ql_register_type_functions(void);

/* Declarations. */
void ql_declare_type(struct Parse *parse);
void ql_declare_collation(struct Parse *parse, const char *collation);
/* For CONSTRAINT name CHECK (check). With `is_trial`, the declaration is only validated. */
void ql_declare_added_type(struct Parse *parse, struct Table *table, const struct Token *name, const struct Expr *check,
                           int is_trial);
void ql_check_keys(struct Parse *parse, const struct Table *table);
int ql_refuse_to_drop_type(struct Parse *parse, const struct Token *name);
void ql_check_added_default(struct Parse *parse, const char *schema, const char *table, const struct Column *column,
                            const struct Expr *value);
/* Returns `statement` or a replacement. `name` is where the text after "CREATE INDEX " comes from. */
char *ql_collate_index(struct Parse *parse, struct Index *index, const struct ExprList *terms, const struct Token *name,
                       char *statement);

/* Typing. */
void ql_type_expression(struct NameContext *names, struct Expr *expression);
void ql_type_query(struct Parse *parse, struct Select *select);
void ql_type_subquery_columns(struct Table *table, const struct Select *select);

/* Assignments and results. */
int ql_needs_typed_values(struct Parse *parse, const struct Select *first, const struct ExprList *row);
int ql_have_same_types(const struct Table *a, const struct Table *b);
void ql_assign(struct Parse *parse, const struct Column *column, struct Expr *value);
void ql_assign_changes(struct Parse *parse, const struct Table *table, struct ExprList *changes);
void ql_assign_inserted(struct Parse *parse, const struct Table *table, const struct IdList *columns,
                        struct ExprList *values, struct Select *select);
struct Expr *ql_typed_default(struct Parse *parse, struct Table *table, struct Column *column);
void ql_note_results(struct Parse *parse, const struct Select *select);
void ql_code_results(struct Parse *parse, int first_register);
void ql_code_inserted(struct Parse *parse, const struct Table *table, const struct IdList *columns, int first_register,
                      int count);

#endif
