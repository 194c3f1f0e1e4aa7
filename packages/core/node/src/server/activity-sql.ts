// Extracts the SQL text that `activity` shows. Requests keep their statements encoded and may be
// large, so only the beginning is decoded.

import {
  peekBatchSql,
  peekLogsSql,
  peekSql,
  peekSqlAt,
  redactFailedSql,
  redactSql,
} from '@quorumlite/wire'
import type { Responder } from './responder.ts'

/**
 * This many bytes of a statement are decoded. That is more than `redactSql` shows, so that it marks
 * a longer text as cut.
 */
const TEXT_BYTES_MAX = 8 * 1024
const STATEMENTS_SHOWN = 4
/**
 * One activity list redacts this many UTF-16 code units of SQL in full. Redacting blocks the
 * replica worker, so further texts are cut to `SHORT_UNITS`.
 */
const LIST_UNITS_MAX = 100_000
const SHORT_UNITS = 100

export function peekStatement(statement: Uint8Array): string[] {
  return [peekSql(statement, TEXT_BYTES_MAX)]
}

export function sqlOfStep({ request, uploadedSql, hasStepFailed }: Responder): readonly string[] {
  const texts =
    request.kind !== 'step' || 'upload' in request.value.statement
      ? (uploadedSql ?? [])
      : peekStatement(request.value.statement)
  return hasStepFailed ? texts.map(redactFailedSql) : texts
}

/** Returns the SQL of the first statement in the logs of a grant. */
export function peekLogs(logs: Uint8Array): string[] {
  return [peekLogsSql(logs, TEXT_BYTES_MAX)]
}

/** Returns the SQL of the first statements of a batch. An ellipsis stands for the others. */
export function peekBatch(statements: Uint8Array): string[] {
  const texts = peekBatchSql(statements, STATEMENTS_SHOWN + 1, TEXT_BYTES_MAX)
  return texts.map((text, i) => (i < STATEMENTS_SHOWN ? text : '…'))
}

/** Returns the SQL of the statement of a batch that has this index. */
export function peekBatchAt(statements: Uint8Array, index: number): string[] {
  return [peekSqlAt(statements, index, TEXT_BYTES_MAX)]
}

/** Returns the SQL of each write in a request of coalesced writes. */
export function peekCoalesced(statements: Uint8Array, count: number): string[] {
  let previous = ''
  return peekBatchSql(statements, count, TEXT_BYTES_MAX).map(
    (text) => (previous = text || previous),
  )
}

/**
 * Returns a function that redacts the SQL texts of one activity record. All its calls share the
 * budget `LIST_UNITS_MAX`.
 */
export function createRedactor(): (texts: readonly string[]) => string {
  let unitsLeft = LIST_UNITS_MAX
  const redact = (text: string): string => {
    const isCut = unitsLeft <= 0
    unitsLeft -= text.length
    return isCut ? redactSql(text, SHORT_UNITS) : redactSql(text)
  }
  // Each text is redacted separately. If they were joined first, an unclosed quote in one text
  // would make the literals of the next look like SQL words, which are shown.
  return (texts) => texts.map(redact).join('; ')
}
