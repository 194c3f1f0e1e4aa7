// The counter of AUTOINCREMENT. In SQLite, a rebuilt table counts from its highest key, and so reuses
// the keys of deleted rows.

import type { Connection } from '@quorumlite/sqlite'
import { textsOf } from './schema-queries.ts'
import type { TableDefinition } from './table-definition.ts'

const COUNTER = `SELECT CAST(CAST(seq AS INTEGER) AS TEXT) FROM main.sqlite_sequence
  WHERE name = ? AND seq IS NOT NULL`
const UPDATE = 'UPDATE main.sqlite_sequence SET seq = ?2 WHERE name = ?1'
const INSERT = 'INSERT INTO main.sqlite_sequence VALUES (?1, ?2)'

export function readCounter(connection: Connection, table: TableDefinition): bigint | undefined {
  const [value] = table.hasAutoincrement ? textsOf(connection, COUNTER, table.name) : []
  return value === undefined ? undefined : BigInt(value)
}

export function raiseCounter(connection: Connection, table: TableDefinition, value: bigint): void {
  if (!table.hasAutoincrement) return
  const current = readCounter(connection, table)
  if ((current ?? 0n) >= value) return
  connection.cached(current === undefined ? INSERT : UPDATE).all([table.name, value])
}
