import { clusterOf, type ClusterStatements } from '@quorumlite/cluster'
import { LISTED_STATEMENTS_MAX, STATEMENT_ORDERS } from '@quorumlite/wire'
import type { DefineCommand } from '../../command-types.ts'
import { connectBy, withConnection } from '../../connection-flags.ts'
import { databaseName, integer, oneOf } from '../../option-parsers.ts'
import { printable, toJson } from '../../output.ts'
import { table } from '../../rendering/table-layout.ts'
import { describeUnanswered, withErrorTexts } from '../../reports/unanswered-members.ts'

const COLUMNS = ['database', 'calls', 'total ms', 'mean ms', 'max ms', 'rows', 'errors', 'lock ms']

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .description(`Shows statistics for each normalized statement, added up over all nodes, like
PostgreSQL's pg_stat_statements. The statements that have taken the most time come first, each with
its query plan. SCAN in a plan indicates a full table scan, which an index may avoid.

  rows       rows returned, or rows inserted, updated or deleted
  lock ms    time holding the write lock, until the transaction's next statement or its end`)
    .option('--db <NAME>', 'only this database (default: all)', databaseName)
    .option(
      '--sort <FIGURE>',
      `${STATEMENT_ORDERS.join(', ')} (default: total)`,
      oneOf(STATEMENT_ORDERS),
    )
    .option(
      '-n, --limit <N>',
      'number of statements to show (default: 10)',
      integer(1, LISTED_STATEMENTS_MAX),
    )
    .option('--reset', 'discard the statistics instead of showing them')
    .action(async ({ db: database, sort, limit = 10, reset, ...options }) => {
      await using client = await connectBy(options)
      const cluster = clusterOf(client)
      const timeoutMs = options.timeout
      if (reset) {
        const result = await cluster.resetStatements({ database, timeoutMs })
        const done = `reset the statement statistics of ${database ? `database '${database}'` : 'all databases'}`
        const lines = [done, ...describeUnanswered(result.unanswered)]
        return io.out(options.json ? toJson(withErrorTexts(result)) : lines.join('\n'))
      }
      const result = await cluster.statements({ database, sort, limit, timeoutMs })
      io.out(options.json ? toJson(withErrorTexts(result)) : describeStatements(result))
    })
}

/** Formats a table with the SQL and the plan of each statement below its row. */
function describeStatements({ statements, sinceMs, unanswered }: ClusterStatements): string {
  const since = `since ${new Date(sinceMs).toISOString().replace(/\.\d+/, '')}`
  const notes = describeUnanswered(unanswered)
  if (statements.length === 0) return [`no statements ${since}`, ...notes].join('\n')
  const [head, rule, ...rows] = table(
    COLUMNS,
    statements.map((it) => [
      it.database,
      it.calls,
      ...[it.totalMs, it.meanMs, it.maxMs].map(rounded),
      it.rows,
      it.errors,
      rounded(it.writeLockMs),
    ]),
  ).split('\n')
  const lines = statements.flatMap(({ sql, plan }, i) => [
    rows[i],
    `    ${printable(sql)}`,
    ...plan.map((step) => `      ${printable(step)}`),
    '',
  ])
  return [head, rule, ...lines, `counted ${since}`, ...notes].join('\n')
}

function rounded(ms: number): number {
  return Number(ms.toFixed(ms < 1 ? 3 : ms < 100 ? 1 : 0))
}
