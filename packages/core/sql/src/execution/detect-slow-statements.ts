import type { EngineBase } from '@quorumlite/sqlite'
import { type SlowStatementReport } from '../protocol/request-messages.ts'

const SQL_LENGTH_MAX = 64 * 1024

/** Reports the slow statements of this engine from now on. */
export function reportSlowStatements(
  engine: EngineBase,
  slowStatementMs: number,
  report: (report: SlowStatementReport) => void,
): void {
  if (slowStatementMs === Infinity) return
  engine.timeStatements(({ store, sql, parameterCount, durationMs }) => {
    // The name of a database's store begins with its id. Stores with other names hold files that
    // are being checked, and are not reported.
    const database = Number.parseInt(store)
    if (durationMs < slowStatementMs || Number.isNaN(database)) return
    const text = { sql: sql.slice(0, SQL_LENGTH_MAX), isTruncated: sql.length > SQL_LENGTH_MAX }
    report({ kind: 'slowStatement', database, ...text, parameterCount, durationMs })
  })
}
