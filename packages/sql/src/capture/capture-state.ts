// Creates and removes the tables of the change feed, and writes its settings and stored cursors.
import { type Connection, SqliteError } from '@quorumlite/sqlite'
import {
  CAPTURE_SETTINGS_NAME,
  CAPTURE_STATE_TABLE,
  type CaptureRequest,
  type CaptureSettings,
  CHANGES_TABLE,
  foldName,
  QuorumliteError,
  STORED_CURSOR_PREFIX,
  type StoreCursorRequest,
} from '@quorumlite/wire'
import { isUnreadable } from '../execution/errors.ts'
import { CapturedSchema } from './captured-schema.ts'
import { ChangeCapture, READ_STATE } from './change-capture.ts'
import { createChangesTable } from './changes-table.ts'
import { OwnStatements, quote } from './own-statements.ts'

/** The rows of the state table, by name. */
export type CaptureState = ReadonlyMap<string, string>

const STATE = `main.${CAPTURE_STATE_TABLE}`
const CREATE_STATE = `CREATE TABLE IF NOT EXISTS ${STATE}(name TEXT PRIMARY KEY, value TEXT) WITHOUT ROWID`
const WRITE_STATE = `REPLACE INTO ${STATE} VALUES (?, ?)`
const DELETE_STATE = `DELETE FROM ${STATE} WHERE name = ?`
const COUNT_STATE = `SELECT count(*) FROM ${STATE}`
const STORED_CURSORS_MAX = 256
const SQLITE_CORRUPT = 11

/** Of the names with this prefix, SQLite drops only those that begin like its statistics. */
const DROPPABLE = 'sqlite_stat_dropped_'
const IS_RESERVED = ['name', 'tbl_name']
  .flatMap((column) =>
    ['sqlite_quorumlite_', 'sqlite_autoindex_sqlite_quorumlite_', DROPPABLE].map(
      (prefix) => `lower(CAST(${column} AS TEXT)) GLOB '${prefix}*'`,
    ),
  )
  .join(' OR ')

/** Runs the request as one transaction. Returns whether it has changed something. Throws as a statement. */
export function runCaptureRequest(writer: Connection, { kind, value }: CaptureRequest): boolean {
  const capture = ChangeCapture.of(writer)
  writer.begin()
  capture.begin()
  const hasChanged =
    kind === 'storeCursor'
      ? storeCursor(capture.own, value)
      : value.settings
        ? enable(capture, value.settings)
        : disable(writer, capture.own)
  capture.commit()
  return hasChanged
}

/** What a load keeps of the database that it replaces. It must be able to replace a damaged one, whose feed then ends. */
export function readCaptureState(connection: Connection): CaptureState {
  const own = new OwnStatements(connection)
  try {
    if (!own.hasTable(CAPTURE_STATE_TABLE)) return new Map()
    return new Map(own.once(`SELECT name, value FROM ${STATE}`) as [string, string][])
  } catch (error) {
    const isCorrupt = error instanceof SqliteError && error.primaryCode === SQLITE_CORRUPT
    if (isCorrupt || isUnreadable(error)) return new Map()
    throw error
  }
}

/**
 * Gives a file that is loaded the state of the database that it replaces, and a new history. The feed
 * that it brings along is removed: other programs may have changed the file. Throws as a statement.
 */
export function adoptCaptureState(file: Connection, state: CaptureState): void {
  const own = new OwnStatements(file)
  const hasReserved = own.once(`SELECT 1 FROM main.sqlite_schema WHERE ${IS_RESERVED}`).length > 0
  if (!hasReserved && state.size === 0) return
  file.begin()
  if (hasReserved) drop(file, own, IS_RESERVED)
  if (state.size > 0) own.changeSchema(CREATE_STATE)
  for (const entry of state) own.write(WRITE_STATE, entry)
  const settings = state.get(CAPTURE_SETTINGS_NAME)
  if (settings !== undefined) {
    new CapturedSchema(own, JSON.parse(settings) as CaptureSettings).refuseReferences()
    createChangesTable(own)
  }
  file.commit()
}

/** Before VACUUM: the captured tables whose rowids it may change. Throws as a statement. */
export function findLooseRowids(writer: Connection): string[] {
  const capture = ChangeCapture.of(writer)
  writer.begin()
  capture.begin()
  // It numbers rows from 1.
  const tables = capture.tablesWithLooseRowids().filter(({ stored, rowidName: rowid }) => {
    if (!rowid) return true
    const hasGaps = `min(${rowid}) <> 1 OR max(${rowid}) <> count(*)`
    return capture.own.once(`SELECT ${hasGaps} FROM main.${quote(stored.name)}`)[0]![0] === 1
  })
  writer.rollback()
  return tables.map(({ id }) => id)
}

function enable(capture: ChangeCapture, { tables, ...limits }: CaptureSettings): boolean {
  const { own } = capture
  const { keepMs, keepBytes, bytesMax } = limits
  const settings = { tables, keepMs, keepBytes, bytesMax }
  const text = JSON.stringify(settings)
  const isOn = own.hasTable(CHANGES_TABLE)
  const oldText = isOn ? String(own.get(READ_STATE, [CAPTURE_SETTINGS_NAME])?.[0]) : undefined
  if (text === oldText) return false
  const schema = new CapturedSchema(own, settings)
  schema.refuseReferences()
  // A table that was listed before may have been dropped for a while.
  const listed = oldText ? (JSON.parse(oldText) as CaptureSettings).tables.map(foldName) : []
  const unknown = tables.find(
    (it) => !schema.tables.has(foldName(it)) && !listed.includes(foldName(it)),
  )
  if (unknown !== undefined) {
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      `there is no table ${quote(unknown)} to capture`,
      {
        hint: 'Check the name, and that the migrations have run. Views and virtual tables have no changes of their own.',
      },
    )
  }
  if (isOn) capture.changeSettings(settings)
  else {
    own.changeSchema(CREATE_STATE)
    createChangesTable(own)
  }
  own.write(WRITE_STATE, [CAPTURE_SETTINGS_NAME, text])
  return true
}

/** Stored cursors stay, so that their consumers fail in a later history, and do not skip to it. */
function disable(writer: Connection, own: OwnStatements): boolean {
  if (!own.hasTable(CHANGES_TABLE)) return false
  own.write(DELETE_STATE, [CAPTURE_SETTINGS_NAME])
  drop(writer, own, own.number(COUNT_STATE) > 0 ? `name = '${CHANGES_TABLE}'` : IS_RESERVED)
  return true
}

function storeCursor(own: OwnStatements, { name, expected, value }: StoreCursorRequest): boolean {
  if (!own.hasTable(CAPTURE_STATE_TABLE))
    throw new QuorumliteError('CHANGES_NOT_ENABLED', 'the database has no change feed')
  const key = STORED_CURSOR_PREFIX + name
  if (own.get(READ_STATE, [key])?.[0] !== expected) return false
  if (value === undefined) own.write(DELETE_STATE, [key])
  else if (expected === undefined && own.number(COUNT_STATE) > STORED_CURSORS_MAX) {
    const message = `a database stores at most ${STORED_CURSORS_MAX} cursors`
    throw new QuorumliteError('INVALID_ARGUMENT', message, { hint: 'Remove unused webhooks.' })
  } else own.write(WRITE_STATE, [key, value])
  return true
}

/** Removes the rows of sqlite_schema that match, and frees their pages, whatever they are. */
function drop(connection: Connection, own: OwnStatements, condition: string): void {
  const matching = `main.sqlite_schema WHERE (${condition})`
  const name = `'${DROPPABLE}' || abs(rootpage)`
  try {
    own.changeSchema(`DELETE FROM ${matching} AND NOT coalesce(rootpage > 0, 0)`)
    const names = own.once(`SELECT ${name} FROM ${matching}`)
    own.changeSchema(`UPDATE main.sqlite_schema SET type = 'table', name = ${name}, tbl_name = ${name},
      sql = 'CREATE TABLE ' || ${name} || '(x)' WHERE ${condition}`)
    own.changeSchema('PRAGMA writable_schema = RESET')
    for (const [table] of names) own.changeSchema(`DROP TABLE main.${quote(String(table))}`)
  } catch (error) {
    // SQLite would keep the edited schema after the rollback.
    if (error instanceof SqliteError && !connection.closed) connection.rollback()
    if (!connection.closed) own.changeSchema('PRAGMA writable_schema = RESET')
    throw error
  }
}
