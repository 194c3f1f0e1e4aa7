import { QuorumliteError, quoteText } from '@quorumlite/wire'
import type { Catalog } from '../source/catalog.ts'
import { isTable } from '../source/relations.ts'
import type { Snapshot } from '../source/snapshot.ts'
import { Names } from '../sql/names.ts'
import { inOrder } from '../sql/term.ts'
import type { PostgresCast } from '../storage/choose-storage.ts'
import { columnsOf, planColumns, resolveCasts } from './columns.ts'
import { type CreatedTable, planCreateTable } from './create-table.ts'
import { planForeignKeys } from './foreign-keys.ts'
import { planIndexes, primaryKeyOf } from './indexes.ts'
import { reportOmissions } from './omissions.ts'
import { type Definition, nameRelation, type Table, type TargetColumn } from './planning.ts'
import { type PostgresFinding, Report } from './report.ts'
import { findCounter, planSequenceTable, readSequences } from './sequences.ts'
import { planTriggers } from './triggers.ts'
import { planViews } from './views.ts'

export interface Plan {
  readonly tables: readonly TablePlan[]
  /** The statements that restore the sequences, after the rows have been inserted. */
  readonly sequences: readonly string[]
  readonly views: readonly Definition[]
  readonly findings: readonly PostgresFinding[]
}

export interface TablePlan extends Table, CreatedTable {
  readonly primaryKey: readonly TargetColumn[]
  readonly indexes: readonly Definition[]
  readonly triggers: readonly string[]
}

/** Translates the schema. @throws OptionError; QuorumliteError INVALID_ARGUMENT, POSTGRES_FAILED */
export async function planImport(
  snapshot: Snapshot,
  catalog: Catalog,
  casts: Readonly<Record<string, PostgresCast>>,
  divergences: ReadonlyMap<string, string>,
): Promise<Plan> {
  const planning = { snapshot, catalog, divergences, report: new Report(), names: new Names() }
  const sources = catalog.selected.filter((it) => isTable(it) && columnsOf(planning, it).length > 0)
  if (sources.length === 0) {
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      'the PostgreSQL database has no tables to import',
      {
        hint: 'Check the database name in the URL, and the selected schemas and tables.',
      },
    )
  }
  const storages = await resolveCasts(planning, sources, casts)
  const named = await inOrder(sources, async (source) => ({
    name: nameRelation(planning, source),
    source,
    columns: await planColumns(planning, source, storages),
  }))
  const views = new Map(
    catalog.selected
      .filter(({ kind }) => kind === 'view')
      .map((it) => [it, nameRelation(planning, it)]),
  )
  const sequences = await readSequences(planning, named)
  const keyed = await inOrder(named, async (table) => {
    const primaryKey = primaryKeyOf(planning, table)
    const counter = await findCounter(planning, table, primaryKey, sequences)
    const isKeyDeclared = !counter || (primaryKey.length === 1 && primaryKey[0] === counter.column)
    const { definitions, uniqueKeys } = await planIndexes(planning, table, isKeyDeclared)
    return { ...table, primaryKey, counter, indexes: definitions, uniqueKeys }
  })
  const byOid = new Map(keyed.map((table) => [table.source.oid, table]))
  const tables = await inOrder(keyed, async (table) => {
    const foreignKeys = await planForeignKeys(planning, table, byOid)
    const keys = {
      counter: table.counter?.column,
      primaryKey: table.primaryKey,
      foreignKeys,
      indexes: table.indexes,
    }
    const created = await planCreateTable(planning, table, keys)
    return { ...table, ...created, triggers: await planTriggers(planning, table, keys.counter) }
  })
  const counters = keyed.flatMap(({ name, counter }) =>
    counter ? [{ ...counter, table: name }] : [],
  )
  const plan = {
    tables,
    sequences: [
      // SQLite continues after the larger of this value and the largest key.
      ...counters.flatMap(({ table, last }) => [
        `DELETE FROM sqlite_sequence WHERE name = ${quoteText(table)}`,
        `INSERT INTO sqlite_sequence VALUES (${quoteText(table)}, ${last})`,
      ]),
      ...planSequenceTable(planning, named, counters, sequences),
    ],
    views: await planViews(planning, named, views),
  }
  await reportOmissions(planning)
  return { ...plan, findings: planning.report.findings }
}

/** Returns the statements that create the planned schema. */
export function schemaOf({ tables, sequences, views }: Plan): string {
  const statements = [
    ...tables.flatMap(({ create, indexes }) => [create, ...indexes.map(({ sql }) => sql)]),
    ...tables.flatMap(({ triggers }) => triggers),
    ...views.map(({ sql }) => sql),
    ...sequences,
  ]
  return statements.map((sql) => `${sql};\n`).join('')
}
