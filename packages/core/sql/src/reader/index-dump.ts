// Continues the query of an SQL dump with the rewritten rows of the database's virtual indexes.

import { isUint8Array } from 'node:util/types'
import type { Connection } from '@quorumlite/sqlite'
import {
  dumpIndex,
  encodeParameters,
  quoteName,
  type SeekRow,
  type Statement as StatementText,
  toBuffer,
  virtualIndexOf,
} from '@quorumlite/wire'
import { readDeleted } from '../execution/read-deleted.ts'

const VIRTUAL_TABLES_SQL = `SELECT CAST(name AS TEXT), CAST(sql AS TEXT) FROM main.sqlite_schema
  WHERE lower(type) = 'table' AND rootpage = 0 ORDER BY rowid`
/** A statement ends after this much text, or after this many steps of the rewriting. */
const CHARS_MAX = 128 * 1024
const STEPS_MAX = 256

/** Produces queries whose rows are the INSERT statements. The last query is the return value. */
export function* dumpIndexes(connection: Connection): Generator<StatementText, StatementText> {
  let [text, steps] = ['', 0]
  const take = (): StatementText => {
    const parameters = encodeParameters([Buffer.from(text)])
    ;[text, steps] = ['', 0]
    return { sql: 'SELECT ?', parameters }
  }
  for (const [table, sql] of connection.cached(VIRTUAL_TABLES_SQL).all() as [string, string][]) {
    const index = virtualIndexOf(sql)
    if (!index) continue
    for (const statement of dumpIndex(table, index, seekIn(connection, table))) {
      text += statement
      if (text.length >= CHARS_MAX || ++steps >= STEPS_MAX) yield take()
    }
  }
  return take()
}

function seekIn(connection: Connection, table: string): SeekRow {
  return (suffix, from) => {
    const sql = `SELECT rowid, * FROM main.${quoteName(`${table}_${suffix}`)} WHERE rowid >= ? ORDER BY rowid LIMIT 1`
    const [row] = readDeleted(connection, sql, [from])
    return row?.map((value) => (isUint8Array(value) ? toBuffer(value) : value))
  }
}
