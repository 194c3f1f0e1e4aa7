// Settings of every connection: polls for interrupts, and limits that prevent SQL from crashing the
// engine. https://sqlite.org/limits.html
import type { Exports, Pointer } from '../module/abi.ts'

/**
 * The number of steps of SQLite's virtual machine between two polls for interrupts, which is a few
 * tens of microseconds. Polling takes about 2 % of the time.
 */
export const POLL_EVERY_STEPS = 1000

/**
 * LIKE and GLOB recurse for each wildcard without a depth limit: a pattern of 12,000 bytes of
 * `%a%a...` overflows the stack of a main thread, which closes the engine. (SQLite's default:
 * 50,000.)
 */
const LIKE_PATTERN_BYTES_MAX = 4096

/** The default size limit of a text, blob or row (SQLITE_LIMIT_LENGTH). */
export const ROW_BYTES_MAX: number = 72 * 1024 * 1024

const SQLITE_LIMIT_LENGTH = 0
const SQLITE_LIMIT_LIKE_PATTERN_LENGTH = 8

/**
 * Applies the polling interval and the limits to a new connection.
 * @param valueBytesMax the maximum size of a text, blob or row. Default: SQLite's limit of 1 GB.
 */
export function limitConnection(
  exports: Exports,
  connection: Pointer,
  valueBytesMax: number | undefined,
): void {
  exports.ql_conn_poll_every(connection, POLL_EVERY_STEPS)
  exports.sqlite3_limit(connection, SQLITE_LIMIT_LIKE_PATTERN_LENGTH, LIKE_PATTERN_BYTES_MAX)
  if (valueBytesMax !== undefined) {
    exports.sqlite3_limit(connection, SQLITE_LIMIT_LENGTH, valueBytesMax)
  }
}
