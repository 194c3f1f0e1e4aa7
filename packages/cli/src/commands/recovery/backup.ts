import { existsSync, statSync } from 'node:fs'
import { describeMoment, locate } from '@quorumlite/archive'
import { describeBytes, QuorumliteError } from '@quorumlite/wire'
import { backup } from 'quorumlite/archive'
import { keyFile, KEYS_HELP, showProgress, URL_HELP } from '../../archive-flags.ts'
import type { DefineCommand } from '../../command-types.ts'
import { connectToAllBy, withConnection } from '../../connection-flags.ts'
import { counted, toJson } from '../../output.ts'
import { duration, integer } from '../../option-parsers.ts'

const DATABASE_FILE_NAME = /\.(db3?|sqlite3?)$/i

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .description(`Backs up all databases at a single log position to the archive at URL, together
with the size limits and principals. Only pages that are missing from the archive are uploaded, and
writes are not blocked. The command then reads back everything required to restore the backup, and
re-uploads anything that is missing or corrupt. To restore it, use 'quorumlite restore'.

For point-in-time recovery, use 'quorumlite archive run' or 'quorumlite start --archive' instead. An
archive is a directory; to write a plain SQLite file, use 'quorumlite export'.

${URL_HELP}`)
    .argument('<URL>')
    .option('--keys <FILE>', KEYS_HELP, keyFile)
    .option('--node <ID>', 'node to read from (default: a follower)', integer(1))
    .option('--stale', 'back up without a quorum; the most recent writes may be missing')
    .option('--quick', 'check only that the backup files exist, without downloading them')
    .option(
      '--keep <DURATION>',
      'after the backup, delete data that is not needed for this retention period, such as 30d',
      duration,
    )
    .action(async (url, options) => {
      const { node: readFrom, stale, timeout: timeoutMs, keys, quick, keep: keepMs } = options
      refuseDatabaseFile(url)
      await using client = await connectToAllBy(options)
      const result = await backup(client, url, {
        ...showProgress(io),
        stale,
        readFrom,
        timeoutMs,
        keys,
        quick,
        keepMs,
      })
      const { databases, bytesWritten } = result
      if (options.json) return io.out(toJson({ ...result, databases: databases.length }))
      const content = counted(databases.length, 'database')
      io.out(
        `backed up ${content} as of ${describeMoment(result)}; ${describeBytes(bytesWritten)} written`,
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
    hint: `To write an SQLite file, run 'quorumlite export ${file}'. To create an archive with this name, add a trailing slash: ${url}/`,
  })
}
