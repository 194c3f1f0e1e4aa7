import type { Connection } from '@quorumlite/sqlite'
import { firstTokens, foldName, quoteName } from '@quorumlite/wire'
import { hasTable, textsOf } from './schema-queries.ts'

const DEFINITION =
  "SELECT name, sql FROM main.sqlite_schema WHERE type = 'table' AND name = ? COLLATE NOCASE"
const COUNTER = `SELECT CAST(CAST(seq AS INTEGER) AS TEXT) FROM main.sqlite_sequence
  WHERE name = ? COLLATE NOCASE AND seq IS NOT NULL`
const REMOVE = 'DELETE FROM main.sqlite_sequence WHERE name = ?'
const INSERT = 'INSERT INTO main.sqlite_sequence VALUES (?, CAST(? AS INTEGER))'

interface Counter {
  readonly value: string
  /** The table's highest key, or undefined if it is empty. */
  readonly lastKey: string | undefined
}

/**
 * Carries the counter of AUTOINCREMENT over to a rebuilt table. In SQLite, the new table counts from
 * its highest key, and so reuses the keys of deleted rows.
 */
export class KeptCounters {
  readonly #connection: Connection
  /** By the name of the dropped table, in lower case. */
  readonly #dropped = new Map<string, Counter>()

  constructor(connection: Connection) {
    this.#connection = connection
  }

  /** Called before a table is dropped. */
  noteTableDrop(table: string, formerName: string | undefined): void {
    const counter = this.#counterOf(table)
    this.#dropped.delete(foldName(table))
    if (!counter) return
    this.#dropped.set(foldName(table), counter)
    if (formerName !== undefined) this.#raise(formerName, counter)
  }

  /** Called after a table was renamed. */
  noteRename(newName: string): void {
    const counter = this.#dropped.get(foldName(newName))
    this.#dropped.delete(foldName(newName))
    if (counter) this.#raise(newName, counter)
  }

  /** A table that was created again under its name is a rebuild only if it got its rows back. */
  beforeCommit(): void {
    for (const [table, counter] of this.#dropped) {
      const { lastKey } = counter
      if (lastKey !== undefined && this.#counterOf(table)?.lastKey === lastKey)
        this.#raise(table, counter)
    }
  }

  #counterOf(table: string): Counter | undefined {
    const connection = this.#connection
    if (!hasTable(connection, 'sqlite_sequence') || !hasTable(connection, table)) return undefined
    const [value] = textsOf(connection, COUNTER, table)
    if (value === undefined || this.#nameIfCounting(table) === undefined) return undefined
    const sql = `SELECT CAST(_rowid_ AS TEXT) FROM main.${quoteName(table)} ORDER BY _rowid_ DESC LIMIT 1`
    using last = connection.prepare(sql).statement!
    return { value, lastKey: last.all().map(([key]) => String(key))[0] }
  }

  #raise(table: string, { value }: Counter): void {
    const name = this.#nameIfCounting(table)
    if (name === undefined) return
    const [current = '0'] = textsOf(this.#connection, COUNTER, name)
    if (BigInt(current) >= BigInt(value)) return
    this.#connection.cached(REMOVE).all([name])
    this.#connection.cached(INSERT).all([name, value])
  }

  /** Returns the name as the schema spells it, if the table exists and has AUTOINCREMENT. */
  #nameIfCounting(table: string): string | undefined {
    const [name, sql = ''] = this.#connection.cached(DEFINITION).all([table])[0] ?? []
    const tokens = firstTokens(String(sql), Infinity)
    return tokens.some(({ text }) => foldName(text) === 'autoincrement') ? String(name) : undefined
  }
}
