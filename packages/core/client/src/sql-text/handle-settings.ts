// Makes PRAGMA settings last as they do on an ordinary SQLite connection (docs/reference/pragmas.md). Nodes
// share their connections among all clients, so on a node a setting ends with its request. The
// driver therefore remembers the settings of each handle (a `Database` object or an adapter), and
// sends them along with its requests.

import { FOREIGN_KEYS_LEFT_OFF, parsePragma, type Statement } from '@quorumlite/wire'
import { HANDLE_SETTINGS } from '../api/call-rules.ts'
import { INITIAL_SETTINGS, parseScript, parseSql, type SettingChange } from './parse-sql.ts'

const PRAGMA = /pragma/i

/**
 * The change that a script makes if it leaves foreign keys off. Its sender may expect that to last, as in
 * SQLite, but every dump does so, and other callers of the handle must not lose their checks. So foreign
 * keys are checked, and their actions are refused until they are set again.
 */
export const LEFT_OFF: SettingChange = { name: 'foreign_keys left off', on: true }

/** What a request means for the settings of its handle. */
export interface PersistentSettings {
  /** The changes that outlast the request, in order. */
  readonly changes: readonly SettingChange[]
  /**
   * What the request contains besides the settings at its end: nothing, other pragmas, or other
   * statements.
   */
  readonly rest: 'nothing' | 'pragmas' | 'statements'
}

const NO_PRAGMAS: PersistentSettings = { changes: [], rest: 'statements' }
const NO_CHANGES: readonly SettingChange[] = []

/** Returns the settings that the options of a call carry, if any. */
export function settingsIn(options: object | undefined): HandleSettings | undefined {
  return (options as { [HANDLE_SETTINGS]?: HandleSettings } | undefined)?.[HANDLE_SETTINGS]
}

/** The PRAGMA settings that one handle has made. */
export class HandleSettings {
  readonly #values = new Map<string, boolean | typeof LEFT_OFF>()
  readonly #inherited: HandleSettings | undefined

  /** `inherited` applies to each setting that this handle has not set itself. */
  constructor(inherited?: HandleSettings) {
    this.#inherited = inherited
  }

  /** The settings that differ from their initial values. */
  get changed(): readonly SettingChange[] {
    if (this.#isUnused) return NO_CHANGES
    return [...INITIAL_SETTINGS].flatMap(([name, on]) => {
      const value = this.#valueOf(name)
      return value === on ? [] : typeof value === 'boolean' ? { name, on: value } : value
    })
  }

  remember(changes: readonly SettingChange[]): void {
    for (const { name, on } of changes) {
      if (name !== LEFT_OFF.name) this.#values.set(name, on)
      else if (this.#valueOf('foreign_keys')) this.#values.set('foreign_keys', LEFT_OFF)
    }
  }

  /**
   * Returns the changed settings for a transaction that is about to run, and resets
   * `defer_foreign_keys`, which in SQLite lasts for one transaction only.
   */
  takeChanged(): readonly SettingChange[] {
    const { changed } = this
    if (changed.length > 0) this.endTransaction()
    return changed
  }

  /** Resets `defer_foreign_keys`. */
  endTransaction(): void {
    this.#values.delete('defer_foreign_keys')
    this.#inherited?.endTransaction()
  }

  /**
   * If the statement is a PRAGMA that reads a remembered setting, returns a SELECT of that value
   * instead, because the read connections of nodes do not get the settings. Other statements are
   * returned unchanged.
   */
  toQuery(statement: Statement): Statement {
    if (this.#isUnused || !PRAGMA.test(statement.sql)) return statement
    const { sql, kind } = parseSql(statement.sql)
    const { schema, name = '', value } = (kind === 'read' ? parsePragma(sql) : undefined) ?? {}
    if (schema !== 'main' || value !== undefined || !INITIAL_SETTINGS.has(name)) return statement
    return { ...statement, sql: `SELECT ${this.#valueOf(name) ? 1 : 0} AS ${name}` }
  }

  get #isUnused(): boolean {
    return this.#values.size === 0 && (!this.#inherited || this.#inherited.#isUnused)
  }

  #valueOf(name: string): boolean | typeof LEFT_OFF {
    return (
      this.#values.get(name) ??
      (this.#inherited ? this.#inherited.#valueOf(name) : INITIAL_SETTINGS.get(name)!)
    )
  }
}

export function findPersistentSettings(statements: readonly Statement[]): PersistentSettings {
  const last = statements.at(-1)?.sql ?? ''
  if (!PRAGMA.test(last)) return NO_PRAGMAS
  const { changes, rest } = findTrailingPragmas(statements)
  if (statements.length > 1 || rest !== 'statements') return { changes, rest }
  const ofScript = settingsAfterScript(last).map((change) =>
    change.name === 'foreign_keys' && !change.on ? LEFT_OFF : change,
  )
  return { changes: [...ofScript, ...changes], rest }
}

/** Returns the settings that a script leaves in force on an ordinary SQLite connection. */
export function settingsAfterScript(script: string): SettingChange[] {
  const values = new Map<string, boolean>()
  let isInBlock = false
  for (const parsed of PRAGMA.test(script) ? parseScript(script) : []) {
    if (parsed.kind === 'begin') isInBlock = true
    else if (parsed.kind === 'commit' || parsed.kind === 'rollback') isInBlock = false
    // SQLite ignores `foreign_keys` within a transaction.
    else if (parsed.kind === 'setting' && !(isInBlock && parsed.name === 'foreign_keys'))
      values.set(parsed.name, parsed.on)
  }
  values.delete('defer_foreign_keys')
  values.delete('writable_schema')
  return [...values].map(([name, on]) => ({ name, on }))
}

/** Finds the settings among the pragmas at the end of a request, after its last other statement. */
function findTrailingPragmas(statements: readonly Statement[]): PersistentSettings {
  const lastFirst: SettingChange[] = []
  let rest: PersistentSettings['rest'] = 'nothing'
  for (const { sql, parameters } of statements.toReversed()) {
    if (parameters.cells.length > 0) return { changes: lastFirst.reverse(), rest: 'statements' }
    for (const parsed of parseScript(sql).toReversed()) {
      if (parsed.kind === 'setting') lastFirst.push(parsed)
      else if (parsed.verb === 'pragma') rest = 'pragmas'
      else return { changes: lastFirst.reverse(), rest: 'statements' }
    }
  }
  const changes = lastFirst.reverse()
  return changes.length === 0 && rest === 'nothing' ? NO_PRAGMAS : { changes, rest }
}

/** Returns a script of PRAGMA statements that makes the changes; empty if there are none. */
export function toPragmas(changes: readonly SettingChange[]): string {
  const toPragma = ({ name, on }: SettingChange): string =>
    name === LEFT_OFF.name ? FOREIGN_KEYS_LEFT_OFF : `PRAGMA ${name} = ${Number(on)}`
  return changes.map(toPragma).join(';')
}

/**
 * Returns the SQL that an adapter or session sends for `sql` within a transaction. SQLite ignores
 * `PRAGMA foreign_keys` there, but a node does not, so such a statement is left out.
 */
export function keepingForeignKeys(sql: string): string {
  if (!/foreign_keys/i.test(sql)) return sql
  const parsed = parseSql(sql)
  const isIgnored = parsed.kind === 'setting' && parsed.name === 'foreign_keys'
  return isIgnored ? '/* ignored in a transaction */' : sql
}
