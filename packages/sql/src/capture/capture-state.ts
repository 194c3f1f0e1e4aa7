// What creates and removes the tables of the change feed: requests of clients, and loads.
import { type Connection, SqliteError } from '@quorumlite/sqlite'
import {
  CAPTURE_SETTINGS_NAME,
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
import { ChangeCapture } from './change-capture.ts'
import { createChangesTable, trimChanges } from './changes-table.ts'
import { OwnStatements, quote } from './own-statements.ts'
import {
  countState,
  createStateTable,
  hasStateTable,
  readAllState,
  readSettings,
  readState,
  writeState,
} from './state-table.ts'

/** The rows of the state table, by name. */
export type CaptureState = ReadonlyMap<string, string>

const STORED_CURSORS_MAX = 256
/** Each stored cursor has a second row, with the identity of the database that it was stored in. */
const IDENTITY_PREFIX = 'identity:'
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
export function runCaptureRequest(writer: Connection, request: CaptureRequest): boolean {
  const capture = ChangeCapture.of(writer)
  writer.begin()
  capture.begin()
  const hasChanged = runInTransaction(writer, capture, request)
  capture.commit()
  return hasChanged
}

/** What a load keeps of the database that it replaces. It must be able to replace a damaged one, whose feed then ends. */
export function readCaptureState(connection: Connection): CaptureState {
  const own = new OwnStatements(connection)
  try {
    const state = readAllState(own)
    if (!readSettings(own)) state.delete(CAPTURE_SETTINGS_NAME)
    return state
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
  if (state.size === 0 && !hasReservedObjects(own)) return
  file.begin()
  recreate(file, own, state)
  const settings = readSettings(own)
  if (settings) new CapturedSchema(own, settings).refuseReferences()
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

function runInTransaction(
  writer: Connection,
  capture: ChangeCapture,
  { kind, value, identity }: CaptureRequest,
): boolean {
  switch (kind) {
    case 'storeCursor':
      return storeCursor(capture.own, value, identity)
    case 'trimChanges':
      return capture.isEnabled() && trimChanges(capture.own, value)
    case 'configureChanges':
      return value.settings ? enable(writer, capture, value.settings) : disable(writer, capture)
  }
}

function enable(writer: Connection, capture: ChangeCapture, wanted: CaptureSettings): boolean {
  const { own } = capture
  const { tables, keepMs, keepBytes, bytesMax } = wanted
  const settings = { tables, keepMs, keepBytes, bytesMax }
  const text = JSON.stringify(settings)
  const old = capture.isEnabled() ? readSettings(own) : undefined
  if (text === JSON.stringify(old)) return false
  const schema = new CapturedSchema(own, settings)
  schema.refuseReferences()
  // A table that was listed before may have been dropped for a while.
  const listed = old?.tables.map(foldName) ?? []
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
  if (old) {
    capture.changeSettings(settings)
    writeState(own, CAPTURE_SETTINGS_NAME, text)
  } else recreate(writer, own, readAllState(own).set(CAPTURE_SETTINGS_NAME, text))
  return true
}

/** Stored cursors stay, so that their consumers fail in a later history, and do not skip to it. */
function disable(writer: Connection, capture: ChangeCapture): boolean {
  if (!capture.isEnabled()) return false
  const { own } = capture
  writeState(own, CAPTURE_SETTINGS_NAME, undefined)
  drop(writer, own, countState(own) > 0 ? `name = '${CHANGES_TABLE}'` : IS_RESERVED)
  return true
}

/**
 * A stored cursor goes back in time with its database, so it stays valid while its consumer may have
 * changes that are lost. In a database with another identity it can only be removed.
 */
function storeCursor(
  own: OwnStatements,
  { name, expected, value }: StoreCursorRequest,
  identity: string | undefined,
): boolean {
  if (!hasStateTable(own))
    throw new QuorumliteError('CHANGES_NOT_ENABLED', 'the database has no change feed')
  const key = STORED_CURSOR_PREFIX + name
  if (readState(own, key) !== expected) return false
  if (expected === undefined && value !== undefined && countState(own) >= 2 * STORED_CURSORS_MAX) {
    const message = `a database stores at most ${STORED_CURSORS_MAX} cursors`
    throw new QuorumliteError('INVALID_ARGUMENT', message, { hint: 'Remove unused webhooks.' })
  }
  if (expected === undefined || value === undefined)
    writeState(own, IDENTITY_PREFIX + name, value === undefined ? undefined : identity)
  else if (readState(own, IDENTITY_PREFIX + name) !== identity) {
    const message = 'its cursor was stored before the database was restored, recovered or copied'
    throw new QuorumliteError('CURSOR_DIVERGED', message)
  }
  writeState(own, key, value)
  return true
}

function hasReservedObjects(own: OwnStatements): boolean {
  return own.once(`SELECT 1 FROM main.sqlite_schema WHERE ${IS_RESERVED} LIMIT 1`).length > 0
}

/** Replaces all that has a reserved name by this state, and by a new history if it has settings. */
function recreate(connection: Connection, own: OwnStatements, state: CaptureState): void {
  if (hasReservedObjects(own)) drop(connection, own, IS_RESERVED)
  if (state.size > 0) createStateTable(own)
  for (const [name, text] of state) writeState(own, name, text)
  if (state.has(CAPTURE_SETTINGS_NAME)) createChangesTable(own)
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
    connection[Symbol.dispose]()
    throw error
  }
}
