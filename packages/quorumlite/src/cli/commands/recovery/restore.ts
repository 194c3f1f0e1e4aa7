import type { BackupManifest } from '../../../backup/manifest.ts'
import { restoreCluster, restoreDatabase, verifyBackup } from '../../../backup/restore.ts'
import { usage, type DefineCommand } from '../../command.ts'
import { connectBy, withConnection } from '../../connection.ts'
import { databaseName } from '../../parsers.ts'
import { describeBackup, showProgress } from './backup.ts'
import { describeTokens, KEEP_TOKENS_HELP } from './describe-tokens.ts'

/** The option that chooses a form of the command, and the options that only this form has. */
const FORMS = {
  data: ['without-principals', 'keep-tokens'],
  db: ['as', 'replace', 'connect'],
  check: [],
}

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .usage(`--data DIR [--keep-tokens | --without-principals] BACKUP
       quorumlite restore --connect ADDRESS --db NAME [--as NAME] [--replace] BACKUP
       quorumlite restore --check BACKUP`)
    .description(`With --data, founds a new cluster: run it on one machine, then start all nodes
as usual, the others with empty directories. With --db, adds one database to a
running cluster. A damaged backup is refused before anything changes.`)
    .argument('<BACKUP>')
    .option('-d, --data <DIR>', 'the new directory of the first node')
    .option('--keep-tokens', KEEP_TOKENS_HELP)
    .option('--without-principals', 'the new cluster has no principals and no grants')
    .option('--db <NAME>', 'the database in the backup', databaseName)
    .option('--as <NAME>', 'its name in the cluster (default: the same)', databaseName)
    .option('--replace', 'replaces the content of an existing database')
    .option('--check', 'only verifies the backup')
    .action(async (directory, options) => {
      checkForm(
        command.options
          .filter((each) => each.attributeName() in options)
          .map((each) => each.name()),
      )
      const { data: dataDir, db: database, withoutPrincipals = false, replace = false } = options
      const progress = showProgress(io)
      const print = (manifest: BackupManifest, done: string): void => {
        io.out(describeBackup(directory, manifest, options.json))
        if (!options.json) io.out(done)
      }
      if (dataDir !== undefined) {
        const { keepTokens = false } = options
        const settings = { ...progress, dataDir, withoutPrincipals, keepTokens }
        const { manifest } = await restoreCluster(directory, settings)
        const show = options.json ? io.err : io.out
        if (!withoutPrincipals)
          for (const line of describeTokens(manifest.tokens, keepTokens)) show(line)
        const next = 'Start it, and the others with empty directories.'
        print(manifest, `${dataDir} is the first node of a new cluster. ${next}`)
      } else if (database !== undefined) {
        const { as = database } = options
        const settings = { ...progress, database, as, replace }
        await using client = await connectBy(options)
        print(await restoreDatabase(client, directory, settings), `Database '${as}' is restored.`)
      } else print(await verifyBackup(directory, progress), 'No damage was found.')
    })
}

function checkForm(given: readonly string[]): void {
  if (given.filter((name) => name in FORMS).length !== 1)
    throw usage('give one of --data, --db and --check')
  for (const [form, own] of Object.entries(FORMS)) {
    const misplaced = own.find((name) => given.includes(name))
    if (misplaced && !given.includes(form)) throw usage(`--${misplaced} needs --${form}`)
  }
}
