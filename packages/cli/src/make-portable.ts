// An export orders the indexes of TEXT decimals by the `decimal` collation, which most builds of
// SQLite lack. Its CHECK constraints can also rely on column types, which they all ignore.

import { toPortableStatement } from '@quorumlite/feed'
import { dependsOnTypes, QuorumliteError, quoteName, readTypedColumns } from '@quorumlite/wire'

interface SchemaRow {
  readonly type: 'table' | 'index'
  readonly name: string
  readonly table: string
  /** Null for the index of a PRIMARY KEY or UNIQUE constraint. */
  readonly sql: string | null
}

const OBJECTS_SQL = `select type, name, tbl_name as "table", sql from sqlite_schema where rootpage > 0`
const COLLATED_SQL = `select i.name from sqlite_schema t, pragma_index_list(t.name) i
  where t.type = 'table' and t.rootpage > 0
    and exists (select 1 from pragma_index_xinfo(i.name) where lower(coll) = 'decimal')`

/**
 * Removes both from an exported file, and sorts the affected indexes again. The columns keep their
 * types and values. The file is damaged if this fails.
 *
 * @throws QuorumliteError UNSUPPORTED_DATABASE_FILE
 */
export function makePortable(path: string): void {
  try {
    const { DatabaseSync } = process.getBuiltinModule('node:sqlite')
    using file = new DatabaseSync(path, { defensive: false })
    file.exec('pragma journal_mode = off; pragma synchronous = off; pragma writable_schema = on')
    const objects = file.prepare(OBJECTS_SQL).all() as unknown as SchemaRow[]
    const collated = file.prepare(COLLATED_SQL).all() as { name: string }[]
    const unsorted = new Set(collated.map(({ name }) => name))
    const tables = objects.filter(({ type }) => type === 'table')
    const typed = new Map(tables.map(({ name, sql }) => [name, readTypedColumns(sql!)]))
    const update = file.prepare('update sqlite_schema set sql = ? where type = ? and name = ?')
    for (const { type, name, table, sql } of objects) {
      if (sql === null) continue
      const portable = toPortableStatement(sql)
      if (portable !== sql) update.run(portable, type, name)
      if (type === 'index' && dependsOnTypes(sql, typed.get(table) ?? new Set())) unsorted.add(name)
    }
    file.exec('pragma writable_schema = reset')
    for (const name of unsorted) file.exec(`reindex main.${quoteName(name)}`)
  } catch (cause) {
    const message = `cannot make the export portable: ${(cause as Error).message}`
    const hint = 'Export without --portable, or create the file with `quorumlite replica --once`.'
    throw new QuorumliteError('UNSUPPORTED_DATABASE_FILE', message, { cause, hint })
  }
}
