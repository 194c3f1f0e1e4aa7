// Finds the one DuckDB type that holds all values of a column exactly.

import { QuorumliteError, quoteName, quoteText } from '@quorumlite/wire'
import {
  DECIMAL_DIGITS_MAX,
  type FieldType,
  OPEN_DECIMAL,
  plainTypeOf,
  type PlainType,
  sqlTypeOf,
  widestDecimal,
} from './column-types.ts'
import type { DuckDBSchema } from './duckdb-connection.ts'
import { scaleSql } from './rich-values.ts'
import {
  type ColumnLayout,
  fieldsOf,
  findColumn,
  sourcesOf,
  type TableLayout,
} from './table-layout.ts'

/** A table in DuckDB whose columns may have more than one field. */
export interface MixedTable {
  readonly schema: DuckDBSchema
  readonly layout: TableLayout
  readonly tenantColumn: string | undefined
}

const VALUES: Readonly<Record<PlainType, string>> = {
  integer: 'an integer',
  real: 'a floating-point number',
  text: 'text',
  blob: 'a blob',
  bytes: 'text that is not valid UTF-8',
}

/**
 * Returns the column with a single field that holds all of its values, or undefined if there is no
 * such type. A column with a declared type changes only from one numeric type to the other, or
 * to another scale if it is an open decimal.
 */
export async function withExactType(
  table: MixedTable,
  column: ColumnLayout,
): Promise<ColumnLayout | undefined> {
  const isNumeric = column.type === 'integer' || column.type === 'real'
  const others = column.otherTypes.filter((it) =>
    column.isDeclared ? isNumeric && (it === 'integer' || it === 'real') : it !== 'bytes',
  )
  if (column.declaredAs === OPEN_DECIMAL) others.push(await findScale(table, column))
  for (const type of [column.type!, ...others]) {
    if (await findMisfit(table, column, type)) continue
    const declaredAs = column.isDeclared ? (column.declaredAs ?? column.type!) : type
    const { name, isDeclared } = column
    return { name, type, isDeclared, otherTypes: [], ...(declaredAs !== type && { declaredAs }) }
  }
  return undefined
}

/**
 * Returns the error for a value that is missing from the column's main field, if there is one.
 *
 * @param databases limits the search to the rows of these databases
 */
export async function findMismatch(
  table: MixedTable,
  column: ColumnLayout,
  databases: readonly string[] | undefined,
): Promise<QuorumliteError | undefined> {
  const misfit = await findMisfit(table, column, column.type!, databases)
  if (!misfit) return undefined
  const message =
    `column ${quoteName(column.name)} of table ${quoteName(table.layout.name)} contains ` +
    `${VALUES[plainTypeOf(misfit)]}, which its DuckDB type ${sqlTypeOf(column.type!)} cannot hold exactly`
  const hint =
    'Correct the values in the source (SQLite finds them with typeof()), or set `mixedTypes: true` to store them in extra columns. ' +
    "If a migration has changed the column's type in every database, drop the table in DuckDB to have it copied again."
  return new QuorumliteError('DUCKDB_FAILED', message, { hint })
}

/** Whether an earlier layout of the table has stored the same values outside the main field. */
export function wasMixed(earlier: TableLayout | undefined, column: ColumnLayout): boolean {
  const old = earlier && findColumn(earlier, column.name)
  return old?.type === column.type && old.otherTypes.length > 0
}

/** Returns the decimal type with the smallest scale that keeps all digits after the point. */
async function findScale(
  { schema, layout, tenantColumn }: MixedTable,
  column: ColumnLayout,
): Promise<FieldType> {
  const scales = fieldsOf(layout, tenantColumn)
    .filter((field) => field.column === column)
    .map(({ name }) => `max(${scaleSql(quoteName(name))})`)
  const [row] = await schema.run<bigint[]>(
    `select greatest(0, ${scales.join()}) from ${schema.pathOf(layout.name)}`,
  )
  return widestDecimal(Math.min(Number(row![0]), DECIMAL_DIGITS_MAX))
}

/** Returns the type of a value that a field of type `target` cannot hold. */
async function findMisfit(
  { schema, layout, tenantColumn }: MixedTable,
  column: ColumnLayout,
  target: FieldType,
  databases?: readonly string[],
): Promise<FieldType | undefined> {
  const sources = sourcesOf(fieldsOf(layout, tenantColumn), column, target)
  const others = (Object.keys(sources) as FieldType[]).filter((type) => type !== target).toSorted()
  const where =
    tenantColumn && databases
      ? `where ${quoteName(tenantColumn)} in (${databases.map(quoteText).join()})`
      : ''
  const [counts] = await schema.run<bigint[]>(
    `select ${others.map((type) => `count(${sources[type]})`).join()} from ${schema.pathOf(layout.name)} ${where}`,
  )
  return others.find((_, i) => counts![i]! > 0n)
}
