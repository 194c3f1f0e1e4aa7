// Runs an SQL script of any size in this process, to create the database file that `load` sends.
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { ImportFile } from '@quorumlite/client'
import { importFunctions, inspectFunctions } from '@quorumlite/node'
import type { Connection } from '@quorumlite/sqlite'
import {
  allowingQuotedStrings,
  DroppedParents,
  firstTokens,
  libsqlHint,
  parseOnOff,
  parsePragma,
  parseTableWrites,
  type Pragma,
  QuorumliteError,
  replacesTable,
  runQueries,
  shortenMessage,
  type SplitStatement,
} from '@quorumlite/wire'
import { buildDatabaseFile } from '@quorumlite/sqlite-files'
import { ScriptSplitter } from './script-splitter.ts'

/**
 * Pragmas that a script may contain, but that are skipped. They choose the layout and the locks of
 * a file, and cannot change a result. The page store has its own layout and locks.
 */
const WITHOUT_EFFECT: ReadonlySet<string> = new Set([
  'auto_vacuum',
  'journal_mode',
  'locking_mode',
  'page_size',
])

type Parts = Iterable<string> | AsyncIterable<string>

/**
 * Runs a script on an empty database in a temporary file, and returns that file. Each of the
 * `parts` consists of whole lines. `functions` is the path of a module with SQL functions.
 *
 * @throws QuorumliteError SQL_ERROR, STATEMENT_REFUSED, DISK_FULL; UNSUPPORTED_DATABASE_FILE if it
 *   creates nothing
 */
export async function scriptToFile(parts: string | Parts, functions?: string): Promise<ImportFile> {
  const definitions =
    functions === undefined ? undefined : await importFunctions(await inspectFunctions(functions))
  return buildDatabaseFile({ hasJournal: true, functions: definitions }, async (connection) => {
    try {
      await new LocalScript(connection).runAll(typeof parts === 'string' ? [parts] : parts)
    } catch (cause) {
      if (cause instanceof QuorumliteError) throw cause
      const message = cause instanceof Error ? cause.message : String(cause)
      throw new QuorumliteError('SQL_ERROR', `the script failed: ${message}`, { cause })
    }
  })
}

/**
 * Runs the statements of a script on an unrestricted connection, which dumps of virtual tables
 * need. A pragma is honoured or refused, and `foreign_keys` follows the rules of requests
 * (docs/reference/pragmas.md).
 */
class LocalScript {
  readonly #connection: Connection
  readonly #pragmaNames: ReadonlySet<unknown>
  #hasForeignKeys = false
  /** Set from the drop of a referenced table until its transaction has been checked. */
  #dropped: { readonly parents: DroppedParents; last: SplitStatement } | undefined

  constructor(connection: Connection) {
    this.#connection = connection
    this.#pragmaNames = new Set(connection.cached('PRAGMA pragma_list').all().flat())
    connection.set('foreign_keys', false)
  }

  async runAll(parts: Parts): Promise<void> {
    const connection = this.#connection
    const splitter = new ScriptSplitter()
    for await (const lines of parts) {
      for (const statement of splitter.push(lines)) this.#run(statement)
      // The event loop gets a turn, so that signals such as SIGINT are handled.
      await nextTurn()
    }
    const last = splitter.end()
    if (last) this.#run(last)
    if (!connection.autocommit)
      throw new QuorumliteError('SQL_ERROR', 'the script ends inside a transaction')
    this.#checkDrops('')
    // A script that creates nothing is refused: a failed backup leaves such a file, and loading it
    // would delete everything.
    if (connection.cached('SELECT 1 FROM sqlite_schema').all().length > 0) return
    const message = 'the file is empty, or is a script that creates nothing'
    throw new QuorumliteError('UNSUPPORTED_DATABASE_FILE', message, {
      hint: 'Check the program that produced the file. To empty a database, drop and re-create it.',
    })
  }

  #run(statement: SplitStatement): void {
    this.#checkDrops(statement.text)
    this.#attempt(statement, () => this.#execute(statement))
  }

  /** Checks a committed drop, unless the `next` statement completes its rebuild. */
  #checkDrops(next: string): void {
    if (!this.#dropped || !this.#connection.autocommit) return
    const { parents, last } = this.#dropped
    if (replacesTable(last.text, next)) return
    this.#dropped = undefined
    this.#attempt(last, () => runQueries(this.#connection, parents.check()))
  }

  #attempt(statement: SplitStatement, work: () => void): void {
    try {
      work()
    } catch (cause) {
      if (!(cause instanceof Error)) throw cause
      const message = `the script failed at line ${statement.line}: ${shortenMessage(cause.message)}`
      const known = cause instanceof QuorumliteError ? cause : undefined
      const hint = known?.hint ?? hintFor(statement, cause.message)
      throw new QuorumliteError(known?.code ?? 'SQL_ERROR', message, {
        cause,
        ...(hint && { hint }),
      })
    }
  }

  #execute(statement: SplitStatement): void {
    const { text, verb } = statement
    if (verb === '') refuseDotCommand(text)
    const pragma = verb === 'pragma' ? parsePragma(text) : undefined
    // These pragmas are not even compiled, because compiling already applies some of them.
    if (pragma && WITHOUT_EFFECT.has(pragma.name)) return
    if (pragma) this.#applyPragma(pragma)
    const keepsChildren = (verb === 'drop' || verb === 'alter') && this.#dropsParent(statement)
    if (keepsChildren) this.#connection.set('foreign_keys', false)
    // Most builds of SQLite accept strings in double quotes, and write them into their dumps.
    this.#connection.exec(pragma ? text : allowingQuotedStrings(text))
    if (keepsChildren) this.#connection.set('foreign_keys', this.#hasForeignKeys)
  }

  /** Notes a schema change. Returns whether it drops a referenced table with foreign keys on. */
  #dropsParent(statement: SplitStatement): boolean {
    const [write] = parseTableWrites(statement.text)
    if (write?.kind === 'rename') this.#dropped?.parents.noteRename(write.table, write.to)
    if (write?.kind !== 'drop' || !this.#hasForeignKeys) return false
    const parents = this.#dropped?.parents ?? new DroppedParents()
    if (!runQueries(this.#connection, parents.noteDrop(write.table))) return false
    this.#dropped = { parents, last: statement }
    return true
  }

  #applyPragma({ name, value }: Pragma): void {
    if (!this.#pragmaNames.has(name)) {
      throw refused(
        `PRAGMA ${name} is unknown`,
        'Correct the pragma name, or remove the statement.',
      )
    }
    if (value === undefined) return
    const refusedValue = (allowed: string): QuorumliteError =>
      refused(
        `PRAGMA ${name} cannot be set to ${value}`,
        `Remove the pragma, or set it to ${allowed}.`,
      )
    // In another encoding, SQLite would compare texts in another order.
    if (name === 'encoding' && !/^utf-?8$/.test(value)) throw refusedValue('UTF-8')
    if (name !== 'foreign_keys') return
    const isOn = parseOnOff(value)
    if (isOn === undefined) throw refusedValue('ON or OFF')
    this.#hasForeignKeys = isOn
    this.#connection.set('foreign_keys', this.#hasForeignKeys)
  }
}

function refuseDotCommand(text: string): void {
  const [dot, name] = firstTokens(text, 2)
  if (dot?.text !== '.' || name?.kind !== 'word') return
  const message = `load does not run dot commands of the sqlite3 shell, such as .${name.text}`
  const hint =
    "Remove the line, or run the script with 'sqlite3 FILE < SCRIPT' and load that database file."
  throw new QuorumliteError('SQL_ERROR', message, { hint })
}

function hintFor({ text, verb }: SplitStatement, message: string): string | undefined {
  if (verb === 'set' || verb === 'copy' || /^\\(un)?restrict\b/m.test(text))
    return 'For a dump of PostgreSQL, load from a server instead: quorumlite load postgres://USER@HOST/DATABASE --db NAME'
  const isCsv = /^[^\s(]+[,;\t]/.test(text) && message.endsWith('syntax error')
  return isCsv ? 'To load a CSV file, pass --table.' : libsqlHint(message)
}

function refused(message: string, hint: string): QuorumliteError {
  return new QuorumliteError('STATEMENT_REFUSED', message, { hint })
}
