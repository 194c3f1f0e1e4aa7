// Runs a statement log again, in a grant or on a node, and compares the outcomes.

import {
  encodeStatement,
  hasSameOutcome,
  isOfData,
  isSlowPath,
  type LoggedStatement,
  type NowOrSoon,
  outcomeOf,
  QuorumliteError,
  type SlowPath,
  STATEMENT_LOG_BYTES_MAX,
  StatementLog,
  type StatementOutcome,
  STEPS_PER_TRANSACTION_MAX,
} from '@quorumlite/wire'
import assert from 'node:assert'
import type { Deadline } from '../timing/deadline.ts'
import { sendStep } from './node-requests.ts'
import { toQuorumliteError } from './transaction-errors.ts'
import { isOnNode, type NodeTransaction } from './transaction-sites.ts'
import type { GrantTransaction } from './write-lock-grant.ts'

/** Runs the statement of the log that has this index. It is called for each one, in their order. */
type RunAgain = (index: number) => NowOrSoon<StatementOutcome | SlowPath>

/**
 * Resolves with the log of this run, with the index of the first statement that has another outcome, or
 * with the reason why the leader has to run the log.
 *
 * @throws an error that does not follow from the rows, such as DATABASE_FULL
 */
export async function replay(
  log: StatementLog,
  site: NodeTransaction | GrantTransaction,
  isWithoutLock: boolean,
  deadline: Deadline,
): Promise<StatementLog | number | SlowPath> {
  const { statements } = log
  assert(statements, 'a transaction that moves has a log')
  if (isOnNode(site)) {
    using _hold = site.connection.keepAlive(site.begun.transaction)
    // Without the write lock, a node takes one request at a time.
    const window = isWithoutLock ? 1 : STEPS_PER_TRANSACTION_MAX
    return (await findMismatch(statements, sending(site, statements, window, deadline))) ?? log
  }
  if (log.bytes > STATEMENT_LOG_BYTES_MAX) return 'large_request'
  const replayed = new StatementLog()
  const mismatch = await findMismatch(statements, running(site, statements, replayed, deadline))
  return mismatch ?? (replayed.statements ? replayed : 'large_request')
}

async function findMismatch(
  statements: readonly LoggedStatement[],
  runAgain: RunAgain,
): Promise<number | SlowPath | undefined> {
  for (const [index, logged] of statements.entries()) {
    const attempt = runAgain(index)
    const again = attempt instanceof Promise ? await attempt : attempt
    if (isSlowPath(again)) return again
    if (hasSameOutcome(logged, again)) continue
    if (again instanceof QuorumliteError && !isOfData(again)) throw again
    return index
  }
  return undefined
}

/** Sends `window` statements in one round trip. None is retried, because that could reorder them. */
function sending(
  node: NodeTransaction,
  statements: readonly LoggedStatement[],
  window: number,
  deadline: Deadline,
): RunAgain {
  const outcomes: Promise<StatementOutcome>[] = []
  // Each is sent only after the one before it, because a congested connection reorders waiting requests.
  const send = (index: number): Promise<StatementOutcome> => {
    const next = index + 1
    const sendNext = next % window && statements[next] ? () => void send(next) : undefined
    const answer = sendStep(node, encodeStatement(statements[index]!.statement), deadline, sendNext)
    return (outcomes[index] = answer.catch(toQuorumliteError))
  }
  return (index) => outcomes[index] ?? send(index)
}

/** The run in a grant assigns the hidden rowids, so the leader gets the log of this run. */
function running(
  site: GrantTransaction,
  statements: readonly LoggedStatement[],
  replayed: StatementLog,
  deadline: Deadline,
): RunAgain {
  const record = (
    again: Awaited<ReturnType<typeof site.runAgain>>,
  ): StatementOutcome | SlowPath => {
    if (isSlowPath(again)) return again
    replayed.add(again.statement, outcomeOf(again))
    return outcomeOf(again)
  }
  return (index) => {
    const attempt = site.runAgain(statements[index]!.statement)
    return attempt instanceof Promise ? deadline.race(attempt).then(record) : record(attempt)
  }
}
