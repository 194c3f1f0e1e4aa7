// The SQL text that `activity` shows. Requests keep their statements encoded, and may be large.

import { peekBatchSql, peekSql, redactSql } from '@quorumlite/wire'

/** More than `redactSql` shows, so that it marks the cut. */
const TEXT_BYTES_MAX = 8 * 1024
const STATEMENTS_SHOWN = 4
/** Of one list. Redacting blocks the replica, so further texts are cut to `SHORT_UNITS`. */
const LIST_UNITS_MAX = 100_000
const SHORT_UNITS = 100

export function peekStatement(statement: Uint8Array): string[] {
  return [peekSql(statement, TEXT_BYTES_MAX)]
}

/** The first texts of a batch; an ellipsis stands for the others. */
export function peekBatch(statements: Uint8Array): string[] {
  const texts = peekBatchSql(statements, STATEMENTS_SHOWN + 1, TEXT_BYTES_MAX)
  return texts.map((text, i) => (i < STATEMENTS_SHOWN ? text : '…'))
}

/** The text of each of coalesced writes. */
export function peekCoalesced(statements: Uint8Array, count: number): string[] {
  let previous = ''
  return peekBatchSql(statements, count, TEXT_BYTES_MAX).map(
    (text) => (previous = text || previous),
  )
}

/** Returns a function that redacts the texts of one record after another. */
export function createRedactor(): (texts: readonly string[]) => string {
  let unitsLeft = LIST_UNITS_MAX
  const redact = (text: string): string => {
    const isCut = unitsLeft <= 0 && text.length > SHORT_UNITS
    unitsLeft -= text.length
    if (!isCut) return redactSql(text)
    return `${redactSql(text.slice(0, SHORT_UNITS).replace(/[\ud800-\udbff]$/, ''))}…`
  }
  // Each by itself: an unclosed quote in one text would turn the literals of the next into words.
  return (texts) => texts.map(redact).join('; ')
}
