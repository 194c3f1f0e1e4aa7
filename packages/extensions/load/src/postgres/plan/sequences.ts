// A sequence becomes the AUTOINCREMENT counter of a table, or a row in a table of sequences.

import { quoteName, quoteText } from '@quorumlite/wire'
import { labelOf, toFrom } from '../source/relations.ts'
import { claimName, columnLabel, type Planning, type Table, type TargetColumn } from './planning.ts'

export interface Sequence {
  /** The value that nextval() returned last, or one increment before its first value. */
  readonly last: bigint
  readonly increment: bigint
}

/** A column that becomes the table's INTEGER PRIMARY KEY AUTOINCREMENT. */
export interface Counter extends Sequence {
  readonly column: TargetColumn
}

const INT64_MAX = 2n ** 63n - 1n

/** Sequences are not transactional, so their values are at least those of the snapshot's rows. */
export async function readSequences(
  { snapshot, catalog }: Planning,
  tables: readonly Table[],
): Promise<Map<number, Sequence>> {
  const used = tables.flatMap(({ columns }) =>
    columns.flatMap(({ source }) => source.sequence ?? []),
  )
  const selected = catalog.selected.filter(({ kind }) => kind === 'sequence').map(({ oid }) => oid)
  // The sequence of a column that is not imported is left out.
  const rows = await snapshot.query<{ oid: number; increment: string }>(
    `SELECT seqrelid AS oid, seqincrement AS increment FROM pg_sequence
     WHERE seqrelid = ANY ($1) OR (seqrelid = ANY ($2) AND NOT EXISTS (
       SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = seqrelid
         AND deptype IN ('a', 'i') AND refclassid = 'pg_class'::regclass AND refobjid <> ALL ($3)))
     ORDER BY seqrelid`,
    [used, selected, tables.map(({ source }) => source.oid)],
  )
  const sequences = new Map<number, Sequence>()
  for (const row of rows.filter(({ oid }) => catalog.relations.has(oid))) {
    const [state] = await snapshot.query<{ last_value: string; is_called: boolean }>(
      `SELECT last_value, is_called FROM ${toFrom(catalog.relations.get(row.oid)!)}`,
    )
    const increment = BigInt(row.increment)
    const last = BigInt(state!.last_value) - (state!.is_called ? 0n : increment)
    sequences.set(row.oid, { last, increment })
  }
  return sequences
}

/**
 * SQLite generates values only for the primary key. If the serial column is another one, it becomes
 * the primary key, provided that its values are unique.
 */
export async function findCounter(
  { snapshot, report }: Planning,
  table: Table,
  primaryKey: readonly TargetColumn[],
  sequences: ReadonlyMap<number, Sequence>,
): Promise<Counter | undefined> {
  const candidates = table.columns.filter(({ source, storage }) => {
    const sequence = sequences.get(source.sequence ?? 0)
    return (
      sequence &&
      sequence.increment > 0 &&
      sequence.last + sequence.increment > 0 &&
      source.isNotNull &&
      storage.format === 'integer'
    )
  })
  const column = candidates.find((it) => primaryKey.includes(it)) ?? candidates[0]
  if (!column) return undefined
  const label = columnLabel(table, column.source)
  if (primaryKey.length !== 1 || primaryKey[0] !== column) {
    const [row] = await snapshot.query<{ isUnique: boolean }>(
      `SELECT count(DISTINCT ${quoteName(column.source.name)}) = count(*) AS "isUnique" FROM ${toFrom(table.source)}`,
    )
    if (!row!.isUnique) return undefined
    const previous = primaryKey.length > 0 ? ' The previous primary key is now a unique key.' : ''
    report.add(
      'difference',
      label,
      `The column is now the primary key, because SQLite generates no other values.${previous}`,
    )
  }
  const { last, increment } = sequences.get(column.source.sequence!)!
  if (increment !== 1n)
    report.add('difference', label, `New values increase by 1 instead of ${increment}.`)
  const beforeNext = last + increment - 1n
  return { column, increment, last: beforeNext < INT64_MAX ? beforeNext : INT64_MAX }
}

/** Returns the statements that keep the sequences which are not the counter of exactly one column. */
export function planSequenceTable(
  planning: Planning,
  tables: readonly Table[],
  counters: readonly Counter[],
  sequences: ReadonlyMap<number, Sequence>,
): string[] {
  const users = new Map<number, TargetColumn[]>([...sequences.keys()].map((oid) => [oid, []]))
  for (const column of tables.flatMap(({ columns }) => columns))
    users.get(column.source.sequence ?? 0)?.push(column)
  const counted = new Set(counters.map(({ column }) => column))
  const kept = [...sequences].filter(([oid]) => {
    const columns = users.get(oid)!
    return columns.length !== 1 || !counted.has(columns[0]!)
  })
  if (kept.length === 0) return []
  const name = claimName(planning, 'sequences')
  const rows = kept.map(([oid, { last, increment }]) => {
    const label = labelOf(planning.catalog.relations.get(oid)!)
    const shared = users.get(oid)!.some((it) => counted.has(it))
      ? ' Each primary key that used it now counts on its own.'
      : ''
    planning.report.add(
      'difference',
      `sequence ${label}`,
      `Kept in a table, without its limits. Replace nextval() with: UPDATE ${name} SET value = value + increment WHERE name = ? RETURNING value.${shared}`,
    )
    const value = BigInt.asIntN(64, last) === last ? last : last + increment
    return `INSERT INTO ${quoteName(name)} VALUES (${quoteText(label)}, ${value}, ${increment})`
  })
  const columns =
    '"name" TEXT PRIMARY KEY,\n  "value" INTEGER NOT NULL,\n  "increment" INTEGER NOT NULL'
  return [`CREATE TABLE ${quoteName(name)} (\n  ${columns}\n) STRICT`, ...rows]
}
