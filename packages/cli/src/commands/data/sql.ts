import { Option } from '@commander-js/extra-typings'
import { type AttachOptions, type ConnectOptions, type ConsistencyLevel } from '@quorumlite/client'
import { parseSql } from '@quorumlite/client/internal'
import {
  type Attachment,
  QuorumliteError,
  writeWithAttachments,
  PRODUCT_VERSION,
} from '@quorumlite/wire'
import { connect } from 'quorumlite/client'
import { keyFile, KEYS_HELP, withPointFlags } from '../../archive-flags.ts'
import { usage, type CommandIo, type DefineCommand } from '../../command-types.ts'
import {
  connectOptions,
  CONSISTENCY_LEVELS,
  withConnection,
  type ConnectFlags,
} from '../../connection-flags.ts'
import { attachment, databaseName, oneOf } from '../../option-parsers.ts'
import { counted, toJson } from '../../output.ts'
import { toJsonValue } from '../../rendering/cell-text.ts'
import { historyFile } from '../../shell/history.ts'
import {
  type Batch,
  createRowWriter,
  integersFor,
  OUTPUT_MODES,
  type OutputMode,
} from '../../rendering/output-modes.ts'
import { ShellOutput } from '../../shell/shell-output.ts'
import { runShell } from '../../shell/shell.ts'

interface SqlFlags extends ConnectFlags {
  readonly db: string
  readonly attach?: readonly Attachment[]
  readonly consistency: ConsistencyLevel
  readonly mode: OutputMode
  readonly history: boolean
}

/** Building the text of all rows at once would cost more in garbage collection than in formatting. */
const ROWS_PER_WRITE = 500

export const define: DefineCommand = (command, io, setExitCode) => {
  withPointFlags(
    withConnection(command)
      .option(
        '--archive <URL>',
        'query a past state from this archive instead of a running cluster',
      )
      .option('--archive-keys <FILE>', KEYS_HELP, keyFile),
  )
    .description(`Executes SQL and prints the resulting rows. Without the SQL argument, opens an
interactive shell (enter '.help' to list its commands). If standard input is not a terminal, it is
run as a script instead, stopping at the first error.

With --archive, no cluster is required: queries run against a temporary copy of the database as of
the time specified by --at.`)
    .argument('[SQL]')
    .option('--db <NAME>', 'database name', databaseName, 'main')
    .option(
      '--attach <ALIAS=NAME>',
      'attach a database for reading as ALIAS.TABLE; repeatable up to 10 times',
      attachment,
    )
    .addOption(
      new Option('--consistency <LEVEL>').choices(CONSISTENCY_LEVELS).default('linearizable'),
    )
    .addOption(
      new Option(
        '--mode <MODE>',
        'output format: table, json, csv, line or csv-exact. csv puts an apostrophe before text that a spreadsheet would run as a formula; csv-exact changes nothing',
      )
        .argParser(oneOf(OUTPUT_MODES))
        .default('table')
        .conflicts('json'),
    )
    .option(
      '--no-history',
      'do not save the shell history (set $QUORUMLITE_HISTORY to use a different history file)',
    )
    .action(async (sql, options) => {
      const run = async (target: ConnectOptions): Promise<void> => {
        if (sql === undefined) setExitCode(await openShell(target, options, io))
        else await executeStatement(sql, target, options, io)
      }
      const { archive: url, at, timeline, databaseId, timeout: timeoutMs } = options
      if (url === undefined) {
        if (options.archiveKeys) throw usage('--archive-keys requires --archive URL')
        if ((at ?? timeline ?? databaseId) === undefined)
          return run(await connectOptions(options, io.signal))
        throw usage('--at, --timeline and --database-id require --archive URL')
      }
      if (options.connect) throw usage('pass either --archive or --connect, but not both')
      if (options.data !== undefined) throw usage('pass either --archive or --data, but not both')
      if ((options.token ?? options.secret) !== undefined)
        throw usage(
          '--token and --secret cannot be used with --archive; pass --archive-keys to decrypt it',
        )
      if (options.attach)
        throw usage('--attach cannot be used with --archive, which reads only one database')
      const { withPastNode } = await import('../../time-travel-node.ts')
      const settings = { integers: 'mixed', ...(timeoutMs && { timeoutMs }) } as const
      await withPastNode(url, options, io, (target) => run({ ...target, ...settings }))
    })
}

async function executeStatement(
  sql: string,
  target: ConnectOptions,
  options: SqlFlags,
  io: CommandIo,
): Promise<void> {
  await using client = await connect({ ...target, database: options.db })
  const { signal } = io
  const attach = attachOf(options)
  const call = { values: true, integers: integersFor(options.mode), signal } as const
  const read = { ...call, consistency: options.consistency, attach }
  const found = isQuery(sql) && (await client.query(sql, undefined, read).catch(unlessRefused))
  if (found) {
    const { columns, nodeId, position } = found
    if (!options.json) return await printRows(columns, found, options.mode, io)
    return io.out(toJson({ columns, rows: toJsonRows(found), nodeId, index: position.index }))
  }
  if (attach) throw writeWithAttachments()
  const result = await client.execute(sql, undefined, call)
  const { changes, lastInsertRowid, columns, rows, position } = result
  io.streams?.output.once('error', ({ code }: NodeJS.ErrnoException) => {
    if (code !== 'EPIPE') io.err('quorumlite: the write was committed')
  })
  if (options.json) {
    const { index } = position
    io.out(toJson({ changes, lastInsertRowid, columns, rows: toJsonRows(rows), index }))
  } else if (columns.length > 0) await printRows(columns, rows, options.mode, io)
  // In the other modes, a program reads standard output and expects only rows.
  else (options.mode === 'table' ? io.out : io.err)(`${counted(changes, 'row')} changed`)
}

function toJsonRows(rows: Batch): Batch {
  return rows.map((row) => row.map(toJsonValue))
}

async function printRows(
  columns: readonly string[],
  rows: Batch,
  mode: OutputMode,
  io: CommandIo,
): Promise<void> {
  if (columns.length === 0) return
  // `io.out` escapes control characters, which would change the values in a CSV file.
  if (io.streams && mode.startsWith('csv')) {
    await new ShellOutput(io.streams.output, io.err).rows(mode, columns, [rows], integersFor(mode))
    return
  }
  const writer = createRowWriter(mode, columns, Infinity, integersFor(mode), rows)
  let text = ''
  for (let start = 0; start < rows.length; start += ROWS_PER_WRITE) {
    // `io.out` ends a line, and JSON is a single line.
    if (text !== '' && mode !== 'json') {
      io.out(text.slice(0, -1))
      text = ''
    }
    text += writer.batch(rows.slice(start, start + ROWS_PER_WRITE))
  }
  io.out((text + writer.end()).replace(/\n$/, ''))
}

function attachOf({ attach }: SqlFlags): AttachOptions['attach'] {
  return attach && Object.fromEntries(attach.map(({ alias, database }) => [alias, database]))
}

/**
 * A single reading statement is a query. Everything else is executed by the leader, as one
 * transaction.
 */
function isQuery(sql: string): boolean {
  const { kind, verb } = parseSql(sql)
  return kind === 'read' || verb === 'pragma'
}

/** Only the node knows whether a pragma writes. It refuses a query that does. */
function unlessRefused(error: unknown): undefined {
  if (!(error instanceof QuorumliteError) || error.code !== 'STATEMENT_REFUSED') throw error
}

function openShell(target: ConnectOptions, options: SqlFlags, io: CommandIo): Promise<number> {
  const { streams } = io
  if (!streams) throw usage('pass the SQL as an argument')
  return runShell({
    connect: (signal) => connect({ ...target, signal: AbortSignal.any([signal, io.signal]) }),
    database: options.db,
    attach: attachOf(options),
    consistency: options.consistency,
    mode: options.json ? 'json' : options.mode,
    timeoutMs: options.timeout,
    timer: streams.input.isTTY === true,
    streams,
    err: io.err,
    signal: io.signal,
    version: PRODUCT_VERSION,
    historyFile: options.history ? historyFile(process.env) : undefined,
  })
}
