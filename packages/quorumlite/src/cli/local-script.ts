import type { SplitStatement } from '@quorumlite/client'
import type { Connection } from '@quorumlite/sqlite'
import { parsePragma, type Pragma, QuorumliteError } from '@quorumlite/wire'

const ON = ['on', 'true', 'yes', '1']
const OFF = ['off', 'false', 'no', '0']

/** They choose the layout and the locks of a file, and cannot change a result. A page store has its own. */
const WITHOUT_EFFECT: ReadonlySet<string> = new Set([
  'auto_vacuum',
  'journal_mode',
  'locking_mode',
  'page_size',
])

/** SQLite would misread other values, or compare text in another order. */
const ALLOWED_VALUES: ReadonlyMap<string, readonly string[]> = new Map([
  ['encoding', ['utf-8', 'utf8']],
  ['foreign_keys', [...ON, ...OFF]],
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
  run({ text, verb }: SplitStatement): void {
    const pragma = verb === 'pragma' ? parsePragma(text) : undefined
    // Not even compiled, because that applies some of them.
    if (pragma && WITHOUT_EFFECT.has(pragma.name)) return
    if (pragma) this.#applyPragma(pragma)
    const keepsChildren = verb === 'drop' && this.#wereForeignKeysTurnedOff
    if (keepsChildren) this.#connection.set('foreign_keys', false)
    this.#connection.exec(text)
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
