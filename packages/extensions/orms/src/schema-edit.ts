// With `PRAGMA writable_schema`, programs on node-sqlite3 change a constraint by an UPDATE of
// sqlite_schema: https://sqlite.org/lang_altertable.html#otheralter. A node refuses that, because a
// wrong text would damage the database. This file gets the same result by recreating the object.

import { NO_RESULT, parseSql, type RunResult, type SqlSession } from '@quorumlite/client/internal'
import {
  allowingQuotedStrings,
  overridesPragma,
  quoteName,
  quoteText,
  readTypedColumns,
  type SqlParameters,
} from '@quorumlite/wire'

const SCHEMA_UPDATE =
  /^(\s*update\s+(?:\/\*.*?\*\/\s*)?)(?:main\.)?["`]?(sqlite_(?:master|schema))\b["`]?/i
const EDITED = 'temp.quorumlite_edited_schema'
const FORMER = 'quorumlite_former_table'

type Query = <T>(sql: string, params?: SqlParameters) => Promise<T[]>

export function editsSchema(sql: string): boolean {
  return SCHEMA_UPDATE.test(sql)
}

/** Applies the UPDATE to a copy of sqlite_schema, and replaces each object whose text has changed. */
export async function editSchema(
  session: SqlSession<object>,
  update: string,
  params: SqlParameters,
): Promise<RunResult<object>> {
  const run = (sql: string, values: SqlParameters = []): Promise<RunResult<object>> =>
    session.run({ parsed: parseSql(sql), params: values })
  const query: Query = async (sql, values) => (await run(sql, values)).rows as never
  const isLegacy = session.settings.some(({ name }) => name === 'legacy_alter_table')
  // A node lets a script switch foreign keys within a transaction.
  const restore = `PRAGMA foreign_keys = ${Number(session.hasForeignKeys)}; PRAGMA legacy_alter_table = ${Number(isLegacy)}`
  await run('SAVEPOINT quorumlite_edit')
  try {
    await run(`CREATE TABLE ${EDITED} AS SELECT * FROM main.sqlite_schema`)
    const { changes } = await run(update.replace(SCHEMA_UPDATE, `$1${EDITED} AS $2`), params)
    const changed = await query<{ type: string; name: string; sql: string }>(
      `SELECT type, name, sql FROM ${EDITED} EXCEPT SELECT type, name, sql FROM main.sqlite_schema`,
    )
    for (const { type, name, sql } of changed) {
      if (type === 'table') await replaceTable(query, name, sql)
      else await run(`DROP ${type} ${quoteName(name)}; ${allowingQuotedStrings(sql)}`)
    }
    await run(`DROP TABLE ${EDITED}; ${restore}`)
    await run('RELEASE quorumlite_edit')
    return { ...NO_RESULT, changes }
  } catch (error) {
    for (const sql of ['ROLLBACK TO quorumlite_edit', restore, 'RELEASE quorumlite_edit'])
      await run(sql).catch(() => undefined)
    throw error
  }
}

/** Values stay at the positions of their columns, as they would in the records of the table. */
async function replaceTable(query: Query, name: string, definition: string): Promise<void> {
  const table = quoteName(name)
  const dependents = await query<{ sql: string }>(
    "SELECT sql FROM main.sqlite_schema WHERE tbl_name = ? COLLATE NOCASE AND type != 'table' AND sql NOT NULL",
    [name],
  )
  // With these settings, other tables, views and triggers keep referring to the name.
  await query(`PRAGMA foreign_keys = OFF; PRAGMA legacy_alter_table = ON;
    ALTER TABLE ${table} RENAME TO ${FORMER}; ${allowingQuotedStrings(definition)}`)
  const columnsOf = async (of: string): Promise<string[]> => {
    const sql = `SELECT '_rowid_' AS name FROM pragma_table_list(?1) WHERE NOT wr
      UNION ALL SELECT name FROM pragma_table_xinfo(?1) WHERE NOT hidden`
    return (await query<{ name: string }>(sql, [of])).map((column) => quoteName(column.name))
  }
  const [from, to] = [await columnsOf(FORMER), await columnsOf(name)]
  await query(
    `INSERT INTO ${table} (${to.slice(0, from.length).join()}) SELECT ${from.slice(0, to.length).join()} FROM ${FORMER}`,
  )
  if (
    /\bautoincrement\b/i.test(definition) &&
    (await query("SELECT 1 FROM sqlite_schema WHERE name = 'sqlite_sequence'")).length > 0
  )
    await query(`DELETE FROM sqlite_sequence WHERE name = ${quoteText(name)};
      UPDATE sqlite_sequence SET name = ${quoteText(name)} WHERE name = '${FORMER}'`)
  // The edit itself names the constraints that go. Without its type, a column could lose digits.
  const [former] = await query<{ sql: string }>(
    `SELECT sql FROM main.sqlite_schema WHERE name = '${FORMER}'`,
  )
  const keepsTypes = readTypedColumns(former!.sql).isSubsetOf(readTypedColumns(definition))
  await query(`${keepsTypes ? `${overridesPragma(['allow-loss'])};` : ''} DROP TABLE ${FORMER}`)
  for (const { sql } of dependents) await query(allowingQuotedStrings(sql))
}
