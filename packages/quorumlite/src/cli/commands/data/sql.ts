import { Option } from '@commander-js/extra-typings'
import { splitStatements, type ConsistencyLevel } from '@quorumlite/client'
import { PRODUCT_VERSION } from '@quorumlite/node'
import { QuorumliteError } from '@quorumlite/wire'
import { usage, type CommandIo, type DefineCommand } from '../../command.ts'
import {
  connectBy,
  connectOptions,
  CONSISTENCY_LEVELS,
  withConnection,
  type ConnectFlags,
} from '../../connection.ts'
import { databaseName, oneOf } from '../../parsers.ts'
import { toJson } from '../../output.ts'
import { table } from '../../shell/rendering/table-layout.ts'
import { historyFile } from '../../shell/history.ts'
import { OUTPUT_MODES, type OutputMode } from '../../shell/rendering/output-modes.ts'
import { READING_VERBS } from '../../shell/run-statement.ts'
import { runShell } from '../../shell/shell.ts'

interface SqlFlags extends ConnectFlags {
  readonly db: string
  readonly consistency: ConsistencyLevel
  readonly mode: OutputMode
  readonly history: boolean
}

export const define: DefineCommand = (command, io, setExitCode) => {
  withConnection(command)
    .description(`Executes SQL and prints the rows. Without SQL it opens a shell, in which '.help'
lists the commands; if standard input is not a terminal, it runs the script on it, up to the first
error.`)
    .argument('[SQL]')
    .option('--db <NAME>', 'the database', databaseName, 'main')
    .addOption(
      new Option('--consistency <LEVEL>').choices(CONSISTENCY_LEVELS).default('linearizable'),
    )
    .option('--mode <MODE>', 'in the shell: table, json, csv or line', oneOf(OUTPUT_MODES), 'table')
    .option('--no-history', 'the shell stores no history ($QUORUMLITE_HISTORY names its file)')
    .action(async (sql, options) => {
      if (sql === undefined) setExitCode(await openShell(options, io))
      else await executeStatement(sql, options, io)
    })
}

async function executeStatement(sql: string, options: SqlFlags, io: CommandIo): Promise<void> {
  await using client = await connectBy(options, { database: options.db })
  const { signal } = io
  const read = { values: true, consistency: options.consistency, signal } as const
  const found = isQuery(sql) && (await client.query(sql, undefined, read).catch(unlessRefused))
  if (found) {
    const { columns, nodeId, position } = found
    if (options.json) {
      io.out(toJson({ columns, rows: [...found], nodeId, index: position.index }))
    } else if (columns.length > 0) io.out(table(columns, found, { absent: 'NULL' }))
    return
  }
  const result = await client.execute(sql, undefined, { values: true, signal })
  const { changes, lastInsertRowid, columns, rows, position } = result
  if (options.json) {
    io.out(toJson({ changes, lastInsertRowid, columns, rows, index: position.index }))
  } else if (columns.length > 0) io.out(table(columns, rows, { absent: 'NULL' }))
  else io.out(`${changes} row${changes === 1 ? '' : 's'} changed`)
}

/** A single reading statement is a query. Everything else is executed by the leader, as one transaction. */
function isQuery(sql: string): boolean {
  const [only, ...others] = splitStatements(sql)
  return only !== undefined && others.length === 0 && READING_VERBS.has(only.verb)
}

/** Only the node knows whether a pragma writes. It refuses a query that does. */
function unlessRefused(error: unknown): undefined {
  if (!(error instanceof QuorumliteError) || error.code !== 'STATEMENT_REFUSED') throw error
}

function openShell(options: SqlFlags, io: CommandIo): Promise<number> {
  const { streams } = io
  if (!streams) throw usage('give the SQL as an argument')
  // Reports missing options now, instead of at the first statement.
  connectOptions(options)
  return runShell({
    connect: (signal) => connectBy(options, { signal: AbortSignal.any([signal, io.signal]) }),
    database: options.db,
    consistency: options.consistency,
    mode: options.json ? 'json' : options.mode,
    timeoutMs: options.timeoutMs,
    timer: streams.input.isTTY === true,
    streams,
    err: io.err,
    signal: io.signal,
    version: PRODUCT_VERSION,
    historyFile: options.history ? historyFile(process.env) : undefined,
  })
}
