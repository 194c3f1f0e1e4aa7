import { clusterOf } from '@quorumlite/cluster'
import {
  type SqlValue,
  checkDatabaseName,
  QuorumliteError,
  storedDefinition,
} from '@quorumlite/wire'
import { CONSISTENCY_LEVELS } from '../connection-flags.ts'
import { OUTPUT_MODES } from '../rendering/output-modes.ts'
import { toDatabaseTable } from '../reports/database-table.ts'
import { describeStatus } from '../reports/status-details.ts'
import { setSizeLimit } from '../set-size-limit.ts'
import { IMPORT_USAGE, importCsv } from './import-command.ts'
import type { Session } from './session.ts'
import type { ShellOutput } from './shell-output.ts'

export interface DotContext {
  readonly session: Session
  readonly output: ShellOutput
  readonly signal: AbortSignal
  readonly isInteractive: boolean
  quit(): void
}

interface DotCommand {
  readonly usage: string
  readonly summary: string
  readonly argumentsMax: number
  /** Whether it changes the cluster at once, so that a ROLLBACK could not undo it. */
  readonly commits?: true
  readonly run: (context: DotContext, args: readonly string[]) => Promise<void> | void
}

const COMMANDS: Readonly<Record<string, DotCommand>> = {
  '.consistency': {
    usage: '.consistency [LEVEL]',
    summary: `show or set the read consistency: ${CONSISTENCY_LEVELS.join(', ')}`,
    argumentsMax: 1,
    run: ({ session, output }, [level]) => {
      if (level === undefined) return output.line(session.consistency)
      session.consistency = oneOf(CONSISTENCY_LEVELS, level, '.consistency')
    },
  },
  '.copy': {
    usage: '.copy SOURCE NAME',
    summary: 'create a database as a copy of SOURCE',
    commits: true,
    argumentsMax: 2,
    run: async ({ session, signal }, [source, name]) => {
      const client = await session.client(signal)
      const to = required(name, '.copy SOURCE NAME')
      await client.copyDatabase(required(source, '.copy SOURCE NAME'), to, { signal })
    },
  },
  '.create': {
    usage: '.create NAME',
    summary: 'create a database',
    commits: true,
    argumentsMax: 1,
    run: async ({ session, signal }, [name]) => {
      const client = await session.client(signal)
      await client.createDatabase(required(name, '.create NAME'), { signal })
    },
  },
  '.databases': {
    usage: '.databases',
    summary: 'list the databases',
    argumentsMax: 0,
    run: async (context) => {
      const { session, signal } = context
      const databases = await (await session.client(signal)).databases({ signal })
      await show(context, ...toDatabaseTable(databases))
    },
  },
  '.drop': {
    usage: '.drop NAME',
    summary: 'permanently delete a database',
    commits: true,
    argumentsMax: 1,
    run: async ({ session, signal }, [name]) => {
      const client = await session.client(signal)
      await client.dropDatabase(required(name, '.drop NAME'), { signal })
    },
  },
  '.help': {
    usage: '.help',
    summary: 'show this list',
    argumentsMax: 0,
    run: ({ output }) => output.write(helpText()),
  },
  '.import': {
    usage: IMPORT_USAGE,
    summary: "create or append to a table from a CSV file; takes the flags of 'load'",
    commits: true,
    argumentsMax: Infinity,
    run: async ({ session, output, signal, isInteractive }, args) => {
      const { lines, isDryRun } = await importCsv(session, args, signal)
      for (const line of lines) {
        if (isInteractive || isDryRun) await output.line(`-- ${line}`)
        else if (line.startsWith('skipped ')) output.notice(line)
      }
    },
  },
  '.limit': {
    usage: '.limit SIZE [NAME]',
    summary: 'set the size limit for one or all databases: 512MiB, 2GiB, none',
    commits: true,
    argumentsMax: 2,
    run: async ({ session, signal }, [size, name]) => {
      const given = required(size, '.limit SIZE [NAME]')
      await setSizeLimit(await session.client(signal), given, name, { signal })
    },
  },
  '.mode': {
    usage: '.mode [MODE]',
    summary: `show or set the output format: ${OUTPUT_MODES.join(', ')}`,
    argumentsMax: 1,
    run: ({ session, output }, [mode]) => {
      if (mode === undefined) return output.line(session.mode)
      session.mode = oneOf(OUTPUT_MODES, mode, '.mode')
    },
  },
  '.nodes': {
    usage: '.nodes',
    summary: 'list the cluster members and their addresses',
    argumentsMax: 0,
    run: async (context) => {
      const { session, signal } = context
      const nodes = await clusterOf(await session.client(signal)).nodes({ signal })
      const columns = ['node', 'name', 'role', 'addresses']
      const rows = nodes.map(({ nodeId, name, role, leader, addresses }) => [
        nodeId,
        name,
        leader ? 'leader' : role,
        addresses.join(' '),
      ])
      await show(context, columns, rows)
    },
  },
  '.open': {
    usage: '.open NAME',
    summary: 'switch to another database',
    argumentsMax: 1,
    run: async ({ session, signal }, [given]) => {
      const name = required(given, '.open NAME')
      checkDatabaseName(name)
      if (session.transactionState !== 'none') {
        throw invalid(
          'cannot switch databases while a transaction is open; COMMIT or ROLLBACK first',
        )
      }
      const databases = await (await session.client(signal)).databases({ signal })
      if (!databases.some((database) => database.name === name)) {
        throw new QuorumliteError('DATABASE_NOT_FOUND', `database '${name}' does not exist`, {
          hint: `Use '.create ${name}' to create it, or '.databases' to list all databases.`,
        })
      }
      session.use(name)
    },
  },
  '.quit': {
    usage: '.quit',
    summary: 'exit the shell (or press Ctrl-D)',
    argumentsMax: 0,
    run: (context) => context.quit(),
  },
  '.schema': {
    usage: '.schema [NAME]',
    summary: 'show the CREATE statements for the schema or for one table',
    argumentsMax: 1,
    run: async (context, [name]) => {
      const rows = await query(context, SCHEMA, [name ?? null])
      if (name !== undefined && rows.length === 0) throw invalid(`no such table: ${name}`)
      for (const [stored] of rows) {
        const sql = storedDefinition(String(stored))
        await context.output.line(sql === undefined ? NOT_SHOWN : `${sql};`)
      }
    },
  },
  '.status': {
    usage: '.status',
    summary: "show each node's role, term, log positions and checksums",
    argumentsMax: 0,
    run: async ({ session, output, signal }) => {
      const status = await clusterOf(await session.client(signal)).status({ signal })
      await output.line(describeStatus(status))
    },
  },
  '.tables': {
    usage: '.tables',
    summary: 'list tables and views',
    argumentsMax: 0,
    run: async (context) => {
      const rows = await query(context, TABLES, [])
      if (context.session.mode !== 'table') return show(context, ['name'], rows)
      for (const [name] of rows) await context.output.line(String(name))
    },
  },
  '.timer': {
    usage: '.timer on|off',
    summary: 'show how long each statement takes',
    argumentsMax: 1,
    run: ({ session }, [value]) => {
      session.timer = oneOf(['on', 'off'], value ?? '', '.timer') === 'on'
    },
  },
}

const ALIASES: Readonly<Record<string, string>> = { '.exit': '.quit', '\\q': '.quit' }

const TABLES = `select name from sqlite_schema
  where type in ('table', 'view') and name not like 'sqlite\\_%' escape '\\' order by name`
const NOT_SHOWN = '-- A definition was omitted because it is not safe to run. See sqlite_schema.'
const SCHEMA = `select cast(sql as text) from sqlite_schema
  where sql is not null and name not glob 'sqlite_quorumlite_*'
    and (?1 is null or tbl_name = ?1 collate nocase or name = ?1 collate nocase)
  order by tbl_name = name desc, rowid`

/** @throws QuorumliteError */
export async function runDotCommand(line: string, context: DotContext): Promise<void> {
  const [word = '', ...args] = wordsOf(line.trim().replace(/;$/, ''))
  const name = ALIASES[word] ?? word
  const command = Object.hasOwn(COMMANDS, name) ? COMMANDS[name] : undefined
  if (!command) throw invalid(`unknown command '${word}'; enter '.help' to list the commands`)
  if (args.length > command.argumentsMax) throw invalid(`usage: ${command.usage}`)
  if (command.commits && !context.session.sql.isAutocommit)
    throw invalid(`${name} cannot be part of a transaction; COMMIT or ROLLBACK first`)
  await command.run(context, args)
}

/** Splits a dot command into words, each of which may be in single or double quotes. */
function wordsOf(line: string): string[] {
  return Array.from(
    line.matchAll(/"([^"]*)"|'([^']*)'|\S+/g),
    (word) => word[1] ?? word[2] ?? word[0],
  )
}

function helpText(): string {
  const lines = Object.values(COMMANDS).map(
    ({ usage, summary }) => `${usage.padEnd(22)}${summary}\n`,
  )
  const sql =
    'SQL statements end with a semicolon. BEGIN [READ ONLY] starts a transaction; COMMIT or ROLLBACK ends it.\n'
  return `${lines.join('')}\n${sql}Ctrl-C cancels the running statement.\n`
}

/** Reads in the open transaction, if there is one. */
async function query(
  { session, signal }: DotContext,
  sql: string,
  params: readonly SqlValue[],
): Promise<readonly SqlValue[][]> {
  const call = { signal, readOptions: { consistency: session.consistency } }
  return (await session.sql.run({ parsed: { sql, kind: 'read' }, params }, call)).rows
}

async function show(
  { session, output }: DotContext,
  columns: readonly string[],
  rows: readonly SqlValue[][],
): Promise<void> {
  await output.rows(session.mode, columns, [rows])
}

function required(value: string | undefined, usage: string): string {
  if (value === undefined) throw invalid(`usage: ${usage}`)
  return value
}

function oneOf<Value extends string>(
  values: readonly Value[],
  given: string,
  command: string,
): Value {
  const value = values.find((known) => known === given)
  if (value === undefined) throw invalid(`${command} expects one of ${values.join(', ')}`)
  return value
}

function invalid(message: string): QuorumliteError {
  return new QuorumliteError('INVALID_ARGUMENT', message)
}
