import { quoteName } from '@quorumlite/wire/browser'
import type { SqlClient, Statement } from '../api/sql-client.ts'
import { type Filter, toCondition } from './filter.ts'
import { collate, columnOf, isRow, withArgs } from './row-conditions.ts'
import type { Table } from './schema.ts'
import { EXCERPT_BYTES, EXCERPT_CHARS, type TableRow, type WholeValue } from './table-row.ts'
import { type Cell, Excerpt, fromHex, type Value } from '../values.ts'

export interface Order {
  readonly column: number
  readonly descending: boolean
}

/** Larger values are loaded as excerpts, so that a block of rows has a bounded size. */
const CELL_BYTES_MAX = 1024

/**
 * The prefix that marks a result value as an excerpt. It is random, so that no stored text begins
 * with it.
 */
const MARK = crypto.getRandomValues(new Uint32Array(4)).join('-')

/** Reads the rows of a table or view that pass some filters, at any offset. */
export class TableQuery {
  readonly #client: SqlClient
  readonly #table: Table
  readonly #from: Required<Statement>
  readonly #orderBy: string

  constructor(client: SqlClient, table: Table, filters: readonly Filter[], order?: Order) {
    this.#client = client
    this.#table = table
    const conditions = filters.map((filter) => toCondition(table, filter))
    const where = conditions.map(({ sql }, i) => ` ${i === 0 ? 'where' : 'and'} ${sql}`).join('')
    const args = conditions.flatMap((condition) => condition.args ?? [])
    this.#from = { sql: `from ${quoteName(table.name)} as t${where}`, args }
    // The key makes the order total, so that blocks of rows neither overlap nor miss a row.
    const keys = table.key.map(({ name, collation }) => columnOf(name) + collate(collation))
    const sorted = order ? [columnOf(table.columns[order.column]!.name), ...keys] : keys
    const terms = sorted.map((term) => `${term}${order?.descending ? ' desc' : ''}`)
    this.#orderBy = terms.length > 0 ? ` order by ${terms.join(', ')}` : ''
  }

  async count(signal?: AbortSignal): Promise<number> {
    const { sql, args } = this.#from
    const [row] = await this.#client.query({ sql: `select count(*) ${sql}`, args }, signal)
    return Number(row![0])
  }

  async rows(offset: number, limit: number, signal?: AbortSignal): Promise<TableRow[]> {
    const rows = await this.#client.query(this.#select(this.#rowTerms(), offset, limit), signal)
    return rows.map((values) => this.#toRow(values))
  }

  /** Loads the row that now has the key of `row`. */
  async find(row: TableRow): Promise<TableRow | undefined> {
    const [values] = await this.#client.query(this.#selectByKey(this.#rowTerms(), row))
    return values && this.#toRow(values)
  }

  /**
   * Loads the whole value of an inexact cell, and records it in the row. Returns undefined if the
   * row no longer exists.
   */
  async value(row: TableRow, offset: number, column: number): Promise<Value | undefined> {
    const { key, columns } = this.#table
    const term = columnOf(columns[column]!.name)
    const isText = `typeof(${term}) = 'text'`
    const terms = [isText, `iif(${isText}, cast(${term} as blob), ${term})`]
    const statement =
      key.length > 0 ? this.#selectByKey(terms, row) : this.#select(terms, offset, 1)
    const [found] = await this.#client.query(statement)
    if (!found) return undefined
    const whole = found[0]
      ? decodeText(found[1] as Uint8Array)
      : { value: found[1]!, isInvalidText: false }
    row.wholes.set(column, whole)
    return whole.value
  }

  #rowTerms(): string[] {
    const { key, columns } = this.#table
    return [
      ...key.map(({ name }) => columnOf(name)),
      ...columns.map(({ name }) => excerptOf(columnOf(name))),
    ]
  }

  #toRow(values: readonly Value[]): TableRow {
    const { length } = this.#table.key
    return {
      key: values.slice(0, length),
      cells: values.slice(length).map(toCell),
      wholes: new Map(),
    }
  }

  #selectByKey(terms: readonly string[], row: TableRow): Statement {
    const from = `from ${quoteName(this.#table.name)} as t`
    return withArgs(
      (bind) => `select ${terms.join(', ')} ${from} where ${isRow(this.#table, row, bind)}`,
    )
  }

  #select(terms: readonly string[], offset: number, limit: number): Statement {
    const sql = `select ${terms.join(', ')} ${this.#from.sql}${this.#orderBy} limit ? offset ?`
    return { sql, args: [...this.#from.args, BigInt(limit), BigInt(offset)] }
  }
}

function excerptOf(term: string): string {
  const start = `iif(typeof(${term}) = 'blob', 'b' || hex(substr(${term}, 1, ${EXCERPT_BYTES})), 't' || substr(${term}, 1, ${EXCERPT_CHARS}))`
  const size = `octet_length(${term})`
  return `iif(${size} > ${CELL_BYTES_MAX}, '${MARK}' || ${size} || ${start}, ${term})`
}

function decodeText(bytes: Uint8Array): WholeValue {
  try {
    const value = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
    return { value, isInvalidText: false }
  } catch {
    return { value: bytes, isInvalidText: true }
  }
}

function toCell(value: Value): Cell {
  if (typeof value !== 'string' || !value.startsWith(MARK)) return value
  const [, bytes, type, start = ''] = /^(\d+)([bt])([^]*)/.exec(value.slice(MARK.length))!
  return new Excerpt(type === 'b' ? fromHex(start) : start, Number(bytes))
}
