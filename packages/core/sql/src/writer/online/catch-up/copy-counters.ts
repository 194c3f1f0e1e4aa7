import type { Connection } from '@quorumlite/sqlite'
import { COUNTERS_TABLE, type PlannedTable, type PlannedTables } from '../plan/planned-tables.ts'
import { isSameName, keyColumns, type TableShape, tableOf } from '../plan/stored-rows.ts'

/**
 * Gives the tables of the draft the AUTOINCREMENT counters that they have in the database. A rebuilt
 * table takes over the counter of its original, unless its own is higher. Even if no counter has
 * changed in the database, a replay may have raised one, because it inserts a row whose key has changed.
 */
export function copyCounters(
  database: Connection,
  draft: Connection,
  tables: PlannedTables,
  shapeOf: (table: PlannedTable) => TableShape,
): void {
  const stored = tables.sourceCountersRoot ? readCounters(database) : undefined
  const own = readCounters(draft)
  for (const table of tables.all) {
    const { name, source, group } = table
    if (name === undefined || !source || group.isLocked) continue
    const present = own.get(name)
    let counter = stored?.get(source.name)
    if (source.planned !== table) {
      const shape = shapeOf(table)
      if (!shape.hasCounter) continue
      const isHeir = source.planned.name === undefined || isSameName(name, source.name)
      const highest = table.isAsCopied ? readHighestKey(draft, shape) : (present ?? 0n)
      if (!isHeir || (counter ?? 0n) < highest) counter = highest
    }
    if (counter === present) continue
    const write = (sql: string, ...values: (string | bigint)[]): void => {
      using statement = draft.prepare(sql).statement!
      statement.run(values)
    }
    const counters = `main.${COUNTERS_TABLE}`
    if (counter === undefined) write(`DELETE FROM ${counters} WHERE name = ?`, name)
    else if (present === undefined) write(`INSERT INTO ${counters} VALUES (?, ?)`, name, counter)
    else write(`UPDATE ${counters} SET seq = ? WHERE name = ?`, counter, name)
  }
}

function readHighestKey(draft: Connection, shape: TableShape): bigint {
  const sql = `SELECT max(0, coalesce(max(${keyColumns(shape, 't').join()}), 0)) FROM ${tableOf(shape)} AS t`
  using statement = draft.prepare(sql).statement!
  return statement.all([], { integers: 'bigint' })[0]![0] as bigint
}

function readCounters(connection: Connection): Map<string, bigint> {
  const sql = `SELECT name, CAST(seq AS INTEGER) FROM main.${COUNTERS_TABLE}`
  using statement = connection.prepare(sql).statement!
  return new Map(statement.all([], { integers: 'bigint' }) as [string, bigint][])
}
