// Reads the outcomes of audited statements from the responses that their client gets.

import {
  type ClientResponseBody,
  currentCode,
  decodeRecordedFailure,
  decodeRecordedResult,
  decodeResultList,
  decodeStatementResult,
  type Failure,
  type LogPosition,
  type StatementResult,
} from '@quorumlite/wire'
import { outcomeOf } from './audit-log.ts'
import type { AuditedStatement } from './statement-events.ts'

export interface StatementOutcome extends Pick<AuditedStatement, 'outcome' | 'code' | 'error'> {
  readonly rows: number
  /** The log entry that has committed the statement. */
  readonly position?: LogPosition
}

/**
 * Returns the outcome of each statement that the last response to a request answers.
 *
 * @param parts the result, if it was sent in parts before the response
 */
export function outcomesOf(
  response: ClientResponseBody,
  statementCount: number,
  parts: Uint8Array | undefined,
): StatementOutcome[] {
  const { kind, value } = response
  if (kind === 'writeResult') {
    const result = parts ?? value.result
    if (value.count === 0) return outcomesOfWrite(result, value.position, statementCount)
    const results = decodeResultList(result, value.count)
    return results.flatMap((each) => outcomesOfWrite(each, value.position, 1))
  }
  const rows = kind === 'stepResult' ? rowsOf(decodeStatementResult(parts ?? value)) : 0
  const error = kind === 'failure' ? value.message : undefined
  return Array.from({ length: statementCount }, () => ({ ...outcomeOf(response), error, rows }))
}

/** Returns the denials in a response to SQL, without decoding any successful result. */
export function denialsIn({ kind, value }: ClientResponseBody): Failure[] {
  if (kind === 'failure') return isDenial(value) ? [value] : []
  // A result that was sent in parts leaves this one empty.
  if (kind !== 'writeResult' || value.result.length === 0) return []
  const results = value.count === 0 ? [value.result] : decodeResultList(value.result, value.count)
  return results.map(decodeRecordedFailure).filter(isDenial)
}

function isDenial(failure: Failure | undefined): failure is Failure {
  return failure?.code === 'PERMISSION_DENIED'
}

/** A write is atomic, so all its statements have the same outcome. */
function outcomesOfWrite(
  encoded: Uint8Array,
  position: LogPosition,
  length: number,
): StatementOutcome[] {
  const result = decodeRecordedResult(encoded)
  return Array.from({ length }, (_, i): StatementOutcome => {
    if (result.kind === 'failure') return failed(result.value, i)
    if (result.kind === 'notExecuted')
      return { outcome: 'failed', code: 'NOT_EXECUTED', error: undefined, rows: 0 }
    const own = result.kind === 'ok' ? result.value.results[i] : undefined
    return { outcome: 'succeeded', error: undefined, rows: own ? rowsOf(own) : 0, position }
  })
}

function failed(failure: Failure, index: number): StatementOutcome {
  const code = currentCode(failure.code)
  const error = (failure.statementIndex ?? index) === index ? failure.message : undefined
  return { outcome: code === 'PERMISSION_DENIED' ? 'denied' : 'failed', code, error, rows: 0 }
}

function rowsOf({ changes, rowCount }: StatementResult): number {
  return changes || rowCount
}
