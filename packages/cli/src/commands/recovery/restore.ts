import { describeMoment, type RestoredDatabase } from '@quorumlite/archive'
import { openArchive } from 'quorumlite/archive'
import { keyFile, KEYS_HELP, showProgress, URL_HELP, withPointFlags } from '../../archive-flags.ts'
import { JSON_HELP, usage, type DefineCommand } from '../../command-types.ts'
import { connectToAllBy, withCredentials } from '../../connection-flags.ts'
import { counted, printable, toJson } from '../../output.ts'
import { commaSeparated, databaseName } from '../../option-parsers.ts'
import { describePages } from '../../parse-size.ts'
import { describeDroppedPermissions } from '../../reports/describe-dropped-permissions.ts'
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
    .description(`Restores from an archive. You can restore one database to an SQLite file (-o) or
into a running cluster (--as or --connect), or restore all databases as a new cluster (--data). To
restore a cluster, run the command on one machine, then start all nodes as usual, with empty data
directories on the other machines.

The restored data is verified before it becomes visible. If the requested point in time cannot be
restored, the error lists the nearest points that can.

${URL_HELP}`)
    .argument('<URL>')
    .option('--keys <FILE>', KEYS_HELP, keyFile)
    .option(
      '--db <NAME>',
      'database to restore, even if it has been dropped (default: main)',
      databaseName,
    )
    .option('-o, --output <FILE>', 'SQLite file to write, readable only by its owner')
    .option(
      '--as <NAME>',
      'name of the restored database in the cluster (default: the original name)',
      databaseName,
    )
    .option(
      '-c, --connect <ADDRESS>',
      'host:port of any node; repeatable (default with --as: $QUORUMLITE_PEERS, then the node running in $QUORUMLITE_DATA)',
      commaSeparated,
    )
    .option('--replace', 'overwrite an existing file or database')
    .option('-d, --data <DIR>', "data directory to create for the new cluster's first node")
    .option('--keep-tokens', KEEP_TOKENS_HELP)
    .option('--without-principals', 'do not restore principals or grants')
    .option(
      '--without-fleet',
      'convert a fleet cluster to a standalone cluster; keep it isolated from the fleet',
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
          io.err(`quorumlite: ${printable(object)} is corrupt, but was not needed for this restore`)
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
        if (result.permissionsAsOf)
          io.err(
            `quorumlite: the permissions are as of ${describeMoment(result.permissionsAsOf)}, because the archive lacks their later changes; review them with 'quorumlite principals'`,
          )
        const content = `${counted(result.databases.length, 'database')} as of ${describeMoment(result)}`
        const next =
          "Start this node, and start the other nodes with empty data directories. Finally, if the cluster is part of a fleet, run 'quorumlite fleet replace'."
        return print(
          result,
          `${dataDir} is the first node of a new cluster, with ${content}.\n${next}`,
        )
      }
      if (options.output !== undefined) {
        const file = options.output
        if (file === '-') throw usage('FILE cannot be standard output')
        const result = await archive.restoreFile(name, file, { ...point, databaseId, replace })
        return print(result, `${file} now contains ${describeDatabase(result)}`)
      }
      const { as = name } = options
      await using client = await connectToAllBy(options)
      const result = await archive.restoreInto(client, name, { ...point, databaseId, replace, as })
      const dropped = describeDroppedPermissions(result.droppedPermissions)
      print(
        result,
        [`database '${as}' now contains ${describeDatabase(result)}`, ...dropped].join('\n'),
      )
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
      'specify exactly one destination: --output (a file), --as or --connect (a running cluster), or --data (a new cluster)',
    )
  const [name, allowed] = form
  const special = Object.values(FORMS).flat()
  const misplaced = given.find((each) => special.includes(each) && !allowed.includes(each))
  if (misplaced) throw usage(`--${misplaced} cannot be used with --${name}`)
}
