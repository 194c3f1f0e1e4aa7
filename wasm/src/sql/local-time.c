/* Gives SQLite the time zone of the host, for the date modifiers `localtime` and `utc`. The C
** library for WebAssembly knows only UTC. */
#ifdef __wasm__
#define _POSIX_C_SOURCE 200809L
#include <time.h>

#include "base/wasm-imports.h"

struct tm *localtime_r(const time_t *restrict seconds, struct tm *restrict out) {
  time_t local = *seconds + ql_import_utc_offset((double)*seconds * 1000);
  return gmtime_r(&local, out);
}
#endif
