// A copy that checks each change against what it has.

import assert from 'node:assert'
import type { Database, Transaction } from '@quorumlite/client'
import type { Change, TableChange, TableInfo } from '@quorumlite/feed'
import type { SqlValue } from '@quorumlite/wire'
import { quote } from '../../support/random-sql.ts'

type Row = Record<string, SqlValue>

/** By table: its rows as sorted texts, which show the storage class of each value. */
export type Dump = Record<string, string[]>

/** What is left of a change in JSON. */
type AnyChange =
  | Exclude<Change, { op: 'insert' | 'update' | 'delete' }>
  | {
      op: 'insert' | 'update' | 'delete'
      table: string
      key: Row
      before?: Row | undefined
      after?: Row | undefined
      rowidAfter?: number | bigint | undefined
    }

interface Table {
  readonly info: TableInfo
  /** By the text of their keys. Values are in the order of `storedColumns`. */
  readonly rows: Map<string, SqlValue[]>
}

export class TableCopy {
  readonly #tables = new Map<string, Table>()

  /** @param isStrict false for a consumer that may get changes again */
  apply(changes: readonly AnyChange[], isStrict = true): void {
    for (const change of changes) {
      if (change.op === 'reset') {
        this.#tables.clear()
        for (const info of change.tables) this.#tables.set(info.name, { info, rows: new Map() })
      } else if (change.op === 'schema') for (const each of change.tables) this.#alter(each)
      else if (change.op === 'reload') this.#table(change.table).rows.clear()
      else {
        const { info, rows } = this.#table(change.table)
        const toValues = (row: Row): SqlValue[] => storedColumns(info).map((name) => row[name]!)
        const key = rowText(Object.values(change.key))
        if (isStrict)
          assert.equal(
            rowText(rows.get(key)),
            rowText(change.before && toValues(change.before)),
            `${change.op} of ${key} in ${info.name}`,
          )
        rows.delete(key)
        if (!change.after) continue
        const primary: SqlValue[] = info.primaryKey.map((name) => change.after![name]!)
        const isKeyed = primary.length > 0 && !primary.includes(null)
        const keyAfter =
          change.op === 'insert' ? key : rowText(isKeyed ? primary : [change.rowidAfter!])
        assert(!isStrict || !rows.has(keyAfter), `${info.name} has ${keyAfter} already`)
        rows.set(keyAfter, toValues(change.after))
      }
    }
  }

  dump(): Dump {
    return Object.fromEntries(
      [...this.#tables].map(([name, { info, rows }]) => [
        name,
        [storedColumns(info).join(), ...[...rows.values()].map(rowText).toSorted()],
      ]),
    )
  }

  #table(name: string): Table {
    return this.#tables.get(name) ?? assert.fail(`the copy has no table ${name}`)
  }

  #alter({ before, after, addedValue }: TableChange): void {
    const rows = before ? this.#table(before.name).rows : new Map<string, SqlValue[]>()
    if (before) this.#tables.delete(before.name)
    if (!after) return
    const [had, has] = [storedColumns(before ?? after), storedColumns(after)]
    const dropped = had.findIndex((name) => !has.includes(name))
    for (const values of rows.values()) {
      if (has.length > had.length) values.push(addedValue ?? null)
      if (has.length < had.length) values.splice(dropped, 1)
    }
    this.#tables.set(after.name, { info: after, rows })
  }
}

/** The same of a database, with plain queries. */
export function dumpDatabase(db: Database): Promise<Dump> {
  return db.transaction(dumpIn, { readOnly: true })
}

async function dumpIn(tx: Transaction): Promise<Dump> {
  const tables = await tx.query<{ name: string }>(
    "select name from sqlite_schema where type = 'table' and name not glob 'sqlite_*'",
  )
  const dump: Dump = {}
  for (const { name } of tables) {
    const columns = await tx.query<{ name: string }>(
      'select name from pragma_table_xinfo(?) where hidden <> 2',
      [name],
    )
    const names = columns.map((it) => it.name)
    const rows = await tx.query(`select ${names.map(quote).join()} from ${quote(name)}`, [], {
      values: true,
      integers: 'bigint',
    })
    dump[name] = [names.join(), ...rows.map(rowText).toSorted()]
  }
  return dump
}

/** Reads the JSON of batches, with integers as bigints. */
export function parseLossless<T>(json: string): T {
  const marked = json.replaceAll(/"(?:[^"\\]|\\.)*"|-?\d[\d.e+-]*/g, (token) =>
    /^-?\d+$/.test(token) ? `{"$integer":"${token}"}` : token,
  )
  return JSON.parse(marked, (_, value: Record<string, string> | null) => {
    if (value?.['$integer']) return BigInt(value['$integer'])
    if (value?.['$real']) return Number(value['$real'])
    return value?.['$blob'] === undefined ? value : Buffer.from(value['$blob'], 'hex')
  }) as T
}

function storedColumns({ columns }: TableInfo): string[] {
  return columns.filter(({ generated }) => generated !== 'virtual').map(({ name }) => name)
}

function rowText(values: readonly SqlValue[] | undefined): string {
  const show = (value: SqlValue): string => {
    if (typeof value === 'bigint') return `${value}n`
    if (typeof value === 'object' && value) return `x${Buffer.from(value).toString('hex')}`
    return typeof value === 'string' ? JSON.stringify(value) : String(value)
  }
  return values?.map(show).join() ?? 'no row'
}
