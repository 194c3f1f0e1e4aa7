import { clusterOf, nodeIdOf, type NodeReference } from '@quorumlite/cluster'
import { CONNECT_HELP, CONNECT_OPTIONS, usage, type Command } from '../../command.ts'
import { connectBy } from '../../connection.ts'
import { toJson } from '../../output.ts'

export const addCommand: Command = {
  name: 'add',
  help: `Usage: quorumlite add --connect ADDRESS... --secret FILE NODE

Makes a node a voter after it has caught up. NODE is its id or its name. The same as 'quorumlite role NODE voter'.
The leader does this by itself while the cluster has fewer voters than 'quorumlite policy' asks for.

${CONNECT_HELP}`,
  options: CONNECT_OPTIONS,
  async run({ options, positionals, io }) {
    const node = requireNode(positionals[0], 'add')
    await using client = await connectBy(options, 'add')
    const nodeId = nodeIdOf(client, node)
    await clusterOf(client).addNode(nodeId)
    io.out(options['json'] ? toJson({ nodeId, role: 'voter' }) : `node ${nodeId} is a voter`)
    return 0
  },
}

/** Digits are an id, everything else is a name. */
export function requireNode(value: string | undefined, command: string): NodeReference {
  if (value === undefined || value === '') {
    throw usage(`NODE is missing: the id or name of a node (see 'quorumlite status')`, command)
  }
  return /^\d+$/.test(value) ? Number(value) : value
}
