import { MIGRATION_TIMEOUT_MS } from '@quorumlite/client'
import { dryRunMigrations, migrate } from '../../../migrations/migrate.ts'
import type { DefineCommand } from '../../command.ts'
import { connectBy, withConnection } from '../../connection.ts'
import { databaseName } from '../../parsers.ts'
import { toJson } from '../../output.ts'

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .description(`Applies the files of DIRECTORY that the database does not have yet, each as one
transaction. They are named like 001-create-accounts.sql, and numbered from 1 without gaps. A file
that was changed after it was applied is refused. Without --timeout-ms, the command waits three
minutes for each file.`)
    .argument('<DIRECTORY>')
    .option('--db <NAME>', 'the database', databaseName, 'main')
    .option('--dry-run', 'applies them to a copy of the database, and drops the copy')
    .action(async (directory, { db: database, json, dryRun = false, ...options }) => {
      await using client = await connectBy(options, { database, signal: io.signal })
      const result = await (dryRun ? dryRunMigrations : migrate)(client, directory, {
        timeoutMs: options.timeoutMs ?? MIGRATION_TIMEOUT_MS,
        signal: io.signal,
        onApplied(name) {
          if (!json) io.out(`${dryRun ? 'would apply' : 'applied'} ${name}`)
        },
      })
      if (json) io.out(toJson({ ...result, dryRun }))
      else io.out(`${client.name} ${dryRun ? 'would be' : 'is'} at version ${result.version}`)
    })
}
