import { clusterOf, type MemberPurge, PurgeError } from '@quorumlite/cluster'
import type { DefineCommand } from '../../command-types.ts'
import { connectToAllBy, withConnection } from '../../connection-flags.ts'
import { counted, toJson } from '../../output.ts'
import { durationFrom } from '../../option-parsers.ts'

export const define: DefineCommand = (command, io, setExitCode) => {
  withConnection(command)
    .description(`Erases dropped databases and old page versions from every member's files, while
writes continue. In a fleet, this applies to all clusters. Exits with code 1 if any remaining member
did not complete the purge, in which case it is safe to rerun the command. Erasing deleted rows,
backups and copies requires additional steps: see docs/guides/erase-data.md.`)
    .option(
      '--wait <DURATION>',
      'timeout for the entire purge (default: 10m)',
      durationFrom('1s', '36500d'),
    )
    .action(async (options) => {
      await using client = await connectToAllBy(options)
      const onProgress = (members: readonly MemberPurge[]): void => {
        const open = members.filter(({ state }) => state !== 'purged')
        const done = `${members.length - open.length} of ${counted(members.length, 'member')} purged`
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
  const outcome =
    state === 'purged' ? 'completed the purge' : `did NOT complete the purge (${state}): ${reason}`
  return `node ${nodeId} (${name})${cluster ? ` in ${cluster}` : ''} ${outcome}`
}
