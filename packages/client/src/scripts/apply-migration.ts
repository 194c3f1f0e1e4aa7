import { firstTokens, parsePragma, QuorumliteError } from '@quorumlite/wire'
import type { Database } from '../api/database.ts'
import type { OperationOptions } from '../api/options.ts'
import type { StatementInput } from '../api/statement.ts'
import { MIGRATION_TIMEOUT_MS } from '../limits.ts'
import { splitStatements } from './statement-splitter.ts'

export interface Migration {
  /** For example `001-create-accounts.sql`. */
  readonly name: string
  /** Statements, separated by semicolons. */
  readonly sql: string
}

/** How a migration is entered in the table of applied migrations. */
export interface MigrationRecord {
  /** Creates the table if it does not exist. */
  readonly createTable: string
  /** Inserts the migration. It has to violate a constraint if the migration is in the table already. */
  readonly insert: StatementInput
}

const SQLITE_CONSTRAINT = 19
const ON = /^(on|yes|true|[1-9]\d*)$/i

/**
 * Runs a migration and records it, as one batch. The record is inserted first: if several processes
 * try at once, one succeeds, and the others fail before the migration starts. There is no lock that
 * a crashed process could keep.
 *
 * A migration that turns foreign keys off runs without them from start to end, and they are checked
 * before the commit.
 *
 * @returns false if the migration was recorded already
 * @throws QuorumliteError the errors of any write; those of a statement name the migration and the
 * line
 */
export async function applyMigration(
  db: Database,
  { name, sql }: Migration,
  { createTable, insert }: MigrationRecord,
  { timeoutMs = MIGRATION_TIMEOUT_MS, signal }: OperationOptions = {},
): Promise<boolean> {
  const { statements, foreignKeysOff } = parseScript(sql)
  const record = [createTable, insert]
  const options = { timeoutMs, ...(signal && { signal }), foreignKeysOff, migration: true }
  try {
    await db.batch([...record, ...statements], options)
    return true
  } catch (error) {
    if (!(error instanceof QuorumliteError) || 'outcome' in error.details) throw error
    const { code, message, hint, retryable } = error
    const { statementIndex = -1, ...details } = error.details
    const isConstraint = ((details.sqliteCode ?? 0) & 0xff) === SQLITE_CONSTRAINT
    if (isConstraint && record[statementIndex] === insert) return false
    const failed = statements[statementIndex - record.length]
    const where = failed ? ` at line ${lineOf(sql, failed)}` : ''
    const located = `migration ${name} failed${where}: ${message}`
    throw new QuorumliteError(code, located, { cause: error, hint, retryable, details })
  }
}

interface ScriptStatement {
  readonly sql: string
  /** Where it begins in the script. */
  readonly offset: number
}

/** Leaves out `PRAGMA foreign_keys`: the batch sets it for the whole script. */
function parseScript(script: string): { statements: ScriptStatement[]; foreignKeysOff: boolean } {
  const statements: ScriptStatement[] = []
  let foreignKeysOff = false
  let end = 0
  for (const { text } of splitStatements(script)) {
    const offset = script.indexOf(text, end)
    end = offset + text.length
    const { schema, name, value = '' } = parsePragma(text) ?? {}
    const isSetting = schema === 'main' && name === 'foreign_keys' && /^\w+$/.test(value)
    if (isSetting) foreignKeysOff ||= !ON.test(value)
    else statements.push({ sql: text, offset })
  }
  return { statements, foreignKeysOff }
}

/** The line of the first word of a statement, from 1. */
function lineOf(script: string, { sql, offset }: ScriptStatement): number {
  const start = firstTokens(sql, 1)[0]?.start ?? 0
  return script.slice(0, offset + start).split('\n').length
}
