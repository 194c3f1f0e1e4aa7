// Turns the change feed of a database on and off.

import type { Database, OperationOptions, QueryOptions } from '@quorumlite/client'
import {
  CallRules,
  CHANGE,
  IGNORED_BY_READS,
  QUERY_RULES,
  sendCaptureRequest,
} from '@quorumlite/client/internal'
import {
  CAPTURE_BYTES_MAX,
  CAPTURE_BYTES_MIN,
  type CaptureSettings,
  checkOptions,
  rule,
} from '@quorumlite/wire'
import { type Reader, readSettings } from './stored-cursors.ts'

export interface EnableChangesOptions extends OperationOptions {
  /**
   * The tables to capture. Tables are matched by name, so a table is still captured after it is
   * rebuilt. Default: all ordinary tables, including tables created later.
   */
  readonly tables?: readonly string[] | undefined
  /**
   * How long changes are retained, in milliseconds. Older changes are deleted even if the database
   * is idle. Default: 24 hours.
   */
  readonly keepMs?: number | undefined
  /**
   * The maximum size of the retained changes, in bytes. It is capped at a quarter of the database's
   * size limit. Default: 512 MiB.
   */
  readonly keepBytes?: number | undefined
  /**
   * The maximum size of the changes stored for a single commit, in bytes. The leader holds these
   * changes in memory until the commit finishes. If a commit exceeds this limit, or half of the
   * feed's retention size, the feed records a `reload` instead of individual rows for the tables
   * with the most changes. Default: 64 MiB. Maximum: 256 MiB.
   */
  readonly bytesMax?: number | undefined
}

/** The `enableChanges` options that are currently in effect. */
export interface ChangeSettings {
  /** The names of the captured tables, or undefined if all are captured. */
  readonly tables: readonly string[] | undefined
  readonly keepMs: number
  readonly keepBytes: number
  readonly bytesMax: number
}

const MIB = 1024 * 1024

export const DEFAULT_SETTINGS: CaptureSettings = {
  tables: [],
  keepMs: 86_400_000,
  keepBytes: 512 * MIB,
  bytesMax: 64 * MIB,
}

const READ_SETTINGS = new CallRules<QueryOptions>(QUERY_RULES, IGNORED_BY_READS)

const ENABLE_RULE = rule.object<EnableChangesOptions>({
  tables: {
    ...rule.array(rule.text),
    problemOf: (it) =>
      (it as unknown[]).length > 0 ? undefined : 'must not be empty: omit it to capture all tables',
  },
  keepMs: rule.milliseconds(1),
  keepBytes: rule.integer(CAPTURE_BYTES_MIN),
  bytesMax: rule.integer(CAPTURE_BYTES_MIN, CAPTURE_BYTES_MAX),
  timeoutMs: rule.number(0),
  signal: rule.signal,
})

/**
 * Enables a database's change feed, so that every subsequent commit also records its changes in the
 * database. Requires the `admin` role.
 *
 * If the feed is already enabled, this replaces all of its settings. Existing cursors remain valid,
 * and tables that are added to or removed from the feed appear as created or dropped. A call with
 * unchanged settings has no effect, so a service can call this on every startup.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if one of `tables` does not exist, or any error that a
 * write can throw
 * @example
 * await enableChanges(db, { tables: ['orders'], keepMs: 7 * 86_400_000 })
 */
export async function enableChanges(
  db: Database,
  options: EnableChangesOptions = {},
): Promise<void> {
  checkOptions(options, ENABLE_RULE)
  const {
    tables = [],
    keepMs: wantedMs = DEFAULT_SETTINGS.keepMs,
    keepBytes = DEFAULT_SETTINGS.keepBytes,
    bytesMax = DEFAULT_SETTINGS.bytesMax,
    ...call
  } = options
  const keepMs = Math.min(Math.round(wantedMs), Number.MAX_SAFE_INTEGER)
  const settings = { tables, keepMs, keepBytes, bytesMax }
  const value = { database: db.name, settings }
  await sendCaptureRequest(db, { kind: 'configureChanges', value }, call)
}

/**
 * Disables the change feed, if it is enabled, and deletes the recorded changes. Existing cursors
 * remain invalid even if you call `enableChanges` again. Requires the `admin` role.
 *
 * @throws QuorumliteError any error that a write can throw
 * @example
 * await disableChanges(db)
 */
export async function disableChanges(db: Database, options: OperationOptions = {}): Promise<void> {
  CHANGE.check('disableChanges()', options)
  const value = { database: db.name, settings: undefined }
  await sendCaptureRequest(db, { kind: 'configureChanges', value }, options)
}

/**
 * Returns the change feed's settings, or undefined if the feed is disabled.
 *
 * @throws QuorumliteError any error that a query can throw
 * @example
 * const isOn = (await changeSettings(db)) !== undefined
 */
export async function changeSettings(
  db: Reader,
  options?: QueryOptions,
): Promise<ChangeSettings | undefined> {
  const settings = await readSettings(db, {
    ...READ_SETTINGS.pick('changeSettings()', options),
    values: false,
  })
  if (!settings) return undefined
  const { tables, keepMs, keepBytes, bytesMax } = settings
  return { tables: tables.length > 0 ? tables : undefined, keepMs, keepBytes, bytesMax }
}
