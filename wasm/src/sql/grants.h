/* Table and column permissions. A statement is checked if its text begins with a *restriction*: a
** comment that the node puts there, and that lists the principal's grants. Being part of the text,
** it stays with the statement in every cache and log, and applies whenever SQLite compiles it again.
** docs/internals/formats.md describes the restriction, and the catalog that resolves its ids. */
#ifndef QL_GRANTS_H
#define QL_GRANTS_H

#define QL_CATALOG_TABLE "sqlite_quorumlite_grantable"
/* The host recognizes denials by this start of their message. */
#define QL_DENIED "permission denied "

enum { QL_MAY_READ = 1, QL_MAY_WRITE = 2 };
enum { QL_ONE_COLUMN, QL_ANY_COLUMN, QL_WHOLE_TABLE };

/* What a virtual table may read in addition to the schemas that the principal may read entirely:
** anything, nothing, or the schema whose number is added to QL_AUTHORITY_SCHEMA. */
enum { QL_AUTHORITY_ANY, QL_AUTHORITY_NONE, QL_AUTHORITY_SCHEMA };

/* What is known of a compiled trigger, which SQLite reuses within its statement. Patch 12 adds it to
** `SubProgram`. */
typedef struct {
  unsigned char has_visible_effect;
  unsigned char is_fired_by_view;
  unsigned char is_visited;
} ql_program_grants;

/* QL_MAY_* for an object, by their source. */
typedef struct {
  int named;    /* a grant that lists the column, or the right to read the whole schema */
  int by_table; /* a grant on the whole table */
  int by_role;  /* a role on the database */
} ql_rights;

/* The state of one compilation, of a statement or of a trigger. Patch 12 adds it to `Parse`. */
typedef struct {
  const char *restriction; /* 0 for a trigger, and for a statement that is not checked */
  const char *trigger;     /* the name of a trigger whose reads are followed */
  ql_program_grants *program; /* 0 for a statement */
  /* Something that the trigger has read and the principal may not. The column is 0 for a table. */
  const char *hidden_table, *hidden_column;
  unsigned char is_in_body;        /* the trigger's WHEN clause has been compiled */
  unsigned char is_hidden_in_when; /* that clause has made the hidden read */
  unsigned char has_visible_effect;
  unsigned char belongs_to_view; /* this is an INSTEAD OF trigger, or is fired by one */
  unsigned char checks_views;    /* the definitions of views count as the principal's own text */
  unsigned char hides_rowid;     /* the statement does not set last_insert_rowid() */
} ql_parse_grants;

/* grants.c */

/* Returns the text after the restriction, or `sql` if it has none. */
const char *ql_skip_restriction(const char *sql);
/* Whether the principal may read everything in a schema. */
int ql_reads_schema(const char *restriction, const char *schema);
/* Returns QL_MAY_* for the principal's role on a schema, regardless of revocations. */
int ql_role_of(const char *restriction, const char *schema);
/* Returns the rights for a table of a schema. `column` is only used with QL_ONE_COLUMN. */
ql_rights ql_granted(const char *restriction, const char *schema, const char *catalog, const char *table, int scope,
                     const char *column);
/* Returns QL_MAY_* for the rights that are revoked on any existing object of a schema. */
int ql_revoked_rights(const char *restriction, const char *schema, const char *catalog);
/* Whether the principal's role writes the tables of a schema, and no object has or inherits a revocation. */
int ql_writes_schema(const char *restriction, const char *schema, const char *catalog);
int ql_is_granted_pragma(const char *name, const char *argument);
int ql_is_granted_table_function(const char *name);

/* grants-internals.h */

struct sqlite3;
struct sqlite3_context;
struct sqlite3_value;
struct sqlite3_vtab_cursor;

/* Whether SQLite is compiling the text of a restricted principal. */
int ql_is_restricted(struct sqlite3 *db);
/* Whether the statement or trigger that SQLite is compiling may call a function. */
int ql_is_granted_function(struct sqlite3 *db, const char *name);
/* quorumlite_readable(table [, column]) */
void ql_sql_readable(struct sqlite3_context *context, int argc, struct sqlite3_value **argv);

/* The calls that patch 12 adds to SQLite. A denial becomes the error of the compilation. */

struct ExprList;
struct IdList;
struct Parse;
struct Select;
struct SrcItem;
struct SubProgram;
struct Table;
struct Trigger;
struct VdbeOp;
struct WhereLoop;
struct WhereLoopBuilder;

void ql_check_statement(struct Parse *parse, const char *sql);
void ql_check_table(struct Parse *parse, const struct SrcItem *item);
/* `matches` counts the columns that have the name, and `item` is 0 unless they are in a FROM clause.
** Column -1 is the rowid. */
void ql_check_item_column(struct Parse *parse, const struct SrcItem *item, int column, int matches);
void ql_check_column(struct Parse *parse, const struct Table *table, int column);
/* These three return 1 after a denial. */
int ql_check_insert(struct Parse *parse, const struct Table *table, const struct IdList *columns,
                    const struct ExprList *values, const struct Select *select);
int ql_check_update(struct Parse *parse, const struct Table *table, const struct ExprList *changes);
int ql_check_delete(struct Parse *parse, const struct Table *table);
int ql_conflict_clause_for(const struct Parse *parse, const struct Trigger *trigger, int clause);
int ql_replace_fires_triggers(const struct Parse *parse, int clause);
int ql_may_reuse_program(const struct Parse *parse, const struct SubProgram *program);
void ql_reuse_program(struct Parse *parse, struct SubProgram *program);
void ql_begin_trigger(struct Parse *parse, const struct Trigger *trigger, struct SubProgram *program);
void ql_begin_trigger_step(struct Parse *parse);
void ql_note_visible_effect(struct Parse *parse);
int ql_is_barrier(struct Parse *parse, const struct SrcItem *item);
int ql_last_rowid_flag(struct Parse *parse, const struct Table *table);
int ql_insert_index_loop(struct WhereLoopBuilder *builder, struct WhereLoop *loop);
/* Returns QL_AUTHORITY_* for a virtual table in a FROM clause. */
int ql_authority_of(struct sqlite3 *db, const struct SrcItem *item);
int ql_filter_virtual(struct sqlite3 *db, const struct VdbeOp *op, struct sqlite3_vtab_cursor *cursor, int plan, int argc,
                      struct sqlite3_value **argv);
void ql_check_nested_statement(struct Parse *parse);
/* Returns 1 after a denial, which becomes the result of the function. */
int ql_check_named_schema(struct sqlite3_context *context, const char *schema);

#endif
