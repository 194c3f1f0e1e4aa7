// Searches for a serial order in which plain SQLite, generating its own keys, gives the outcomes of a
// history. Keys may have gaps, so each one is compared as the tag of its row, and by its rank.

import { DatabaseSync } from 'node:sqlite'

export type Row = Record<string, unknown>

export interface Step {
  readonly sql: string
  /** The rows that the statement has returned, or the error of a constraint. */
  readonly outcome: readonly Row[] | 'constraint'
}

export interface History {
  readonly schema: string
  /** The statements of each committed transaction. */
  readonly transactions: readonly (readonly Step[])[]
  /** Queries that ran after all transactions. */
  readonly final: readonly Step[]
}

/**
 * A column named `T_key` holds a generated key of the table `T`. An insert reports its keys with
 * `returning id as T_new, tag`, and no table reuses one.
 */
function withoutKeys(steps: readonly Step[], all: readonly Step[]) {
  const tags = new Map<string, Map<unknown, unknown>>()
  for (const { outcome } of all)
    for (const row of outcome === 'constraint' ? [] : outcome)
      for (const name of Object.keys(row).filter((it) => it.endsWith('_new')))
        tags.getOrInsert(name.slice(0, -4), new Map()).set(row[name], row['tag'])
  const toTag = (name: string, value: unknown) =>
    /_(key|new)$/.test(name) ? (tags.get(name.slice(0, -4))?.get(value) ?? value) : value
  const outcomes = steps.map(({ outcome }) =>
    outcome === 'constraint'
      ? outcome
      : outcome.map((row) => Object.entries(row).map(([name, value]) => toTag(name, value))),
  )
  const ranks = [...tags]
    .toSorted(([a], [b]) => a.localeCompare(b))
    .map(([, keys]) => [...keys].toSorted(([a], [b]) => Number(a) - Number(b)).map((it) => it[1]))
  return { outcomes: JSON.stringify(outcomes), ranks: JSON.stringify(ranks) }
}

export function hasSerialOrder({ schema, transactions, final }: History): boolean {
  using plain = new DatabaseSync(':memory:')
  plain.exec(`${schema}; begin`)
  const observed = transactions.flat()
  const runAgain = ({ sql }: Step): Step => {
    try {
      return { sql, outcome: plain.prepare(sql).all() }
    } catch (error) {
      if (!String(error).includes('constraint failed')) throw error
      return { sql, outcome: 'constraint' }
    }
  }
  const search = (left: typeof transactions, done: readonly Step[]): boolean => {
    if (left.length === 0) {
      const [ours, theirs] = [withoutKeys(final, observed), withoutKeys(final.map(runAgain), done)]
      return ours.outcomes === theirs.outcomes && ours.ranks === theirs.ranks
    }
    return left.some((steps, i) => {
      plain.exec('savepoint attempt')
      const again = steps.map(runAgain)
      const all = [...done, ...again]
      const isSame = withoutKeys(steps, observed).outcomes === withoutKeys(again, all).outcomes
      const isFound = isSame && search(left.toSpliced(i, 1), all)
      plain.exec('rollback to attempt; release attempt')
      return isFound
    })
  }
  return search(transactions, [])
}
