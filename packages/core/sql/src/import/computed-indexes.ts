// The SQLite that wrote a file may compute other results for some expressions than this one: see
// "Stable results" in wasm/README.md. Lookups in such an index would miss rows.

import type { Connection } from '@quorumlite/sqlite'
import { allowingQuotedStrings, quoteName } from '@quorumlite/wire'
import { isOrdinarySqlError } from '../execution/errors.ts'
import { unsupported } from './sqlite-file.ts'

/** The indexes with a WHERE clause, or with a key that is an expression or a virtual column. */
const COMPUTED_INDEXES = `SELECT t.name, i.name FROM main.sqlite_schema AS t,
    temp.pragma_index_list(t.name, 'main') AS i
  WHERE t.type = 'table' AND t.rootpage > 0 AND (i.partial OR EXISTS (
    SELECT 1 FROM temp.pragma_index_xinfo(i.name, 'main') AS k WHERE k.cid = -2 OR k.cid IN (
      SELECT cid FROM temp.pragma_table_xinfo(t.name, 'main') WHERE hidden = 2)))`

/**
 * Rebuilds the computed indexes of each table that fails its integrity check. A file in which they
 * match stays unchanged.
 * @throws QuorumliteError UNSUPPORTED_DATABASE_FILE if an index cannot be built from its table
 */
export function repairComputedIndexes(file: Connection): void {
  const run = (sql: string): unknown => {
    using statement = file.prepare(allowingQuotedStrings(sql)).statement!
    return statement.all()[0]?.[0]
  }
  const byTable = Map.groupBy(file.cached(COMPUTED_INDEXES).all(), ([table]) => String(table))
  for (const [table, indexes] of byTable) {
    try {
      if (run(`PRAGMA main.integrity_check(${quoteName(table)})`) === 'ok') continue
      for (const [, index] of indexes) run(`REINDEX main.${quoteName(String(index))}`)
    } catch (error) {
      if (!isOrdinarySqlError(error)) throw error
      throw unsupported(
        `an index of table ${quoteName(table)} cannot be rebuilt (${error.message})`,
      )
    }
  }
}
