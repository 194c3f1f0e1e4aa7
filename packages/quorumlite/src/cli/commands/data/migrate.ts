import { MIGRATION_TIMEOUT_MS } from '@quorumlite/client'
import { dryRunMigrations, type TableRows } from '../../../migrations/dry-run.ts'
import { migrate, type MigrateOptions } from '../../../migrations/migrate.ts'
import type { DefineCommand } from '../../command.ts'
import { connectBy, withConnection } from '../../connection.ts'
import { databaseName } from '../../parsers.ts'
import { printable, toJson } from '../../output.ts'

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .description(`Applies the files of DIRECTORY that the database does not have yet, each as one
transaction. They are named like 001-create-accounts.sql, or as by another common tool. A file
that was changed after it was applied is refused. Without --timeout-ms, the command waits three
minutes for each file.`)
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
    .action(async (directory, { db: database, json, dryRun = false, baseline, ...options }) => {
      await using client = await connectBy(options, { database, signal: io.signal })
      const call: MigrateOptions = {
        timeoutMs: options.timeoutMs ?? MIGRATION_TIMEOUT_MS,
        signal: io.signal,
        ...(baseline !== undefined && { baseline }),
        onApplied(name) {
          if (!json) io.out(`${dryRun ? 'would apply' : 'applied'} ${name}`)
        },
      }
      const trial = dryRun ? await dryRunMigrations(client, directory, call) : undefined
      const result = trial ?? (await migrate(client, directory, call))
      if (json) return io.out(toJson({ ...result, dryRun }))
      for (const table of trial?.tables ?? []) io.out(describeRows(table))
      io.out(`${client.name} ${dryRun ? 'would be' : 'is'} at version ${result.version}`)
    })
}

function describeRows({ name, rowsBefore, rowsAfter }: TableRows): string {
  return `rows of ${printable(name)}: ${rowsBefore ?? 'no table'} -> ${rowsAfter ?? 'no table'}`
}
