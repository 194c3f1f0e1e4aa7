import type { BackupManifest } from '../../../backup/manifest.ts'
import { restoreCluster, restoreDatabase, verifyBackup } from '../../../backup/restore.ts'
import {
  CONNECT_HELP,
  CONNECT_OPTIONS,
  text,
  usage,
  type Command,
  type Invocation,
} from '../../command.ts'
import { connectBy } from '../../connection.ts'
import { printBackup, showProgress } from './backup.ts'

/** The option that chooses a form of the command, and the options that only this form has. */
const FORMS = { data: ['without-principals'], db: ['as', 'replace', 'connect'], check: [] }

export const restoreCommand: Command = {
  name: 'restore',
  help: `Usage: quorumlite restore --data DIR [--without-principals] BACKUP
       quorumlite restore --connect ADDRESS... --secret FILE --db NAME [--as NAME] [--replace] BACKUP
       quorumlite restore --check BACKUP

With --data, founds a new cluster: run it on one machine, then start all nodes as usual, the others with empty directories.
With --db, adds one database of up to 256 MiB to a running cluster. A damaged backup is refused before anything changes.

  -d, --data DIR           the new directory of the first node
      --without-principals the new cluster accepts no token of the original one
      --db NAME            the database in the backup
      --as NAME            its name in the cluster (default: the same)
      --replace            replaces the content of an existing database
      --check              only verifies the backup
${CONNECT_HELP}`,
  options: {
    ...CONNECT_OPTIONS,
    data: { type: 'string', short: 'd' },
    'without-principals': { type: 'boolean' },
    db: { type: 'string' },
    as: { type: 'string' },
    replace: { type: 'boolean' },
    check: { type: 'boolean' },
  },
  async run(invocation) {
    const { options, positionals, io } = invocation
    const [directory, ...more] = positionals
    if (directory === undefined || more.length > 0) throw usage('name one backup', 'restore')
    if (Object.keys(FORMS).filter((form) => form in options).length !== 1)
      throw usage('give one of --data, --db and --check', 'restore')
    for (const [form, own] of Object.entries(FORMS)) {
      const misplaced = own.find((name) => name in options && !(form in options))
      if (misplaced) throw usage(`--${misplaced} needs --${form}`, 'restore')
    }
    const { manifest, done } = await restore(directory, invocation).finally(() => io.progress?.(''))
    printBackup(invocation, directory, manifest)
    if (!options['json']) io.out(done)
    return 0
  },
}

async function restore(
  directory: string,
  { options, io }: Invocation,
): Promise<{ manifest: BackupManifest; done: string }> {
  const progress = showProgress(io)
  const dataDir = text(options, 'data')
  if (dataDir !== undefined) {
    const withoutPrincipals = options['without-principals'] === true
    const { manifest } = await restoreCluster(directory, {
      ...progress,
      dataDir,
      withoutPrincipals,
    })
    const done = `${dataDir} is the first node of a new cluster. Start it, and the others with empty directories.`
    return { manifest, done }
  }
  const database = text(options, 'db')
  if (database === undefined)
    return { manifest: await verifyBackup(directory, progress), done: 'No damage was found.' }
  const as = text(options, 'as') ?? database
  const replace = options['replace'] === true
  await using client = await connectBy(options, 'restore')
  const manifest = await restoreDatabase(client, directory, { ...progress, database, as, replace })
  return { manifest, done: `Database '${as}' is restored.` }
}
