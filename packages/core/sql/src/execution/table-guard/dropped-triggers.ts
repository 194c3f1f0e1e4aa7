import type { Connection } from '@quorumlite/sqlite'
import { firstTokens, foldName, QuorumliteError, unquoteName } from '@quorumlite/wire'
import { hasTable, textsOf } from './schema-queries.ts'
import { findCopies } from './table-copies.ts'

const TRIGGERS_OF =
  "SELECT name, sql FROM main.sqlite_schema WHERE type = 'trigger' AND tbl_name = ? COLLATE NOCASE"
const TRIGGER_NAMES = "SELECT lower(name) FROM main.sqlite_schema WHERE type = 'trigger'"
const EVENTS: ReadonlySet<string> = new Set(['insert', 'update', 'delete'])
const HINT =
  'DROP TABLE also drops the triggers of the table. Create them again in the transaction or migration that rebuilds it, or in a later migration of the same migrate() call. To remove a trigger, or to create it again in a later transaction, first drop it with DROP TRIGGER IF EXISTS.'

interface Trigger {
  readonly name: string
  readonly sql: string
}

/** A table that had triggers when it was dropped. The names in the sets are in lower case. */
interface DroppedTable {
  readonly name: string
  /** Its triggers, except those that a DROP TRIGGER has named since. */
  triggers: readonly Trigger[]
  /** If one of these tables exists at the commit, it is the rebuilt table. */
  readonly successors: Set<string>
  /** If one of these tables exists at the commit, a later transaction may finish the rebuild. */
  readonly copies: Set<string>
}

/**
 * Refuses a rebuild that loses triggers. Restoring them instead could be wrong: they may use columns
 * that are gone, and the caller may be about to create replacements. A table may still be dropped
 * with its triggers, or be replaced by one that does not take over its rows.
 */
export class DroppedTriggers {
  readonly #connection: Connection
  readonly #dropped: DroppedTable[] = []

  constructor(connection: Connection) {
    this.#connection = connection
  }

  /** Called before a table is dropped. */
  noteTableDrop(name: string, formerName: string | undefined): void {
    const id = foldName(name)
    const triggers = this.#triggersOf(name)
    if (triggers.length === 0) return
    const copies = findCopies(this.#connection, name)
    const successors = new Set(copies.length > 0 ? [id] : [])
    if (formerName !== undefined) successors.add(formerName)
    const likely = copies.filter((copy) => copy.isLikely).map((copy) => foldName(copy.name))
    this.#dropped.push({ name, triggers, successors, copies: new Set(likely) })
  }

  /** Called after a table was renamed. */
  noteRename(oldName: string, newName: string): void {
    const [from, to] = [foldName(oldName), foldName(newName)]
    for (const { name, successors, copies } of this.#dropped) {
      if (successors.has(from) || to === foldName(name)) successors.add(to)
      if (copies.has(from)) copies.add(to)
    }
  }

  noteExplicitDrop(trigger: string): void {
    for (const table of this.#dropped)
      table.triggers = table.triggers.filter(({ name }) => foldName(name) !== foldName(trigger))
  }

  check(): void {
    if (this.#dropped.length === 0) return
    const existing = new Set(textsOf(this.#connection, TRIGGER_NAMES))
    for (const table of this.#dropped) {
      const missing = table.triggers.filter(({ name }) => !existing.has(foldName(name)))
      const lost = missing.length > 0 ? this.#findLost(table, missing) : []
      if (lost.length === 0) continue
      const names = lost.map(({ name }) => name).join(', ')
      const message = `rebuilding table ${table.name} would drop ${lost.length > 1 ? 'triggers' : 'trigger'} ${names}`
      throw new QuorumliteError('STATEMENT_REFUSED', message, { hint: HINT })
    }
  }

  /** Returns those of the `missing` triggers that a rebuilt table lacks under any name. */
  #findLost(table: DroppedTable, missing: readonly Trigger[]): readonly Trigger[] {
    const exists = (name: string): boolean => hasTable(this.#connection, name)
    const successors = [...table.successors].filter(exists)
    if (successors.length === 0) {
      const isUnfinished = (copy: string): boolean =>
        exists(copy) && this.#triggersOf(copy).length === 0
      return [...table.copies].some(isUnfinished) ? missing : []
    }
    const oldNames = new Set(table.triggers.map(({ name }) => foldName(name)))
    const replacements = successors
      .flatMap((name) => this.#triggersOf(name))
      .filter(({ name }) => !oldNames.has(foldName(name)))
      .map(purposeOf)
    return missing.filter((trigger) => {
      const index = replacements.indexOf(purposeOf(trigger))
      if (index >= 0) replacements.splice(index, 1)
      return index < 0
    })
  }

  #triggersOf(table: string): Trigger[] {
    const rows = this.#connection.cached(TRIGGERS_OF).all([table])
    return rows.map(([name, sql]) => ({ name: String(name), sql: String(sql) }))
  }
}

/** Describes a trigger by its event and the tables that it writes, which a new version keeps. */
function purposeOf({ sql }: Trigger): string {
  const words = firstTokens(sql, Infinity).map(({ text }) => foldName(text))
  const eventAt = words.findIndex((word) => EVENTS.has(word))
  const written = new Set<string>()
  for (let at = eventAt + 1; at < words.length; at++) {
    const [word, next] = [words[at], words[at + 1]]
    if (word === 'into') written.add(next ?? '')
    else if (word === 'delete') written.add(words[at + 2] ?? '')
    else if (word === 'update' && next !== 'set')
      written.add((next === 'or' ? words[at + 3] : next) ?? '')
  }
  return JSON.stringify([words[eventAt], ...[...written].map(unquoteName).sort()])
}
