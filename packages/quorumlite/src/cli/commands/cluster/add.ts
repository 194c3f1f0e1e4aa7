import { clusterOf, nodeIdOf } from '@quorumlite/cluster'
import type { DefineCommand } from '../../command.ts'
import { connectBy, withConnection } from '../../connection.ts'
import { nodeReference } from '../../parsers.ts'
import { toJson } from '../../output.ts'

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .description(`Makes a node a voter after it has caught up. The same as 'quorumlite role NODE
voter'. The leader does this by itself while the cluster has fewer voters than 'quorumlite policy'
asks for.`)
    .argument('<NODE>', 'its id or name', nodeReference)
    .action(async (node, options) => {
      await using client = await connectBy(options)
      const nodeId = nodeIdOf(client, node)
      await clusterOf(client).addNode(nodeId)
      io.out(options.json ? toJson({ nodeId, role: 'voter' }) : `node ${nodeId} is a voter`)
    })
}
