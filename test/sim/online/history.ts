// Checks the writes to one database against plain SQLite. Their commit order comes from the data: each
// small write adds its name to `ledger`, together with the long writes that `trail` names by then.

import assert from 'node:assert/strict'
import type { Database } from '@quorumlite/client'
import { type LongWrite, Reference } from '../../support/help-desk.ts'

export const ORDER_TABLES = `
  create table ledger (place integer primary key, name text, trail text);
  create table trail (id integer primary key, names text);
  insert into trail values (1, '')`

export const recordSmall = (name: string): string =>
  `insert into ledger select (select count(*) from ledger), '${name}', names from trail`

/** An insert into `ledger` would lock that table. This statement is replayed instead. */
export const recordLong = (name: string): string => `update trail set names = names || ' ${name}'`

export interface Call {
  readonly name: string
  readonly write: Pick<LongWrite, 'statements' | 'isMigration'>
  readonly beganMs: number
  endedMs: number
  /** `invalid` means that the data or the schema is said to rule the write out. */
  outcome: 'committed' | 'failed' | 'invalid' | 'unknown'
  error?: string
  /** Set for a batch that has committed. */
  result?: { readonly index: number; readonly changes: readonly number[] } | undefined
}

/** The names of the committed writes, in their order. */
export async function readOrder(database: Database): Promise<string[]> {
  const sql = `select place, name, trail from ledger
    union all select 1e9, null, names from trail order by 1`
  const order: string[] = []
  let known = ''
  for (const { name, trail } of await database.query<{ name: string | null; trail: string }>(sql)) {
    assert(trail.startsWith(known), `${name} has not seen the long writes${known}`)
    order.push(...trail.slice(known.length).split(' ').slice(1), ...(name ? [name] : []))
    known = trail
  }
  return order
}

/** Returns plain SQLite after the same writes. Throws if the answers to the calls do not fit. */
export function replayHistory(calls: readonly Call[], order: readonly string[]): Reference {
  const names = new Set(order)
  assert.equal(names.size, order.length, `a write was committed twice: ${order.join()}`)
  for (const { name, outcome, error } of calls) {
    const isAllowed = outcome === 'unknown' || names.has(name) === (outcome === 'committed')
    assert(isAllowed, `the data contradicts the outcome of ${name}: ${error ?? outcome}`)
  }
  const byName = new Map(calls.map((call) => [call.name, call]))
  const committed = order.map((name) => byName.get(name)!)
  const reference = new Reference()
  reference.write({ statements: [ORDER_TABLES] })
  // A refusal has to be right for some state that the database had during the call.
  const unexplained = new Map(
    calls
      .filter(({ outcome }) => outcome === 'invalid')
      .map((call) => [call, committed.findLastIndex((it) => isBefore(it, call)) + 1]),
  )
  let index = 0
  for (const [place, next] of [...committed, undefined].entries()) {
    for (const [call, first] of unexplained) {
      if (place < first) continue
      if (reference.refuses(call.write)) unexplained.delete(call)
      else if (!next || next.beganMs > call.endedMs)
        assert.fail(`SQLite accepts ${describeCall(call)}, which failed with ${call.error}`)
    }
    if (!next) break
    const changes = write(reference, next)
    if (!next.result) continue
    assert.deepEqual(next.result.changes, changes, `the changes of ${describeCall(next)}`)
    assert(next.result.index >= index, `${next.name} has too early a position`)
    index = next.result.index
  }
  return reference
}

function write(reference: Reference, call: Call): number[] {
  try {
    return reference.write(call.write)
  } catch (error) {
    return assert.fail(`${describeCall(call)} was committed, but SQLite says: ${String(error)}`)
  }
}

function isBefore(earlier: Call, later: Call): boolean {
  return earlier.outcome === 'committed' && earlier.endedMs < later.beganMs
}

function describeCall({ name, write: { statements } }: Call): string {
  return `${name} (${statements.join('; ').slice(0, 200)})`
}
