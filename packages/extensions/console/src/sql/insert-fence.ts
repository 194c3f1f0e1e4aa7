import { quoteName } from '@quorumlite/wire/browser'
import type { SqlClient } from '../api/sql-client.ts'
import { type Value } from '../values.ts'
import { type Bind, countOf, withArgs } from './row-conditions.ts'
import type { RowEdit } from './row-edit.ts'
import type { Table } from './schema.ts'

/** A generated rowid is above the highest remaining one, so only the last rows are counted. */
const RECENT_ROWS = 1_000
/** A longer value is recognized by its size, so that a request does not contain it twice. */
const COMPARED_LENGTH_MAX = 1_024

type Condition = (bind: Bind) => string

/**
 * Keeps a new row from being inserted twice when a save is repeated. It compares the number of
 * equal rows with the number before the first attempt.
 */
export interface InsertFence {
  /** Holds while no equal row has been added. */
  readonly isAbsent: Condition
  readonly isPresent: Condition
  /**
   * Holds while no row has been added that could be the new row, which a trigger or another client
   * may have changed since.
   */
  readonly isUntouched: Condition
}

export async function createFences(
  client: SqlClient,
  table: Table,
  inserts: readonly RowEdit[],
): Promise<InsertFence[]> {
  if (inserts.length === 0) return []
  const recent = await recentRows(client, table)
  const counts = inserts.map(({ values }) => {
    const keys = [...table.columns.keys()].filter((i) => table.columns[i]!.keyPosition > 0)
    const hasKey = keys.length > 0 && keys.every((i) => (values.get(i) ?? null) !== null)
    // NULL is not compared, because a rowid is generated in its place.
    const given = [...values.keys()].filter((i) => values.get(i) !== null)
    const countWith = (columns: readonly number[]) => (bind: Bind) =>
      countOf(table, [
        ...(hasKey ? [] : recent),
        ...columns.map((i) => resembles(table.columns[i]!.name, values.get(i)!, bind)),
      ])
    return { equal: countWith(given), possible: countWith(hasKey ? keys : []) }
  })
  const results = await client.transaction(
    counts.map(({ equal, possible }) =>
      withArgs((bind) => `select ${equal(bind)}, ${possible(bind)}`),
    ),
    'read',
  )
  return counts.map(({ equal, possible }, i) => {
    const [equalBefore, possibleBefore] = results[i]![0] as [bigint, bigint]
    return {
      isAbsent: (bind) => `${equal(bind)} <= ${equalBefore}`,
      isPresent: (bind) => `${equal(bind)} > ${equalBefore}`,
      isUntouched: (bind) => `${possible(bind)} = ${possibleBefore}`,
    }
  })
}

/** Returns the conditions that select the last rows of a table, and all that are added later. */
async function recentRows(client: SqlClient, { name, key, hasRowid }: Table): Promise<string[]> {
  if (!hasRowid) return []
  const rowid = key[0]!.name
  const sql = `select ${rowid} from ${quoteName(name)} order by 1 desc limit 1 offset ${RECENT_ROWS}`
  const [row] = await client.query({ sql })
  return row ? [`${rowid} > ${row[0] as bigint}`] : []
}

function resembles(name: string, value: Value, bind: Bind): string {
  const term = quoteName(name)
  if (value === null || typeof value === 'bigint' || typeof value === 'number')
    return `${term} = ${bind(value)}`
  if (value.length <= COMPARED_LENGTH_MAX) return `${term} = ${bind(value)}`
  const bytes = typeof value === 'string' ? new TextEncoder().encode(value) : value
  return `octet_length(${term}) = ${bytes.length}`
}
