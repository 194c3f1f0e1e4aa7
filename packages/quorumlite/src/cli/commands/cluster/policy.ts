import { clusterOf, type RolePolicy } from '@quorumlite/cluster'
import {
  CONNECT_HELP,
  CONNECT_OPTIONS,
  count,
  type Command,
  type OptionValues,
} from '../../command.ts'
import { connectBy } from '../../connection.ts'
import { toJson } from '../../output.ts'

export const policyCommand: Command = {
  name: 'policy',
  help: `Usage: quorumlite policy --connect ADDRESS... --secret FILE [--voters N] [--standbys N] [--replace-after-ms N]

Shows or changes the policy by which the leader assigns roles. The cluster stores it.

      --voters N           3, 5 or 7
      --standbys N         nodes that replicate without a vote, or 'all'; the remaining nodes are spares
      --replace-after-ms N a voter or standby is replaced after this silence
${CONNECT_HELP}`,
  options: {
    ...CONNECT_OPTIONS,
    voters: { type: 'string' },
    standbys: { type: 'string' },
    'replace-after-ms': { type: 'string' },
  },
  async run({ options, io }) {
    const changes = toChanges(options)
    await using client = await connectBy(options, 'policy')
    const cluster = clusterOf(client)
    if (Object.keys(changes).length > 0) await cluster.setPolicy(changes)
    const policy = await cluster.policy()
    io.out(options['json'] ? toJson(policy) : describePolicy(policy))
    return 0
  },
}

export function describePolicy({ voters, standbys, replaceAfterMs }: RolePolicy): string {
  return `policy: voters ${voters}, standbys ${standbys}, replaced after ${replaceAfterMs} ms of silence`
}

function toChanges(options: OptionValues): Partial<RolePolicy> {
  const read = (name: string): number => count(options, name, 0, 'policy')
  return {
    ...('voters' in options && { voters: read('voters') }),
    ...('standbys' in options && {
      standbys: options['standbys'] === 'all' ? 'all' : read('standbys'),
    }),
    ...('replace-after-ms' in options && { replaceAfterMs: read('replace-after-ms') }),
  }
}
