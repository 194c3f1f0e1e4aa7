// Reads and writes rows without decoding their values, so that every byte is kept.

import type { Connection, Statement } from '@quorumlite/sqlite'
import { foldName, quoteName } from '@quorumlite/wire'
import { textsOf } from '../../../execution/table-guard/schema-queries.ts'
import { splitCells } from '../../row-cells.ts'
import { hasWord, wordsOf } from './statement-forms.ts'

/** Encoded values (see value-codec.ts), with one character for each byte. */
export type Row = readonly string[]

/** How the rows of an ordinary table are addressed. */
export interface TableShape {
  readonly name: string
  /** The columns of a row, in lower case: first its key, and then all others that can be set. */
  readonly fields: readonly string[]
  /** 0 if nothing identifies a row. */
  readonly keyLength: number
  readonly hasRowid: boolean
  /** Whether the table has a rowid that no column stands for. */
  readonly hasHiddenRowid: boolean
  readonly primaryKey: readonly string[]
  readonly notNull: readonly string[]
  readonly hasConflictClause: boolean
  readonly hasCounter: boolean
  /** Whether the primary key names a collation, so that `=` on its column can match several rows. */
  readonly hasKeyCollation: boolean
}

export const ROWID_NAMES: readonly string[] = ['rowid', '_rowid_', 'oid']
const ROWS_MAX = 0x7fff_ffff

const COLUMNS = `SELECT lower(name), pk, hidden, "notnull" FROM temp.pragma_table_xinfo(?, 'main')`
const DEFINITION = `SELECT sql FROM main.sqlite_schema WHERE type = 'table' AND name = ?`
const WITHOUT_ROWID = `SELECT 1 FROM temp.pragma_table_list(?) WHERE schema = 'main' AND wr`
const KEY_INDEX = `SELECT 1 FROM temp.pragma_index_list(?, 'main') WHERE origin = 'pk'`

/** @param ignoresRowid whether a hidden rowid is left out, so that the primary key identifies a row */
export function readShape(connection: Connection, name: string, ignoresRowid = false): TableShape {
  const columns = connection.cached(COLUMNS).all([name]) as [string, number, number, number][]
  const names = columns.map(([column]) => column)
  const primaryKey = columns
    .filter(([, position]) => position > 0)
    .sort((a, b) => a[1] - b[1])
    .map(([column]) => column)
  const hasRowid = textsOf(connection, WITHOUT_ROWID, name).length === 0
  const hasHiddenRowid =
    hasRowid && (primaryKey.length === 0 || textsOf(connection, KEY_INDEX, name).length > 0)
  const key =
    hasHiddenRowid && !ignoresRowid
      ? ROWID_NAMES.filter((it) => !names.includes(it)).slice(0, 1)
      : primaryKey
  const others = columns.filter(([column, , hidden]) => !hidden && !key.includes(column))
  const words = wordsOf(textsOf(connection, DEFINITION, name)[0] ?? '')
  return {
    name,
    fields: [...key, ...others.map(([column]) => column)],
    keyLength: key.length,
    hasRowid,
    hasHiddenRowid,
    primaryKey,
    notNull: columns.filter(([, , , isNotNull]) => isNotNull).map(([column]) => column),
    hasConflictClause: hasWord(words, ['conflict']),
    hasCounter: hasWord(words, ['autoincrement']),
    hasKeyCollation: hasWord(keyListOf(words), ['collate']),
  }
}

/** The column list of a PRIMARY KEY table constraint, and the constraints after it. */
function keyListOf(words: readonly string[]): readonly string[] {
  const at = words.findIndex((word, i) => word === 'primary' && words[i + 2] === '(')
  return at < 0 ? [] : words.slice(at)
}

export function keyOf({ keyLength }: TableShape, row: Row): Row {
  return row.slice(0, keyLength)
}

/** A text that is the same for two rows only if they are. */
export function idOf(row: Row | undefined): string | undefined {
  return row?.join('')
}

/** The table in a FROM clause. */
export function tableOf({ name }: Pick<TableShape, 'name'>): string {
  return `main.${quoteName(name)}`
}

/** The columns of a table's key, qualified with `alias`. */
export function keyColumns(shape: TableShape, alias: string): string[] {
  return shape.fields.slice(0, shape.keyLength).map((it) => `${alias}.${quoteName(it)}`)
}

/** The condition that finds a row by its key. */
export function hasKey(shape: TableShape, alias: string): string {
  return keyColumns(shape, alias)
    .map((column) => `${column} = ?`)
    .join(' AND ')
}

export function isSameName(a: string, b: string): boolean {
  return foldName(a) === foldName(b)
}

interface TableTexts {
  readonly select: string
  readonly find: string
  readonly insert: string
  readonly remove: string
}

const textsByShape = new WeakMap<TableShape, TableTexts>()

function textsFor(shape: TableShape): TableTexts {
  return textsByShape.getOrInsertComputed(shape, () => {
    const [table, fields] = [tableOf(shape), shape.fields.map(quoteName)]
    const select = `SELECT ${fields.map((it) => `t.${it}`).join()} FROM ${table} AS t`
    return {
      select,
      find: `${select} WHERE ${hasKey(shape, 't')}`,
      insert: `INSERT ${abortOf(shape)} INTO ${table} (${fields.join()}) VALUES (${fields.map(() => '?').join()})`,
      remove: `DELETE FROM ${table} AS t WHERE ${hasKey(shape, 't')}`,
    }
  })
}

/** A table's own conflict clause would hide a violation. */
function abortOf({ hasConflictClause }: TableShape): string {
  return hasConflictClause ? 'OR ABORT' : ''
}

/**
 * The rows of one connection. Its statements are not in the connection's cache, because they may be
 * compiled with privileges. All methods throw SqliteError.
 */
export class StoredRows implements Disposable {
  readonly connection: Connection
  readonly #statements = new Map<string, Statement>()

  constructor(connection: Connection) {
    this.connection = connection
  }

  all(shape: TableShape): Row[] {
    return this.query(textsFor(shape).select)
  }

  /** Reads all keys of a table, without keeping them in memory. */
  *keys(shape: TableShape): Generator<Row> {
    const sql = `SELECT ${keyColumns(shape, 't').join()} FROM ${tableOf(shape)} AS t`
    using statement = this.connection.prepare(sql).statement!
    for (let isDone = false; !isDone;) {
      const { cells, done } = statement.stepCells(ROWS_MAX, 64 * 1024)
      yield* toRows(cells, shape.keyLength)
      isDone = done
    }
  }

  isEmpty(shape: TableShape): boolean {
    return this.query(`SELECT 1 FROM ${tableOf(shape)} LIMIT 1`).length === 0
  }

  find(shape: TableShape, key: Row): Row[] {
    return this.query(textsFor(shape).find, key)
  }

  insert(shape: TableShape, row: Row): void {
    this.query(textsFor(shape).insert, row)
  }

  remove(shape: TableShape, key: Row): void {
    this.query(textsFor(shape).remove, key)
  }

  /** Sets the fields at these positions. */
  update(shape: TableShape, row: Row, positions: readonly number[]): void {
    const list = positions.map((at) => `${quoteName(shape.fields[at]!)} = ?`).join()
    const sql = `UPDATE ${abortOf(shape)} ${tableOf(shape)} AS t SET ${list} WHERE ${hasKey(shape, 't')}`
    this.query(sql, [...positions.map((at) => row[at]!), ...keyOf(shape, row)])
  }

  query(sql: string, parameters: Row = []): Row[] {
    const statement = this.#statements.getOrInsertComputed(
      sql,
      () => this.connection.prepare(sql).statement!,
    )
    if (parameters.length > 0) {
      const cells = Buffer.from(`\0\0\0\0${parameters.join('')}`, 'latin1')
      cells.writeUInt32LE(parameters.length)
      statement.bindCells(cells)
    }
    return toRows(statement.stepCells(ROWS_MAX, Infinity).cells, statement.columns.length)
  }

  [Symbol.dispose](): void {
    for (const statement of this.#statements.values()) statement[Symbol.dispose]()
    this.#statements.clear()
  }
}

function toRows(cells: Uint8Array, width: number): Row[] {
  const values = splitCells(cells)
  const rows: Row[] = []
  for (let at = 0; at < values.length; at += width) rows.push(values.slice(at, at + width))
  return rows
}
