import { clusterOf } from '@quorumlite/cluster'
import type { DefineCommand } from '../../command-types.ts'
import { connectBy, withConnection } from '../../connection-flags.ts'
import { nodeReference } from '../../option-parsers.ts'
import { toJson } from '../../output.ts'

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .description(`Transfers the leadership to a node, or to the voter with the most recent log.
Pending writes are completed first.`)
    .argument('[NODE]', 'its id or name', nodeReference)
    .action(async (node, options) => {
      await using client = await connectBy(options)
      const cluster = clusterOf(client)
      await cluster.transferLeadership(node)
      const leaderId = await cluster.waitForLeader()
      io.out(options.json ? toJson({ leaderId }) : `node ${leaderId} leads`)
    })
}
