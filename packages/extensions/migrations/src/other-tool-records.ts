// Reads the tables in which other migration tools record what they have applied. A database that
// was loaded from such a tool's project can then continue with `migrate`.
import type { Database, OperationOptions } from '@quorumlite/client'
import { QuorumliteError } from '@quorumlite/wire'
import { parseChangeset } from './liquibase-file.ts'
import type { LoadedMigration } from './load-migrations.ts'
import { compareNumbers, numberOf } from './migration-name.ts'

interface ToolTable {
  /** In lower case, as are the columns. */
  readonly table: string
  /** Columns that the table must have, which tell it from other tools' tables of the same name. */
  readonly columns: readonly string[]
  /** The SQL expression for the name or the number of a migration. */
  readonly id: string
  /**
   * SQL conditions on a row. `counts`: the row is to be considered. `failed`: its migration has
   * failed halfway. `includesEarlier`: it stands for all earlier migrations too.
   */
  readonly counts?: string
  readonly failed?: string
  readonly includesEarlier?: string
  /** The SQL expression for a part of a migration, and the parts that an applied one must have. */
  readonly parts?: { readonly sql: string; readonly of: (migration: LoadedMigration) => string[] }
}

export const TOOL_TABLES: readonly ToolTable[] = [
  // The table of golang-migrate.
  {
    table: 'schema_migrations',
    columns: ['version', 'dirty'],
    id: 'version',
    failed: 'dirty',
    includesEarlier: 'true',
  },
  // The table of dbmate.
  { table: 'schema_migrations', columns: ['version'], id: 'version' },
  {
    table: 'goose_db_version',
    columns: ['id', 'version_id', 'is_applied'],
    id: 'version_id',
    counts:
      'is_applied and version_id > 0 and id in (select max(id) from goose_db_version group by version_id)',
  },
  {
    table: 'flyway_schema_history',
    columns: ['version', 'type', 'success'],
    id: 'version',
    counts: `version is not null and type not like 'UNDO%' and type <> 'DELETE'
      and installed_rank in (select max(installed_rank) from flyway_schema_history group by version)`,
    failed: 'not success',
    includesEarlier: "type like '%BASELINE'",
  },
  {
    table: '_sqlx_migrations',
    columns: ['version', 'success'],
    id: 'version',
    failed: 'not success',
  },
  { table: '__diesel_schema_migrations', columns: ['version'], id: 'version' },
  {
    table: 'atlas_schema_revisions',
    columns: ['version', 'applied', 'total'],
    id: 'version',
    counts: "version not like '.%'",
    failed: 'applied < total',
    // A database that began at a baseline or a checkpoint has no records of earlier files.
    includesEarlier:
      "version = (select min(version) from atlas_schema_revisions where version not like '.%')",
  },
  // The table of wrangler, for Cloudflare D1.
  { table: 'd1_migrations', columns: ['name'], id: 'name' },
  // The table of sql-migrate.
  { table: 'gorp_migrations', columns: ['id'], id: 'id' },
  // The table of the npm package `sqlite`.
  { table: 'migrations', columns: ['id', 'up', 'down'], id: 'id' },
  // The table of Liquibase, which has a row for each changeset of a file.
  {
    table: 'databasechangelog',
    columns: ['id', 'author', 'filename', 'exectype'],
    id: 'filename',
    counts: "filename <> 'liquibase-internal'",
    parts: {
      sql: "author || ':' || id",
      of: ({ sql }) => sql.split('\n').flatMap((line) => parseChangeset(line)?.key ?? []),
    },
  },
  // The table of MyBatis. An application may have a similar one, so the description must match too.
  {
    table: 'changelog',
    columns: ['id', 'applied_at', 'description'],
    id: 'id',
    parts: {
      sql: 'description',
      of: ({ name }) => [name.replaceAll(/^\d+_?|\.sql$/g, '').replaceAll('_', ' ')],
    },
  },
]

/**
 * The migrations that the table of another tool lists as applied. Undefined if no table lists any.
 * Empty if all files come after the version that the table stands at.
 *
 * @param known the migrations that the table of an ORM lists, which are returned as well
 * @throws QuorumliteError INVALID_MIGRATIONS if the table lists an incomplete or unknown migration
 */
export async function readAppliedByOtherTool(
  db: Database,
  migrations: readonly LoadedMigration[],
  known: ReadonlySet<LoadedMigration>,
  options: OperationOptions,
): Promise<LoadedMigration[] | undefined> {
  const names = TOOL_TABLES.map(({ table }) => `'${table}'`).join()
  const present = await db.query<{ tbl: string; col: string }>(
    `select lower(t.name) as tbl, lower(c.name) as col from sqlite_schema t, temp.pragma_table_info(t.name) c
      where t.type = 'table' and lower(t.name) in (${names})`,
    [],
    options,
  )
  const tools = TOOL_TABLES.filter(({ table, columns }) =>
    columns.every((column) => present.some(({ tbl, col }) => tbl === table && col === column)),
  )
  // An application that has switched tools has the tables of several, whose migrations are united.
  const applied = new Set(known)
  let hasHistory = known.size > 0
  let unknown: QuorumliteError | undefined
  for (const tool of tools.filter((it) => it === tools.find(({ table }) => table === it.table))) {
    const { table, id, counts = 'true', failed = 'false', includesEarlier = 'false' } = tool
    const rows = await db.query<{ id: string; failed: unknown; earlier: unknown; part: string }>(
      `select cast(${id} as text) as id, ${failed} as failed, ${includesEarlier} as earlier,
        ${tool.parts?.sql ?? 'null'} as part from ${table} where ${counts}`,
      [],
      options,
    )
    const listed = new Set<LoadedMigration>()
    let missing: string | undefined
    for (const row of rows) {
      if (row.failed) throw refused(`${table} shows that migration ${row.id} was not completed`)
      const exact = migrations.filter((it) => isListed(it, row.id, false))
      // If the listed migration itself is not among the files, files with lower numbers may belong
      // to another series, and do not count as a match.
      const found =
        row.earlier && exact.length > 0
          ? migrations.slice(0, migrations.indexOf(exact.at(-1)!) + 1)
          : migrations.filter((it) => isListed(it, row.id, Boolean(row.earlier)))
      for (const it of found) listed.add(it)
      const [one, another] = exact.filter((it) => !it.isSummary)
      if (another) {
        throw refused(
          `${table} lists migration ${row.id}, which could be ${one!.name} or ${another.name}`,
        )
      }
      const isRecorded = (part: string): boolean =>
        rows.some((it) => it.part === part && it.id === row.id)
      const absent = one && tool.parts?.of(one).find((part) => !isRecorded(part))
      if (absent !== undefined)
        throw refused(`${table} lists migration ${row.id}, but not '${absent}' of ${one!.name}`)
      if (exact.length === 0 && (found.length > 0 || !row.earlier)) missing ??= row.id
    }
    hasHistory ||= rows.length > 0 && missing === undefined
    if (missing === undefined) for (const migration of listed) applied.add(migration)
    else if (listed.size > 0) throw unlisted(table, missing)
    else unknown ??= unlisted(table, missing)
  }
  if (unknown && applied.size === 0) throw unknown
  return hasHistory ? migrations.filter((migration) => applied.has(migration)) : undefined
}

function isListed(
  { name, file, number }: LoadedMigration,
  id: string,
  includesEarlier: boolean,
): boolean {
  if (/[a-z]/i.test(id)) return id === name || id === file || id.endsWith(`/${name}`)
  const listed = numberOf(id)
  if (number.length === 0 || listed.length === 0) return false
  // Only Flyway has numbers of several groups. For other tools, `003_2_columns` has the number 3.
  const order = compareNumbers(
    /(^|\/)[VB]\d/.test(name) ? number : number.slice(0, listed.length),
    listed,
  )
  return order === 0 || (includesEarlier && order < 0)
}

export function unlisted(table: string, id: string): QuorumliteError {
  return refused(`${table} lists migration ${id}, which is not among the provided migrations`)
}

export function refused(message: string): QuorumliteError {
  return new QuorumliteError('INVALID_MIGRATIONS', message, {
    hint: 'Set `baseline` (--baseline) to the name of the last migration that was fully applied to the database, or to `none`.',
  })
}
