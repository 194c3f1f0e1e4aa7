import { backup } from '../../../backup/backup.ts'
import type { BackupManifest } from '../../../backup/manifest.ts'
import type { ProgressOptions } from '../../../backup/progress.ts'
import { bytesOf } from '../../../backup/restore.ts'
import { runBackupSchedule } from '../../../backup/schedule.ts'
import {
  CONNECT_HELP,
  CONNECT_OPTIONS,
  count,
  duration,
  usage,
  type Command,
  type CommandIo,
  type Invocation,
} from '../../command.ts'
import { connectBy } from '../../connection.ts'
import { toJson } from '../../output.ts'
import { toMib } from '../../size.ts'
import { progressLine } from '../data/export.ts'

export const backupCommand: Command = {
  name: 'backup',
  help: `Usage: quorumlite backup --connect ADDRESS... --secret FILE [--every DURATION [--keep N]] DIR

Writes all databases as of one log position to the new directory DIR: SQLite files, and a manifest with checksums, size
limits and principals. Writers are not blocked. DIR appears when it is verified and on disk. Only its owner may read it.

With --every, the command runs until it is stopped, and writes each backup to a subdirectory of DIR. A run that fails
is reported, deletes no backup, and is repeated within a minute.

      --every DURATION     the interval, like 30m, 6h or 1d
      --keep N             after each backup, deletes all but the newest N (default: keeps all)
      --node ID            the node that does the work (default: the leader, if it can be reached)
      --stale              needs no majority; the last writes may be missing
${CONNECT_HELP}`,
  options: {
    ...CONNECT_OPTIONS,
    every: { type: 'string' },
    keep: { type: 'string' },
    node: { type: 'string' },
    stale: { type: 'boolean' },
  },
  async run(invocation) {
    const { options, positionals, io } = invocation
    const [directory, ...more] = positionals
    if (directory === undefined || more.length > 0) throw usage('name one directory', 'backup')
    const everyMs = duration(options, 'every', 'backup')
    const keep = count(options, 'keep', Infinity, 'backup')
    if (everyMs === undefined && keep !== Infinity) throw usage('--keep needs --every', 'backup')
    const nodeId = count(options, 'node', 0, 'backup')
    const timeoutMs = count(options, 'timeout-ms', 0, 'backup')
    const settings = {
      ...showProgress(io),
      stale: options['stale'] === true,
      ...(nodeId > 0 && { readFrom: nodeId }),
      ...(timeoutMs > 0 && { timeoutMs }),
    }
    await using client = await connectBy(options, 'backup')
    if (everyMs === undefined) {
      const manifest = await backup(client, directory, settings).finally(() => io.progress?.(''))
      printBackup(invocation, directory, manifest)
      return 0
    }
    await runBackupSchedule(client, directory, {
      ...settings,
      everyMs,
      keep,
      onBackup: (path, manifest) => printBackup(invocation, path, manifest),
      onError: ({ code, message, hint }) => {
        io.progress?.('')
        if (options['json']) io.out(toJson({ error: { code, message, hint } }))
        else io.err(`quorumlite: ${message} (${code})\n  ${hint}`)
      },
    })
    return 0
  },
}

export function showProgress({ progress, signal }: CommandIo): Required<ProgressOptions> {
  return {
    signal,
    onProgress: ({ phase, bytes, bytesTotal }) =>
      progress?.(progressLine(phase, bytes, bytesTotal)),
  }
}

export function printBackup(
  { options, io }: Invocation,
  directory: string,
  { createdAt, position, databases }: BackupManifest,
): void {
  io.progress?.('')
  const bytes = bytesOf(databases)
  const content = `${databases.length} database${databases.length === 1 ? '' : 's'}, ${toMib(bytes)} MiB`
  io.out(
    options['json']
      ? toJson({ directory, createdAt, position, databases: databases.length, bytes })
      : `${directory}: ${content}, as of index ${position.index} (${createdAt})`,
  )
}
