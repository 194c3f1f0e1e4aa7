// Runs many small writes of different requests in one SQLite transaction (group commit). Each
// request still gets its own result.

import type { Connection, Statement } from '@quorumlite/sqlite'
import {
  encodeResultList,
  type Failure,
  type StatementBatch,
  type Statement as StatementText,
} from '@quorumlite/wire'
import { ChangeCapture } from '../capture/change-capture.ts'
import { encodeOk, ResultBudget } from '../execution/result-encoding.ts'
import { toStatementFailure, wasStopped } from '../execution/errors.ts'
import type { RunningRequest } from '../execution/running-request.ts'
import { changesRows, prepareOrNot, runPrepared } from '../execution/prepare-and-run.ts'
import { CHANGES, schemaMayShare } from '../execution/shared-transactions.ts'
import { fillsNewTable, type SeenTables } from '../execution/table-guard/rebuild-guard.ts'
import { rebuildStepOf } from '../execution/table-guard/rebuild-step.ts'
import type { ExecutedAnswer } from '../protocol/request-messages.ts'
import type { ExecuteTask } from './writer-queue.ts'

/**
 * The maximum number of requests in one transaction. It is limited because the first one waits for
 * the last one.
 */
export const SHARED_REQUESTS_MAX = 512
/**
 * The limit on the total size of the results of one transaction, which all go into one log entry.
 */
const SHARED_RESULT_BYTES_MAX = 64 * 1024
/**
 * The limit on the total size of the parameters of one transaction. A large request would delay the
 * others by the time of its commit.
 */
const SHARED_PARAMETER_BYTES_MAX = 256 * 1024

export interface SharedOutcome {
  /** The encoded RecordedResults of the requests that were committed. */
  readonly results: readonly Uint8Array[]
  /** Set if nothing was committed: the index of the request that has to run alone. */
  readonly failedAt?: number
  /** True if the request at `failedAt` has used up its time, and needs a write thread. */
  readonly isLong?: boolean
  /**
   * Set if the `count` requests from `failedAt` on have failed for good with `failure`, and must
   * not run again.
   */
  readonly stopped?: { readonly count: number; readonly failure: Failure }
}

export interface SharedRules {
  /** Returns true when the time slice is over. */
  readonly isOver: () => boolean
  /** Called before each request, in order. Returns false if that one must not run. */
  readonly beginNext: () => boolean
  /** Called before the commit or the rollback, which no single request may interrupt. */
  readonly protect: () => void
  readonly seenTables: SeenTables | undefined
}

/**
 * Runs the first of these requests in one transaction: as many as consist of one statement that
 * changes rows. An undefined element stands for any other request. Each request sees the changes of
 * those before it.
 *
 * Sharing pays off because most of the cost of a small write is its commit. Pages that several
 * requests change are hashed, sent, and applied once.
 *
 * The conflict clauses FAIL and ROLLBACK can leave a statement half done, or undo others. So a
 * request that fails rolls back the whole transaction, and has to run again alone.
 */
export function executeShared(
  writer: Connection,
  requests: readonly (StatementText | undefined)[],
  { isOver, beginNext, protect, seenTables }: SharedRules,
): SharedOutcome {
  const results: Uint8Array[] = []
  let resultBytes = SHARED_RESULT_BYTES_MAX
  let parameterBytes = 0
  let isComplete = false
  const prepareNext = (): SharedStatement | undefined =>
    beginNext() ? sharedStatement(writer, requests[results.length], seenTables) : undefined
  try {
    let next = schemaMayShare(writer) ? prepareNext() : undefined
    if (!next) return { results }
    const capture = ChangeCapture.of(writer)
    writer.begin()
    capture.begin()
    writer.repeat(requests, () => {
      const { statement, text } = next!
      const budget = new ResultBudget(resultBytes, text.rowsBytesMax)
      const result = runPrepared(writer, statement, text, budget)
      writer.nextRequest()
      const encoded = encodeOk([result], budget)
      resultBytes -= encoded.length
      results.push(encoded)
      parameterBytes += text.parameters.cells.length
      // The transaction ends well before a result could exceed the limit, because that error would
      // roll back the other requests.
      const isFull =
        parameterBytes > SHARED_PARAMETER_BYTES_MAX || resultBytes < SHARED_RESULT_BYTES_MAX / 2
      next = isFull || isOver() ? undefined : prepareNext()
      return next !== undefined
    })
    isComplete = true
    protect()
    capture.commit()
    return { results }
  } catch (error) {
    protect()
    // `toStatementFailure` throws the error again if no statement can have caused it.
    const failure = toStatementFailure(error, { statementIndex: 0 })
    writer.rollback()
    if (failure.code === 'INTERRUPTED' && !isComplete)
      return { results: [], failedAt: results.length, isLong: true }
    if (wasStopped(failure) && failure.code !== 'INTERRUPTED') {
      // Any of the requests may have caused what happened during the commit.
      const [failedAt, count] = isComplete ? [0, results.length] : [results.length, 1]
      return { results: [], failedAt, stopped: { count, failure } }
    }
    return { results: [], failedAt: isComplete ? results.length >> 1 : results.length }
  }
}

/**
 * Builds `SharedRules.beginNext` for the writes of these tasks. The transaction ends before a write
 * that was cancelled.
 */
export function beginInOrder(
  tasks: readonly ExecuteTask[],
  database: number,
  running: RunningRequest,
): () => boolean {
  let at = 0
  let position = 0
  return () => {
    const task = tasks[at]
    if (!task) return false
    running.begin(task.requestId + position, database, task)
    if (++position === task.writes.length) {
      at++
      position = 0
    }
    return !running.isCancelled
  }
}

/** The statement of a write that may share its transaction; undefined for any other write. */
export function soleStatement({
  statements,
  foreignKeysOff,
  migration,
  settingsOn,
}: StatementBatch): StatementText | undefined {
  const hasOptions = foreignKeysOff || migration || settingsOn || statements[0]?.refusesActions
  return statements.length === 1 && !hasOptions ? statements[0] : undefined
}

/**
 * Groups the results of writes by task, and returns one answer for each of the first tasks that the
 * results cover.
 */
export function answersOf(
  tasks: readonly ExecuteTask[],
  results: readonly Uint8Array[],
): readonly ExecutedAnswer[] {
  const answers: ExecutedAnswer[] = []
  for (let at = 0; at < results.length;) {
    const { requestId, writes } = tasks[answers.length]!
    const result =
      writes.length === 1 ? results[at]! : encodeResultList(results.slice(at, at + writes.length))
    answers.push({ requestId, result })
    at += writes.length
  }
  return answers
}

interface SharedStatement {
  readonly statement: Statement
  readonly text: StatementText
}

/**
 * Compiles a request, or returns undefined if it cannot share a transaction. The error of a text
 * that does not compile is reported when it runs alone.
 */
function sharedStatement(
  writer: Connection,
  text: StatementText | undefined,
  seenTables: SeenTables | undefined,
): SharedStatement | undefined {
  if (!text) return undefined
  const statement = prepareOrNot(writer, text.sql)
  if (!statement || !mayShare(statement)) return undefined
  return fillsNewTable(rebuildStepOf(statement), seenTables) ? undefined : { statement, text }
}

/** Caches the result of `mayShare` for each prepared statement, so that its text is parsed once. */
const shareable = new WeakMap<Statement, boolean>()

function mayShare(statement: Statement): boolean {
  let may = shareable.get(statement)
  if (may === undefined) {
    may = changesRows(statement) && !CHANGES.test(statement.sql)
    shareable.set(statement, may)
  }
  return may
}
