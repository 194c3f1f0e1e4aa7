// Tells an empty database, on which every migration is still to run, from one that may have had them.

import type { Database, OperationOptions } from '@quorumlite/client'
import { foldName, OWN_TABLES, QuorumliteError, quoteText } from '@quorumlite/wire'
import { PRISMA_TABLE } from './orm-records.ts'
import { TOOL_TABLES } from './other-tool-records.ts'

/**
 * Returns a query for the names of all tables except those of SQLite, quorumlite and migration
 * tools. SQLite reserves its prefix. The others are known by their names and columns.
 */
export function applicationTablesSql(drizzleTable: string): string {
  const known = [
    ...[...OWN_TABLES].map(([table, { columns = [] }]) => [table, columns]),
    ...TOOL_TABLES.map(({ table, columns }) => [table, columns]),
    ['databasechangeloglock', ['id', 'locked']],
    [PRISMA_TABLE, ['migration_name']],
    [foldName(drizzleTable), ['hash', 'created_at']],
  ]
  return `select t.name from main.sqlite_schema t
    where t.type = 'table' and t.name not like 'sqlite\\_%' escape '\\' and not exists (
      select 1 from temp.json_each(${quoteText(JSON.stringify(known))}) known
      where known.value ->> 0 = lower(t.name) and not exists (
        select value from temp.json_each(known.value -> 1)
        except select lower(name) from temp.pragma_table_info(t.name, 'main')))`
}

/** Returns the name of an application table, or undefined if the database is empty. */
export async function findApplicationTable(
  db: Database,
  drizzleTable: string,
  options: OperationOptions,
): Promise<string | undefined> {
  const select = `${applicationTablesSql(drizzleTable)} limit 1`
  return (await db.query<{ name: string }>(select, [], options))[0]?.name
}

export function needsBaseline(table: string): QuorumliteError {
  const message = `the database has tables, such as ${table}, but no known migration history: set a baseline to say which migrations it already has`
  const hint = `Set \`baseline\` (--baseline) to the full name of the last migration that the database already has. To run all migrations on the existing tables, set it to \`none\`.`
  return new QuorumliteError('INVALID_MIGRATIONS', message, { hint })
}
