import { SqliteError, type Connection, type EngineBase } from '@quorumlite/sqlite'
import type { Clock } from '@quorumlite/runtime'
import {
  allowingQuotedStrings,
  libsqlHint,
  limitExceeded,
  QuorumliteError,
  quoteName,
} from '@quorumlite/wire'
import { UNSAFE_FUNCTION } from '../execution/errors.ts'
import type { TimeLimit } from '../execution/request-timer.ts'
import { findLibsqlIndexes } from './libsql-vector-indexes.ts'
import { unsupported } from './sqlite-file.ts'

const SQLITE_NOMEM = 7
const SIMPLIFY =
  "Simplify the file's schema and CHECK constraints, or create the schema in quorumlite and copy the rows over."

/**
 * Matches the errors that are specific to this build of SQLite, which the program that wrote the
 * file may not have had. Only these refuse a file. Others, such as a view of a table that was
 * dropped, are the same everywhere, and must not prevent the restore of a backup.
 */
const NOT_AVAILABLE =
  /no such (module|tokenizer|function|collation)|unknown (function|tokenizer)|unsafe use of \S+\(\)/

export interface ContentRules {
  /** The time for the whole check. */
  readonly total: TimeLimit
  /** The time for reading the schema, and for compiling each of its objects. */
  readonly importCompileMs: number
}

/**
 * Checks that a database is intact, and that its schema works here. Changes the time limit of the
 * engine.
 * @throws QuorumliteError UNSUPPORTED_DATABASE_FILE, MEMORY_LOW
 */
export function checkContent(
  engine: EngineBase,
  connection: Connection,
  clock: Clock,
  { total, importCompileMs }: ContentRules,
): void {
  const compiling: TimeLimit = { ms: importCompileMs, name: 'importCompileMs' }
  const endsAtMs = clock.nowMs() + total.ms
  const tooSlow = (what: string, { ms, name }: TimeLimit): QuorumliteError => {
    const error = unsupported(`${what} took longer than ${ms} ms`)
    return name ? limitExceeded(error.code, name, error.message, { hint: SIMPLIFY }) : error
  }
  const within = <T>(limit: TimeLimit, what: string, work: () => T): T => {
    const leftMs = endsAtMs - clock.nowMs()
    if (leftMs <= 0) throw tooSlow('validation', total)
    engine.setTimeLimit(Math.min(limit.ms, leftMs))
    try {
      return work()
    } catch (error) {
      if (!(error instanceof SqliteError) || error.interruptedBy === 'flag') throw error
      if (!error.interruptedBy) throw toRefusal(error, what)
      throw leftMs < limit.ms ? tooSlow('validation', total) : tooSlow(what, limit)
    }
  }
  const objects = within(compiling, 'reading its schema', () =>
    connection
      .cached("SELECT type, name FROM sqlite_schema WHERE lower(type) IN ('table', 'view')")
      .all(),
  )
  for (const [type, name] of objects) {
    const what = `${String(type)} ${quoteName(String(name))}`
    within(compiling, `compiling ${what}`, () => compile(connection, String(name), what))
  }
  const damage = within(total, 'validation', () => findDamage(connection))
  if (damage !== undefined) throw unsupported(`it is corrupt (${damage})`)
}

/** @throws QuorumliteError DATABASE_EXISTS if the database that an import would replace has content */
export function requireEmpty(replaced: Connection): void {
  if (!replaced.cached("SELECT 1 FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*'").get()) return
  throw new QuorumliteError('DATABASE_EXISTS', 'the target database already has tables', {
    hint: 'Load into a different database, or overwrite this one with the `replace` option (--replace, or replace=true over HTTP).',
  })
}

/**
 * Returns the first finding of https://sqlite.org/pragma.html#pragma_quick_check. The vector indexes
 * of libSQL are expected to lack their entries, and the load creates them again.
 */
function findDamage(connection: Connection): string | undefined {
  const names = [...findLibsqlIndexes(connection).keys()]
  const expected = new Set(['ok', ...names.map((name) => `wrong # of entries in index ${name}`)])
  return connection
    .cached(`PRAGMA quick_check(${expected.size})`)
    .all()
    .map(([finding]) => String(finding))
    .find((finding) => !expected.has(finding))
}

/**
 * Compiles each kind of statement on a table or view, and so its module, constraints, and triggers.
 * Runs none of them.
 */
function compile(connection: Connection, name: string, what: string): void {
  const table = quoteName(String(name))
  const compiles = (sql: string, describe: () => string): boolean => {
    try {
      connection.prepare(allowingQuotedStrings(sql)).statement?.[Symbol.dispose]()
      return true
    } catch (error) {
      if (!(error instanceof SqliteError) || error.interruptedBy) throw error
      if (!NOT_AVAILABLE.test(error.message)) return false
      const hint = 'Fix or drop the object with the sqlite3 shell, and then retry the import.'
      const { code, message } = unsupported(
        `${describe()} does not compile in quorumlite (${error.message})`,
      )
      throw new QuorumliteError(code, message, { hint })
    }
  }
  if (!compiles(`SELECT * FROM ${table}`, () => what)) return
  const assignments = connection
    .cached('SELECT name FROM temp.pragma_table_info(?)')
    .all([name])
    .map(([column]) => `${quoteName(String(column))} = NULL`)
  const describeWrite = (): string => {
    const triggers = connection
      .cached(
        "SELECT name FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ? COLLATE NOCASE LIMIT 10",
      )
      .all([name])
      .map(([trigger]) => `trigger ${quoteName(String(trigger))}`)
    return `a write to ${what}${triggers.length > 0 ? ` (with ${triggers.join(', ')})` : ''}`
  }
  compiles(`INSERT INTO ${table} DEFAULT VALUES`, describeWrite)
  compiles(`UPDATE ${table} SET ${assignments.join(', ')}`, describeWrite)
  compiles(`DELETE FROM ${table}`, describeWrite)
}

function toRefusal(error: SqliteError, what: string): QuorumliteError {
  if (UNSAFE_FUNCTION.test(error.message))
    return unsupported(`its schema calls a user-defined JavaScript function (${error.message})`)
  const hint = libsqlHint(error.message)
  if (hint) {
    const { code, message } = unsupported(`it uses an extension of libSQL (${error.message})`)
    return new QuorumliteError(code, message, { hint })
  }
  if (error.primaryCode !== SQLITE_NOMEM) return unsupported(`it is corrupt (${error.message})`)
  return new QuorumliteError(
    'MEMORY_LOW',
    `the database file cannot be imported: ${what} requires too much memory`,
  )
}
