import type { Connection } from '@quorumlite/sqlite'
import { COUNTERS_TABLE, type PlannedTable, type PlannedTables } from '../plan/planned-tables.ts'
import { isSameName, type TableShape } from '../plan/stored-rows.ts'

/**
 * Gives the tables of the draft the AUTOINCREMENT counters that they have in the database. A rebuilt
 * table takes over the counter of its original, unless its own is higher.
 */
export function copyCounters(
  database: Connection,
  draft: Connection,
  tables: PlannedTables,
  shapeOf: (table: PlannedTable) => TableShape,
): void {
  const [stored, own] = [readCounters(database), readCounters(draft)]
  for (const table of tables.all) {
    const { name, source, group } = table
    if (name === undefined || !source || group.isLocked) continue
    const [counter, present] = [stored.get(source.name), own.get(name)]
    if (counter === present) continue
    if (source.planned !== table) {
      const isHeir = source.planned.name === undefined || isSameName(name, source.name)
      if (!isHeir || (counter ?? 0n) <= (present ?? 0n) || !shapeOf(table).hasCounter) continue
    }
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

function readCounters(connection: Connection): Map<string, bigint> {
  const sql = `SELECT name, CAST(seq AS INTEGER) FROM main.${COUNTERS_TABLE}`
  using statement = connection.prepare(sql).statement!
  return new Map(statement.all([], { integers: 'bigint' }) as [string, bigint][])
}
