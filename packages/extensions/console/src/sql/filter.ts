// SQLite sorts every text after every number, so comparing one with the other gives no error, but a
// meaningless result. A filter therefore compares numbers with numbers and text with text, and the
// user is asked if the input and the column disagree.

import { type ColumnType, quoteName } from '@quorumlite/wire/browser'
import type { SqlClient, Statement } from '../api/sql-client.ts'
import {
  affinityOf,
  parseAs,
  parseBlobLiteral,
  parseFor,
  parseTypedEdit,
  type Value,
} from '../values.ts'
import { toCaselessGlob } from './caseless-glob.ts'
import { columnOf } from './row-conditions.ts'
import type { Table } from './schema.ts'

export const OPERATORS = [
  '=',
  '≠',
  '<',
  '≤',
  '>',
  '≥',
  'contains',
  'starts with',
  'is null',
  'is not null',
] as const

type Operator = (typeof OPERATORS)[number]

export interface Filter {
  readonly column: number
  readonly operator: Operator
  readonly text: string
  /** What the text means, if the user was asked. */
  readonly value?: Value
}

const ORDER_SYMBOLS: Partial<Record<Operator, string>> = {
  '<': '<',
  '≤': '<=',
  '>': '>',
  '≥': '>=',
}

/** Returns the value that a filter compares with. Undefined if its operator is no comparison. */
export function operandOf({ columns }: Table, filter: Filter): Value | undefined {
  const { column, operator, text, value } = filter
  if (value !== undefined) return value
  const { columnType } = columns[column]!
  if (columnType && (ORDER_SYMBOLS[operator] || operator === '=' || operator === '≠'))
    return ('unit' in columnType ? parseAs('integer', text) : undefined) ?? text.trim()
  if (ORDER_SYMBOLS[operator]) return parseBlobLiteral(text) ?? parseNumber(text) ?? text
  if (operator !== '=' && operator !== '≠') return undefined
  return parseBlobLiteral(text) ?? parseFor(columns[column]!.type, text)
}

/**
 * Whether the user has to say what a filter's text means: it is no number although the column holds
 * numbers, or it is a number that would be ordered among nothing but text.
 */
export async function isUnclear(client: SqlClient, table: Table, filter: Filter): Promise<boolean> {
  const operand = operandOf(table, filter)
  if (operand === undefined || typeof operand === 'object') return false
  const { name, type, columnType } = table.columns[filter.column]!
  if (columnType) return !isComparable(columnType, filter.text)
  const term = columnOf(name)
  const holds = async (condition: string): Promise<boolean> => {
    const sql = `select 1 from ${quoteName(table.name)} as t where ${condition} limit 1`
    return (await client.query({ sql })).length > 0
  }
  const holdsNumbers = async (): Promise<boolean> =>
    affinityOf(type) !== 'text' && (await holds(`typeof(${term}) in ('integer', 'real')`))
  const isOrder = ORDER_SYMBOLS[filter.operator] !== undefined
  if (typeof operand === 'string') return isOrder ? holds(isNumeric(term)) : holdsNumbers()
  return isOrder && !(await holdsNumbers()) && holds(`typeof(${term}) = 'text'`)
}

export function toCondition(table: Table, filter: Filter): Statement {
  const { operator, text } = filter
  const { name, type, columnType } = table.columns[filter.column]!
  const term = columnOf(name)
  if (operator === 'is null' || operator === 'is not null') return { sql: `${term} ${operator}` }
  if (operator === 'contains' || operator === 'starts with') {
    const isAnywhere = operator === 'contains'
    // LIKE ignores case only in ASCII.
    if (/[^\0-\x7f]/.test(text))
      return { sql: `${term} glob ?`, args: [`${isAnywhere ? '*' : ''}${toCaselessGlob(text)}*`] }
    const pattern = `${isAnywhere ? '%' : ''}${text.replace(/[\\%_]/g, '\\$&')}%`
    return { sql: `${term} like ? escape '\\'`, args: [pattern] }
  }
  const value = operandOf(table, filter)!
  // The column's type converts the value, or the statement fails.
  if (columnType) {
    const symbol = ORDER_SYMBOLS[operator] ?? (operator === '=' ? '=' : 'is not')
    return { sql: `${term} ${symbol} ?`, args: [value] }
  }
  // Both forms are compared, because a column without affinity may hold the number or its text.
  if (operator === '=') return { sql: `${term} in (?, ?)`, args: [value, text] }
  if (operator === '≠') return { sql: `coalesce(${term} not in (?, ?), 1)`, args: [value, text] }
  const symbol = ORDER_SYMBOLS[operator]!
  if (typeof value === 'bigint' || typeof value === 'number')
    return { sql: `${term} ${symbol} cast(? as numeric) and ${isNumeric(term)}`, args: [value] }
  // The plus keeps the column's affinity from turning the text into a number.
  const isConverted =
    typeof value === 'string' && parseNumber(value) !== undefined && affinityOf(type) !== 'text'
  const sql = `${isConverted ? '+' : ''}${term} ${symbol} ? and typeof(${term}) = typeof(?)`
  return { sql, args: [value, value] }
}

/**
 * Holds for a number, and for a text that is one. The cast gives the comparison numeric affinity:
 * https://sqlite.org/datatype3.html#type_conversions_prior_to_comparison
 */
function isNumeric(term: string): string {
  return `${term} <= cast(9e999 as numeric)`
}

/** Unlike a stored decimal, a compared one may have any number of digits. */
function isComparable(type: ColumnType, text: string): boolean {
  const isDecimal = type.kind === 'decimal' || type.kind === 'money'
  const value = parseTypedEdit(isDecimal ? { kind: 'decimal', storage: 'TEXT' } : type, text)
  return value !== undefined && value !== null
}

function parseNumber(text: string): Value | undefined {
  return parseAs('integer', text) ?? parseAs('real', text)
}
