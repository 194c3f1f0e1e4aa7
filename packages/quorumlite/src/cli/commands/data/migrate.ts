import { Option } from '@commander-js/extra-typings'
import type { Client } from '@quorumlite/client'
import { MIGRATION_TIMEOUT_MS } from '@quorumlite/client/internal'
import { QuorumliteError } from '@quorumlite/wire'
import { dryRunMigrations, type TableRows } from '../../../migrations/dry-run.ts'
import {
  CONCURRENCY,
  migrateAll,
  type MigrateAllOptions,
  type MigrateAllProgress,
  type MigrateAllResult,
} from '../../../migrations/migrate-all.ts'
import { migrate, type MigrateOptions } from '../../../migrations/migrate.ts'
import { type CommandIo, type DefineCommand, usage } from '../../command-types.ts'
import { connectToAllBy, withConnection } from '../../connection-flags.ts'
import { databaseName, integer } from '../../option-parsers.ts'
import { counted, printable, toJson } from '../../output.ts'

export const define: DefineCommand = (command, io, setExitCode) => {
  withConnection(command)
    .description(`Applies the files of DIRECTORY that the database does not have yet, each as one
transaction. They are named like 001-create-accounts.sql, or as by another common tool. A file
that was changed after it was applied is refused. Without --timeout-ms, the command waits an hour
for each file.

With --all, a database that fails stops no other, and the exit code is 1. The same command
continues after a failure or an interruption.`)
    .argument('<DIRECTORY>')
    .option('--db <NAME>', 'the database', databaseName, 'main')
    .option(
      '--dry-run',
      'applies them to a copy, and shows the rows of each table before and after',
    )
    .option(
      '--baseline <NAME>',
      'records the files up to NAME without running them, if none is recorded',
    )
    .option('--migrations-table <NAME>', "Drizzle's table, if it is not __drizzle_migrations")
    .optionsGroup('Many databases:')
    .addOption(
      new Option('--all', 'all databases, also main, unless --prefix is given').conflicts('db'),
    )
    .option('--prefix <TEXT>', 'only those whose name begins with TEXT')
    .option('--concurrency <N>', `databases at a time (default: ${CONCURRENCY})`, integer(1, 256))
    .option('--stop-after-failures <N>', 'begins no other database after N have failed', integer(1))
    .action(async (directory, { db: database, json, dryRun = false, baseline, ...flags }) => {
      const { all, prefix, concurrency, stopAfterFailures, migrationsTable } = flags
      if (!all && (prefix ?? concurrency ?? stopAfterFailures) !== undefined) {
        throw usage('--prefix, --concurrency and --stop-after-failures need --all')
      }
      // An unset shell variable would otherwise select every database.
      if (prefix === '') throw usage('--prefix is empty')
      await using client = await connectToAllBy(flags, { database, signal: io.signal })
      const call = {
        timeoutMs: flags.timeoutMs ?? MIGRATION_TIMEOUT_MS,
        signal: io.signal,
        ...(baseline !== undefined && { baseline }),
        ...(migrationsTable && { migrationsTable }),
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
        const hint = "'quorumlite databases' lists those that you have a role for."
        throw new QuorumliteError('DATABASE_NOT_FOUND', `no name begins with ${prefix}`, { hint })
      }
      if (json) printJson(result, dryRun, io)
      else printReport(result, dryRun, io)
      if (result.failed.length > 0) setExitCode(1)
    })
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
    ...(skipped.length > 0 ? [`${skipped.length} not begun`] : []),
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
  return `rows of ${printable(name)}: ${rowsBefore ?? 'no table'} -> ${rowsAfter ?? 'no table'}`
}
