import type { BackupManifest } from '../../../backup/manifest.ts'
import type { ProgressOptions } from '../../../backup/progress.ts'
import { bytesOf } from '../../../backup/restore.ts'
import type { CommandIo, DefineCommand } from '../../command.ts'
import { toJson } from '../../output.ts'
import { describeProgress, toMib } from '../../size.ts'

export const define: DefineCommand = (command) => {
  command.description('Being replaced by the archive.')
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
