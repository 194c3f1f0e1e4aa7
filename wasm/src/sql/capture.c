/* Collects the rows that a transaction changes, for the change feed: see "Capture" in quorumlite.h.
**
** The preupdate hook appends each row to a buffer, including rows that are rolled back later. To
** remove those, a virtual table without content joins the transaction: SQLite tells it of every
** savepoint and rollback, including those of single statements. */
#define SQLITE_ENABLE_PREUPDATE_HOOK 1 /* makes sqlite3.h declare the hook's functions */
#include <string.h>

#include "base/bytes.h"
#include "sql/connection.h"

#define CLIENT_DATA "quorumlite capture"
#define HEADER 8u                /* the size of a record's header */
/* The largest record of one change. It is limited because the host copies a record several times to
** store it. */
#define CHANGE_BYTES_MAX (16u << 20)
#define BUFFER_KEPT (64u << 10)
#define NONE UINT32_MAX

enum { VALUE_NULL, VALUE_INT32, VALUE_INT64, VALUE_DOUBLE, VALUE_TEXT, VALUE_BLOB, VALUE_SAME };

typedef struct {
  char *name;             /* 0 after ql_capture_retire_table */
  const uint8_t *columns; /* QL_COLUMN_* flags for each column, allocated with `name` */
  uint32_t column_count;
  uint32_t hash;
  int stores_rowid;
  uint32_t lost_at; /* the offset of the table's QL_CAPTURE_LOST record, or NONE */
  uint32_t bytes;   /* the size of the table's records, computed by make_room */
} table;

/* The capture state of a connection. All its memory is from sqlite3_malloc, so that ql_abandon
** frees it. */
typedef struct {
  uint8_t *buffer;
  uint32_t used, capacity, limit;
  table *tables;
  uint32_t table_count;
  uint32_t *savepoints; /* the value of `used` when each savepoint began, in ascending order */
  uint32_t savepoint_count, savepoint_capacity;
  uint32_t last_delete; /* the table of the last record if that is a deletion, otherwise NONE */
  sqlite3_int64 last_rowid;
  uint32_t last_bytes;
  int has_module;
  int is_incomplete; /* set if there was no memory even to record a loss */
} capture;

/* The virtual table that joins each transaction, to learn of its savepoints and rollbacks. */
typedef struct {
  sqlite3_vtab base;
  capture *capture;
} member;

static capture *capture_of(sqlite3 *db) { return sqlite3_get_clientdata(db, CLIENT_DATA); }

static uint32_t hash_of(const char *name) {
  uint32_t hash = 0;
  while (*name) hash = hash * 31 + (uint8_t)*name++;
  return hash;
}

/* ---- The buffer */

static int reserve(capture *c, uint32_t bytes) {
  if (bytes <= c->capacity - c->used) return 1;
  uint64_t needed = (uint64_t)c->used + bytes, capacity = needed + needed / 2 + 1024;
  if (needed <= c->limit && capacity > (uint64_t)c->limit + 1024) capacity = (uint64_t)c->limit + 1024;
  uint8_t *buffer = sqlite3_realloc64(c->buffer, capacity);
  if (!buffer) return 0;
  c->buffer = buffer;
  c->capacity = (uint32_t)capacity;
  return 1;
}

static void put_header(uint8_t *at, uint32_t kind, uint32_t number, uint32_t bytes) {
  ql_put_u32(at, kind | bytes << 3);
  ql_put_u32(at + 4, number);
}

static void append_mark(capture *c, uint32_t kind, uint32_t number) {
  c->last_delete = NONE;
  if (!reserve(c, HEADER)) {
    c->is_incomplete = 1;
    return;
  }
  if (kind == QL_CAPTURE_LOST && c->tables[number].lost_at == NONE) c->tables[number].lost_at = c->used;
  put_header(c->buffer + c->used, kind, number, 0);
  c->used += HEADER;
}

static void truncate_to(capture *c, uint32_t used) {
  if (used == c->used) return;
  c->used = used;
  c->last_delete = NONE;
  for (table *t = c->tables; t < c->tables + c->table_count; t++) {
    if (t->lost_at >= used) t->lost_at = NONE;
  }
}

static void clear(capture *c) {
  truncate_to(c, 0);
  c->savepoint_count = 0;
  c->is_incomplete = 0;
  if (c->capacity <= BUFFER_KEPT) return;
  sqlite3_free(c->buffer);
  c->buffer = 0;
  c->capacity = 0;
}

static uint32_t kind_at(const capture *c, uint32_t at) { return ql_get_u32(c->buffer + at) & 7; }
static uint32_t size_at(const capture *c, uint32_t at) { return HEADER + (ql_get_u32(c->buffer + at) >> 3); }
static table *table_at(const capture *c, uint32_t at) {
  return kind_at(c, at) == QL_CAPTURE_SCHEMA ? 0 : c->tables + ql_get_u32(c->buffer + at + 4);
}

/* Drops the rows of the tables with the most bytes, until a quarter of the buffer is free. A
** QL_CAPTURE_LOST record takes the place of each such table's first row, so that a rollback to a
** savepoint before that row also undoes the loss. */
static void make_room(capture *c) {
  table *end = c->tables + c->table_count;
  for (table *t = c->tables; t < end; t++) t->bytes = 0;
  for (uint32_t at = 0; at < c->used; at += size_at(c, at)) {
    if (kind_at(c, at) <= QL_CAPTURE_DELETE) table_at(c, at)->bytes += size_at(c, at);
  }
  uint32_t freed = 0;
  for (table *t = c->tables; t < end; t++) {
    if (t->lost_at != NONE) freed += t->bytes, t->bytes = NONE;
    t->lost_at = NONE;
  }
  while (freed < c->used / 4) {
    table *largest = 0;
    for (table *t = c->tables; t < end; t++) {
      if (t->bytes != NONE && t->bytes > (largest ? largest->bytes : 0)) largest = t;
    }
    if (!largest) break;
    freed += largest->bytes;
    largest->bytes = NONE;
  }
  uint32_t to = 0, savepoint = 0;
  for (uint32_t at = 0, size; at < c->used; at += size) {
    for (; savepoint < c->savepoint_count && c->savepoints[savepoint] <= at; savepoint++) c->savepoints[savepoint] = to;
    size = size_at(c, at);
    table *t = table_at(c, at);
    if (!t || t->bytes != NONE) {
      memmove(c->buffer + to, c->buffer + at, size);
      to += size;
    } else if (t->lost_at == NONE) {
      t->lost_at = to;
      put_header(c->buffer + to, QL_CAPTURE_LOST, (uint32_t)(t - c->tables), 0);
      to += HEADER;
    }
  }
  for (; savepoint < c->savepoint_count; savepoint++) c->savepoints[savepoint] = to;
  c->used = to;
  c->last_delete = NONE;
}

/* ---- Rows */

/* The record that is being written, after the used part of the buffer. */
typedef struct {
  capture *capture;
  uint32_t bytes;
  enum { FITS, NO_ROOM, IMPOSSIBLE } state;
} record;

static void put(record *r, const void *bytes, uint32_t length) {
  capture *c = r->capture;
  uint32_t total = r->bytes + length;
  if (total > CHANGE_BYTES_MAX || total > c->limit) r->state = IMPOSSIBLE;
  if (r->state == FITS && (c->used + total > c->limit || !reserve(c, total))) r->state = NO_ROOM;
  if (r->state == FITS && length > 0) memcpy(c->buffer + c->used + r->bytes, bytes, length);
  if (r->state != IMPOSSIBLE) r->bytes = total;
}

static void put_typed(record *r, uint8_t type, const void *payload, uint32_t length) {
  uint8_t value[9] = {type};
  memcpy(value + 1, payload, length);
  put(r, value, 1 + length);
}

static void put_integer(record *r, sqlite3_int64 value) {
  int is_small = (int32_t)value == value;
  put_typed(r, is_small ? VALUE_INT32 : VALUE_INT64, &value, is_small ? 4 : 8);
}

/* Returns the type that SQL sees for a value. SQLite stores a whole number in a REAL column as an
** integer. */
static int type_of(sqlite3_value *value, uint8_t column) {
  int type = sqlite3_value_type(value);
  return type == SQLITE_INTEGER && column & QL_COLUMN_REAL ? SQLITE_FLOAT : type;
}

static void put_value(record *r, sqlite3_value *value, uint8_t column) {
  int type = type_of(value, column);
  if (type == SQLITE_NULL) return put_typed(r, VALUE_NULL, "", 0);
  if (type == SQLITE_INTEGER) return put_integer(r, sqlite3_value_int64(value));
  if (type == SQLITE_FLOAT) {
    double real = sqlite3_value_double(value);
    /* SQLite stores -0.0 in a REAL column as the integer 0, so the sign is dropped here too. */
    if (real == 0 && column & QL_COLUMN_REAL) real = 0;
    return put_typed(r, VALUE_DOUBLE, &real, 8);
  }
  uint32_t length = (uint32_t)sqlite3_value_bytes(value);
  const void *bytes = length > CHANGE_BYTES_MAX ? 0 : sqlite3_value_blob(value);
  if (!bytes && length > 0) r->state = IMPOSSIBLE;
  put_typed(r, type == SQLITE_TEXT ? VALUE_TEXT : VALUE_BLOB, &length, 4);
  put(r, bytes, length);
}

/* Whether an update has left a text or blob unchanged. Numbers are not compared, since they are
** short enough to store twice. */
static int is_same(sqlite3_value *before, sqlite3_value *after) {
  int type = sqlite3_value_type(before);
  if ((type != SQLITE_TEXT && type != SQLITE_BLOB) || type != sqlite3_value_type(after)) return 0;
  int length = sqlite3_value_bytes(before);
  if (length != sqlite3_value_bytes(after)) return 0;
  const void *a = sqlite3_value_blob(before), *b = sqlite3_value_blob(after);
  return a && b && memcmp(a, b, (size_t)length) == 0;
}

static void put_row(record *r, sqlite3 *db, const table *t, int op, sqlite3_int64 old_rowid, sqlite3_int64 new_rowid) {
  put(r, (const uint8_t[HEADER]){0}, HEADER);
  if (t->stores_rowid && op != SQLITE_INSERT) put_integer(r, old_rowid);
  if (t->stores_rowid && op != SQLITE_DELETE) put_integer(r, new_rowid);
  for (uint32_t i = 0; i < t->column_count && r->state != IMPOSSIBLE; i++) {
    uint8_t column = t->columns[i];
    if (column & QL_COLUMN_VIRTUAL) continue;
    sqlite3_value *before = 0, *after = 0;
    int has_failed = op != SQLITE_INSERT && (sqlite3_preupdate_old(db, (int)i, &before) != SQLITE_OK || !before);
    has_failed |= op != SQLITE_DELETE && (sqlite3_preupdate_new(db, (int)i, &after) != SQLITE_OK || !after);
    if (has_failed) {
      r->state = IMPOSSIBLE;
      return;
    }
    if (before) put_value(r, before, column);
    if (before && after && is_same(before, after)) put_typed(r, VALUE_SAME, "", 0);
    else if (after) put_value(r, after, column);
  }
}

static void on_change(void *context, sqlite3 *db, int op, const char *schema, const char *name, sqlite3_int64 old_rowid,
                      sqlite3_int64 new_rowid) {
  capture *c = context;
  if (strcmp(schema, "main") != 0) return;
  uint32_t hash = hash_of(name), number = 0;
  table *t = c->tables;
  for (; number < c->table_count; number++, t++) {
    if (t->hash == hash && t->name && strcmp(t->name, name) == 0) break;
  }
  if (number == c->table_count || t->lost_at != NONE) return;
  record r = {c, 0, FITS};
  put_row(&r, db, t, op, old_rowid, new_rowid);
  if (r.state == NO_ROOM) {
    make_room(c);
    if (t->lost_at != NONE) return;
    r = (record){c, 0, FITS};
    put_row(&r, db, t, op, old_rowid, new_rowid);
  }
  if (r.state != FITS) return append_mark(c, QL_CAPTURE_LOST, number);
  uint32_t kind = op == SQLITE_INSERT ? QL_CAPTURE_INSERT : op == SQLITE_UPDATE ? QL_CAPTURE_UPDATE : QL_CAPTURE_DELETE;
  put_header(c->buffer + c->used, kind, number, r.bytes - HEADER);
  c->used += r.bytes;
  c->last_delete = op == SQLITE_DELETE ? number : NONE;
  c->last_rowid = old_rowid;
  c->last_bytes = r.bytes;
}

int ql_capture_is_pending(sqlite3 *db) {
  const capture *c = capture_of(db);
  return c && (c->used > 0 || c->is_incomplete);
}

/* ---- The virtual table */

static int member_connect(sqlite3 *db, void *context, int argc, const char *const *argv, sqlite3_vtab **out, char **error) {
  (void)argc, (void)argv, (void)error;
  int code = sqlite3_declare_vtab(db, "CREATE TABLE x(unused)");
  if (code != SQLITE_OK) return code;
  member *m = sqlite3_malloc(sizeof *m);
  if (!m) return SQLITE_NOMEM;
  *m = (member){.capture = context};
  *out = &m->base;
  return SQLITE_OK;
}

static int member_disconnect(sqlite3_vtab *vtab) {
  sqlite3_free(vtab);
  return SQLITE_OK;
}

/* Refuses every query plan, so that no query opens a cursor on the table. */
static int member_best_index(sqlite3_vtab *vtab, sqlite3_index_info *info) {
  (void)vtab, (void)info;
  return SQLITE_CONSTRAINT;
}

static int member_update(sqlite3_vtab *vtab, int argc, sqlite3_value **argv, sqlite3_int64 *rowid) {
  (void)vtab, (void)argc, (void)argv, (void)rowid;
  return SQLITE_READONLY;
}

static int member_clear(sqlite3_vtab *vtab) {
  clear(((member *)vtab)->capture);
  return SQLITE_OK;
}

static int member_savepoint(sqlite3_vtab *vtab, int level) {
  capture *c = ((member *)vtab)->capture;
  uint32_t count = (uint32_t)level + 1;
  if (count > c->savepoint_capacity) {
    uint32_t *savepoints = sqlite3_realloc64(c->savepoints, 2ull * count * sizeof *savepoints);
    if (!savepoints) return SQLITE_NOMEM;
    c->savepoints = savepoints;
    c->savepoint_capacity = 2 * count;
  }
  if (c->savepoint_count >= count) c->savepoint_count = count - 1;
  while (c->savepoint_count < count) c->savepoints[c->savepoint_count++] = c->used;
  return SQLITE_OK;
}

static int member_rollback_to(sqlite3_vtab *vtab, int level) {
  capture *c = ((member *)vtab)->capture;
  if (level < 0 || (uint32_t)level >= c->savepoint_count) return SQLITE_INTERNAL;
  c->savepoint_count = (uint32_t)level + 1;
  truncate_to(c, c->savepoints[level]);
  return SQLITE_OK;
}

static const sqlite3_module member_module = {
    .iVersion = 2,
    .xConnect = member_connect,
    .xBestIndex = member_best_index,
    .xDisconnect = member_disconnect,
    .xUpdate = member_update,
    .xBegin = member_clear,
    .xRollback = member_clear,
    .xSavepoint = member_savepoint,
    .xRollbackTo = member_rollback_to,
};

/* ---- Functions that the host calls */

static void forget_tables(capture *c) {
  while (c->table_count > 0) sqlite3_free(c->tables[--c->table_count].name);
  clear(c);
}

static void free_capture(void *context) {
  capture *c = context;
  forget_tables(c);
  sqlite3_free(c->tables);
  sqlite3_free(c->savepoints);
  sqlite3_free(c->buffer);
  sqlite3_free(c);
}

int ql_capture_start(sqlite3 *db) {
  ql_conn *conn = ql_conn_of(db);
  QL_CRITICAL_SECTION();
  QL_RUN(&conn->allocations);
  capture *c = capture_of(db);
  if (!c) {
    if (!(c = sqlite3_malloc(sizeof *c))) return SQLITE_NOMEM;
    *c = (capture){.last_delete = NONE};
    int code = sqlite3_set_clientdata(db, CLIENT_DATA, c, free_capture);
    if (code != SQLITE_OK) return code;
  }
  forget_tables(c);
  if (!c->has_module) {
    int code = sqlite3_create_module(db, QL_RESERVED_PREFIX "capture", &member_module, c);
    if (code != SQLITE_OK) return code;
    c->has_module = 1;
  }
  if (sqlite3_preupdate_hook(db, on_change, c) == c) return SQLITE_OK;
  /* Setting the authorizer again expires all compiled statements. That is needed because a DELETE
  ** that was compiled without the hook empties its table without reporting rows. */
  return sqlite3_set_authorizer(db, ql_authorize, conn);
}

void ql_capture_stop(sqlite3 *db) {
  capture *c = capture_of(db);
  if (!c) return;
  forget_tables(c);
  sqlite3_preupdate_hook(db, 0, 0);
}

void ql_capture_limit(sqlite3 *db, uint32_t bytes) { capture_of(db)->limit = bytes; }

int ql_capture_add_table(sqlite3 *db, const uint8_t *description, uint32_t column_count, int stores_rowid) {
  capture *c = capture_of(db);
  QL_CRITICAL_SECTION();
  QL_RUN(&ql_conn_of(db)->allocations);
  table *tables = sqlite3_realloc64(c->tables, ((c->table_count | 63) + 1ull) * sizeof *tables);
  if (!tables) return SQLITE_NOMEM;
  c->tables = tables;
  size_t name_bytes = strlen((const char *)description) + 1;
  char *name = sqlite3_malloc64(name_bytes + column_count);
  if (!name) return SQLITE_NOMEM;
  memcpy(name, description, name_bytes + column_count);
  tables[c->table_count++] = (table){name, (uint8_t *)name + name_bytes, column_count, hash_of(name), stores_rowid, NONE, 0};
  return SQLITE_OK;
}

void ql_capture_retire_table(sqlite3 *db, uint32_t number) {
  table *t = capture_of(db)->tables + number;
  sqlite3_free(t->name);
  t->name = 0;
}

void ql_capture_mark(sqlite3 *db, uint32_t kind, uint32_t number) {
  QL_CRITICAL_SECTION();
  QL_RUN(&ql_conn_of(db)->allocations);
  append_mark(capture_of(db), kind, number);
}

void ql_capture_retract(sqlite3 *db) {
  capture *c = capture_of(db);
  if (c->last_delete == NONE) return;
  truncate_to(c, c->used - c->last_bytes);
  for (uint32_t i = 0; i < c->savepoint_count; i++) {
    if (c->savepoints[i] > c->used) c->savepoints[i] = c->used;
  }
}

void ql_capture_clear(sqlite3 *db) { clear(capture_of(db)); }

void ql_capture_info(sqlite3 *db, uint8_t *out) {
  const capture *c = capture_of(db);
  const ql_file *file = ql_conn_of(db)->file;
  ql_put_u32(out, (uint32_t)(uintptr_t)c->buffer);
  ql_put_u32(out + 4, c->used);
  ql_put_u32(out + 8, (uint32_t)c->is_incomplete);
  ql_put_u32(out + 12, c->last_delete);
  ql_put_u64(out + 16, (uint64_t)c->last_rowid);
  ql_put_u32(out + 24, file->base.pMethods == &ql_overlay_methods ? ql_overlay_pages_max() : file->store->max_pages);
}

void ql_conn_trust(sqlite3 *db, int level) {
  ql_conn *conn = ql_conn_of(db);
  int edits_schema = level == QL_TRUST_SCHEMA;
  if (edits_schema != (conn->trust == QL_TRUST_SCHEMA)) {
    sqlite3_db_config(db, SQLITE_DBCONFIG_DEFENSIVE, !edits_schema, (int *)0);
    sqlite3_db_config(db, SQLITE_DBCONFIG_WRITABLE_SCHEMA, edits_schema, (int *)0);
  }
  conn->trust = level;
}
