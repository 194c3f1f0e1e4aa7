// Reads the settings of the feed and the cursors that are stored in its database, and stores
// cursors.

import type { Database, OperationOptions, QueryOptions, Transaction } from '@quorumlite/client'
import { sendCaptureRequest } from '@quorumlite/client/internal'
import {
  CAPTURE_SETTINGS_NAME,
  type CaptureSettings,
  FEED_STATE_SQL,
  QuorumliteError,
  STORED_CURSOR_PREFIX,
} from '@quorumlite/wire'

/**
 * Anything that can run a query: a database, or a transaction, whose `query` takes no read options.
 */
export type Reader = Pick<Database, 'query'> | Pick<Transaction, 'query'>

/** Reads the settings of the change feed. Resolves with undefined if the feed is off. */
export async function readSettings(
  from: Reader,
  options?: QueryOptions,
): Promise<CaptureSettings | undefined> {
  const text = (await readState(from, CAPTURE_SETTINGS_NAME, options)).get('')
  return text === undefined ? undefined : (JSON.parse(text) as CaptureSettings)
}

/** Returns the values saved by `storeCursor`, keyed by name. */
export function readStoredCursors(
  from: Reader,
  options?: QueryOptions,
): Promise<Map<string, string>> {
  return readState(from, STORED_CURSOR_PREFIX, options)
}

/**
 * Stores a cursor with a compare-and-set. If the value stored under `name` equals `expected`, it is
 * replaced with `value` and the result is true. Undefined represents an absent value. This requires
 * the `write` role, and does not add anything to the feed.
 *
 * @throws QuorumliteError CURSOR_INVALID if the value was stored before a copy, restore or
 * recovery, unless it is being removed; CHANGES_NOT_ENABLED, INVALID_ARGUMENT, or any error that a
 * write can throw
 */
export function storeCursor(
  db: Database,
  name: string,
  {
    expected,
    value,
  }: { readonly expected: string | undefined; readonly value: string | undefined },
  options: OperationOptions = {},
): Promise<boolean> {
  const request = { database: db.name, name, expected, value }
  return sendCaptureRequest(db, { kind: 'storeCursor', value: request }, options)
}

/**
 * Reads the entries of the feed's state table whose names begin with `prefix`. The result's keys
 * lack the prefix.
 */
async function readState(
  from: Reader,
  prefix: string,
  options: QueryOptions | undefined,
): Promise<Map<string, string>> {
  try {
    const query = (from as Database).query<{ name: string; value: string }>(
      FEED_STATE_SQL,
      [`${prefix}*`],
      options,
    )
    return new Map((await query).map(({ name, value }) => [name.slice(prefix.length), value]))
  } catch (error) {
    if (error instanceof QuorumliteError && error.message.includes('no such table'))
      return new Map()
    throw error
  }
}
