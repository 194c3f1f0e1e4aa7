// PostgreSQL has not enforced a constraint on all rows if it is NOT VALID, or if the rows of
// inheriting tables are merged into its table. The target cannot have a key or a NOT NULL
// constraint that such rows violate.

import { quoteName } from '@quorumlite/wire'
import { type Member, type Relation, toFrom } from './relations.ts'
import type { Snapshot } from './snapshot.ts'

export interface Key {
  /** The columns and expressions of a unique index. */
  readonly keys: readonly string[]
  readonly predicate: string | null
  readonly areNullsDistinct: boolean
}

/** Returns the members that have a NULL, out of the columns that are passed. */
export async function withNulls<T extends Member>(
  snapshot: Snapshot,
  relations: ReadonlyMap<number, Relation>,
  columns: readonly T[],
): Promise<Set<T>> {
  const found = new Set<T>()
  for (const [oid, own] of Map.groupBy(columns, ({ relation }) => relation)) {
    const tests = own.map(({ name }) => `bool_or(num_nulls(${quoteName(name)}) = 1)`)
    const [row] = await snapshot.query<{ results: (boolean | null)[] }>(
      `SELECT ARRAY[${tests.join(', ')}] AS results FROM ${toFrom(relations.get(oid)!)}`,
    )
    for (const column of own.filter((_, i) => row!.results[i])) found.add(column)
  }
  return found
}

export async function hasDuplicates(
  snapshot: Snapshot,
  table: Relation,
  { keys, predicate, areNullsDistinct }: Key,
): Promise<boolean> {
  const list = keys.map((it, i) => `(${it}) AS k${i}`)
  const names = keys.map((_, i) => `k${i}`).join(', ')
  const rows = await snapshot.query(
    `SELECT FROM (SELECT ${list.join(', ')} FROM ${toFrom(table)} WHERE ${predicate ?? 'true'}) t
     WHERE ${areNullsDistinct ? `num_nulls(${names}) = 0` : 'true'}
     GROUP BY ${names} HAVING count(*) > 1 LIMIT 1`,
  )
  return rows.length > 0
}
