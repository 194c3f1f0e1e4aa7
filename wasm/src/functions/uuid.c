/* uuid4() and uuid7(), as text in lower case: https://www.rfc-editor.org/rfc/rfc9562. Their random
** bits come from the generator of random(), so the host can make a statement repeat them. */
#include "base/wasm-imports.h"
#include "functions/added-functions.h"

#define UUID_BYTES 16
#define UUID_CHARACTERS 36

/* Sets the version and the variant, and returns the UUID as the result of the call. */
static void return_uuid(sqlite3_context *context, uint8_t *bytes, int version) {
  static const char digits[] = "0123456789abcdef";
  bytes[6] = (uint8_t)(version << 4 | (bytes[6] & 0x0f));
  bytes[8] = 0x80 | (bytes[8] & 0x3f);
  char text[UUID_CHARACTERS], *at = text;
  for (int i = 0; i < UUID_BYTES; i++) {
    if (i == 4 || i == 6 || i == 8 || i == 10) *at++ = '-';
    *at++ = digits[bytes[i] >> 4];
    *at++ = digits[bytes[i] & 0x0f];
  }
  sqlite3_result_text(context, text, UUID_CHARACTERS, SQLITE_TRANSIENT);
}

void ql_sql_uuid4(sqlite3_context *context, int argc, sqlite3_value **argv) {
  (void)argc, (void)argv;
  uint8_t bytes[UUID_BYTES];
  sqlite3_randomness(UUID_BYTES, bytes);
  return_uuid(context, bytes, 4);
}

/* The 12 bits after the milliseconds are a counter, so that UUIDs of one millisecond also ascend
** (section 6.2 of the RFC, method 1). */
void ql_sql_uuid7(sqlite3_context *context, int argc, sqlite3_value **argv) {
  (void)argc, (void)argv;
  uint8_t bytes[UUID_BYTES];
  uint64_t tick = (uint64_t)ql_import_next_tick(), milliseconds = tick >> 12;
  for (int i = 0; i < 6; i++) bytes[i] = (uint8_t)(milliseconds >> (40 - 8 * i));
  bytes[6] = (uint8_t)(tick >> 8);
  bytes[7] = (uint8_t)tick;
  sqlite3_randomness(8, bytes + 8);
  return_uuid(context, bytes, 7);
}
