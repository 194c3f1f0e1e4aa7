// Reads the settings of the feed and the cursors that are stored in its database, and stores
// cursors.

import type { Database, OperationOptions, QueryOptions, Transaction } from '@quorumlite/client'
import { sendCaptureRequest } from '@quorumlite/client/internal'
import {
  CAPTURE_SETTINGS_NAME,
  CAPTURE_STATE_TABLE,
  type CaptureSettings,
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

/** The texts that `storeCursor` has stored, by name. */
export function readStoredCursors(
  from: Reader,
  options?: QueryOptions,
): Promise<Map<string, string>> {
  return readState(from, STORED_CURSOR_PREFIX, options)
}

/**
 * Stores a cursor by compare-and-set: replaces the text under `name` with `value` if it equals
 * `expected`, and resolves with whether it did. Undefined stands for no text. It needs the role
 * `write`, and adds nothing to the feed.
 *
 * @throws QuorumliteError CURSOR_INVALID if the text was stored before a copy, a restore or a
 *   recovery, and is not being removed; CHANGES_NOT_ENABLED, INVALID_ARGUMENT, and the errors of a
 *   write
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
  const sql = `select name, value from main.${CAPTURE_STATE_TABLE} where name glob ?`
  try {
    const query = (from as Database).query<{ name: string; value: string }>(
      sql,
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
