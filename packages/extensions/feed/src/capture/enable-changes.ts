// Turns the change feed of a database on and off.

import type { Database, OperationOptions, QueryOptions } from '@quorumlite/client'
import { sendCaptureRequest } from '@quorumlite/client/internal'
import {
  CAPTURE_BYTES_MAX,
  CAPTURE_BYTES_MIN,
  checkOptions,
  type Duration,
  durationMsOf,
  rule,
} from '@quorumlite/wire'
import { type Reader, readSettings } from './stored-cursors.ts'

export interface EnableChangesOptions extends OperationOptions {
  /**
   * The names of the tables to capture. A table is captured while it has one of these names, so
   * also after it was rebuilt. Default: all ordinary tables, including later ones.
   */
  readonly tables?: readonly string[] | undefined
  /**
   * How long changes are kept: milliseconds, or a text such as `90s` or `7 days`. Default: `24h`.
   */
  readonly keep?: Duration | undefined
  /**
   * How many bytes of changes are kept at most; never more than a quarter of the size limit of the
   * database. Default: 512 MiB.
   */
  readonly keepBytes?: number | undefined
  /**
   * The most bytes of changes that one commit may store. They are in the leader's memory until the
   * commit ends. If a commit exceeds this, or half of the size to which the feed is trimmed, the
   * tables with the most changes get a `reload` instead of their rows. Default: 64 MiB; at most 256
   * MiB.
   */
  readonly bytesMax?: number | undefined
}

/** The options of `enableChanges` that are in force. */
export interface ChangeSettings {
  /** The names of the captured tables, or undefined if all are captured. */
  readonly tables: readonly string[] | undefined
  readonly keepMs: number
  readonly keepBytes: number
  readonly bytesMax: number
}

const MIB = 1024 * 1024

const ENABLE_RULE = rule.object<EnableChangesOptions>({
  tables: {
    ...rule.array(rule.text),
    problemOf: (it) =>
      (it as unknown[]).length > 0 ? undefined : 'is empty: leave it out for all',
  },
  keep: rule.where("milliseconds, or a duration such as '24h'", (it) => durationMsOf(it) >= 1),
  keepBytes: rule.integer(CAPTURE_BYTES_MIN),
  bytesMax: rule.integer(CAPTURE_BYTES_MIN, CAPTURE_BYTES_MAX),
  timeoutMs: rule.number(0),
  signal: rule.signal,
})

/**
 * Turns the change feed of a database on: from now on, each commit also stores its changes in the
 * database. If it is on, this replaces all its settings, and cursors stay valid: tables that enter
 * or leave the feed appear as created or dropped. With the same settings it changes nothing, so a
 * service can call it at each start. It needs the role `admin`.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if one of `tables` does not exist; the errors of a write
 * @example
 * await enableChanges(db, { tables: ['orders'], keep: '7d' })
 */
export async function enableChanges(
  db: Database,
  options: EnableChangesOptions = {},
): Promise<void> {
  checkOptions(options, ENABLE_RULE)
  const { tables = [], keep = '24h', keepBytes = 512 * MIB, bytesMax = 64 * MIB, ...call } = options
  const keepMs = Math.min(Math.round(durationMsOf(keep)), Number.MAX_SAFE_INTEGER)
  const settings = { tables, keepMs, keepBytes, bytesMax }
  const value = { database: db.name, settings }
  await sendCaptureRequest(db, { kind: 'configureChanges', value }, call)
}

/**
 * Turns the change feed off, if it is on, and deletes its changes. No cursor is valid after a later
 * `enableChanges`. It needs the role `admin`.
 *
 * @throws QuorumliteError the errors of a write
 * @example
 * await disableChanges(db)
 */
export async function disableChanges(db: Database, options: OperationOptions = {}): Promise<void> {
  const value = { database: db.name, settings: undefined }
  await sendCaptureRequest(db, { kind: 'configureChanges', value }, options)
}

/**
 * Resolves with the settings of the change feed, or with undefined if it is off.
 *
 * @throws QuorumliteError the errors of a query
 * @example
 * const isOn = (await changeSettings(db)) !== undefined
 */
export async function changeSettings(
  db: Reader,
  options?: QueryOptions,
): Promise<ChangeSettings | undefined> {
  const settings = await readSettings(db, options)
  return (
    settings && { ...settings, tables: settings.tables.length > 0 ? settings.tables : undefined }
  )
}
