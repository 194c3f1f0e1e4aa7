// Checks the foreign keys of replayed rows. The database has enforced its own keys on its own rows, so
// this is needed only where the long write has changed the child table or the parent table.

import {
  type ForeignKey,
  quoteName,
  readForeignKeys,
  readParentColumns,
  runQueries,
} from '@quorumlite/wire'
import type { PlannedTable, PlannedTables } from '../plan/planned-tables.ts'
import { replayFailed } from './replay-failed.ts'
import {
  hasKey,
  keyColumns,
  keyOf,
  type Row,
  type StoredRows,
  type TableShape,
  tableOf,
} from '../plan/stored-rows.ts'

interface CheckedKey {
  readonly key: ForeignKey
  readonly child: TableShape
  /** Undefined if the table does not exist. */
  readonly parent: TableShape | undefined
  readonly to: readonly string[]
  /** The keys of the child rows that may have lost their parent. */
  readonly suspects: Row[]
}

interface Change {
  readonly key: Row
  readonly row: Row | undefined
  /** The fields that change. */
  readonly positions: readonly number[]
}

/** Without an index on the child's columns, each query for children scans their table. */
const PARAMETERS_MAX = 2_000

export class OrphanCheck {
  readonly #rows: StoredRows
  readonly #keys: CheckedKey[] = []

  constructor(
    rows: StoredRows,
    tables: PlannedTables,
    shapeOf: (table: PlannedTable) => TableShape,
  ) {
    this.#rows = rows
    const changed = tables.all.filter(({ isChanged, name }) => isChanged || name === undefined)
    if (changed.length === 0) return
    for (const key of [...runQueries(rows.connection, readForeignKeys()).values()].flat()) {
      const [child, parent] = [tables.named(key.table), tables.named(key.parent)]
      if (!child || (parent && !parent.isChanged && !child.isChanged)) continue
      const to = runQueries(rows.connection, readParentColumns(key))
      if (parent && to.length !== key.from.length) continue
      const shapes = { child: shapeOf(child), parent: parent && shapeOf(parent) }
      this.#keys.push({ key, ...shapes, to, suspects: [] })
    }
  }

  /** Call this before rows are updated or deleted. A violation that a row already had is allowed. */
  beforeChanges(shape: TableShape, changes: readonly Change[]): void {
    // A generated column is not among the fields, and may depend on any of them.
    const changing = (columns: readonly string[]): Change[] => {
      const watched = columns.map((it) => shape.fields.indexOf(it.toLowerCase()))
      return changes.filter(
        ({ positions }) => watched.includes(-1) || positions.some((at) => watched.includes(at)),
      )
    }
    for (const checked of this.#keys) {
      const { key, child, parent, to, suspects } = checked
      if (child === shape) for (const it of changing(key.from)) if (it.row) suspects.push(it.key)
      if (parent === shape) this.#suspectChildren(checked, changing(to))
    }
  }

  afterInserts(shape: TableShape, rows: readonly Row[]): void {
    for (const { child, suspects } of this.#keys)
      if (child === shape) for (const row of rows) suspects.push(keyOf(shape, row))
  }

  /** @throws QuorumliteError if a row has no parent */
  check(): void {
    for (const checked of this.#keys) {
      const { key, child, parent, suspects } = checked
      const conditions = key.from.map((it) => `c.${quoteName(it)} NOT NULL`)
      // The unary + makes SQLite compare as it does for a foreign key.
      if (parent)
        conditions.push(
          `NOT EXISTS (SELECT 1 FROM ${tableOf(parent)} AS p WHERE ${on(checked, '+')})`,
        )
      const sql = `SELECT 1 FROM ${tableOf(child)} AS c WHERE ${hasKey(child, 'c')} AND ${conditions.join(' AND ')}`
      if (suspects.some((it) => this.#rows.query(sql, it).length > 0))
        throw replayFailed(`FOREIGN KEY constraint failed for a row of ${key.table}`)
    }
  }

  #suspectChildren(checked: CheckedKey, changes: readonly Change[]): void {
    const { child, parent, suspects } = checked
    if (changes.length > 0 && child.keyLength === 0)
      throw replayFailed(`the rows of table ${child.name} have no key`)
    const columns = keyColumns(parent!, 'p')
    const rowsMax = Math.floor(PARAMETERS_MAX / columns.length)
    for (let at = 0; at < changes.length; at += rowsMax) {
      const keys = changes.slice(at, at + rowsMax).map(({ key }) => key)
      const values = keys.map(() => `(${columns.map(() => '?').join()})`).join()
      const sql = `SELECT ${keyColumns(child, 'c').join()} FROM ${tableOf(parent!)} AS p
        JOIN ${tableOf(child)} AS c ON ${on(checked, '')} WHERE (${columns.join()}) IN (VALUES ${values})`
      for (const found of this.#rows.query(sql, keys.flat())) suspects.push(found)
    }
  }
}

function on({ key, to }: CheckedKey, prefix: string): string {
  return to
    .map((it, i) => `p.${quoteName(it)} = ${prefix}c.${quoteName(key.from[i]!)}`)
    .join(' AND ')
}
