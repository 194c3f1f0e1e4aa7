import {
  dependsOnTypes,
  firstWords,
  foldName,
  readTypedColumns,
  toPortableSql,
  withoutChecks,
} from '@quorumlite/wire'
import type { TableChange } from '../change-types.ts'

/**
 * Adapts a schema statement for a copy in another build of SQLite. That build ignores column types,
 * so a CHECK constraint on such a column could reject a row that the database has accepted.
 *
 * @param tables the tables that the statement has changed
 */
export function toPortableStatement(sql: string, tables: readonly TableChange[] = []): string {
  const head = firstWords(sql, 2)
  if (head !== 'create table' && head !== 'alter table') return toPortableSql(sql)
  const altered = tables
    .flatMap(({ after }) => after?.columns ?? [])
    .filter(({ columnType }) => columnType !== undefined && columnType !== 'boolean')
    .map(({ name }) => foldName(name))
  const typed = head === 'create table' ? readTypedColumns(sql) : new Set(altered)
  return toPortableSql(withoutChecks(sql, (check) => dependsOnTypes(check, typed)))
}
