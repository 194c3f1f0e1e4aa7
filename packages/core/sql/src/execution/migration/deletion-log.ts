// Finds the rows that one statement deletes from a table, with temporary triggers. REPLACE fires no
// DELETE trigger, so the log also has the rows that conflict with each written row. Such a row was
// deleted if it is gone after the statement, or if another row has taken its key.

import type { Connection } from '@quorumlite/sqlite'
import { foldName, quoteName } from '@quorumlite/wire'

const UNIQUE_COLUMNS = `SELECT i.name, x.name, x.coll, i.partial, i.origin = 'pk'
  FROM temp.pragma_index_list(?, 'main') i, temp.pragma_index_xinfo(i.name, 'main') x
  WHERE i."unique" AND x.key`

/** The name of the column is null for an expression. */
type UniqueColumn = [index: string, name: string | null, collation: string, ...flags: number[]]

export interface LoggedTable {
  readonly table: string
  readonly hasRowid: boolean
  /** The unique key by which rows are logged. Default: the rowid, or else the primary key. */
  readonly columns?: readonly string[]
}

/** Returns the columns that identify a row. */
export function identityOf(connection: Connection, { table, hasRowid }: LoggedTable): string[] {
  if (hasRowid) return ['_rowid_']
  return uniqueColumns(connection, table).flatMap(([, name, , , isKey]) => (isKey ? [name!] : []))
}

/** Logs deleted rows from its construction until `close`. */
export class DeletionLog {
  /** A query for the keys of the deleted rows, as the columns `k0`, `k1` and so on. */
  readonly deleted: string
  readonly #connection: Connection
  readonly #name: string
  readonly #collations: readonly string[]
  readonly #triggers: string[] = []

  /** `number` tells the logs of one statement apart. */
  constructor(connection: Connection, logged: LoggedTable, mayReplace: boolean, number: number) {
    const name = `quorumlite_deletions_${number}`
    const table = `main.${quoteName(logged.table)}`
    const columns = logged.columns ?? identityOf(connection, logged)
    const unique = uniqueColumns(connection, logged.table)
    this.#connection = connection
    this.#name = name
    this.#collations = columns.map((column) => collationOf(column, unique))

    const of = (row: string): string[] => columns.map((column) => `${row}.${quoteName(column)}`)
    const keys = columns.map((_, i) => `k${i}`)
    const select = (what: string): string =>
      `SELECT '${what}' AS what, ${of('t')
        .map((it, i) => `${it} AS ${keys[i]}`)
        .join()} FROM ${table} t`
    const logRow = (what: string, row: string): string =>
      `INSERT INTO ${name} VALUES ('${what}', ${of(row).join()});`
    // No index finds the conflicts of a partial or an expression index, so all rows are logged.
    const logsAll = mayReplace && unique.some(([, column, , isPartial]) => !column || isPartial)
    connection.exec(`CREATE TEMP TABLE ${name} AS ${select('conflict')} WHERE ${Number(logsAll)}`)
    this.#addTrigger(`AFTER DELETE ON ${table}`, logRow('deleted', 'OLD'))
    const logs = (what: string): string =>
      `SELECT ${keys.join()} FROM temp.${name} l WHERE what = '${what}'`
    this.deleted = logs('deleted')
    if (!mayReplace) return

    const differs = (row: string): string => `(${of(row).join()}) IS NOT (${of('OLD').join()})`
    const conflicts = logsAll ? [] : conflictConditions(unique, logged.hasRowid)
    const logConflicts = (condition: string): string =>
      conflicts
        .map((it) => `INSERT INTO ${name} ${select('conflict')} WHERE ${it} AND ${condition};`)
        .join(' ')
    if (conflicts.length > 0) {
      this.#addTrigger(`BEFORE INSERT ON ${table}`, logConflicts('1'))
      this.#addTrigger(`BEFORE UPDATE ON ${table}`, logConflicts(differs('t')))
    }
    this.#addTrigger(`AFTER INSERT ON ${table}`, logRow('written', 'NEW'))
    this.#addTrigger(`AFTER UPDATE ON ${table} WHEN ${differs('NEW')}`, logRow('written', 'NEW'))
    const collated = keys.map((key, i) => `${key} COLLATE ${this.#collations[i]}`)
    this.deleted += ` UNION ${logs('conflict')} AND ((${collated.join()}) IN (${logs('written')})
      OR NOT EXISTS (SELECT 1 FROM ${table} t WHERE ${this.matches('l', of('t'))}))`
  }

  /** Returns the condition that `values` equal the key in `alias`, which is a row of `deleted`. */
  matches(alias: string, values: readonly string[]): string {
    return values
      .map((value, i) => `${alias}.k${i} = ${value} COLLATE ${this.#collations[i]}`)
      .join(' AND ')
  }

  close(): void {
    for (const trigger of this.#triggers) this.#connection.exec(`DROP TRIGGER temp.${trigger}`)
    this.#connection.exec(`DROP TABLE temp.${this.#name}`)
  }

  #addTrigger(event: string, body: string): void {
    const name = `${this.#name}_${this.#triggers.length}`
    this.#connection.exec(`CREATE TEMP TRIGGER ${name} ${event} BEGIN ${body} END`)
    this.#triggers.push(name)
  }
}

function uniqueColumns(connection: Connection, table: string): UniqueColumn[] {
  return connection.cached(UNIQUE_COLUMNS).all([table]) as unknown as UniqueColumn[]
}

function collationOf(column: string, unique: readonly UniqueColumn[]): string {
  const found = unique.find(([, name]) => name !== null && foldName(name) === foldName(column))
  return quoteName(found?.[2] ?? 'BINARY')
}

/** Returns, for each unique key, the condition that row `t` conflicts with the row NEW. */
function conflictConditions(unique: readonly UniqueColumn[], hasRowid: boolean): string[] {
  const equals = ([, name, collation]: UniqueColumn): string =>
    `t.${quoteName(name!)} = NEW.${quoteName(name!)} COLLATE ${quoteName(collation)}`
  const indexes = [...Map.groupBy(unique, ([index]) => index).values()]
  const conditions = indexes.map((columns) => columns.map(equals).join(' AND '))
  return hasRowid ? [...conditions, 't._rowid_ = NEW._rowid_'] : conditions
}
