// A migration starts with foreign keys off. Unless it sets them itself, nobody knows whether its author
// expected ON DELETE actions to run. That matters only for the child rows that survive the migration,
// so this file follows those: docs/reference/migrations.md#foreign-keys

import type { Connection } from '@quorumlite/sqlite'
import {
  firstTokens,
  firstWord,
  foldName,
  type ForeignKey,
  type MigrationWrites,
  QuorumliteError,
  quoteName,
  readForeignKeys,
  readParentColumns,
  runQueries,
  SKIPPED_ACTION,
  type TableWrite,
  unquoteName,
} from '@quorumlite/wire'
import { DeletionLog, identityOf } from './deletion-log.ts'

/** More rows of one table are not followed one by one. They survive unless the table ends up empty. */
const FOLLOWED_ROWS_MAX = 100_000
const HINT =
  'Before that statement, run `PRAGMA foreign_keys = ON` to run the action, or `PRAGMA foreign_keys = OFF` to keep the rows. If an ORM runs the migration, the pragma can also precede it in the same run.'

/** The rows of one table that an action would have deleted or changed. */
interface ChildRows {
  readonly key: ForeignKey
  /** The identities of the rows. Undefined if there are too many, or if they were copied. */
  readonly ids: ReadonlySet<string> | undefined
  readonly wereCopied: boolean
}

/** Maps the current name of a table, in lower case, to its rows. Savepoints share these maps. */
type ChildTables = ReadonlyMap<string, ChildRows>

/** A log, and what to do with it after its statement has succeeded. */
interface Watch {
  readonly log: DeletionLog
  readonly read: () => void
}

export class SkippedActions {
  /** Whether foreign keys are off only because the migration has not set them. */
  isUnset = true
  readonly writes: MigrationWrites
  readonly #connection: Connection
  #children: ChildTables = new Map()
  readonly #savepoints: { readonly name: string; readonly children: ChildTables }[] = []

  constructor(connection: Connection, writes: MigrationWrites) {
    this.#connection = connection
    this.writes = writes
  }

  /** Calls `run`, which runs the statement `sql`, once. */
  around<T>(sql: string, run: () => T): T {
    const writes = runQueries(this.#connection, this.writes.note(sql))
    const watches: Watch[] = []
    try {
      this.#watch(writes, watches)
      const result = run()
      if (this.#children.size > 0) this.#followTables(sql, writes)
      for (const { read } of watches) read()
      return result
    } finally {
      if (!this.#connection.closed && !this.#connection.autocommit)
        for (const { log } of watches) log.close()
    }
  }

  /** Called after SAVEPOINT, RELEASE or ROLLBACK TO. */
  onSavepoint(verb: string, name: string): void {
    if (verb === 'savepoint') return void this.#savepoints.push({ name, children: this.#children })
    const index = this.#savepoints.findLastIndex((savepoint) => savepoint.name === name)
    if (verb === 'rollback') this.#children = this.#savepoints[index]?.children ?? new Map()
    this.#savepoints.length = Math.max(0, verb === 'rollback' ? index + 1 : index)
  }

  /** @throws QuorumliteError STATEMENT_REFUSED if an action was skipped for a row that still exists */
  check(): void {
    for (const [table, { key, ids }] of this.#children) {
      if (!ids && this.#isTable(table) && !this.#hasRows(`main.${quoteName(table)}`)) continue
      const message = `${SKIPPED_ACTION}, so deleting or replacing rows of table ${key.parent} would skip ON DELETE ${key.onDelete} for rows of table ${key.table}`
      throw new QuorumliteError('STATEMENT_REFUSED', message, { hint: HINT })
    }
  }

  /** Deleted child rows are read first, because their replacements may have the same identities. */
  #watch(writes: readonly TableWrite[], watches: Watch[]): void {
    const connection = this.#connection
    const mayReplace = new Map<string, boolean>()
    for (const write of writes) {
      if (write.kind !== 'delete') continue
      for (const name of this.writes.namesOf(write.table))
        mayReplace.set(name, write.replaces || mayReplace.get(name) === true)
    }
    for (const [table, replaces] of mayReplace) {
      const rows = this.#children.get(table)
      if (!rows?.ids) continue
      const logged = { table, hasRowid: rows.key.hasRowid }
      const log = new DeletionLog(connection, logged, replaces, watches.length)
      const keys = identityOf(connection, logged).map((_, i) => `k${i}`)
      watches.push({ log, read: () => this.#removeRows(table, toId(keys), log) })
    }
    if (!this.isUnset || mayReplace.size === 0) return
    const keys = runQueries(connection, readForeignKeys([...mayReplace.keys()]))
    for (const key of [...keys.values()].flat()) {
      const replaces = mayReplace.get(foldName(key.parent))
      if (replaces === undefined || !key.onDelete || !this.#isTable(key.parent)) continue
      const columns = runQueries(connection, readParentColumns(key))
      if (columns.length !== key.from.length) continue
      const rows = this.#children.get(foldName(key.table))
      if ((rows && !rows.ids) || !this.#hasRows(`main.${quoteName(key.table)}`)) continue
      const logged = { table: key.parent, hasRowid: this.#hasRowid(key.parent), columns }
      const log = new DeletionLog(connection, logged, replaces, watches.length)
      watches.push({ log, read: () => this.#addRows(key, log) })
    }
  }

  #addRows(key: ForeignKey, log: DeletionLog): void {
    if (!this.#hasRows(`(${log.deleted})`)) return
    const ofChild = (column: string): string => `c.${quoteName(column)}`
    const id = toId(identityOf(this.#connection, key).map(ofChild))
    const found =
      this.#texts(`SELECT ${id} FROM (${log.deleted}) d JOIN main.${quoteName(key.table)} c
      ON ${log.matches('d', key.from.map(ofChild))} LIMIT ${FOLLOWED_ROWS_MAX + 1}`)
    const table = foldName(key.table)
    const earlier = this.#children.get(table)
    if (found.length === 0 || (earlier && !earlier.ids)) return
    const ids = new Set([...(earlier?.ids ?? []), ...found])
    const isFollowed = found.length <= FOLLOWED_ROWS_MAX && ids.size <= FOLLOWED_ROWS_MAX
    this.#set(table, { key, ids: isFollowed ? ids : undefined, wereCopied: false })
  }

  #removeRows(table: string, id: string, log: DeletionLog): void {
    const rows = this.#children.get(table)
    if (!rows?.ids) return
    const sql = `SELECT DISTINCT ${id} AS id FROM (${log.deleted}) WHERE id IN (SELECT value FROM temp.json_each(?))`
    const ids = rows.ids.difference(new Set(this.#texts(sql, JSON.stringify([...rows.ids]))))
    this.#set(table, ids.size > 0 ? { ...rows, ids } : undefined)
  }

  /** Follows the rows through copies, renames and drops of their tables, and through their emptying. */
  #followTables(sql: string, writes: readonly TableWrite[]): void {
    const sources = sourcesOf(sql, writes)
    for (const [table, rows] of this.#children) {
      const write = writes.find((each) => each.table === table)
      if (sources.has(table)) this.#set(table, { ...rows, ids: undefined, wereCopied: true })
      else if (write?.kind === 'rename' && !this.#isTable(table)) {
        this.#set(table, undefined)
        this.#set(write.to, rows)
      } else if (write && !rows.wereCopied) {
        const isGone = !this.#isTable(table) || !this.#hasRows(`main.${quoteName(table)}`)
        if (isGone) this.#set(table, undefined)
      }
    }
  }

  #set(table: string, rows: ChildRows | undefined): void {
    const children = new Map(this.#children)
    if (rows) children.set(table, rows)
    else children.delete(table)
    this.#children = children
  }

  #isTable(name: string): boolean {
    const sql = "SELECT 1 FROM main.sqlite_schema WHERE type = 'table' AND rootpage > 0"
    return this.#texts(`${sql} AND name = ? COLLATE NOCASE`, name).length > 0
  }

  #hasRowid(table: string): boolean {
    const sql = "SELECT 1 FROM temp.pragma_table_list(?) WHERE schema = 'main' AND NOT wr"
    return this.#texts(sql, table).length > 0
  }

  #hasRows(from: string): boolean {
    return this.#texts(`SELECT 1 FROM ${from} LIMIT 1`).length > 0
  }

  #texts(sql: string, ...parameters: string[]): string[] {
    using statement = this.#connection.prepare(sql).statement!
    return statement.all(parameters).map(([value]) => String(value))
  }
}

function toId(columns: readonly string[]): string {
  return columns.map((column) => `quote(${column})`).join(" || ',' || ")
}

/** Returns the names that may be tables whose rows the statement copies. */
function sourcesOf(sql: string, writes: readonly TableWrite[]): Set<string> {
  if (firstWord(sql) !== 'create' && writes[0]?.kind !== 'insert') return new Set()
  if (/^create(Trigger|UniqueIndex)$/.test(writes[0]?.kind ?? '')) return new Set()
  const names = firstTokens(sql, Infinity).map(({ text }) => foldName(text))
  const select = names.findIndex((name) => name === 'select')
  const isSource = (at: number): boolean => /^(from|join|[,.(])$/.test(names[at - 1]!)
  if (select < 0) return new Set()
  return new Set(names.filter((_, at) => at > select && isSource(at)).map(unquoteName))
}
