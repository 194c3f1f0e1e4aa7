/* The database file of a write thread. It is an overlay: written pages go to a scratch file, and
** all others come from a pinned version. See "Write threads" in quorumlite.h. SQLite uses a
** rollback journal on it, because the index of a WAL would grow with each frame. */
#include <string.h>

#include "base/bytes.h"
#include "entry/entry.h"
#include "memory/heap.h"
#include "sql/connection.h"
#include "store/page-hash.h"

/* Offsets in page 1 (https://sqlite.org/fileformat2.html#the_database_header). */
#define FORMATS_AT 18
#define CHANGE_COUNTER_AT 24
#define PAGE_COUNT_AT 28
#define SCHEMA_COOKIE_AT 40
#define VERSION_VALID_FOR_AT 92
#define JOURNAL_FORMAT 1
#define WAL_FORMAT 2

/* The lock-byte page at 1 GiB, which SQLite never writes. */
#define LOCK_PAGE (0x40000000u / QL_PAGE_SIZE + 1)

static struct {
  ql_pin *pin;           /* the version that provides the pages that are not written */
  ql_scratch_file pages; /* each written page at its own offset */
  ql_buffer written;     /* one bit for each page number */
  uint32_t written_count;
  uint32_t page_count;
  uint32_t pages_max;
  /* The limit that was exceeded: QL_LIMIT_DATABASE or 0. It stays set,
  ** because SQLite may be unable to roll back. */
  uint32_t exceeded;
  int is_attached;
  int is_file; /* `pages` is a whole database file: see ql_overlay_use_file */
  uint32_t encoded_through; /* the highest page number that ql_overlay_encode has passed */
  uint64_t checksum;        /* the database's checksum after the last encoded part */
} overlay;

static int is_written(uint64_t pgno) {
  return pgno / 8 < overlay.written.used && overlay.written.bytes[pgno / 8] >> pgno % 8 & 1;
}

static int mark_written(uint32_t pgno) {
  ql_buffer *bits = &overlay.written;
  if (pgno / 8 >= bits->used) {
    QL_CRITICAL_SECTION();
    uint32_t extra = pgno / 8 + 1 - bits->used;
    if (ql_buffer_reserve(bits, extra) != SQLITE_OK) return SQLITE_IOERR_NOMEM;
    memset(bits->bytes + bits->used, 0, extra);
    bits->used += extra;
  }
  bits->bytes[pgno / 8] |= (uint8_t)(1u << pgno % 8);
  overlay.written_count++;
  return SQLITE_OK;
}

/* Reads from the pinned version. For a page that it does not have, writes zeros and returns
** QL_HOLE. */
static int read_pinned(uint64_t pgno, uint32_t within, void *out, uint32_t bytes) {
  QL_CRITICAL_SECTION();
  if (pgno <= overlay.pin->mark.page_count) return ql_remote_read(overlay.pin, (uint32_t)pgno, within, out, bytes);
  memset(out, 0, bytes);
  return QL_HOLE;
}

static int overlay_read(sqlite3_file *base, void *out, int bytes, sqlite3_int64 offset) {
  if (++((ql_file *)base)->reads % QL_READS_PER_POLL == 0 && ql_read_is_overdue()) return ql_read_result(SQLITE_INTERRUPT);
  uint64_t pgno = (uint64_t)offset / QL_PAGE_SIZE + 1;
  if (is_written(pgno) || overlay.is_file) return ql_scratch_methods.xRead(&overlay.pages.base, out, bytes, offset);
  int code = read_pinned(pgno, (uint32_t)((uint64_t)offset % QL_PAGE_SIZE), out, (uint32_t)bytes);
  if (code == QL_HOLE) return pgno <= overlay.page_count ? SQLITE_OK : SQLITE_IOERR_SHORT_READ;
  if (offset == 0 && bytes == QL_PAGE_SIZE) memset((uint8_t *)out + FORMATS_AT, JOURNAL_FORMAT, 2);
  return ql_read_result(code);
}

/* Writes a page to the scratch file. SQLite writes only whole pages to a database file. */
static int overlay_write(sqlite3_file *base, const void *in, int bytes, sqlite3_int64 offset) {
  uint64_t pgno = (uint64_t)offset / QL_PAGE_SIZE + 1;
  if (bytes != QL_PAGE_SIZE) return SQLITE_IOERR_WRITE;
  int is_new = !is_written(pgno);
  if (pgno > overlay.pages_max) overlay.exceeded = QL_LIMIT_DATABASE;
  if (overlay.exceeded) {
    ((ql_file *)base)->store->limit_reached = (int)overlay.exceeded;
    return SQLITE_FULL;
  }
  int code = ql_scratch_methods.xWrite(&overlay.pages.base, in, bytes, offset);
  if (code == SQLITE_OK && is_new) code = mark_written((uint32_t)pgno);
  if (code == SQLITE_OK && pgno > overlay.page_count) overlay.page_count = (uint32_t)pgno;
  return code;
}

static int overlay_truncate(sqlite3_file *base, sqlite3_int64 size) {
  (void)base;
  for (; overlay.page_count > size / QL_PAGE_SIZE; overlay.page_count--) {
    if (!is_written(overlay.page_count)) continue;
    overlay.written.bytes[overlay.page_count / 8] &= (uint8_t)~(1u << overlay.page_count % 8);
    overlay.written_count--;
  }
  return SQLITE_OK;
}

static int overlay_file_size(sqlite3_file *base, sqlite3_int64 *out) {
  (void)base;
  *out = (sqlite3_int64)overlay.page_count * QL_PAGE_SIZE;
  return SQLITE_OK;
}

/* Answers PRAGMA journal_mode with "wal", because SQL must see the same mode in every thread, and
** must not change it. */
static int overlay_file_control(sqlite3_file *base, int op, void *arg) {
  (void)base;
  char **pragma = arg;
  if (op != SQLITE_FCNTL_PRAGMA || !overlay.is_attached || sqlite3_stricmp(pragma[1], "journal_mode") != 0) return SQLITE_NOTFOUND;
  pragma[0] = sqlite3_mprintf("wal");
  return SQLITE_OK;
}

sqlite3_io_methods ql_overlay_methods;

int ql_overlay_attach(sqlite3 *db, uint32_t pages_max, int has_journal, int cache_kib) {
  ql_conn *conn = ql_conn_of(db);
  if (!conn || !conn->file->store->remote || overlay.is_attached) return SQLITE_MISUSE;
  int code = ql_remote_pin(conn->file->store, &overlay.pin);
  if (code != SQLITE_OK) return code;
  overlay.page_count = overlay.pin->mark.page_count;
  overlay.pages_max = pages_max > overlay.page_count ? pages_max : overlay.page_count;
  ql_overlay_methods = ql_scratch_methods;
  ql_overlay_methods.xClose = ql_main_methods.xClose;
  ql_overlay_methods.xRead = overlay_read;
  ql_overlay_methods.xWrite = overlay_write;
  ql_overlay_methods.xTruncate = overlay_truncate;
  ql_overlay_methods.xFileSize = overlay_file_size;
  ql_overlay_methods.xFileControl = overlay_file_control;
  conn->file->base.pMethods = &ql_overlay_methods;
  code = ql_scratch_open(&overlay.pages);
  QL_RUN(&conn->allocations);
  if (code == SQLITE_OK) code = ql_conn_exec(conn, "PRAGMA temp_store=FILE");
  /* Defensive mode is off for a moment, because SQLite would ignore journal_mode=OFF in it. */
  sqlite3_db_config(db, SQLITE_DBCONFIG_DEFENSIVE, 0, (int *)0);
  if (code == SQLITE_OK && !has_journal) code = ql_conn_exec(conn, "PRAGMA main.journal_mode=OFF");
  sqlite3_db_config(db, SQLITE_DBCONFIG_DEFENSIVE, conn->profile != QL_PROFILE_INTERNAL, (int *)0);
  if (code == SQLITE_OK && cache_kib > 0) {
    char sql[48];
    /* This fails if the schema cannot be read, which the first statement then reports. */
    (void)ql_conn_exec(conn, sqlite3_snprintf(sizeof sql, sql, "PRAGMA main.cache_size=-%d", cache_kib));
  }
  overlay.is_attached = 1;
  return code;
}

int ql_overlay_use_file(uint32_t page_count, int keeps_pin) {
  if (!overlay.pin || overlay.written_count > 0) return SQLITE_MISUSE;
  overlay.is_file = 1;
  overlay.page_count = page_count;
  overlay.pages.size = (sqlite3_int64)page_count * QL_PAGE_SIZE;
  if (!keeps_pin) {
    ql_pin_release(overlay.pin);
    overlay.pin = 0;
    return SQLITE_OK;
  }
  int code = SQLITE_OK;
  for (uint32_t pgno = page_count; pgno > 0 && code == SQLITE_OK; pgno--) {
    if (pgno != LOCK_PAGE) code = mark_written(pgno);
  }
  return code;
}

void ql_overlay_discard(void) {
  if (overlay.pin) ql_pin_release(overlay.pin);
  ql_buffer_clear(&overlay.written, 0);
  memset(&overlay, 0, sizeof overlay);
}

uint32_t ql_overlay_pages_max(void) { return overlay.pages_max; }

void ql_overlay_info(uint8_t *out) {
  uint32_t skipped = overlay.page_count >= LOCK_PAGE && !is_written(LOCK_PAGE);
  ql_put_u32(out, overlay.written_count);
  ql_put_u32(out + 4, overlay.page_count);
  ql_put_u32(out + 8, overlay.written_count + skipped == overlay.page_count);
  ql_put_u32(out + 12, overlay.exceeded);
}

/* ---- Encoding */

static uint8_t page[QL_PAGE_SIZE] __attribute__((aligned(16)));
static uint8_t before[QL_PAGE_SIZE] __attribute__((aligned(16)));

/* Reads the previous content of a page into `before`, and takes it out of the checksum. With
** `on_blank`, the previous content is that of a new database. Returns QL_HOLE if there is none. */
static int replace_page(uint32_t pgno, int on_blank) {
  int code = pgno == 1 ? SQLITE_OK : QL_HOLE;
  if (!on_blank) code = read_pinned(pgno, 0, before, QL_PAGE_SIZE);
  else if (pgno == 1) ql_blank_page1(before);
  else memset(before, 0, QL_PAGE_SIZE);
  if (code == SQLITE_OK) overlay.checksum ^= ql_hash_page(pgno, before);
  return code;
}

/* Adapts page 1 of a loaded file, so that it can follow the pinned version. It gets a higher schema
** cookie, by which open connections notice the new schema. */
static int adapt_page1(void) {
  int code = read_pinned(1, 0, before, QL_PAGE_SIZE);
  if (code != SQLITE_OK) return code;
  uint32_t cookie = ql_get_be32(before + SCHEMA_COOKIE_AT), own = ql_get_be32(page + SCHEMA_COOKIE_AT);
  /* A huge cookie in the file is ignored: it could wrap around to a value that a connection still
  ** has. */
  if (own > cookie && own <= INT32_MAX) cookie = own;
  ql_put_be32(page + SCHEMA_COOKIE_AT, cookie + 1);
  ql_put_be32(page + PAGE_COUNT_AT, overlay.page_count);
  /* SQLite uses the page count only if these two fields are equal. */
  memcpy(page + VERSION_VALID_FOR_AT, page + CHANGE_COUNTER_AT, 4);
  return SQLITE_OK;
}

/* Appends the record of a written page at *end, unless its content has not changed. */
static int encode_page(uint32_t pgno, int on_blank, uint8_t **end) {
  int code = ql_scratch_methods.xRead(&overlay.pages.base, page, QL_PAGE_SIZE, (sqlite3_int64)(pgno - 1) * QL_PAGE_SIZE);
  if (code == SQLITE_OK && pgno == 1 && overlay.is_file) code = adapt_page1();
  if (code != SQLITE_OK) return code;
  if (pgno == 1) {
    /* Every node would refuse a commit whose page 1 has a wrong page count. */
    if (ql_get_be32(page + PAGE_COUNT_AT) != overlay.page_count) return SQLITE_CORRUPT;
    memset(page + FORMATS_AT, WAL_FORMAT, 2);
  }
  code = replace_page(pgno, on_blank);
  if (code != SQLITE_OK && code != QL_HOLE) return code;
  overlay.checksum ^= ql_hash_page(pgno, page);
  uint8_t *record = *end;
  uint32_t length = ql_delta_make(before, page, record + QL_RECORD_HEADER), kind = QL_RECORD_DELTA;
  if (length == 0 && code != QL_HOLE) return SQLITE_OK;
  if (length == QL_DELTA_TOO_LARGE) {
    kind = QL_RECORD_RAW;
    length = QL_PAGE_SIZE;
    memcpy(record + QL_RECORD_HEADER, page, QL_PAGE_SIZE);
  }
  ql_put_u32(record, pgno);
  ql_put_u16(record + 4, (uint16_t)kind);
  ql_put_u16(record + 6, (uint16_t)length);
  *end += QL_RECORD_HEADER + length;
  return SQLITE_OK;
}

int ql_overlay_encode(int on_blank, uint32_t pages_max, uint8_t *entry) {
  if (!overlay.pin || overlay.exceeded || !is_written(1)) return SQLITE_MISUSE;
  if (overlay.encoded_through == overlay.page_count) return SQLITE_DONE;
  int is_first = overlay.encoded_through == 0;
  if (is_first) {
    ql_blank_page1(before);
    overlay.checksum = on_blank ? ql_hash_page(1, before) : overlay.pin->mark.checksum;
  }
  ql_put_u64(entry + 16, overlay.checksum);
  /* The first part already has the final page count, so the pages above it leave the checksum
  ** now. */
  for (uint32_t pgno = overlay.pin->mark.page_count; is_first && !on_blank && pgno > overlay.page_count; pgno--) {
    int code = replace_page(pgno, 0);
    if (code != SQLITE_OK && code != QL_HOLE) return code;
  }
  uint8_t *end = entry + QL_ENTRY_HEADER;
  uint32_t records = 0;
  while (records < pages_max && overlay.encoded_through < overlay.page_count) {
    if (!is_written(++overlay.encoded_through)) continue;
    const uint8_t *record = end;
    int code = encode_page(overlay.encoded_through, on_blank, &end);
    if (code != SQLITE_OK) return code;
    records += end > record;
  }
  if (records == 0 && !is_first) return SQLITE_DONE;
  ql_put_u32(entry, QL_ENTRY_FORMAT);
  ql_put_u32(entry + 4, overlay.page_count);
  ql_put_u32(entry + 8, records);
  ql_put_u32(entry + 12, (uint32_t)(end - entry));
  ql_put_u64(entry + 24, overlay.checksum);
  return SQLITE_OK;
}
