// Tells which statements can be replayed.

import type { Connection, Statement as Prepared } from '@quorumlite/sqlite'
import { firstWord, type Statement, STATEMENT_LOG_BYTES_MAX, tokenize } from '@quorumlite/wire'
import { isOrdinarySqlError } from './errors.ts'
import { prepareOrNot } from './prepare-and-run.ts'

const DATA_VERBS = new Set(['select', 'values', 'with', 'insert', 'replace', 'update', 'delete'])
const CONTROL_VERBS = new Set(['savepoint', 'release', 'rollback', 'pragma'])
const ALL_VERBS = new Set([...DATA_VERBS, ...CONTROL_VERBS])
/**
 * SQLite numbers equal names among the columns of a view or subquery. After `id:4`, it draws the
 * numbers at random in each compilation.
 */
const RANDOM_NAME = /:\d\d+$/

/**
 * Whether a statement can be replayed. False for schema changes, scripts, calls to JavaScript
 * functions (which may have side effects), and statements with randomly generated column names.
 */
export function isRepeatable(connection: Connection, { sql, describe }: Statement): boolean {
  const verb = firstWord(sql)
  if (describe) return true
  if (CONTROL_VERBS.has(verb)) return hasOnlyVerbs(sql, CONTROL_VERBS)
  const prepared = DATA_VERBS.has(verb) ? prepareOrNot(connection, sql) : undefined
  return prepared !== undefined && repeats(prepared)
}

/**
 * As `isRepeatable`, but also true for a script of such statements, and for one that fails to compile.
 *
 * @throws errors that `toStatementFailure` converts
 */
export function isRepeatableScript(connection: Connection, statement: Statement): boolean {
  if (isRepeatable(connection, statement)) return true
  if (!hasOnlyVerbs(statement.sql, ALL_VERBS)) return false
  try {
    for (const prepared of connection.statements(statement.sql, { hostControl: true }))
      if (!repeats(prepared)) return false
  } catch (error) {
    // The script ends with the same error when it runs.
    if (!isOrdinarySqlError(error)) throw error
  }
  return true
}

function repeats({ mayCallFunction, columns }: Prepared): boolean {
  return !mayCallFunction && !columns.some((name) => name.includes(':') && RANDOM_NAME.test(name))
}

function hasOnlyVerbs(sql: string, verbs: ReadonlySet<string>): boolean {
  if (sql.length > STATEMENT_LOG_BYTES_MAX) return false
  let isAtStart = true
  for (const { kind, text } of tokenize(sql)) {
    if (kind === 'blank') continue
    if (isAtStart && text !== ';' && !verbs.has(text.toLowerCase())) return false
    isAtStart = text === ';'
  }
  return true
}
