// Most builds of SQLite accept strings in double quotes, so the schema of a file may contain them.
// Here its views and triggers would fail, and so would VACUUM and ALTER TABLE.

import type { Connection } from '@quorumlite/sqlite'
import { allowingQuotedStrings } from '@quorumlite/wire'
import { isOrdinarySqlError } from '../execution/errors.ts'

const CANDIDATES = `SELECT sql FROM main.sqlite_schema WHERE instr(sql, '"')
  AND (type <> 'table' OR sql LIKE '%check%' OR sql LIKE '%as%(%') ORDER BY rowid`
const TABLE = 'main.quorumlite_requoting'

/**
 * Puts the strings of a schema in single quotes. SQLite does that to the whole schema whenever a
 * column is renamed. A schema without such strings stays unchanged, and so does one that SQLite
 * cannot alter at all, for example because a view has lost its table.
 */
export function requoteStrings(file: Connection): void {
  const read = (): string[] => file.cached(CANDIDATES).all().map(String)
  const before = read()
  if (before.length === 0) return
  const run = (sql: string): void => {
    using statement = file.prepare(allowingQuotedStrings(sql)).statement!
    statement.run()
  }
  file.begin()
  try {
    run(`CREATE TABLE ${TABLE} (a)`)
    run(`ALTER TABLE ${TABLE} RENAME COLUMN a TO b`)
    run(`DROP TABLE ${TABLE}`)
    if (read().join() !== before.join()) file.commit()
  } catch (error) {
    if (!isOrdinarySqlError(error)) throw error
  }
  if (!file.autocommit) file.rollback()
}
