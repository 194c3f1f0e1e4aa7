// Checks at the end of a run: the results that clients received against the final content of the database, and that content against
// plain SQLite.

import type { Client } from '@quorumlite/client'
import { checkBank } from '../../../checkers/bank.ts'
import { checkCounter, type Increment } from '../../../checkers/counter.ts'
import { checkListAppend, type ListTransaction } from '../../../checkers/list-append.ts'
import { checkRegisters, type RegisterOperation } from '../../../checkers/register.ts'
import { type Addition, checkSet } from '../../../checkers/set.ts'
import type { History, Write } from '../workload/history.ts'
import { ACCOUNTS, BALANCE, dumpOf, formatRows, LEDGER, TABLES } from '../workload/schema.ts'
import { checkJournals, checkPositions, checkTransactionReads } from './committed-reads.ts'
import { checkClaims, type Claim } from './slot-claims.ts'
import { runModel } from './sqlite-model.ts'

/** What the last reads return, after all faults have ended. */
export interface FinalState {
  /** Numbers of the committed writes, in commit order. */
  readonly journal: readonly number[]
  readonly content: string
}

export async function readFinalState(client: Client): Promise<FinalState> {
  const database = client.database(LEDGER)
  const options = { values: true, timeoutMs: 20_000 } as const
  const content: string[] = []
  for (const table of TABLES) {
    content.push(formatRows(table, await database.query(dumpOf(table), [], options)))
  }
  const journal = await database.query('select number from journal order by rowid', [], options)
  return { journal: journal.map(([number]) => Number(number)), content: content.join('\n') }
}

/** Returns all violations. */
export async function checkFinalState(history: History, final: FinalState): Promise<string[]> {
  const violations = [...history.violations]
  const byNumber = new Map(history.writes.map((write) => [write.number, write]))
  const unknown = final.journal.filter((number) => !byNumber.has(number))
  if (unknown.length > 0) {
    return [...violations, `no client has sent the committed writes ${unknown.join()}`]
  }
  violations.push(
    ...checkHistory(history, final),
    ...checkJournals(history.journals, final.journal),
    ...checkPositions(
      history.journalEnds,
      final.journal.map((number) => byNumber.get(number)?.index),
    ),
    ...checkTransactionReads(
      history.callbackRuns,
      final.journal.flatMap((number) => byNumber.get(number)?.steps ?? []).map((step) => [step]),
    ),
    ...(await checkContents(history, final, byNumber)),
  )
  return violations
}

/** Compares the database, its last copy and its last long read with plain SQLite. */
async function checkContents(
  { copies, longReads }: History,
  final: FinalState,
  byNumber: ReadonlyMap<number, Write>,
): Promise<string[]> {
  const violations: string[] = []
  for (const { journal, content } of [...copies.slice(-1), ...longReads.slice(-1), final]) {
    const model = await runModel(journal.map((number) => byNumber.get(number)?.statements ?? []))
    if (model === content) continue
    violations.push(`plain SQLite has another content:\n${firstDifference(model, content)}`)
  }
  return violations
}

function checkHistory(history: History, { journal }: FinalState): string[] {
  const committed = new Set(journal)
  const end = 1 + Math.max(0, ...history.writes.map(({ call }) => call))
  const { registerReads, listReads, bankReads, counterReads, journalReads, writes } = history
  const lastRead = { call: end + 1e9, return: end + 1e9 + 1, elements: journal }
  const committedWrites = writes.filter(({ number }) => committed.has(number))
  return [
    ...checkSet(writes.map(toAddition), [...journalReads, lastRead]),
    ...checkRegisters([...committedWrites.flatMap(toRegister), ...registerReads]),
    ...checkListAppend([...writes.flatMap((write) => toLists(write, committed)), ...listReads]),
    ...checkCounter(
      writes.flatMap((write) => toIncrement(write, committed)),
      counterReads,
    ),
    ...checkBank(bankReads, ACCOUNTS * BALANCE),
    ...checkClaims(committedWrites.flatMap(toClaim), history.refusals),
    ...history.sessionReads.flatMap((reads, client) =>
      checkSet(
        writes.map((write) => toSessionAddition(client, write)),
        reads,
      ),
    ),
  ]
}

/** Session consistency covers a client's own writes only: the writes of other clients may be missing. */
function toSessionAddition(client: number, write: Write): Addition {
  const addition = toAddition(write)
  const isKnown = write.client === client || addition.outcome !== 'added'
  return isKnown ? addition : { ...addition, outcome: 'unknown' }
}

function toClaim({ slot, number }: Write): Claim[] {
  return slot === undefined ? [] : [{ slot, number }]
}

export function toAddition({ number, call, return: end, outcome }: Write): Addition {
  const outcomes = { executed: 'added', 'not executed': 'not added', unknown: 'unknown' } as const
  return { element: number, call, return: end, outcome: outcomes[outcome] }
}

function toRegister({ register, call, return: end }: Write): RegisterOperation[] {
  return register ? [{ ...register, call, return: end }] : []
}

/** The journal decides the outcome also of transactions whose client got no result. */
function toLists(write: Write, committed: ReadonlySet<number>): ListTransaction[] {
  const { call, return: end, number, steps } = write
  if (!steps) return []
  return [{ steps, call, return: end, outcome: committed.has(number) ? 'committed' : 'aborted' }]
}

function toIncrement(write: Write, committed: ReadonlySet<number>): Increment[] {
  const { counter, call, return: end, number, outcome } = write
  if (!counter) return []
  if (!committed.has(number))
    return [{ call, return: end, outcome: 'not counted', value: undefined }]
  if (outcome !== 'executed') return [{ call, return: end, outcome: 'unknown', value: undefined }]
  return [{ call, return: end, outcome: 'counted', value: counter.value }]
}

function firstDifference(model: string, found: string): string {
  let at = 0
  while (model[at] === found[at]) at++
  const cut = (text: string): string => text.slice(Math.max(0, at - 100), at + 200)
  return `  model: ...${cut(model)}\n  found: ...${cut(found)}`
}
