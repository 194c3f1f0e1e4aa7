import { existsSync, statSync } from 'node:fs'
import { Option } from '@commander-js/extra-typings'
import { describeMoment, locate } from '@quorumlite/archive'
import { describeBytes, QuorumliteError } from '@quorumlite/wire'
import { backup } from '../../../archive/lazy-exports.ts'
import { keyFile, KEYS_HELP, showProgress, URL_HELP } from '../../archive-flags.ts'
import { usage, type DefineCommand } from '../../command-types.ts'
import { connectToAllBy, withConnection } from '../../connection-flags.ts'
import { counted, toJson } from '../../output.ts'
import { duration, integer } from '../../option-parsers.ts'

const DATABASE_FILE_NAME = /\.(db3?|sqlite3?)$/i

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .description(`Adds all databases as of one log position to the archive at URL, with size limits
and principals. Only pages that it lacks are uploaded, and writers are not blocked. It then reads
back all that this state needs, and writes again what is missing or damaged. 'quorumlite restore'
reads it. To restore any second, use 'quorumlite archive run' or 'quorumlite start --archive'. For
a plain SQLite file, use 'quorumlite export': an archive is a directory.

${URL_HELP}`)
    .argument('<URL>')
    .option('--keys <FILE>', KEYS_HELP, keyFile)
    .option('--node <ID>', 'the node that is read (default: a follower)', integer(1))
    .option('--stale', 'needs no majority; the last writes may be missing')
    .option('--quick', 'checks only that the files exist, without downloading them')
    .option(
      '--keep <DURATION>',
      'then deletes what no state of this long a past needs, like 30d',
      duration,
    )
    .addOption(new Option('--every <DURATION>').hideHelp())
    .action(async (url, options) => {
      const { node: readFrom, stale, timeoutMs, keys, quick, keep } = options
      if (options.every !== undefined)
        throw usage("schedules are replaced by 'quorumlite archive run URL --keep DURATION'")
      refuseDatabaseFile(url)
      await using client = await connectToAllBy(options)
      const result = await backup(client, url, {
        ...showProgress(io),
        stale,
        readFrom,
        timeoutMs,
        keys,
        quick,
        keep,
      })
      const { databases, bytesWritten } = result
      if (options.json) return io.out(toJson({ ...result, databases: databases.length }))
      const content = counted(databases.length, 'database')
      io.out(
        `${content} as of ${describeMoment(result)}; ${describeBytes(bytesWritten)} were written`,
      )
    })
}

/** The `.backup` of the sqlite3 shell writes a file, so its users expect the same of this command. */
function refuseDatabaseFile(url: string): void {
  if (!DATABASE_FILE_NAME.test(url)) return
  const location = locate(url)
  if (typeof location === 'string' || !('path' in location)) return
  if (existsSync(location.path) && statSync(location.path).isDirectory()) return
  const file = /^file:/i.test(url) ? location.path : url
  const message = `${url} looks like an SQLite file, but backup writes an archive, which is a directory`
  throw new QuorumliteError('INVALID_ARGUMENT', message, {
    hint: `For an SQLite file, run 'quorumlite export ${file}'. For an archive of this name, write ${url}/`,
  })
}
