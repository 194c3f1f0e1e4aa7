import { splitStatements } from '@quorumlite/client'
import { PRODUCT_VERSION } from '@quorumlite/node'
import { QuorumliteError } from '@quorumlite/wire'
import {
  CONNECT_HELP,
  CONNECT_OPTIONS,
  consistency,
  text,
  usage,
  type Command,
  type CommandIo,
  type OptionValues,
} from '../../command.ts'
import { connectBy, connectOptions } from '../../connection.ts'
import { table, toJson } from '../../output.ts'
import { historyFile } from '../../shell/history.ts'
import { OUTPUT_MODES, type OutputMode } from '../../shell/rendering/output-modes.ts'
import { READING_VERBS } from '../../shell/run-statement.ts'
import { runShell } from '../../shell/shell.ts'

export const sqlCommand: Command = {
  name: 'sql',
  help: `Usage: quorumlite sql --connect ADDRESS... --secret FILE [--db NAME] [SQL]

Executes SQL and prints the rows. Without SQL it opens a shell, in which '.help' lists the commands; if standard input is not a
terminal, it runs the script on it, up to the first error.

      --db NAME            the database (default: main)
      --consistency LEVEL  linearizable (default), session or stale
      --mode MODE          in the shell: table (default), json, csv or line
      --no-history         does not store the shell's history ($QUORUMLITE_HISTORY names another file)
${CONNECT_HELP}`,
  options: {
    ...CONNECT_OPTIONS,
    db: { type: 'string' },
    consistency: { type: 'string' },
    mode: { type: 'string' },
    'no-history': { type: 'boolean' },
  },
  async run({ options, positionals, io }) {
    const [sql, ...more] = positionals
    if (more.length > 0) throw usage('give the SQL as one argument', 'sql')
    return sql === undefined ? openShell(options, io) : executeStatement(sql, options, io)
  },
}

async function executeStatement(
  sql: string,
  options: OptionValues,
  io: CommandIo,
): Promise<number> {
  const level = consistency(options, 'sql')
  await using client = await connectBy(options, 'sql', text(options, 'db') ?? 'main')
  const { signal } = io
  const read = { values: true, consistency: level, signal } as const
  const found = isQuery(sql) && (await client.query(sql, undefined, read).catch(unlessRefused))
  if (found) {
    const { columns, nodeId, position } = found
    if (options['json']) {
      io.out(toJson({ columns, rows: [...found], nodeId, index: position.index }))
    } else if (columns.length > 0) io.out(table(columns, found))
    return 0
  }
  const result = await client.execute(sql, undefined, { values: true, signal })
  const { changes, lastInsertRowid, columns, rows, position } = result
  if (options['json']) {
    io.out(toJson({ changes, lastInsertRowid, columns, rows, index: position.index }))
  } else if (columns.length > 0) io.out(table(columns, rows))
  else io.out(`${changes} row${changes === 1 ? '' : 's'} changed`)
  return 0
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

function openShell(options: OptionValues, io: CommandIo): Promise<number> {
  const { streams } = io
  if (!streams) throw usage('give the SQL as an argument', 'sql')
  const database = text(options, 'db') ?? 'main'
  // Reports missing options now, instead of at the first statement.
  connectOptions(options, 'sql')
  const isPrivate = options['no-history'] === true
  return runShell({
    connect: (signal) => connectBy(options, 'sql', undefined, AbortSignal.any([signal, io.signal])),
    database,
    consistency: consistency(options, 'sql'),
    mode: options['json'] ? 'json' : outputMode(options),
    timer: streams.input.isTTY === true,
    streams,
    err: io.err,
    signal: io.signal,
    version: PRODUCT_VERSION,
    historyFile: isPrivate ? undefined : historyFile(process.env),
  })
}

function outputMode(options: OptionValues): OutputMode {
  const given = text(options, 'mode') ?? 'table'
  const mode = OUTPUT_MODES.find((known) => known === given)
  if (mode) return mode
  throw usage(`--mode must be one of ${OUTPUT_MODES.join(', ')}, not '${given}'`, 'sql')
}
