import { normalizeSql, withEllipsis } from './sql-normalizer.ts'

const LENGTH_MAX = 2_000

/** SQL for logs and traces: its normalized beginning. The time does not grow with its length. */
export function redactSql(sql: string, lengthMax: number = LENGTH_MAX): string {
  const isPartial = sql.length > lengthMax
  const redacted = normalizeSql(sql.slice(0, lengthMax), { isPartial })
  return isPartial ? withEllipsis(redacted) : redacted
}
