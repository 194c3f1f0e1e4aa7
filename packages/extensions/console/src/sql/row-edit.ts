import { quoteName } from '@quorumlite/wire/browser'
import { type Value } from '../values.ts'
import { type Bind, countOf, isAsLoaded, isAsShown, isExactly, isRow } from './row-conditions.ts'
import type { Table } from './schema.ts'
import type { Action } from './side-effects.ts'
import type { TableRow } from './table-row.ts'

export interface RowEdit {
  /** The row as the user saw it before the edit. Undefined for a new row. */
  readonly row: TableRow | undefined
  /** New values, by the index of their column. */
  readonly values: Map<number, Value>
  isDeleted: boolean
}

export function actionOf({ row, isDeleted }: RowEdit): Action {
  return !row ? 'insert' : isDeleted ? 'delete' : 'update'
}

export function toSql(table: Table, { row, values, isDeleted }: RowEdit, bind: Bind): string {
  const target = quoteName(table.name)
  if (row && isDeleted) return `delete from ${target} where ${isRow(table, row, bind)}`
  // OR ABORT is added only where it is needed, because it also overrides INSERT OR IGNORE and
  // INSERT OR REPLACE in triggers.
  const policy = table.hasConflictClause ? ' or abort' : ''
  const names = [...values.keys()].map((column) => quoteName(table.columns[column]!.name))
  const terms = [...values.values()].map(bind)
  if (row) {
    const assignments = names.map((name, i) => `${name} = ${terms[i]}`).join(', ')
    return `update${policy} ${target} set ${assignments} where ${isRow(table, row, bind)}`
  }
  if (names.length === 0) return `insert${policy} into ${target} default values`
  return `insert${policy} into ${target} (${names.join(', ')}) values (${terms.join(', ')})`
}

/**
 * Returns a condition that holds if an existing row still has the values that the edit replaces. In
 * a table without a primary key all columns are compared, because VACUUM can change its rowids.
 */
export function isUnchanged(table: Table, { row, values, isDeleted }: RowEdit, bind: Bind): string {
  const hasNoKey = table.columns.every(({ keyPosition }) => keyPosition === 0)
  const conditions = [isRow(table, row!, bind)]
  for (const [i, { name, keyPosition, isGenerated }] of table.columns.entries()) {
    if (isGenerated) continue
    const isReplaced = isDeleted || values.has(i)
    if (isReplaced) conditions.push(isAsLoaded(name, row!, i, bind))
    // A deletion is decided on what the grid shows, which is older than a whole value.
    if (isDeleted ? row!.wholes.has(i) : !isReplaced && (hasNoKey || keyPosition > 0))
      conditions.push(isAsShown(name, row!, i, bind))
  }
  return `${countOf(table, conditions)} = 1`
}

export function isGone(table: Table, row: TableRow, bind: Bind): string {
  return `${countOf(table, [isRow(table, row, bind)])} = 0`
}

/** Returns a condition that holds if an updated row has its new values. */
export function isUpdated(table: Table, { row, values }: RowEdit, bind: Bind): string {
  const { columns } = table
  const changesKey = [...values.keys()].some((i) => columns[i]!.keyPosition > 0)
  const conditions = columns.flatMap(({ name, keyPosition }, i) => {
    if (values.has(i)) return isExactly(name, values.get(i)!, bind)
    return keyPosition > 0 ? isAsShown(name, row!, i, bind) : []
  })
  return `${countOf(table, changesKey ? conditions : [isRow(table, row!, bind), ...conditions])} > 0`
}
