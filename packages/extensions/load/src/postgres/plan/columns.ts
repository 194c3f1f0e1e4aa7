// Chooses the name and the storage of each column.

import { OptionError, quoteName, quoteText } from '@quorumlite/wire'
import type { Column } from '../source/catalog.ts'
import { namesOf, type Relation, toFrom } from '../source/relations.ts'
import { collate } from '../sql/collation.ts'
import { Names } from '../sql/names.ts'
import { inOrder } from '../sql/term.ts'
import { CASTS, defaultStorage, type PostgresCast } from '../storage/choose-storage.ts'
import { decimal } from '../storage/numbers.ts'
import type { Storage } from '../storage/storage.ts'
import { columnLabel, type Planning, type TargetColumn } from './planning.ts'

/** Returns the columns of a table, without those of its partitions. */
export function columnsOf({ catalog }: Planning, { oid }: Relation): Column[] {
  return catalog.columns.get(oid)!.filter(({ relation }) => relation === oid)
}

/**
 * Finds the columns that each cast applies to. A cast of a column overrides a cast of its type.
 *
 * @throws OptionError
 */
export async function resolveCasts(
  planning: Planning,
  tables: readonly Relation[],
  casts: Readonly<Record<string, PostgresCast>>,
): Promise<Map<Column, Storage>> {
  const all = tables.flatMap((source) =>
    columnsOf(planning, source).map((column) => ({ source, column })),
  )
  const [byType, byName]: [Column, Storage][][] = [[], []]
  for (const [target, cast] of Object.entries(casts)) {
    let found = all.filter(({ source, column }) =>
      namesOf(source).some((it) => `${it}.${column.name}` === target),
    )
    const matches = found.length > 0 ? byName! : byType!
    if (found.length === 0) {
      const [oid] =
        (await planning.snapshot.evaluate([`to_regtype(${quoteText(target)})::oid`])) ?? []
      if (!oid)
        throw new OptionError(
          'casts',
          `names '${target}', which is neither a TABLE.COLUMN of the import nor a type`,
        )
      found = all.filter(({ column: { type } }) =>
        [type, ...type.domains].some((it) => it.oid === Number(oid)),
      )
    }
    for (const { column, source } of found) {
      const storage = CASTS[cast](column.type)
      if (!storage)
        throw new OptionError(
          'casts',
          `cannot store ${columnLabel({ source }, column)}, which has the type ${column.type.sql}, as ${cast}`,
        )
      matches.push([column, storage])
    }
  }
  return new Map([...byType!, ...byName!])
}

/** Scans the table once if the choice for any column depends on its values. */
export async function planColumns(
  planning: Planning,
  source: Relation,
  casts: ReadonlyMap<Column, Storage>,
): Promise<TargetColumn[]> {
  const { report } = planning
  const columns = columnsOf(planning, source)
  const storages = await inOrder(columns, (column) =>
    withMoneyScale(planning, casts.get(column) ?? defaultStorage(column.type)),
  )
  const counts = await countRows(
    planning,
    source,
    storages.map((it, i) => (it.loses ?? it.fallback?.when)?.(quoteName(columns[i]!.name))),
  )
  const names = new Names()
  // If column names differ only by case, the lowercase column keeps its name, which needs no quotes.
  const claimed = new Map(
    columns
      .toSorted((a, b) => Number(/[A-Z]/.test(a.name)) - Number(/[A-Z]/.test(b.name)))
      .map((column) => [column, names.claim(column.name)]),
  )
  return columns.map((column, i) => {
    const [label, name, count] = [columnLabel({ source }, column), claimed.get(column)!, counts[i]!]
    const { fallback, loses } = storages[i]!
    const chosen = count > 0 && fallback ? fallback.storage : storages[i]!
    const { storage } = collate({ sql: '', storage: chosen }, column.collation)
    if (count > 0 && loses)
      report.add(
        'lossy-cast',
        label,
        `The cast changes ${count} ${count === 1 ? 'value' : 'values'}.`,
      )
    if (name !== column.name) report.add('difference', label, `Renamed to ${name}.`)
    if (storage.difference) report.add('difference', label, storage.difference)
    if (!column.collation.isDefault && storage.compares !== 'order')
      report.add(
        'difference',
        label,
        `The collation ${column.collation.name} is replaced by a comparison of code points.`,
      )
    const isTyped = storage.columnType !== undefined && storage.columnType.kind !== 'boolean'
    return { name, source: column, storage: { ...storage, isTyped } }
  })
}

/** Money is a 64-bit integer, whose scale depends on the server's lc_monetary. */
async function withMoneyScale({ snapshot }: Planning, storage: Storage): Promise<Storage> {
  if (storage.type.name !== 'money' || storage.format !== 'decimal') return storage
  const [scale] = (await snapshot.evaluate(['scale(0::money::numeric)']))!
  return decimal({ ...storage.type, modifiers: [19, Number(scale)] })
}

/** Counts the rows of the source that meet each condition. */
export async function countRows(
  { snapshot }: Planning,
  source: Relation,
  conditions: readonly (string | undefined)[],
): Promise<number[]> {
  if (conditions.every((it) => it === undefined)) return conditions.map(() => 0)
  const counts = conditions.map((it) => (it === undefined ? '0' : `count(*) FILTER (WHERE ${it})`))
  const [row] = await snapshot.query<{ counts: string[] }>(
    `SELECT ARRAY[${counts.join(', ')}]::text[] AS counts FROM ${toFrom(source)}`,
  )
  return row!.counts.map(Number)
}
