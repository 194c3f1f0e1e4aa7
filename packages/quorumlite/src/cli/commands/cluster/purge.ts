import { clusterOf, type MemberPurge, PurgeError } from '@quorumlite/cluster'
import type { DefineCommand } from '../../command-types.ts'
import { connectToAllBy, withConnection } from '../../connection-flags.ts'
import { toJson } from '../../output.ts'
import { durationMs } from '../../option-parsers.ts'

export const define: DefineCommand = (command, io, setExitCode) => {
  withConnection(command)
    .description(`Erases dropped databases and former versions of pages from the files of every
member, in a fleet of all clusters, while writes continue. The exit code is 1 if a remaining member has not purged; it is then safe to run
the command again. Deleted rows, the archive and copies need further steps: see docs/guides/erase-data.md.`)
    .option('--wait <DURATION>', 'the time for the whole purge (default: 10m)', durationMs)
    .action(async (options) => {
      await using client = await connectToAllBy(options)
      const onProgress = (members: readonly MemberPurge[]): void => {
        const open = members.filter(({ state }) => state !== 'purged')
        const done = `${members.length - open.length} of ${members.length} members have purged`
        io.progress(open[0] ? `${done}; node ${open[0].nodeId}: ${open[0].reason}` : done)
      }
      const print = (members: readonly MemberPurge[], purged: boolean): void =>
        io.out(options.json ? toJson({ purged, members }) : members.map(describe).join('\n'))
      const purge = clusterOf(client).purge({ timeoutMs: options.wait, onProgress })
      try {
        print(await purge.finally(() => io.progress('')), true)
      } catch (error) {
        if (!(error instanceof PurgeError)) throw error
        print(error.members, false)
        io.err(`quorumlite: the purge is incomplete (${error.code})\n${error.hint}`)
        setExitCode(1)
      }
    })
}

function describe({ cluster, nodeId, name, state, reason }: MemberPurge): string {
  const outcome = state === 'purged' ? 'has purged' : `has NOT purged (${state}): ${reason}`
  return `node ${nodeId} (${name})${cluster ? ` of ${cluster}` : ''} ${outcome}`
}
