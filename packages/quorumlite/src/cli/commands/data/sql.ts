import { Option } from '@commander-js/extra-typings'
import { type AttachOptions, type ConnectOptions, type ConsistencyLevel } from '@quorumlite/client'
import { parseSql } from '@quorumlite/client/internal'
import { PRODUCT_VERSION } from '@quorumlite/node'
import { type Attachment, QuorumliteError, writeWithAttachments } from '@quorumlite/wire'
import { connect } from '../../../connect.ts'
import { keyFile, KEYS_HELP, withPointFlags } from '../../archive-flags.ts'
import { usage, type CommandIo, type DefineCommand } from '../../command-types.ts'
import {
  connectOptions,
  CONSISTENCY_LEVELS,
  withConnection,
  type ConnectFlags,
} from '../../connection-flags.ts'
import { attachment, databaseName, oneOf } from '../../option-parsers.ts'
import { toJson } from '../../output.ts'
import { table } from '../../shell/rendering/table-layout.ts'
import { historyFile } from '../../shell/history.ts'
import { OUTPUT_MODES, type OutputMode } from '../../shell/rendering/output-modes.ts'
import { runShell } from '../../shell/shell.ts'

interface SqlFlags extends ConnectFlags {
  readonly db: string
  readonly attach?: readonly Attachment[]
  readonly consistency: ConsistencyLevel
  readonly mode: OutputMode
  readonly history: boolean
}

export const define: DefineCommand = (command, io, setExitCode) => {
  withPointFlags(
    withConnection(command)
      .option('--archive <URL>', 'reads the past from this archive, instead of a cluster')
      .option('--archive-keys <FILE>', KEYS_HELP, keyFile),
  )
    .description(`Executes SQL and prints the rows. Without SQL it opens a shell, in which '.help'
lists the commands; if standard input is not a terminal, it runs the script on it, up to the first
error. With --archive it needs no cluster: it reads the database as it was at --at, from a temporary
copy.`)
    .argument('[SQL]')
    .option('--db <NAME>', 'the database', databaseName, 'main')
    .option(
      '--attach <ALIAS=NAME>',
      'reads also see this database, as ALIAS.TABLE; up to 10 times',
      attachment,
    )
    .addOption(
      new Option('--consistency <LEVEL>').choices(CONSISTENCY_LEVELS).default('linearizable'),
    )
    .option('--mode <MODE>', 'in the shell: table, json, csv or line', oneOf(OUTPUT_MODES), 'table')
    .option('--no-history', 'the shell stores no history ($QUORUMLITE_HISTORY names its file)')
    .action(async (sql, options) => {
      const run = async (target: ConnectOptions): Promise<void> => {
        if (sql === undefined) setExitCode(await openShell(target, options, io))
        else await executeStatement(sql, target, options, io)
      }
      const { archive: url, at, timeline, databaseId, timeoutMs } = options
      if (url === undefined) {
        if (options.archiveKeys) throw usage('--archive-keys needs --archive URL')
        if ((at ?? timeline ?? databaseId) === undefined)
          return run(await connectOptions(options, io.signal))
        throw usage('--at, --timeline and --database-id need --archive URL')
      }
      if (options.connect) throw usage('give either --archive or --connect')
      if (options.data !== undefined) throw usage('give either --archive or --data')
      if (options.attach) throw usage('--archive reads one database, and has no --attach')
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
  const read = { values: true, consistency: options.consistency, attach, signal } as const
  const found = isQuery(sql) && (await client.query(sql, undefined, read).catch(unlessRefused))
  if (found) {
    const { columns, nodeId, position } = found
    if (options.json) {
      io.out(toJson({ columns, rows: [...found], nodeId, index: position.index }))
    } else if (columns.length > 0) io.out(table(columns, found, { absent: 'NULL' }))
    return
  }
  if (attach) throw writeWithAttachments()
  const result = await client.execute(sql, undefined, { values: true, signal })
  const { changes, lastInsertRowid, columns, rows, position } = result
  if (options.json) {
    io.out(toJson({ changes, lastInsertRowid, columns, rows, index: position.index }))
  } else if (columns.length > 0) io.out(table(columns, rows, { absent: 'NULL' }))
  else io.out(`${changes} row${changes === 1 ? '' : 's'} changed`)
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
  if (!streams) throw usage('give the SQL as an argument')
  return runShell({
    connect: (signal) => connect({ ...target, signal: AbortSignal.any([signal, io.signal]) }),
    database: options.db,
    attach: attachOf(options),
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
