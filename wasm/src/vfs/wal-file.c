/* The WAL file for SQLite (https://sqlite.org/fileformat2.html#the_write_ahead_log): a header of 32
** bytes, then frames of 24 + 4096 bytes. Only frames of the running transaction are stored; its
** commit moves their pages into the page table. Frames of earlier commits of the same connection
** are read from the page table: the newest frame of a page is equal to the page at the pinned
** version. */
#include <string.h>

#include "base/bytes.h"
#include "memory/heap.h"
#include "vfs/vfs.h"

#define WAL_HEADER 32u
#define FRAME_HEADER 24u
#define FRAME_BYTES (FRAME_HEADER + QL_PAGE_SIZE)
#define NO_FRAME 0xffffffffu

static const uint8_t no_header[FRAME_HEADER];

static int wal_close(sqlite3_file *base) {
  (void)base;
  return SQLITE_OK;
}

/* Returns the address of byte `within` of frame `index` (from 0), and sets *available to the bytes
** that can be read there. Returns 0 if the frame does not exist, or after an error, which is stored
** in *code. */
static const uint8_t *frame_at(const ql_file *file, uint64_t index, uint32_t within, uint32_t *available, int *code) {
  const ql_transaction *transaction = &file->store->transaction;
  int in_header = within < FRAME_HEADER;
  *available = in_header ? FRAME_HEADER - within : FRAME_BYTES - within;
  if (ql_file_writes(file) && index >= transaction->base) {
    uint64_t own = index - transaction->base;
    if (own >= transaction->frame_count) return 0;
    const ql_frame *frame = &transaction->frames[own];
    return in_header ? frame->header + within : frame->page->data + (within - FRAME_HEADER);
  }
  uint32_t pgno = index < NO_FRAME ? ql_frame_page(file, (uint32_t)index + 1) : 0;
  if (!pgno || !file->pin) return 0;
  /* The header of a committed frame reads as zeros. SQLite uses its checksum only to compute those
  ** of later frames, which are never verified. */
  if (in_header) return no_header + within;
  const uint8_t *data;
  *code = ql_file_read_page(file, pgno, &data);
  return *code == SQLITE_OK ? data + (within - FRAME_HEADER) : 0;
}

static int wal_read(sqlite3_file *base, void *out, int bytes, sqlite3_int64 offset) {
  QL_CRITICAL_SECTION();
  const ql_file *file = ((ql_wal_file *)base)->main;
  if (file->doomed) return QL_FILE_DOOMED;
  uint8_t *to = out;
  uint32_t left = (uint32_t)bytes;
  uint64_t at = (uint64_t)offset;
  while (left > 0) {
    uint32_t available;
    const uint8_t *from;
    int code = SQLITE_OK;
    if (at < WAL_HEADER) {
      from = file->store->transaction.wal_header + at;
      available = WAL_HEADER - (uint32_t)at;
    } else {
      from = frame_at(file, (at - WAL_HEADER) / FRAME_BYTES, (uint32_t)((at - WAL_HEADER) % FRAME_BYTES), &available, &code);
    }
    if (code != SQLITE_OK) return ql_read_result(code);
    if (!from) {
      memset(to, 0, left);
      return SQLITE_IOERR_SHORT_READ;
    }
    uint32_t n = left < available ? left : available;
    memcpy(to, from, n);
    to += n;
    at += n;
    left -= n;
  }
  return SQLITE_OK;
}

static int reach_limit(ql_store *store, int limit) {
  store->limit_reached = limit;
  return SQLITE_FULL;
}

static int append_frame(ql_store *store) {
  ql_transaction *transaction = &store->transaction;
  if (transaction->frame_count >= store->max_transaction_pages) return reach_limit(store, QL_LIMIT_TRANSACTION);
  if (transaction->frame_count == transaction->frame_capacity) {
    uint32_t capacity = transaction->frame_capacity ? transaction->frame_capacity * 2 : 64;
    ql_frame *frames = ql_realloc(transaction->frames, capacity * sizeof *frames);
    if (!frames) return SQLITE_IOERR_NOMEM;
    transaction->frames = frames;
    transaction->frame_capacity = capacity;
  }
  ql_page_version *page = ql_page_version_new(0, 0);
  if (!page) return SQLITE_IOERR_NOMEM;
  ql_frame *frame = &transaction->frames[transaction->frame_count++];
  memset(frame->header, 0, sizeof frame->header);
  frame->page = page;
  return SQLITE_OK;
}

/* Reserves the memory for linking the frame's page, and for deletions if this is the commit frame
** of a shrinking database. */
static int prepare_frame(ql_store *store, const ql_frame *frame) {
  uint32_t pgno = ql_get_be32(frame->header), page_count = ql_get_be32(frame->header + 4);
  if (pgno == 0 || pgno > store->max_pages || page_count > store->max_pages) return reach_limit(store, QL_LIMIT_DATABASE);
  frame->page->pgno = pgno;
  const ql_mark *base = &store->speculative;
  int code = ql_page_version_prepare(store, base, frame->page);
  if (code == SQLITE_OK && page_count > 0 && page_count < base->page_count) {
    ql_transaction *transaction = &store->transaction;
    ql_page_list_free(transaction->gone);
    transaction->gone = 0;
    code = ql_gone_list_new(store, base, page_count + 1, base->page_count, &transaction->gone);
  }
  return code == SQLITE_NOMEM ? SQLITE_IOERR_NOMEM : code;
}

static int write_header(ql_transaction *transaction, const uint8_t *from, uint32_t at, uint32_t n) {
  memcpy(transaction->wal_header + at, from, n);
  if (at > 0) return SQLITE_OK;
  /* A write at offset 0 means that SQLite restarts the WAL. */
  transaction->base = 0;
  for (uint32_t i = 0; i < transaction->frame_count; i++) ql_page_version_free(transaction->frames[i].page);
  transaction->frame_count = 0;
  return SQLITE_OK;
}

static int write_frame(ql_store *store, const uint8_t *from, uint64_t index, uint32_t within, uint32_t n) {
  ql_transaction *transaction = &store->transaction;
  if (index < transaction->base || index - transaction->base > transaction->frame_count) return SQLITE_IOERR_WRITE;
  uint32_t own = (uint32_t)(index - transaction->base);
  if (own == transaction->frame_count) {
    int code = append_frame(store);
    if (code != SQLITE_OK) return code;
  }
  ql_frame *frame = &transaction->frames[own];
  if (within >= FRAME_HEADER) {
    memcpy(frame->page->data + (within - FRAME_HEADER), from, n);
    return SQLITE_OK;
  }
  memcpy(frame->header + within, from, n);
  return within + n == FRAME_HEADER ? prepare_frame(store, frame) : SQLITE_OK;
}

static int wal_write(sqlite3_file *base, const void *in, int bytes, sqlite3_int64 offset) {
  QL_CRITICAL_SECTION();
  const ql_file *file = ((ql_wal_file *)base)->main;
  ql_store *store = file->store;
  if (file->doomed || !ql_file_writes(file)) return SQLITE_IOERR_WRITE;
  if (ql_current_run.owner && ql_current_run.read_failure) return QL_UNREADABLE;
  const uint8_t *from = in;
  uint32_t left = (uint32_t)bytes;
  uint64_t at = (uint64_t)offset;
  while (left > 0) {
    uint32_t n, code;
    if (at < WAL_HEADER) {
      n = WAL_HEADER - (uint32_t)at < left ? WAL_HEADER - (uint32_t)at : left;
      code = (uint32_t)write_header(&store->transaction, from, (uint32_t)at, n);
    } else {
      uint32_t within = (uint32_t)((at - WAL_HEADER) % FRAME_BYTES);
      uint32_t room = within < FRAME_HEADER ? FRAME_HEADER - within : FRAME_BYTES - within;
      n = room < left ? room : left;
      code = (uint32_t)write_frame(store, from, (at - WAL_HEADER) / FRAME_BYTES, within, n);
    }
    if (code != SQLITE_OK) return (int)code;
    from += n;
    at += n;
    left -= n;
  }
  return SQLITE_OK;
}

static int wal_truncate(sqlite3_file *base, sqlite3_int64 size) {
  (void)base, (void)size;
  return SQLITE_OK;
}

static int wal_sync(sqlite3_file *base, int flags) {
  (void)base, (void)flags;
  return SQLITE_OK;
}

static int wal_file_size(sqlite3_file *base, sqlite3_int64 *out) {
  const ql_file *file = ((ql_wal_file *)base)->main;
  const ql_transaction *transaction = &file->store->transaction;
  uint64_t frames = ql_file_writes(file) ? (uint64_t)transaction->base + transaction->frame_count : 0;
  *out = frames ? (sqlite3_int64)(WAL_HEADER + frames * FRAME_BYTES) : 0;
  return SQLITE_OK;
}

static int wal_lock(sqlite3_file *base, int level) {
  (void)base, (void)level;
  return SQLITE_OK;
}

static int wal_check_reserved_lock(sqlite3_file *base, int *out) {
  (void)base;
  *out = 0;
  return SQLITE_OK;
}

static int wal_file_control(sqlite3_file *base, int op, void *arg) {
  (void)base, (void)op, (void)arg;
  return SQLITE_NOTFOUND;
}

static int wal_sector_size(sqlite3_file *base) {
  (void)base;
  return QL_PAGE_SIZE;
}

static int wal_device_characteristics(sqlite3_file *base) {
  (void)base;
  return SQLITE_IOCAP_ATOMIC | SQLITE_IOCAP_POWERSAFE_OVERWRITE | SQLITE_IOCAP_SAFE_APPEND | SQLITE_IOCAP_SEQUENTIAL;
}

const sqlite3_io_methods ql_wal_methods = {
    .iVersion = 1,
    .xClose = wal_close,
    .xRead = wal_read,
    .xWrite = wal_write,
    .xTruncate = wal_truncate,
    .xSync = wal_sync,
    .xFileSize = wal_file_size,
    .xLock = wal_lock,
    .xUnlock = wal_lock,
    .xCheckReservedLock = wal_check_reserved_lock,
    .xFileControl = wal_file_control,
    .xSectorSize = wal_sector_size,
    .xDeviceCharacteristics = wal_device_characteristics,
};
