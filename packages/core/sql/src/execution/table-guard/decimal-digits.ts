// SQLite converts the text of an exact decimal to a number without an error, if it is copied into a
// column with a numeric type. The definitions do not show that if the column was in an intermediate
// table, or has another name and was filled by an expression.

import type { Connection } from '@quorumlite/sqlite'
import { quoteName } from '@quorumlite/wire'
import { hasRows } from './schema-queries.ts'
import type { Column, TableDefinition } from './table-definition.ts'

/** A TEXT column of decimals, some of whose values a number cannot represent. */
export interface DecimalColumn {
  readonly name: string
  /** False if only a REAL changes them, which also rounds long integers. */
  readonly changesAsNumeric: boolean
  /** Some of those values. */
  readonly examples: readonly string[]
}

const EXAMPLES_MAX = 16
/** A REAL ends long before this many digits. */
const EXAMPLE_CHARS_MAX = 400

export function readDecimals(connection: Connection, table: TableDefinition): DecimalColumn[] {
  return table.columns.flatMap(({ name, columnType }) => {
    if (columnType?.storage !== 'TEXT' || !/decimal|money/.test(columnType.kind)) return []
    const column = untyped(name)
    const changing = (type: string, comparison: string): string[] => {
      using query = connection.prepare(
        `SELECT DISTINCT substr(${column}, 1, ${EXAMPLE_CHARS_MAX}) FROM main.${quoteName(table.name)}
         WHERE typeof(${quoteName(name)}) = 'text' AND ${column} GLOB '*[0-9]'
         AND CAST(CAST(${column} AS ${type}) AS TEXT) <> ${column} COLLATE ${comparison} LIMIT ${EXAMPLES_MAX}`,
      ).statement!
      return query.all().map(([value]) => String(value))
    }
    const asNumeric = changing('NUMERIC', 'BINARY')
    const examples = asNumeric.length > 0 ? asNumeric : changing('REAL', 'decimal')
    return examples.length > 0 ? [{ name, changesAsNumeric: asNumeric.length > 0, examples }] : []
  })
}

/** Whether the column `receiver` of `table`, which got the values of `decimal`, has rounded them. */
export function hasLostDigits(
  connection: Connection,
  decimal: DecimalColumn,
  table: string,
  receiver: Column,
  isUnchanged: boolean,
): boolean {
  const [column, from] = [untyped(receiver.name), `FROM main.${quoteName(table)}`]
  const affinity = affinityOf(receiver.type)
  if (isUnchanged && (affinity === 'real' || (affinity === 'numeric' && decimal.changesAsNumeric)))
    return hasRows(
      connection,
      `SELECT 1 ${from} WHERE typeof(${quoteName(receiver.name)}) IN ('integer', 'real')`,
    )
  // An expression or an intermediate table may have rounded them, which only the values show. An
  // expression that computes other numbers, such as cents, does not have all of the examples.
  using query = connection.prepare(
    `SELECT CAST(${column} AS REAL), json_group_array(DISTINCT CAST(${column} AS TEXT) COLLATE BINARY)
     ${from} WHERE CAST(${column} AS REAL) IN (SELECT CAST(value AS REAL) FROM temp.json_each(?)) GROUP BY 1`,
  ).statement!
  const rows = query.all([JSON.stringify(decimal.examples)])
  const texts = new Map(rows.map(([number, all]) => [number, JSON.parse(String(all)) as string[]]))
  const present = decimal.examples.filter((it) => texts.has(Number(it)))
  const isPassedOn = isUnchanged || present.length === decimal.examples.length
  return isPassedOn && present.some((it) => !texts.get(Number(it))!.includes(it))
}

/** The text of a column, to which SQLite's own conversions apply. */
function untyped(column: string): string {
  return `(${quoteName(column)} || '')`
}

/** https://sqlite.org/datatype3.html#determination_of_column_affinity */
function affinityOf(type: string): 'numeric' | 'real' | 'other' {
  if (/int/i.test(type)) return 'numeric'
  if (/char|clob|text|blob|^(any)?$/i.test(type)) return 'other'
  return /real|floa|doub/i.test(type) ? 'real' : 'numeric'
}
