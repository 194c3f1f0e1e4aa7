// Creates, changes and removes the tables of the change feed. That happens for the requests of
// clients (configure the feed, trim it, store a cursor), and when a file is loaded into a database.
import { type Connection, SqliteError } from '@quorumlite/sqlite'
import {
  CAPTURE_SETTINGS_NAME,
  type CaptureRequest,
  type CaptureSettings,
  CHANGES_TABLE,
  foldName,
  GRANTABLE_TABLE,
  QuorumliteError,
  quoteName,
  STORED_CURSOR_PREFIX,
  type StoreCursorRequest,
} from '@quorumlite/wire'
import { isUnreadable } from '../execution/errors.ts'
import { CapturedSchema } from './captured-schema.ts'
import { ChangeCapture } from './change-capture.ts'
import { createChangesTable, trimChanges } from './append-and-expire.ts'
import { OwnStatements } from './own-statements.ts'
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

/**
 * A name prefix that makes a reserved table droppable. Among the names that begin with `sqlite_`,
 * SQLite drops only those that begin like its statistics tables.
 */
const DROPPABLE = 'sqlite_stat_dropped_'
const IS_RESERVED = ['name', 'tbl_name']
  .flatMap((column) =>
    ['sqlite_quorumlite_', 'sqlite_autoindex_sqlite_quorumlite_', DROPPABLE].map(
      (prefix) => `lower(CAST(${column} AS TEXT)) GLOB '${prefix}*'`,
    ),
  )
  .join(' OR ')
const IS_OF_FEED = `(${IS_RESERVED}) AND name <> '${GRANTABLE_TABLE}'`

/**
 * Runs the request as one transaction. Returns whether it has changed something. Throws the same
 * errors as a statement.
 */
export function runCaptureRequest(writer: Connection, request: CaptureRequest): boolean {
  const capture = ChangeCapture.of(writer)
  writer.begin()
  capture.begin()
  const hasChanged = runInTransaction(writer, capture, request)
  capture.commit()
  return hasChanged
}

/**
 * Reads the settings and stored cursors that a load carries over from the database it replaces. A
 * load must be able to replace a corrupt database, so corruption yields an empty state, which
 * disables the feed.
 */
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
 * Writes the state of the replaced database into a file that is being loaded, and begins a new
 * history of the feed. A feed that the file already contains is removed, because other programs may
 * have changed the file. Throws the same errors as a statement.
 */
export function adoptCaptureState(file: Connection, state: CaptureState): void {
  const own = new OwnStatements(file)
  if (state.size === 0 && !hasObjects(own, IS_RESERVED)) return
  file.begin()
  recreate(file, own, state, IS_RESERVED)
  const settings = readSettings(own)
  if (settings) new CapturedSchema(own, settings).refuseReferences()
  file.commit()
}

/**
 * Returns the captured tables whose rowids VACUUM may change, by their names in lower case. It is
 * called before VACUUM, and throws the same errors as a statement.
 */
export function findLooseRowids(writer: Connection): string[] {
  const capture = ChangeCapture.of(writer)
  writer.begin()
  capture.begin()
  // VACUUM renumbers rows from 1, so it does not change a table whose rowids are already 1 to n.
  const tables = capture.tablesWithLooseRowids().filter(({ stored, rowidName: rowid }) => {
    if (!rowid) return true
    const hasGaps = `min(${rowid}) <> 1 OR max(${rowid}) <> count(*)`
    return capture.own.once(`SELECT ${hasGaps} FROM main.${quoteName(stored.name)}`)[0]![0] === 1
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
      if (value.expected !== undefined && value.expected !== settingsText(capture)) return false
      return value.settings ? enable(writer, capture, value.settings) : disable(writer, capture)
  }
}

function settingsText(capture: ChangeCapture): string {
  return capture.isEnabled() ? JSON.stringify(readSettings(capture.own)) : ''
}

function enable(writer: Connection, capture: ChangeCapture, wanted: CaptureSettings): boolean {
  const { own } = capture
  const { tables, keepMs, keepBytes, bytesMax, automatic } = wanted
  const settings = { tables, keepMs, keepBytes, bytesMax, automatic }
  const text = JSON.stringify(settings)
  const old = capture.isEnabled() ? readSettings(own) : undefined
  if (text === JSON.stringify(old)) return false
  const schema = new CapturedSchema(own, settings)
  schema.refuseReferences()
  // Only newly listed tables must exist: a table that was listed before may have been dropped for a
  // while.
  const listed = old?.tables.map(foldName) ?? []
  const unknown = tables.find(
    (it) => !schema.tables.has(foldName(it)) && !listed.includes(foldName(it)),
  )
  if (unknown !== undefined) {
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      `cannot capture changes: table ${quoteName(unknown)} does not exist`,
      {
        hint: 'Check the table name, and make sure that your migrations have run. Views and virtual tables cannot be captured.',
      },
    )
  }
  if (old) {
    capture.changeSettings(settings)
    writeState(own, CAPTURE_SETTINGS_NAME, text)
  } else recreate(writer, own, readAllState(own).set(CAPTURE_SETTINGS_NAME, text), IS_OF_FEED)
  return true
}

/**
 * Turns the feed off. Stored cursors are kept, so that their consumers get an error if the feed is
 * enabled again, instead of silently skipping to its new history.
 */
function disable(writer: Connection, capture: ChangeCapture): boolean {
  if (!capture.isEnabled()) return false
  const { own } = capture
  writeState(own, CAPTURE_SETTINGS_NAME, undefined)
  drop(writer, own, countState(own) > 0 ? `name = '${CHANGES_TABLE}'` : IS_OF_FEED)
  return true
}

/**
 * Writes a stored cursor by compare-and-set, and returns whether it had the expected value.
 *
 * When a database is restored, recovered or copied, its stored cursors go back in time with it.
 * They still look valid, although their consumers may have received changes that are now lost. So a
 * cursor that was stored under another identity of the database can only be removed.
 */
function storeCursor(
  own: OwnStatements,
  { name, expected, value }: StoreCursorRequest,
  identity: string | undefined,
): boolean {
  if (!hasStateTable(own))
    throw new QuorumliteError(
      'CHANGES_NOT_ENABLED',
      'the change feed is not enabled for this database',
    )
  const key = STORED_CURSOR_PREFIX + name
  if (readState(own, key) !== expected) return false
  if (expected === undefined && value !== undefined && countState(own) >= 2 * STORED_CURSORS_MAX) {
    const message = `too many stored cursors: a database can have at most ${STORED_CURSORS_MAX}`
    throw new QuorumliteError('INVALID_ARGUMENT', message, { hint: 'Remove unused webhooks.' })
  }
  if (expected === undefined || value === undefined)
    writeState(own, IDENTITY_PREFIX + name, value === undefined ? undefined : identity)
  else if (readState(own, IDENTITY_PREFIX + name) !== identity) {
    const message = 'the cursor was stored before the database was restored, recovered or copied'
    throw new QuorumliteError('CURSOR_INVALID', message)
  }
  writeState(own, key, value)
  return true
}

function hasObjects(own: OwnStatements, condition: string): boolean {
  return own.once(`SELECT 1 FROM main.sqlite_schema WHERE ${condition} LIMIT 1`).length > 0
}

/**
 * Drops the objects that match `condition`, and writes `state` into a new state table. If the state
 * has settings, this also begins a new history of the feed.
 */
function recreate(
  connection: Connection,
  own: OwnStatements,
  state: CaptureState,
  condition: string,
): void {
  if (hasObjects(own, condition)) drop(connection, own, condition)
  if (state.size > 0) createStateTable(own)
  for (const [name, text] of state) writeState(own, name, text)
  if (state.has(CAPTURE_SETTINGS_NAME)) createChangesTable(own)
}

/**
 * Removes the objects whose rows in sqlite_schema match `condition`, and frees their pages. SQLite
 * refuses to drop reserved names, so each object is first rewritten as a droppable table, whatever
 * its type.
 */
function drop(connection: Connection, own: OwnStatements, condition: string): void {
  const matching = `main.sqlite_schema WHERE (${condition})`
  const name = `'${DROPPABLE}' || abs(rootpage)`
  try {
    own.changeSchema(`DELETE FROM ${matching} AND NOT coalesce(rootpage > 0, 0)`)
    const names = own.once(`SELECT ${name} FROM ${matching}`)
    own.changeSchema(`UPDATE main.sqlite_schema SET type = 'table', name = ${name}, tbl_name = ${name},
      sql = 'CREATE TABLE ' || ${name} || '(x)' WHERE ${condition}`)
    own.changeSchema('PRAGMA writable_schema = RESET')
    for (const [table] of names) own.changeSchema(`DROP TABLE main.${quoteName(String(table))}`)
  } catch (error) {
    // The connection is closed, because SQLite would keep the edited schema after the rollback.
    connection[Symbol.dispose]()
    throw error
  }
}
