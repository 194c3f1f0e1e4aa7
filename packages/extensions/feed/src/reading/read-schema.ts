import type { Database, OperationOptions, Transaction } from '@quorumlite/client'
import {
  KEY_ORDER_SQL,
  notCaptured,
  type Omission,
  RELATION_NAMES_SQL,
  SCHEMA_OBJECTS_SQL,
  storedDefinition,
} from '@quorumlite/wire'
import { readCapturedTables } from '../capture/captured-tables.ts'
import { readSettings } from '../capture/stored-cursors.ts'
import type { ResetChange, SchemaObject, TableInfo } from '../change-types.ts'
import type { OrderTerm, RowOrder } from './row-order.ts'

/** Returns all objects of the schema. The `sql` of one that is not safe to run is empty. */
export async function readSchemaObjects(db: Database): Promise<SchemaObject[]> {
  const objects = await db.query<SchemaObject>(SCHEMA_OBJECTS_SQL)
  return objects.map(withSafeSql)
}

function withSafeSql(object: SchemaObject): SchemaObject {
  return { ...object, sql: storedDefinition(object.sql) ?? '' }
}

export async function readReset(tx: Transaction): Promise<ResetChange> {
  return toReset(tx, await readCapturedTables(tx))
}

async function toReset(
  tx: Transaction,
  { tables, filter }: Awaited<ReturnType<typeof readCapturedTables>>,
): Promise<ResetChange> {
  if (filter) return { op: 'reset', tables, schema: filter.schema.map(withSafeSql) }
  const objects = await tx.query<SchemaObject>(SCHEMA_OBJECTS_SQL)
  // Views and virtual tables are included only if all tables are captured. A feed of selected
  // tables does not report their later changes.
  const hasAll = (await readSettings(tx))?.tables.length === 0
  const others = objects.filter(
    ({ type, sql }) => hasAll && (type === 'view' || sql.startsWith('CREATE VIRTUAL TABLE')),
  )
  // Names are compared in lower case, because a trigger stores its table's name as its statement
  // spelled it.
  const owners = new Set([...tables, ...others].map(({ name }) => name.toLowerCase()))
  const schema = objects.filter(({ table }) => owners.has(table.toLowerCase())).map(withSafeSql)
  return { op: 'reset', tables, schema }
}

/**
 * Returns the schema that a snapshot would begin with, and the readable tables, views and virtual
 * tables whose rows the feed does not deliver.
 */
export function readFeedContents(
  db: Database,
  options: OperationOptions,
): Promise<{ reset: ResetChange; omitted: Omission[] }> {
  const read = async (tx: Transaction): Promise<{ reset: ResetChange; omitted: Omission[] }> => {
    const captured = await readCapturedTables(tx)
    const reset = await toReset(tx, captured)
    if (captured.filter) return { reset, omitted: [...captured.filter.omitted] }
    const names = new Set(reset.tables.map(({ name }) => name))
    const omitted = (await tx.query<Omit<Omission, 'reason'>>(RELATION_NAMES_SQL))
      .filter(({ name }) => !names.has(name))
      .map(({ type, name }) => notCaptured(type, name))
    return { reset, omitted }
  }
  return db.transaction(read, { ...options, readOnly: true })
}

export async function readRowOrder(tx: Transaction, table: TableInfo): Promise<RowOrder> {
  if (!table.withoutRowid) return []
  type Term = { name: string; collation: OrderTerm['collation']; desc: number }
  const terms = await tx.query<Term>(KEY_ORDER_SQL, [table.name], { integers: 'number' })
  return terms.map(({ name, collation, desc }) => ({
    column: table.primaryKey.indexOf(name),
    collation,
    descending: desc === 1,
  }))
}
