/* The scratch files of a write thread, which hold journals, sorts and temporary databases. The host
** stores their bytes, and chooses where. */
#include <string.h>

#include "base/wasm-imports.h"
#include "vfs/vfs.h"

static int scratch_close(sqlite3_file *base) {
  ql_import_scratch_close(((ql_scratch_file *)base)->handle);
  return SQLITE_OK;
}

static int scratch_read(sqlite3_file *base, void *out, int bytes, sqlite3_int64 offset) {
  const ql_scratch_file *file = (ql_scratch_file *)base;
  sqlite3_int64 left = file->size > offset ? file->size - offset : 0;
  int present = left < bytes ? (int)left : bytes;
  if (present > 0 && !ql_import_scratch_read(file->handle, out, present, (double)offset)) return SQLITE_IOERR_READ;
  memset((uint8_t *)out + present, 0, (size_t)(bytes - present));
  return present == bytes ? SQLITE_OK : SQLITE_IOERR_SHORT_READ;
}

static int scratch_write(sqlite3_file *base, const void *in, int bytes, sqlite3_int64 offset) {
  ql_scratch_file *file = (ql_scratch_file *)base;
  if (!ql_import_scratch_write(file->handle, in, bytes, (double)offset)) return SQLITE_IOERR_WRITE;
  if (offset + bytes > file->size) file->size = offset + bytes;
  return SQLITE_OK;
}

static int scratch_truncate(sqlite3_file *base, sqlite3_int64 size) {
  ql_scratch_file *file = (ql_scratch_file *)base;
  if (size < file->size) file->size = size;
  return SQLITE_OK;
}

static int scratch_file_size(sqlite3_file *base, sqlite3_int64 *out) {
  *out = ((ql_scratch_file *)base)->size;
  return SQLITE_OK;
}

/* Syncs and locks do nothing, because the file has one user, and does not outlive it. */
static int scratch_ignore(sqlite3_file *base, int argument) {
  (void)base, (void)argument;
  return SQLITE_OK;
}

static int scratch_check_reserved_lock(sqlite3_file *base, int *out) {
  (void)base;
  *out = 0;
  return SQLITE_OK;
}

static int scratch_file_control(sqlite3_file *base, int op, void *arg) {
  (void)base, (void)op, (void)arg;
  return SQLITE_NOTFOUND;
}

static int scratch_sector_size(sqlite3_file *base) {
  (void)base;
  return QL_PAGE_SIZE;
}

static int scratch_device_characteristics(sqlite3_file *base) {
  (void)base;
  return SQLITE_IOCAP_POWERSAFE_OVERWRITE | SQLITE_IOCAP_SAFE_APPEND | SQLITE_IOCAP_SEQUENTIAL;
}

const sqlite3_io_methods ql_scratch_methods = {
    .iVersion = 1,
    .xClose = scratch_close,
    .xRead = scratch_read,
    .xWrite = scratch_write,
    .xTruncate = scratch_truncate,
    .xSync = scratch_ignore,
    .xFileSize = scratch_file_size,
    .xLock = scratch_ignore,
    .xUnlock = scratch_ignore,
    .xCheckReservedLock = scratch_check_reserved_lock,
    .xFileControl = scratch_file_control,
    .xSectorSize = scratch_sector_size,
    .xDeviceCharacteristics = scratch_device_characteristics,
};

int ql_scratch_open(ql_scratch_file *file) {
  file->size = 0;
  file->handle = ql_import_scratch_open();
  if (!file->handle) return SQLITE_CANTOPEN;
  file->base.pMethods = &ql_scratch_methods;
  return SQLITE_OK;
}
