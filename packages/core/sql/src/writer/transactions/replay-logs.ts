// Replays statement logs on the leader: those of a client that was granted the write lock, and that of
// a concurrent transaction. A commit is safe because the outcomes are compared.

import type { Connection } from '@quorumlite/sqlite'
import {
  decodeTransactionLogs,
  type Failure,
  hasSameOutcome,
  isOfData,
  type LoggedStatement,
  type Statement,
} from '@quorumlite/wire'
import { failure, toStatementFailure } from '../../execution/errors.ts'
import { RecordedInputs } from '../../execution/recorded-inputs.ts'
import type { RequestTimer } from '../../execution/request-timer.ts'
import { ResultBudget } from '../../execution/result-encoding.ts'
import { beginInner, endInner } from '../../execution/shared-transactions.ts'
import type { WriterServices } from '../writer-services.ts'
import type { KeyOrder } from './key-order.ts'
import type { AroundStatement, TransactionStatements } from './transaction-statements.ts'

/** The open transaction in which logs run. */
export interface ReplayTarget {
  readonly services: WriterServices
  readonly writer: Connection
  readonly statements: TransactionStatements
  readonly keyOrder: KeyOrder
}

/** What has run in a transaction so far. */
export interface Replayed {
  logs: number
  statements: number
  /** The indexes of the logs that were left out because of a conflict. */
  readonly conflicts: number[]
}

/**
 * Runs encoded TransactionLogs. Returns a failure if they must not be committed. Its `statementIndex`
 * counts the statements of all logs.
 */
export function replayLogs(
  encoded: Uint8Array,
  target: ReplayTarget,
  timer: RequestTimer,
  replayed: Replayed,
): Failure | undefined {
  const { writer, statements, keyOrder } = target
  try {
    for (const log of decodeTransactionLogs(encoded)) {
      // The deferred constraints of the last transaction are checked by COMMIT.
      if (replayed.logs++ > 0) writer.nextRequest()
      statements.beginNext()
      beginInner(writer)
      const mismatch = replayLog(log.statements, target, timer, (index) => ({
        ...failure('TRANSACTION_CONFLICT', MISMATCH),
        statementIndex: replayed.statements + index,
      }))
      const why = mismatch ?? (log.rollsBack ? undefined : keyOrder.endTransaction())
      const isLeftOut =
        why?.code === 'TRANSACTION_CONFLICT' && log.mayConflict && !writer.autocommit
      if (isLeftOut) replayed.conflicts.push(replayed.logs - 1)
      else if (why) return why
      replayed.statements += log.statements.length
      keyOrder.discardTransaction()
      endInner(writer, log.rollsBack || why !== undefined)
      timer.check()
    }
    return undefined
  } catch (error) {
    return toStatementFailure(error, {})
  }
}

/**
 * Runs statements until one has another outcome than in the log, and returns `toConflict` of its
 * index. A failure that does not follow from the rows is returned as it is.
 */
export function replayLog(
  log: readonly LoggedStatement[],
  target: ReplayTarget,
  timer: RequestTimer,
  toConflict: (index: number) => Failure,
): Failure | undefined {
  const { services, statements } = target
  for (const [index, logged] of log.entries()) {
    const { statement } = logged
    const budget = new ResultBudget(services.limits.resultBytesMax, statement.rowsBytesMax)
    const again = statements.step(statement, budget, timer, (run) => {
      timer.check()
      return withInputsOf(statement, target)(run)
    })
    if ('result' in again) {
      if (!hasSameOutcome(logged, again.result)) return toConflict(index)
    } else if (again.endsTransaction || !hasSameOutcome(logged, again.failure)) {
      return isOfData(again.failure) ? toConflict(index) : again.failure
    }
  }
  return undefined
}

/** Gives a statement that holds the write lock the inputs of its earlier run, if it has any. */
export function withInputsOf(
  statement: Statement,
  { services, writer, keyOrder }: ReplayTarget,
): AroundStatement {
  const { inputs } = statement
  if (!inputs) return (run) => keyOrder.record(run)
  return (run) => {
    const recorded = new RecordedInputs(statement)
    return keyOrder.record(() => recorded.apply(services.engine, writer, run), inputs.keys)
  }
}

const MISMATCH = 'a statement had a different outcome on the leader than in the calling thread'
