import { Option } from '@commander-js/extra-typings'
import type { Client } from '@quorumlite/client'
import { MIGRATION_TIMEOUT_MS } from '@quorumlite/client/internal'
import {
  CONCURRENCY,
  dryRunMigrations,
  isOverride,
  migrate,
  migrateAll,
  type MigrateAllOptions,
  type MigrateAllProgress,
  type MigrateAllResult,
  type MigrateOptions,
  type MigrationOverrides,
  OVERRIDES,
  type TableRows,
} from '@quorumlite/migrations'
import { QuorumliteError } from '@quorumlite/wire'
import { type CommandIo, type DefineCommand, usage } from '../../command-types.ts'
import { connectToAllBy, withConnection } from '../../connection-flags.ts'
import { databaseName, integer } from '../../option-parsers.ts'
import { counted, printable, toJson } from '../../output.ts'
import { showMigrationProgress } from '../../show-migration-progress.ts'

export const define: DefineCommand = (command, io, setExitCode) => {
  withConnection(command)
    .description(`Applies the pending migrations in DIRECTORY, running each file as one transaction.
Use file names such as 001-create-accounts.sql, or the naming convention of another common migration
tool. A file that was modified after it was applied is rejected. The timeout is one hour per file
unless you pass --timeout.

With --all, a failure in one database does not stop the others, but the command exits with code 1.
To resume after a failure or interruption, rerun the same command.`)
    .argument('<DIRECTORY>')
    .option('--db <NAME>', 'database name', databaseName, 'main')
    .option(
      '--dry-run',
      "apply the migrations to a copy, and show each table's row count before and after",
    )
    .option(
      '--baseline <NAME>',
      "for a database with tables but no migration history, mark the files up to and including NAME as applied without running them, or run all with 'none'",
    )
    .option(
      '--override <NAME=OVERRIDE>',
      `override a refusal for the migration NAME with one of ${OVERRIDES.join(', ')}; repeatable`,
      addOverride,
    )
    .option(
      '--migrations-table <NAME>',
      "Drizzle's migration history table (default: __drizzle_migrations)",
    )
    .option('--double-quoted-strings', 'accept strings in double quotes, as most SQLite builds do')
    .optionsGroup('Multiple databases:')
    .addOption(
      new Option(
        '--all',
        'migrate the databases that --prefix or --include-copies selects',
      ).conflicts('db'),
    )
    .option('--prefix <TEXT>', 'migrate only databases whose names start with TEXT')
    .addOption(
      new Option(
        '--include-copies',
        'migrate every database, including main and any copies kept for a rollback',
      ).conflicts('prefix'),
    )
    .option(
      '--concurrency <N>',
      `number of databases to migrate at a time (default: ${CONCURRENCY})`,
      integer(1, 256),
    )
    .option(
      '--stop-after-failures <N>',
      'skip the remaining databases after N have failed',
      integer(1),
    )
    .action(async (directory, { db: database, json, dryRun = false, baseline, ...flags }) => {
      const { all, prefix, includeCopies, concurrency, stopAfterFailures, migrationsTable } = flags
      if (!all && (prefix ?? includeCopies ?? concurrency ?? stopAfterFailures) !== undefined) {
        throw usage(
          '--prefix, --include-copies, --concurrency and --stop-after-failures require --all',
        )
      }
      // An unset shell variable would otherwise select every database.
      if (prefix === '') throw usage('--prefix must not be empty')
      if (all && !prefix && !includeCopies) {
        throw usage(
          '--all requires --prefix, or --include-copies to migrate every database, even copies kept for a rollback',
        )
      }
      await using client = await connectToAllBy(flags, { database, signal: io.signal })
      const call = {
        timeoutMs: flags.timeout ?? MIGRATION_TIMEOUT_MS,
        signal: io.signal,
        ...(baseline !== undefined && { baseline }),
        ...(flags.override && { overrides: flags.override }),
        ...(migrationsTable && { migrationsTable }),
        ...(flags.doubleQuotedStrings && { doubleQuotedStrings: true }),
      }
      if (!all) return await migrateOne(client, directory, call, { dryRun, json }, io)

      const options: MigrateAllOptions = {
        ...call,
        dryRun,
        databases: (name) => name.startsWith(prefix ?? ''),
        ...(concurrency && { concurrency }),
        ...(stopAfterFailures && { stopAfterFailures }),
        onProgress(progress) {
          if (!json) printOutcome(progress, dryRun, io)
          io.progress(`${progress.done} of ${counted(progress.total, 'database')}`)
        },
      }
      const result = await migrateAll(client, directory, options).finally(() => io.progress(''))
      if (prefix && result.migrated.length + result.failed.length === 0) {
        const hint = "Run 'quorumlite databases' to list the databases that you have access to."
        throw new QuorumliteError('DATABASE_NOT_FOUND', `no database name starts with ${prefix}`, {
          hint,
        })
      }
      if (json) printJson(result, dryRun, io)
      else printReport(result, dryRun, io)
      if (result.failed.length > 0) setExitCode(1)
    })
}

function addOverride(text: string, earlier: MigrationOverrides = {}): MigrationOverrides {
  const [, name = '', override] = /^(.+)=([^=]*)$/s.exec(text) ?? []
  if (!isOverride(override))
    throw usage(`It must be a migration name, followed by = and one of ${OVERRIDES.join(', ')}.`)
  const others = Object.hasOwn(earlier, name) ? earlier[name]! : []
  return { ...earlier, [name]: [...others, override] }
}

async function migrateOne(
  client: Client,
  directory: string,
  options: MigrateOptions,
  { dryRun, json }: { dryRun: boolean; json: true | undefined },
  io: CommandIo,
): Promise<void> {
  const call: MigrateOptions = {
    ...options,
    onApplied(name) {
      if (!json) io.out(`${dryRun ? 'would apply' : 'applied'} ${name}`)
    },
  }
  using _progress = showMigrationProgress(client, io)
  const trial = dryRun ? await dryRunMigrations(client, directory, call) : undefined
  const result = trial ?? (await migrate(client, directory, call))
  if (json) return io.out(toJson({ ...result, dryRun }))
  for (const table of trial?.tables ?? []) io.out(describeRows(table))
  io.out(`${client.name} ${dryRun ? 'would be' : 'is'} at version ${result.version}`)
}

function printOutcome({ outcome }: MigrateAllProgress, dryRun: boolean, io: CommandIo): void {
  if (!outcome) return
  const { database, applied } = outcome
  if (applied.length > 0) {
    io.out(`${database}: ${dryRun ? 'would apply' : 'applied'} ${applied.join(', ')}`)
  }
  if ('error' in outcome) return io.out(`${database}: failed`)
  for (const table of outcome.tables ?? []) {
    if (table.rowsBefore !== table.rowsAfter) io.out(`${database}: ${describeRows(table)}`)
  }
}

/** Databases with the same error are listed together, since a wrong file fails in all of them. */
function printReport(
  { migrated, failed, skipped }: MigrateAllResult,
  dryRun: boolean,
  io: CommandIo,
): void {
  const byError = new Map<string, string[]>()
  for (const { database, error } of failed) {
    const text = `${printable(error.message)} (${error.code})${error.hint ? `\n  ${error.hint}` : ''}`
    if (!byError.has(text)) byError.set(text, [])
    byError.get(text)!.push(database)
  }
  for (const [text, names] of byError) io.err(`quorumlite: ${text}\n  in ${names.join(', ')}`)
  const changed = migrated.filter(({ applied }) => applied.length > 0).length
  const total = counted(migrated.length + failed.length + skipped.length, 'database')
  const counts = [
    `${changed} ${dryRun ? 'would be migrated' : 'migrated'}`,
    `${migrated.length - changed} up to date`,
    `${failed.length} failed`,
    ...(skipped.length > 0 ? [`${skipped.length} skipped`] : []),
  ]
  io.out(`${total}: ${counts.join(', ')}`)
}

function printJson(result: MigrateAllResult, dryRun: boolean, io: CommandIo): void {
  const failed = result.failed.map(({ error: { code, message, hint, retryable }, ...rest }) => ({
    ...rest,
    error: { code, message, hint, retryable },
  }))
  io.out(toJson({ ...result, failed, dryRun }))
}

function describeRows({ name, rowsBefore, rowsAfter }: TableRows): string {
  return `rows in ${printable(name)}: ${rowsBefore ?? 'no table'} -> ${rowsAfter ?? 'no table'}`
}
