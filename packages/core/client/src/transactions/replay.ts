// Decides whether a transaction can resume under a new BEGIN: after a failover, after moving from
// the calling thread to the leader, or after running without the write lock.

import {
  encodeStatement,
  hasSameOutcome,
  isSameTimeline,
  isSlowPath,
  type LoggedStatement,
  type LogPosition,
  outcomeOf,
  QuorumliteError,
  type SlowPath,
  STATEMENT_LOG_BYTES_MAX,
  StatementLog,
  STEPS_PER_TRANSACTION_MAX,
} from '@quorumlite/wire'
import assert from 'node:assert'
import type { Deadline } from '../timing/deadline.ts'
import { sendStep } from './node-requests.ts'
import { toQuorumliteError } from './transaction-errors.ts'
import type { NodeTransaction } from './transaction-sites.ts'
import type { GrantTransaction } from './write-lock-grant.ts'
import type { WriteLockTicket } from './write-lock-ticket.ts'

/**
 * Returns why a transaction must not resume, even if replaying its log produces the same outcomes.
 */
export function whyNotRunAgain(
  before: NodeTransaction,
  now: NodeTransaction,
  ticket: WriteLockTicket | undefined,
): string | undefined {
  const { position, grant } = before.begun
  assert(position, 'the answer to a BEGIN has a position')
  const replaced = whyReplaced({ position, database: grant?.database }, now)
  if (replaced) return replaced
  // The log does not record the client's reads outside the transaction.
  if (ticket?.hasReadOutside && !isUnchanged(before, now))
    return 'the client read the database outside the transaction, and other writes have since been committed'
  return undefined
}

/** Returns why `now` is not a transaction in the database that was read at `position`. */
export function whyReplaced(
  { position, database }: { readonly position: LogPosition; readonly database: number | undefined },
  { begun }: NodeTransaction,
): string | undefined {
  assert(begun.position, 'the answer to a BEGIN has a position')
  if (!isSameTimeline(position, begun.position))
    return 'its database has since been recovered or moved'
  return database === begun.grant?.database ? undefined : 'its database was dropped and recreated'
}

/** Whether nothing was committed between two BEGINs that the transaction of the first has not seen. */
export function isUnchanged(before: NodeTransaction, now: NodeTransaction): boolean {
  return now.begun.grant?.sequence === before.ownSequence.value
}

/**
 * Runs logged statements again. Resolves with the first one that has another outcome, if there is one.
 * None is retried, because that could change their order.
 *
 * @throws an error that does not follow from the rows, such as DATABASE_FULL
 */
export async function findMismatch(
  node: NodeTransaction,
  statements: readonly LoggedStatement[],
  isConcurrent: boolean,
  deadline: Deadline,
): Promise<LoggedStatement | undefined> {
  // A concurrent transaction takes one request at a time.
  const window = isConcurrent ? 1 : STEPS_PER_TRANSACTION_MAX
  for (let at = 0; at < statements.length; at += window) {
    const batch = statements.slice(at, at + window)
    const outcomes: Promise<Uint8Array | QuorumliteError>[] = []
    // Each is sent only after the one before it, because a congested connection reorders waiting requests.
    const send = (logged: LoggedStatement, index: number): (typeof outcomes)[number] => {
      const next = batch[index + 1]
      const sendNext = next && (() => void send(next, index + 1))
      const answer = sendStep(node, encodeStatement(logged.statement), deadline, sendNext)
      return (outcomes[index] = answer.catch(toQuorumliteError))
    }
    for (const [index, logged] of batch.entries()) {
      const again = await (outcomes[index] ?? send(logged, index))
      if (hasSameOutcome(logged, again)) continue
      const isError = again instanceof QuorumliteError
      if (isError && again.code !== 'SQL_ERROR' && !again.code.startsWith('CONSTRAINT')) throw again
      return logged
    }
  }
  return undefined
}

/**
 * Runs the log of a concurrent transaction in a grant. Resolves with the log of this run, the first
 * statement that has another outcome, or the reason why the leader has to run the log.
 */
export async function replayInGrant(
  site: GrantTransaction,
  { statements, bytes }: StatementLog,
): Promise<StatementLog | LoggedStatement | SlowPath> {
  assert(statements, 'a transaction without the write lock has a log')
  if (bytes > STATEMENT_LOG_BYTES_MAX) return 'large_request'
  const replayed = new StatementLog()
  for (const logged of statements) {
    const attempt = site.runAgain(logged.statement)
    const again = attempt instanceof Promise ? await attempt : attempt
    if (isSlowPath(again)) return again
    if (!hasSameOutcome(logged, outcomeOf(again))) return logged
    replayed.add(again.statement, outcomeOf(again))
  }
  return replayed.statements ? replayed : 'large_request'
}
