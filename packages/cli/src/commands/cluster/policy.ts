import { clusterOf, type RolePolicy } from '@quorumlite/cluster'
import type { DefineCommand } from '../../command-types.ts'
import { connectBy, withConnection } from '../../connection-flags.ts'
import { durationFrom, integer, oneOf } from '../../option-parsers.ts'
import { toJson } from '../../output.ts'
import { describePolicy } from '../../reports/describe-policy.ts'

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .description(`Shows or changes the policy that the leader uses to assign node roles. The policy
is stored in the cluster.`)
    .option('--voters <N>', 'number of voters: 3, 5 or 7', oneOf([3, 5, 7]))
    .option(
      '--standbys <N>',
      "number of standbys (non-voting replicas), or 'all'; the remaining nodes are spares",
      (text) => (text === 'all' ? text : integer(0)(text)),
    )
    .option(
      '--replace-after <DURATION>',
      'how long a node can be unresponsive before it is replaced',
      durationFrom('1ms'),
    )
    .action(async ({ voters, standbys, replaceAfter: replaceAfterMs, ...options }) => {
      const changes: Partial<RolePolicy> = {
        ...(voters !== undefined && { voters }),
        ...(standbys !== undefined && { standbys }),
        ...(replaceAfterMs !== undefined && { replaceAfterMs }),
      }
      await using client = await connectBy(options)
      const cluster = clusterOf(client)
      if (Object.keys(changes).length > 0) await cluster.setPolicy(changes)
      const policy = await cluster.policy()
      io.out(options.json ? toJson(policy) : describePolicy(policy))
    })
}
