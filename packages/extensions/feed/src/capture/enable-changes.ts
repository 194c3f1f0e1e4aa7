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
  capturedBy,
  type CaptureSettings,
  checkOptions,
  OptionError,
  rule,
} from '@quorumlite/wire'
import { type Reader, readSettings } from './stored-cursors.ts'

/** The defaults apply only if the feed is off. Otherwise, an omitted setting keeps its value. */
export interface EnableChangesOptions extends OperationOptions {
  /**
   * The complete list of tables to capture. Tables are matched by name, so a table is still captured
   * after it is rebuilt. Default: `all` ordinary tables, including tables created later.
   */
  readonly tables?: readonly string[] | 'all' | undefined
  /**
   * Tables to capture in addition to those that the feed captures already. If the feed is off, it is
   * enabled for only these tables. Default: none.
   */
  readonly addTables?: readonly string[] | undefined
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

const TABLE_LIST = {
  ...rule.array(rule.text),
  problemOf: (it: unknown) => ((it as unknown[]).length > 0 ? undefined : 'must not be empty'),
}

const ENABLE_RULE = rule.object<EnableChangesOptions>({
  tables: {
    expected: "a list of at least one table name, or 'all'",
    accepts: (it) =>
      it === 'all' || (Array.isArray(it) && it.length > 0 && it.every(rule.text.accepts)),
  },
  addTables: TABLE_LIST,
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
 * If the feed is already enabled, this changes only the given settings. Existing cursors remain
 * valid, and tables that are added to or removed from the feed appear as created or dropped. A call with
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
  const { tables, addTables, keepMs, keepBytes, bytesMax, ...call } = options
  if (tables && addTables) throw new OptionError('addTables', 'cannot be combined with tables')
  const read = (): Promise<CaptureSettings | undefined> =>
    readSettings(db, { ...call, consistency: 'linearizable' })
  for (let stored = await read(); ;) {
    // Nobody has chosen the settings of an automatic feed, but its tables are in use.
    const old = stored?.automatic && !addTables ? undefined : stored
    const base = old ?? DEFAULT_SETTINGS
    const settings = {
      tables: tables === 'all' ? [] : (tables ?? withTables(old, addTables)),
      keepMs: Math.min(Math.round(keepMs ?? base.keepMs), Number.MAX_SAFE_INTEGER),
      keepBytes: keepBytes ?? base.keepBytes,
      bytesMax: bytesMax ?? base.bytesMax,
    }
    if (await replaceSettings(db, stored, settings, call)) return
    // Either nothing had to change, or another client has changed the settings meanwhile.
    const current = await read()
    if (textOf(current) === textOf(settings)) return
    stored = current
  }
}

/** An empty list stands for all tables. */
function withTables(old: CaptureSettings | undefined, added: readonly string[] = []): string[] {
  if (!old) return [...added]
  const captures = capturedBy(old)
  return old.tables.length === 0 ? [] : [...old.tables, ...added.filter((it) => !captures(it))]
}

/** Changes the settings if they are still `expected`, and resolves with whether anything changed. */
export function replaceSettings(
  db: Database,
  expected: CaptureSettings | undefined,
  settings: CaptureSettings | undefined,
  options: OperationOptions = {},
): Promise<boolean> {
  const value = { database: db.name, settings, expected: textOf(expected) }
  return sendCaptureRequest(db, { kind: 'configureChanges', value }, options)
}

function textOf(settings: CaptureSettings | undefined): string {
  return settings ? JSON.stringify(settings) : ''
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
