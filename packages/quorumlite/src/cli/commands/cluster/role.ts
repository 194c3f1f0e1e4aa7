import { clusterOf, nodeIdOf } from '@quorumlite/cluster'
import { CONNECT_HELP, CONNECT_OPTIONS, usage, type Command } from '../../command.ts'
import { connectBy } from '../../connection.ts'
import { toJson } from '../../output.ts'
import { requireNode } from './add.ts'

const ROLES = ['voter', 'standby', 'spare', 'auto'] as const

export const roleCommand: Command = {
  name: 'role',
  help: `Usage: quorumlite role --connect ADDRESS... --secret FILE [--force] NODE ROLE

Changes the role of a node. NODE is its id or its name. A voter first hands its vote over, if another member can take it.

  standby                  replicates, and never votes
  spare                    neither replicates nor votes
  auto                     the policy decides again (see 'quorumlite policy')
  voter                    as auto, and adds the node to the voters now

  -f, --force              also if other voters are down, so that the cluster would stop or tolerate fewer failures
${CONNECT_HELP}`,
  options: { ...CONNECT_OPTIONS, force: { type: 'boolean', short: 'f' } },
  async run({ options, positionals, io }) {
    const node = requireNode(positionals[0], 'role')
    const role = ROLES.find((each) => each === positionals[1])
    if (!role) throw usage(`ROLE must be one of ${ROLES.join(', ')}`, 'role')
    await using client = await connectBy(options, 'role')
    const nodeId = nodeIdOf(client, node)
    await clusterOf(client).setRole(nodeId, role, { force: options['force'] === true })
    const outcome = role === 'auto' ? 'follows the policy' : `is a ${role}`
    io.out(options['json'] ? toJson({ nodeId, role }) : `node ${nodeId} ${outcome}`)
    return 0
  },
}
