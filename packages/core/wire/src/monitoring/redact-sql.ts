import { normalizeSql, withEllipsis } from './sql-normalizer.ts'

const LENGTH_MAX = 2_000

/** SQL for logs and traces: its normalized beginning. The time does not grow with its length. */
export function redactSql(sql: string, lengthMax: number = LENGTH_MAX): string {
  return redact(sql, lengthMax)
}

/** As `redactSql`, for a statement that has failed where its schema is unknown. It keeps no names. */
export function redactFailedSql(sql: string): string {
  return redact(sql, LENGTH_MAX, () => false)
}

function redact(sql: string, lengthMax: number, isKnownName?: () => boolean): string {
  const isPartial = sql.length > lengthMax
  const redacted = normalizeSql(sql.slice(0, lengthMax), { isPartial, isKnownName })
  return isPartial ? withEllipsis(redacted) : redacted
}
