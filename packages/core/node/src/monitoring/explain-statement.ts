import type { Clock } from '@quorumlite/runtime'
import type { SqlClient } from '@quorumlite/sql'
import { decodeRows, encodeParameters, encodeStatement, type SqlValue } from '@quorumlite/wire'
import type { StatementEntry } from './statement-table.ts'

const PLAN_LINES_MAX = 32

/**
 * Resolves with the query plan on the current schema, or undefined if there is none in time. It is
 * fetched by an ordinary query, so it has the limits of a query, and disturbs no transaction.
 */
export function explainStatement(
  sql: Pick<SqlClient, 'ask' | 'cancel'>,
  clock: Clock,
  { database, sample }: StatementEntry,
  timeoutMs: number,
): Promise<string[] | undefined> {
  if (!sample) return Promise.resolve(undefined)
  const statement = encodeStatement({
    sql: `EXPLAIN QUERY PLAN ${sample.sql.replace(/^[\s;]+/, '')}`,
    parameters: encodeParameters(Array.from({ length: sample.parameterCount }, () => null)),
  })
  return new Promise((resolve) => {
    const timer = clock.setTimer(timeoutMs, () => {
      resolve(undefined)
      sql.cancel(requestId)
    })
    const requestId = sql.ask({ kind: 'query', database, statement, credit: 1 }, (report) => {
      timer.cancel()
      const hasRows = report.kind === 'rows' && !report.moreCells
      resolve(
        hasRows ? formatPlan(decodeRows(report.cells, report.rowCount, report.columns)) : undefined,
      )
      if (report.kind === 'rows' && !report.last) sql.cancel(requestId)
    })
  })
}

/**
 * Turns the rows of EXPLAIN QUERY PLAN into indented lines. The columns are described at
 * https://sqlite.org/eqp.html.
 */
function formatPlan(rows: readonly SqlValue[][]): string[] {
  const depths = new Map<unknown, number>()
  return rows.slice(0, PLAN_LINES_MAX).map(([id, parent, , detail]) => {
    const depth = (depths.get(parent) ?? -1) + 1
    depths.set(id, depth)
    return '  '.repeat(depth) + /^.{0,200}/su.exec(String(detail))![0]
  })
}
