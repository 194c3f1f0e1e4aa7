import type { InlineNode } from '@quorumlite/node'
import { decodeRows, NO_PARAMETERS } from '@quorumlite/wire'
import { LEDGER } from './schema.ts'

const STATEMENT = { sql: 'select n from counter', parameters: NO_PARAMETERS }

/** Reads the counter as `db.query` does in the process of a node. Undefined if it would send the query. */
export async function readCounterLocally(node: InlineNode): Promise<number | undefined> {
  const { reader } = await node.openLocalDatabases()
  const answer = await reader.query(LEDGER, STATEMENT, 'linearizable')
  const rows = typeof answer === 'string' ? answer : answer.rows
  if (typeof rows === 'string') return undefined
  return Number(decodeRows(rows.cells, rows.rowCount, rows.columns)[0]?.[0])
}
