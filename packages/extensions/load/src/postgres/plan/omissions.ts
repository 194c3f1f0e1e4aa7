// Reports the rows and objects of the selection that no other step of planning has dealt with.

import { isTable, labelOf, type Relation, toFrom, toName } from '../source/relations.ts'
import type { Planning } from './planning.ts'

const NAMED_MAX = 3

const RESTRICTIONS = {
  rule: 'Rewrite it as an SQLite trigger, or in your application.',
  policy:
    'There is no row-level security. All rows are imported, and a client with access to the table can use them all.',
}

export async function reportOmissions(planning: Planning): Promise<void> {
  const { catalog, report } = planning
  for (const relation of catalog.selected) {
    await reportRows(planning, relation)
    if (relation.kind === 'table') await reportHeirs(planning, relation)
    const on = `on ${labelOf(relation)}`
    // Any write to a view or foreign table fails, so nothing gets past its triggers and rules.
    for (const { kind, name, hasEffect } of catalog.restrictions.get(relation.oid)!) {
      const isLost = hasEffect && isTable(relation)
      const object = `${kind} ${name} ${on}`
      report.add(isLost ? 'lost-constraint' : 'not-translated', object, RESTRICTIONS[kind])
    }
    if (isTable(relation)) continue
    for (const { name } of catalog.triggers.get(relation.oid)!)
      report.add('not-translated', `trigger ${name} ${on}`, RESTRICTIONS.rule)
  }
  for (const partition of catalog.strayPartitions) {
    const root = labelOf(catalog.relations.get(partition.root)!)
    report.add(
      'lost-data',
      `partition ${labelOf(partition)}`,
      `Its rows are imported only as part of ${root}. Select or exclude that table.`,
    )
  }
  if (catalog.hasLargeObjects)
    report.add(
      'lost-data',
      'large objects',
      'Only the OIDs that refer to them are imported. To keep them, first copy them into bytea columns with lo_get().',
    )
  for (const routine of catalog.routines)
    report.add(
      'not-translated',
      `${routine.kind} ${labelOf(routine)}`,
      'Functions, procedures, event triggers and extensions are not imported.',
    )
  reportDialect(planning)
}

async function reportRows(planning: Planning, relation: Relation): Promise<void> {
  const { snapshot, catalog, report } = planning
  const [label, { kind }] = [labelOf(relation), relation]
  const object = `${kind} ${label}`
  if (kind === 'materialized view')
    report.add('not-translated', object, 'Compute its rows from the imported tables.')
  else if (kind === 'foreign table') {
    if (catalog.selected.some(({ heirs }) => heirs.merged.includes(relation.oid))) return
    report.add(
      'lost-data',
      object,
      'Its rows are stored outside this database. Copy them into an ordinary table, or exclude it.',
    )
  } else if (isTable(relation) && relation.columnCount === 0) {
    const rows = await snapshot.query(`SELECT FROM ${toFrom(relation)} LIMIT 1`)
    report.add(rows.length > 0 ? 'lost-data' : 'not-translated', object, 'It has no columns.')
  } else if (kind === 'partitioned table')
    report.add(
      'difference',
      label,
      'The partitions are merged into one table, which accepts rows outside their bounds.',
    )
}

async function reportHeirs(
  { snapshot, catalog, report }: Planning,
  table: Relation,
): Promise<void> {
  const { merged, apart, excluded } = table.heirs
  const label = labelOf(table)
  const list = (oids: readonly number[]): string => {
    const labels = oids.slice(0, NAMED_MAX).map((it) => labelOf(catalog.relations.get(it)!))
    return (
      labels.join(', ') + (oids.length > NAMED_MAX ? ` and ${oids.length - NAMED_MAX} more` : '')
    )
  }
  const add = async (oids: readonly number[], message: string): Promise<void> => {
    if (oids.length === 0) return
    const sql = `SELECT FROM ${toName(table)} WHERE tableoid = ANY ($1) LIMIT 1`
    const hasRows = (await snapshot.query(sql, [oids])).length > 0
    report.add(hasRows ? 'lost-data' : 'difference', label, message)
  }
  if (merged.length > 0)
    report.add(
      'difference',
      label,
      `It includes the rows of ${list(merged)}, which inherit from it. Its own constraints now apply to them, instead of theirs.`,
    )
  if (excluded.length > 0)
    report.add('difference', label, `It lacks the rows of ${list(excluded)}, which you excluded.`)
  const wider = merged.filter((it) => catalog.relations.get(it)!.columnCount > table.columnCount)
  await add(wider, `The columns that ${list(wider)} add to it are not imported.`)
  await add(
    apart,
    `Its queries no longer return the rows of ${list(apart)}, which inherit from it and become separate tables. To merge them into it, choose a --schema or --table without them.`,
  )
}

function reportDialect({ catalog, report }: Planning): void {
  const everywhere = (message: string): void => report.add('difference', 'all tables', message)
  if (!catalog.collations.default.isBinary)
    everywhere("Text sorts by code point instead of the database's collation, so Z comes before a.")
  everywhere('NULL sorts before other values. Add NULLS LAST to keep the order of PostgreSQL.')
  everywhere(
    'LIKE ignores the case of ASCII letters, and lower() and upper() change no others. Replace ILIKE with unicode_lower(a) LIKE unicode_lower(b).',
  )
  everywhere(
    'The range of an integer or float and the format of a UUID are not checked in new values.',
  )
  everywhere('Roles, privileges and comments are not imported.')
}
