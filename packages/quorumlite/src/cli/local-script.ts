import type { Connection, Statement } from '@quorumlite/sqlite'
import { firstWord, parsePragma, type Pragma, QuorumliteError } from '@quorumlite/wire'

const ON = ['on', 'true', 'yes', '1']
const OFF = ['off', 'false', 'no', '0']

/** SQLite would ignore other values, misread them, or fail with "database is locked". */
const ALLOWED_VALUES: ReadonlyMap<string, readonly string[]> = new Map([
  ['auto_vacuum', ['none', '0']],
  ['encoding', ['utf-8', 'utf8']],
  ['foreign_keys', [...ON, ...OFF]],
  ['journal_mode', ['wal']],
  ['locking_mode', ['normal']],
  ['page_size', ['4096']],
])

/**
 * Runs the statements of a script on an unrestricted connection, which dumps of virtual tables
 * need. A pragma is honoured or refused, and `foreign_keys` follows the rules of requests
 * (docs/pragmas.md).
 */
export class LocalScript {
  readonly #connection: Connection
  readonly #pragmaNames: ReadonlySet<unknown>
  #wereForeignKeysTurnedOff = false
  #hasForeignKeys = false

  constructor(connection: Connection) {
    this.#connection = connection
    this.#pragmaNames = new Set(connection.cached('PRAGMA pragma_list').all().flat())
    connection.set('foreign_keys', false)
  }

  /** @throws SqliteError; QuorumliteError STATEMENT_REFUSED */
  run(statement: Statement): void {
    const verb = firstWord(statement.sql)
    const pragma = verb === 'pragma' && parsePragma(statement.sql)
    if (pragma) this.#applyPragma(pragma)
    const keepsChildren = verb === 'drop' && this.#wereForeignKeysTurnedOff
    if (keepsChildren) this.#connection.set('foreign_keys', false)
    statement.run()
    if (keepsChildren) this.#connection.set('foreign_keys', this.#hasForeignKeys)
  }

  #applyPragma({ name, value }: Pragma): void {
    if (!this.#pragmaNames.has(name)) {
      throw refused(`PRAGMA ${name} is unknown`, 'Correct its name, or leave it out.')
    }
    if (value === undefined) return
    const allowed = ALLOWED_VALUES.get(name)
    if (allowed && !allowed.includes(value)) {
      const hint = `Leave it out, or use: ${allowed.join(', ')}.`
      throw refused(`PRAGMA ${name} cannot be set to ${value}`, hint)
    }
    if (name !== 'foreign_keys') return
    this.#hasForeignKeys = ON.includes(value)
    this.#wereForeignKeysTurnedOff ||= !this.#hasForeignKeys
    this.#connection.set('foreign_keys', this.#hasForeignKeys)
  }
}

function refused(message: string, hint: string): QuorumliteError {
  return new QuorumliteError('STATEMENT_REFUSED', message, { hint })
}
