import { clusterOf, nodeIdOf } from '@quorumlite/cluster'
import { requireNode } from './add.ts'
import { CONNECT_HELP, CONNECT_OPTIONS, type Command } from '../../command.ts'
import { connectBy } from '../../connection.ts'
import { toJson } from '../../output.ts'

export const removeCommand: Command = {
  name: 'remove',
  help: `Usage: quorumlite remove --connect ADDRESS... --secret FILE [--force] NODE

Removes a node from the cluster permanently. NODE is its id or its name. Its machine can join again with an empty directory, and
gets another id. A voter first hands its vote over, if another member can take it.

  -f, --force              also if other voters are down, so that the cluster would stop or tolerate fewer failures
${CONNECT_HELP}`,
  options: { ...CONNECT_OPTIONS, force: { type: 'boolean', short: 'f' } },
  async run({ options, positionals, io }) {
    const node = requireNode(positionals[0], 'remove')
    await using client = await connectBy(options, 'remove')
    const nodeId = nodeIdOf(client, node)
    await clusterOf(client).removeNode(nodeId, { force: options['force'] === true })
    io.out(options['json'] ? toJson({ nodeId, removed: true }) : `node ${nodeId} is removed`)
    return 0
  },
}
