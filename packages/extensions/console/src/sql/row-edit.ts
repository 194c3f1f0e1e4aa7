import { quoteName } from '@quorumlite/wire/browser'
import type { Cell, Value } from '../values.ts'
import { type Bind, countOf, isAsLoaded, isAsShown, isExactly, isRow } from './row-conditions.ts'
import { indexOfColumn, type Table } from './schema.ts'
import type { Action } from './side-effects.ts'
import type { TableRow } from './table-row.ts'

export interface RowEdit {
  /** The row as the user saw it before the edit. Undefined for a new row. */
  readonly row: TableRow | undefined
  /** New values, by the index of their column. */
  readonly values: Map<number, Value>
  isDeleted: boolean
  /** The columns that the table has lost since the edit, and that the row or the edit had. */
  readonly lostColumns?: readonly LostColumn[]
}

interface LostColumn {
  readonly name: string
  readonly seen: Cell | undefined
  readonly value: Value | undefined
}

/** Returns the edit for a table that has been altered. Columns are matched by their names. */
export function forAlteredTable(edit: RowEdit, before: Table, after: Table): RowEdit {
  const { row, values, isDeleted } = edit
  const sources = after.columns.map(({ name }) => indexOfColumn(before.columns, name))
  const moved = <T>(byColumn: ReadonlyMap<number, T>): Map<number, T> =>
    new Map(sources.flatMap((from, i) => (byColumn.has(from) ? [[i, byColumn.get(from)!]] : [])))
  const lost = before.columns.flatMap(({ name }, i) =>
    !sources.includes(i) && (row || values.has(i))
      ? { name, seen: row?.cells[i], value: values.get(i) }
      : [],
  )
  const cells = sources.map((from) => row?.cells[from] ?? null)
  return {
    row: row && { key: row.key, cells, wholes: moved(row.wholes) },
    values: moved(values),
    isDeleted,
    lostColumns: [...(edit.lostColumns ?? []), ...lost],
  }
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
 * Returns a condition that holds if an existing row still has all values that the user saw. Its key
 * does not identify it: a new row can reuse the key of a deleted one, and VACUUM can change rowids.
 */
export function isUnchanged(table: Table, edit: RowEdit, bind: Bind): string {
  const { row, values, isDeleted, lostColumns = [] } = edit
  if (lostColumns.length > 0) return '0'
  const conditions = [isRow(table, row!, bind)]
  for (const [i, { name }] of table.columns.entries()) {
    const isWhole = row!.wholes.has(i) && (isDeleted || values.has(i))
    if (isWhole) conditions.push(isAsLoaded(name, row!, i, bind))
    // A whole value is loaded later than its row, and the user has seen it only if it is edited.
    if (!isWhole || isDeleted) conditions.push(isAsShown(name, row!, i, bind))
  }
  return `${countOf(table, conditions)} = 1`
}

export function isGone(table: Table, row: TableRow, bind: Bind): string {
  return `${countOf(table, [isRow(table, row, bind)])} = 0`
}

/**
 * Returns a condition that holds if an updated row has its new values.
 *
 * @param keepsOthers whether no trigger changes the row's other columns, which then identify it
 */
export function isUpdated(table: Table, edit: RowEdit, keepsOthers: boolean, bind: Bind): string {
  const { row, values } = edit
  const { columns } = table
  const changesKey = [...values.keys()].some((i) => columns[i]!.keyPosition > 0)
  const conditions = columns.flatMap(({ name, keyPosition, isGenerated }, i) => {
    if (values.has(i)) return isExactly(name, values.get(i)!, bind)
    return keyPosition > 0 || (keepsOthers && !isGenerated) ? isAsShown(name, row!, i, bind) : []
  })
  return `${countOf(table, changesKey ? conditions : [isRow(table, row!, bind), ...conditions])} > 0`
}
