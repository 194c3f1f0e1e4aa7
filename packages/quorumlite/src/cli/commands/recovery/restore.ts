import { describeMoment, type RestoredDatabase } from '@quorumlite/archive'
import { openArchive } from '../../../archive/lazy-exports.ts'
import { keyFile, KEYS_HELP, showProgress, URL_HELP, withPointFlags } from '../../archive-flags.ts'
import { JSON_HELP, usage, type DefineCommand } from '../../command-types.ts'
import { connectToAllBy, withCredentials } from '../../connection-flags.ts'
import { counted, printable, toJson } from '../../output.ts'
import { commaSeparated, databaseName } from '../../option-parsers.ts'
import { describePages } from '../../parse-size.ts'
import { describeTokens, KEEP_TOKENS_HELP } from './describe-tokens.ts'

/**
 * The three forms of the command. Each key is the option that selects a form, and its value lists
 * the form-specific options that it accepts.
 */
const FORMS = {
  output: ['db', 'database-id', 'replace'],
  connect: ['db', 'database-id', 'replace', 'as'],
  data: ['without-principals', 'keep-tokens', 'without-fleet'],
}

export const define: DefineCommand = (command, io) => {
  withPointFlags(withCredentials(command.option('--json', JSON_HELP)))
    .usage(`URL [--db NAME] [--at TIME] -o FILE
       quorumlite restore URL [--db NAME] [--at TIME] --as NAME [--connect ADDRESS]
       quorumlite restore URL [--at TIME] --data DIR [--keep-tokens | --without-principals]`)
    .description(`Restores from an archive: one database to an SQLite file (-o) or into a running
cluster (--as or --connect), or all databases as a new cluster (--data). For that, run it on one
machine, then start all nodes as usual, the others with empty directories. The result is verified
before it appears. If a state cannot be restored, the error names the nearest ones that can.

${URL_HELP}`)
    .argument('<URL>')
    .option('--keys <FILE>', KEYS_HELP, keyFile)
    .option('--db <NAME>', 'the database, also a dropped one (default: main)', databaseName)
    .option('-o, --output <FILE>', 'the SQLite file; only its owner may read it')
    .option('--as <NAME>', 'its name in the cluster (default: the same)', databaseName)
    .option(
      '-c, --connect <ADDRESS>',
      'host:port of any node; repeatable (default with --as: $QUORUMLITE_PEERS, else the node of $QUORUMLITE_DATA)',
      commaSeparated,
    )
    .option('--replace', 'replaces an existing file, or the content of an existing database')
    .option('-d, --data <DIR>', 'the new directory of the first node')
    .option('--keep-tokens', KEEP_TOKENS_HELP)
    .option('--without-principals', 'the new cluster has no principals and no grants')
    .option(
      '--without-fleet',
      'makes a cluster of a fleet a plain one; keep it away from that fleet',
    )
    .action(async (url, options) => {
      checkForm(
        command.options
          .filter((each) => each.attributeName() in options)
          .map((each) => each.name()),
      )
      const { at, timeline, databaseId, replace, json, db: name = 'main' } = options
      const archive = await openArchive(url, { keys: options.keys })
      const point = { ...showProgress(io), at, timeline }
      const print = (result: { readonly damaged: readonly string[] }, text: string): void => {
        for (const object of result.damaged)
          io.err(`quorumlite: ${printable(object)} is damaged, and was not needed`)
        io.out(json ? toJson(result) : text)
      }
      if (options.data !== undefined) {
        const { data: dataDir, withoutPrincipals, withoutFleet, keepTokens = false } = options
        const result = await archive.restoreCluster({
          ...point,
          dataDir,
          withoutPrincipals,
          withoutFleet,
          keepTokens,
        })
        for (const line of withoutPrincipals ? [] : describeTokens(result.tokens, keepTokens))
          (json ? io.err : io.out)(line)
        const content = `${counted(result.databases.length, 'database')} as of ${describeMoment(result)}`
        const next =
          "Start it, and the others with empty directories. A cluster of a fleet then needs 'quorumlite fleet replace'."
        return print(
          result,
          `${dataDir} is the first node of a new cluster, with ${content}.\n${next}`,
        )
      }
      if (options.output !== undefined) {
        const file = options.output
        if (file === '-') throw usage('FILE cannot be standard output')
        const result = await archive.restoreFile(name, file, { ...point, databaseId, replace })
        return print(result, `${file} has ${describeDatabase(result)}`)
      }
      const { as = name } = options
      await using client = await connectToAllBy(options)
      const result = await archive.restoreInto(client, name, { ...point, databaseId, replace, as })
      print(result, `database '${as}' has ${describeDatabase(result)}`)
    })
}

function describeDatabase(restored: RestoredDatabase): string {
  const { name, pageCount } = restored
  return `'${name}' as of ${describeMoment(restored)}: ${describePages(pageCount)}`
}

function checkForm(given: readonly string[]): void {
  const forms = Object.entries(FORMS).filter(([name]) => given.includes(name))
  // The variables alone select no form, so that a forgotten -o never replaces a database in use.
  if (forms.length === 0 && given.includes('as')) forms.push(['as', FORMS.connect])
  const [form, ...others] = forms
  if (!form || others.length > 0)
    throw usage(
      'give one of --output (a file), --as or --connect (a running cluster), and --data (a new cluster)',
    )
  const [name, allowed] = form
  const special = Object.values(FORMS).flat()
  const misplaced = given.find((each) => special.includes(each) && !allowed.includes(each))
  if (misplaced) throw usage(`--${misplaced} cannot be used with --${name}`)
}
