// SQL for the rows that a changeset cannot identify: those without a primary key, with NULL in it, or
// in a table whose key has its own collation.

import { isUint8Array } from 'node:util/types'
import type { Row } from '@quorumlite/client'
import { quoteName, quoteText, type SqlValue, toHex } from '@quorumlite/wire'
import type { TableInfo } from '../change-types.ts'
import { InvalidText } from '../invalid-text.ts'
import { hasKey, rowidName } from '../row-identity.ts'
import { writableColumns } from './changeset-writer.ts'

type Rowid = number | bigint | undefined

/** In a numeric column, SQLite 3.55 stores this real as an integer, and earlier versions do not. */
const REAL_OR_INTEGER = -(2 ** 63)

/**
 * Returns the INSERT for a row. It sets the rowid only in a table without a primary key. In other
 * tables rowids are not preserved, because a changeset does not carry them.
 */
export function insertStatement(table: TableInfo, row: Row, rowid: Rowid): string {
  const columns = writableColumns(table)
  const [names, values] = [columns.map(quoteName), columns.map((it) => toLiteral(row[it]!))]
  if (table.primaryKey.length === 0) {
    names.unshift(rowidName(table))
    values.unshift(String(rowid))
  }
  return `insert into ${quoteName(table.name)} (${names.join(', ')}) values (${values.join(', ')});`
}

export function deleteStatement(table: TableInfo, row: Row, rowid: Rowid): string {
  const name = quoteName(table.name)
  if (hasKey(table, row)) {
    // The first comparison lets SQLite use a key that has the column's collation.
    const terms = table.primaryKey.map((it) => `${quoteName(it)} = ${toLiteral(row[it]!)}`)
    return `delete from ${name} where ${terms.map((it) => `${it} and ${it} collate binary`).join(' and ')};`
  }
  const id = rowidName(table)
  if (table.primaryKey.length === 0) return `delete from ${name} where ${id} = ${rowid};`
  // The conditions compare type and bytes, because IS alone takes 2 for 2.0, and 'a' for 'A' under
  // NOCASE. Of several equal rows, any one is deleted.
  const columns = writableColumns(table)
  const conditions = columns.map((it) => {
    const [column, value] = [quoteName(it), toLiteral(row[it]!)]
    if (row[it] === null) return `${column} is null`
    if (row[it] === REAL_OR_INTEGER) return `${column} = ${value}`
    return `(${column} = ${value} collate binary and typeof(${column}) = typeof(${value}))`
  })
  const realsFirst = columns
    .filter((it) => row[it] === REAL_OR_INTEGER)
    .map((it) => `typeof(${quoteName(it)}) <> 'real'`)
  const order = realsFirst.length > 0 ? ` order by ${realsFirst.join(', ')}` : ''
  return `delete from ${name} where ${id} = (select ${id} from ${name} where ${conditions.join(' and ')}${order});`
}

function toLiteral(value: SqlValue): string {
  if (typeof value === 'number') return toRealLiteral(value)
  if (typeof value === 'string' && !value.includes('\0')) return quoteText(value)
  if (typeof value === 'string') return `cast(x'${toHex(Buffer.from(value))}' as text)`
  if (value instanceof InvalidText) return `cast(x'${toHex(value)}' as text)`
  return isUint8Array(value) ? `x'${toHex(value)}'` : String(value)
}

/**
 * Writes a real exactly, as an integer times powers of two, because SQLite does not round every
 * decimal literal correctly.
 */
function toRealLiteral(value: number): string {
  if (!Number.isFinite(value)) return value > 0 ? '9e999' : '-9e999'
  if (Object.is(value, -0)) return '-0.0'
  let [integer, exponent] = [value, 0]
  for (; !Number.isInteger(integer); exponent--) integer *= 2
  for (; !Number.isSafeInteger(integer); exponent++) integer /= 2
  let sql = `${integer} * 1.0`
  for (let left = Math.abs(exponent); left > 0; left -= 62)
    sql += ` ${exponent > 0 ? '*' : '/'} ${1n << BigInt(Math.min(left, 62))}`
  return `(${sql})`
}
