import { backup } from '../../../backup/backup.ts'
import type { BackupManifest } from '../../../backup/manifest.ts'
import type { ProgressOptions } from '../../../backup/progress.ts'
import { bytesOf } from '../../../backup/restore.ts'
import { runBackupSchedule } from '../../../backup/schedule.ts'
import { usage, type CommandIo, type DefineCommand } from '../../command.ts'
import { connectBy, withConnection } from '../../connection.ts'
import { durationMs, integer } from '../../parsers.ts'
import { toJson } from '../../output.ts'
import { describeProgress, toMib } from '../../size.ts'

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .description(`Writes all databases as of one log position to the new directory DIR: SQLite
files, and a manifest with checksums, size limits and principals. Writers are not blocked. DIR
appears when it is verified and on disk. Only its owner may read it.

With --every, the command runs until it is stopped, and writes each backup to a subdirectory of
DIR. A run that fails is reported, deletes no backup, and is repeated within a minute. The
command exits if the cluster does not accept it any more, as after a restore.`)
    .argument('<DIR>')
    .option('--every <DURATION>', 'the interval, like 30m, 6h or 1d', durationMs)
    .option('--keep <N>', 'deletes all but the newest N backups (default: keeps all)', integer(1))
    .option('--node <ID>', 'the node that is read (default: the leader, if reachable)', integer(1))
    .option('--stale', 'needs no majority; the last writes may be missing')
    .action(async (directory, options) => {
      const { every: everyMs, keep = Infinity, node, timeoutMs, json } = options
      if (everyMs === undefined && keep !== Infinity) throw usage('--keep needs --every')
      const settings = {
        ...showProgress(io),
        stale: options.stale === true,
        ...(node !== undefined && { readFrom: node }),
        ...(timeoutMs !== undefined && { timeoutMs }),
      }
      await using client = await connectBy(options)
      if (everyMs === undefined) {
        return io.out(describeBackup(directory, await backup(client, directory, settings), json))
      }
      await runBackupSchedule(client, directory, {
        ...settings,
        everyMs,
        keep,
        onBackup: (path, manifest) => io.out(describeBackup(path, manifest, json)),
        onError: ({ code, message, hint }) => {
          if (json) io.out(toJson({ error: { code, message, hint } }))
          else io.err(`quorumlite: ${message} (${code})\n  ${hint}`)
        },
      })
    })
}

export function showProgress({ progress, signal }: CommandIo): Required<ProgressOptions> {
  return {
    signal,
    onProgress: ({ phase, bytes, bytesTotal }) =>
      progress(describeProgress(phase, bytes, bytesTotal)),
  }
}

export function describeBackup(
  directory: string,
  { createdAt, position, databases }: BackupManifest,
  json = false,
): string {
  const bytes = bytesOf(databases)
  const content = `${databases.length} database${databases.length === 1 ? '' : 's'}, ${toMib(bytes)} MiB`
  return json
    ? toJson({ directory, createdAt, position, databases: databases.length, bytes })
    : `${directory}: ${content}, as of index ${position.index} (${createdAt})`
}
