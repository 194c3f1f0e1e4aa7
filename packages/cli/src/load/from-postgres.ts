// `quorumlite load postgres://...`

import type { CommandUnknownOpts } from '@commander-js/extra-typings'
import type { Client } from '@quorumlite/client'
import type { PostgresCast, PostgresFinding, PostgresPlanOptions } from '@quorumlite/load'
import { describeBytes } from '@quorumlite/wire'
import { type CommandIo, usage } from '../command-types.ts'
import { repeatable } from '../option-parsers.ts'
import { counted, printable, printableLines, toJson } from '../output.ts'
import { describeProgress } from '../parse-size.ts'

/** The flags of `addPostgresFlags`, and those that other kinds of sources have too. */
export interface PostgresFlags {
  readonly db?: string | undefined
  readonly replace?: boolean | undefined
  readonly json?: boolean | undefined
  readonly table?: readonly string[] | undefined
  readonly schema?: readonly string[]
  readonly exclude?: readonly string[]
  readonly cast?: readonly string[]
  readonly allowLostData?: boolean
  readonly allowLostConstraints?: boolean
  readonly allowLossyCasts?: boolean
  readonly dryRun?: boolean
}

const OWN_FLAGS = [
  'schema',
  'exclude',
  'cast',
  'allowLostData',
  'allowLostConstraints',
  'allowLossyCasts',
] as const

const HEADINGS: Readonly<Record<PostgresFinding['kind'], string>> = {
  difference: 'Behaves differently',
  'not-translated': 'Not translated',
  'lossy-cast': 'Changed values (requires --allow-lossy-casts)',
  'lost-constraint': 'Lost constraints (requires --allow-lost-constraints)',
  'lost-data': 'Lost data (requires --allow-lost-data)',
}

/** Each message lists this many objects, except in a dry run. */
const OBJECTS_MAX = 8

export function addPostgresFlags(command: CommandUnknownOpts): void {
  command.optionsGroup('PostgreSQL:')
  command.option(
    '--schema <NAME>',
    'import only this schema (repeatable, as is --table)',
    repeatable,
  )
  command.option('--exclude <TABLE>', 'leave out this table or view (repeatable)', repeatable)
  command.option(
    '--cast <TARGET=FORMAT>',
    'store a type or a TABLE.COLUMN as epoch-ms, epoch-s, milliseconds, decimal, real, integer or text (repeatable)',
    repeatable,
  )
  command.option('--allow-lossy-casts', 'import even if a cast changes values')
  command.option(
    '--allow-lost-constraints',
    'import even if constraints, triggers, rules or policies are lost',
  )
  command.option('--allow-lost-data', 'import even if some data is left behind')
}

/**
 * Also accepts the variants that the import rejects, because the error for a missing file would
 * show their password.
 *
 * @throws if another kind of source has flags for PostgreSQL
 */
export function isPostgresSource(source: string, flags: PostgresFlags): boolean {
  if (/^\W*[\w+:=]*postgres[\w+]*:\/|(^|\s)(host|dbname|password)=/i.test(source)) return true
  const flag = OWN_FLAGS.find((name) => flags[name] !== undefined)
  if (flag === undefined) return false
  throw usage(`--${flag.replaceAll(/[A-Z]/g, '-$&').toLowerCase()} requires a postgres:// URL`)
}

export async function fromPostgres(
  url: string,
  flags: PostgresFlags,
  connect: (database: string) => Promise<Client>,
  io: CommandIo,
): Promise<void> {
  const { loadFromPostgres, planFromPostgres } = await import('@quorumlite/load')
  const options: PostgresPlanOptions = {
    schemas: flags.schema,
    tables: flags.table,
    exclude: flags.exclude,
    casts: Object.fromEntries((flags.cast ?? []).map(parseCast)),
    signal: io.signal,
  }
  if (flags.dryRun) {
    const plan = await planFromPostgres(url, options)
    const comments = describeFindings(plan.findings, Infinity).map((line) => `-- ${line}`.trimEnd())
    return io.out(flags.json ? toJson(plan) : [printableLines(plan.schema), ...comments].join('\n'))
  }
  const { db: database, replace, allowLossyCasts, allowLostConstraints, allowLostData } = flags
  if (database === undefined) throw usage('--db NAME is required')
  await using client = await connect(database)
  const result = await loadFromPostgres(client, database, url, {
    ...options,
    replace,
    allowLossyCasts,
    allowLostConstraints,
    allowLostData,
    onProgress: (progress) =>
      io.progress(
        'table' in progress
          ? `${progress.phase} ${printable(progress.table)}: ${counted(progress.rows, 'row')}`
          : describeProgress(progress.phase, progress.bytes, progress.bytesTotal),
      ),
  })
  const rows = result.tables.reduce((sum, table) => sum + table.rows, 0)
  const summary = `${database}: ${counted(result.tables.length, 'table')}, ${counted(rows, 'row')}, ${describeBytes(result.bytes)}. Row counts and column checksums match the source.`
  io.out(
    flags.json
      ? toJson({ database, ...result })
      : [...describeFindings(result.findings, OBJECTS_MAX), summary].join('\n'),
  )
}

function parseCast(flag: string): [string, PostgresCast] {
  const [, target, cast] = /^(.+)=([^=]+)$/.exec(flag) ?? []
  if (target === undefined)
    throw usage('--cast must be TYPE=FORMAT or TABLE.COLUMN=FORMAT, such as timestamptz=epoch-ms')
  return [target, cast as PostgresCast]
}

/** Lists the objects that have the same message together, and the most important findings last. */
function describeFindings(findings: readonly PostgresFinding[], objectsMax: number): string[] {
  return Object.entries(HEADINGS).flatMap(([kind, heading]) => {
    const groups = new Map<string, string[]>()
    for (const { object, message } of findings.filter((it) => it.kind === kind)) {
      if (!groups.has(message)) groups.set(message, [])
      groups.get(message)!.push(object)
    }
    const lines = [...groups].flatMap(([message, objects]) => {
      const max = kind === 'difference' ? objectsMax : Infinity
      const more = objects.length > max ? `, and ${objects.length - max} more` : ''
      return [`  ${objects.slice(0, max).join(', ')}${more}`, `    ${message}`]
    })
    return lines.length > 0 ? [`${heading}:`, ...lines.map((line) => printable(line)), ''] : []
  })
}
