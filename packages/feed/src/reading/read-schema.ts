import type { Transaction } from '@quorumlite/client'
import { storedDefinition } from '@quorumlite/wire'
import { readCapturedTables } from '../capture/captured-tables.ts'
import { readSettings } from '../capture/stored-cursors.ts'
import type { ResetChange, SchemaObject, TableInfo } from '../change.ts'
import type { OrderTerm, RowOrder } from './row-order.ts'

/** A trigger may belong to a view. SQLite does not check what views and triggers refer to. */
const SCHEMA_SQL = `select lower(type) as type, cast(name as text) as name,
    cast(tbl_name as text) as "table", cast(sql as text) as sql
  from sqlite_schema where sql <> ''
  order by case lower(type) when 'table' then 0 when 'index' then 1 when 'view' then 2 else 3 end, rowid`

const ORDER_SQL = `select name, upper(coll) as collation, "desc" from temp.pragma_index_xinfo(?) where key order by seqno`

export async function readReset(tx: Transaction): Promise<ResetChange> {
  const tables = await readCapturedTables(tx)
  const objects = await tx.query<SchemaObject>(SCHEMA_SQL)
  // A feed of some tables has no changes of views and virtual tables.
  const hasAll = (await readSettings(tx))?.tables.length === 0
  const others = objects.filter(
    ({ type, sql }) => hasAll && (type === 'view' || sql.startsWith('CREATE VIRTUAL TABLE')),
  )
  // A trigger has the name of its table as its statement spells it.
  const owners = new Set([...tables, ...others].map(({ name }) => name.toLowerCase()))
  const schema = objects
    .filter(({ table }) => owners.has(table.toLowerCase()))
    .map((object) => ({ ...object, sql: storedDefinition(object.sql) ?? '' }))
  return { op: 'reset', tables, schema }
}

export async function readRowOrder(tx: Transaction, table: TableInfo): Promise<RowOrder> {
  if (!table.withoutRowid) return []
  type Term = { name: string; collation: OrderTerm['collation']; desc: number }
  const terms = await tx.query<Term>(ORDER_SQL, [table.name], { integers: 'number' })
  return terms.map(({ name, collation, desc }) => ({
    column: table.primaryKey.indexOf(name),
    collation,
    descending: desc === 1,
  }))
}

export function quote(name: string): string {
  return `"${name.replaceAll('"', '""')}"`
}
