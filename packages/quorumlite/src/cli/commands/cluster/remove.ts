import { clusterOf, nodeIdOf } from '@quorumlite/cluster'
import type { DefineCommand } from '../../command-types.ts'
import { connectBy, withConnection } from '../../connection-flags.ts'
import { nodeReference } from '../../option-parsers.ts'
import { toJson } from '../../output.ts'
import { FORCE_HELP } from './role.ts'

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .description(`Removes a node from the cluster permanently. Its machine can join again with an
empty directory, and gets another id. A voter first hands its vote over, if another member can
take it.`)
    .argument('<NODE>', 'its id or name', nodeReference)
    .option('-f, --force', FORCE_HELP)
    .action(async (node, options) => {
      await using client = await connectBy(options)
      const nodeId = nodeIdOf(client, node)
      await clusterOf(client).removeNode(nodeId, { force: options.force === true })
      io.out(options.json ? toJson({ nodeId, removed: true }) : `node ${nodeId} is removed`)
    })
}
