import { clusterOf, nodeIdOf } from '@quorumlite/cluster'
import type { DefineCommand } from '../../command-types.ts'
import { connectBy, withConnection } from '../../connection-flags.ts'
import { nodeReference, oneOf } from '../../option-parsers.ts'
import { toJson } from '../../output.ts'

const ROLES = ['voter', 'standby', 'spare', 'auto'] as const
export const FORCE_HELP =
  'also if other voters are down, so that the cluster would stop or tolerate fewer failures'

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .description(`Changes the role of a node. A voter first hands its vote over, if another member
can take it.

  standby   replicates, and never votes
  spare     neither replicates nor votes
  auto      the policy decides again (see 'quorumlite policy')
  voter     as auto, and adds the node to the voters now`)
    .argument('<NODE>', 'its id or name', nodeReference)
    .argument('<ROLE>', ROLES.join(', '), oneOf(ROLES))
    .option('-f, --force', FORCE_HELP)
    .action(async (node, role, options) => {
      await using client = await connectBy(options)
      const nodeId = nodeIdOf(client, node)
      await clusterOf(client).setRole(nodeId, role, { force: options.force === true })
      const outcome = role === 'auto' ? 'follows the policy' : `is a ${role}`
      io.out(options.json ? toJson({ nodeId, role }) : `node ${nodeId} ${outcome}`)
    })
}
