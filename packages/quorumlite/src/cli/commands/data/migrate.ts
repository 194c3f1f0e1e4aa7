import { MIGRATION_TIMEOUT_MS } from '@quorumlite/client'
import { dryRunMigrations, migrate } from '../../../migrations/migrate.ts'
import { type Command, CONNECT_HELP, CONNECT_OPTIONS, count, text, usage } from '../../command.ts'
import { connectBy } from '../../connection.ts'
import { toJson } from '../../output.ts'

export const migrateCommand: Command = {
  name: 'migrate',
  help: `Usage: quorumlite migrate --connect MULTIADDR... --secret FILE [--database NAME] [--dry-run] DIRECTORY

Applies the files of DIRECTORY that the database does not have yet, each as one transaction. They are named like
001-create-accounts.sql, and numbered from 1 without gaps. A file that was changed after it was applied is refused. Without
--timeout-ms, the command waits three minutes for each file.

      --database NAME      the database (default: main)
      --dry-run            applies them to a copy of the database, and drops the copy
${CONNECT_HELP}`,
  options: { ...CONNECT_OPTIONS, database: { type: 'string' }, 'dry-run': { type: 'boolean' } },
  async run({ options, positionals: [directory, ...others], io }) {
    if (directory === undefined || others.length > 0) {
      throw usage('give exactly one DIRECTORY', 'migrate')
    }
    const json = options['json'] === true
    const dryRun = options['dry-run'] === true
    await using client = await connectBy(options, 'migrate', text(options, 'database'), io.signal)
    const result = await (dryRun ? dryRunMigrations : migrate)(client, directory, {
      timeoutMs: count(options, 'timeout-ms', MIGRATION_TIMEOUT_MS, 'migrate'),
      signal: io.signal,
      onApplied(name) {
        if (!json) io.out(`${dryRun ? 'would apply' : 'applied'} ${name}`)
      },
    })
    if (json) io.out(toJson({ ...result, dryRun }))
    else io.out(`${client.name} ${dryRun ? 'would be' : 'is'} at version ${result.version}`)
    return 0
  },
}
