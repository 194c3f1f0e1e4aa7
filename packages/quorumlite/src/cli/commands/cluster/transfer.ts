import { clusterOf } from '@quorumlite/cluster'
import { CONNECT_HELP, CONNECT_OPTIONS, type Command } from '../../command.ts'
import { requireNode } from './add.ts'
import { connectBy } from '../../connection.ts'
import { toJson } from '../../output.ts'

export const transferCommand: Command = {
  name: 'transfer',
  help: `Usage: quorumlite transfer --connect ADDRESS... --secret FILE [NODE]

Transfers the leadership to a node, or to the voter with the most recent log. NODE is an id or a name. Pending writes are completed first.

${CONNECT_HELP}`,
  options: CONNECT_OPTIONS,
  async run({ options, positionals, io }) {
    const target = positionals[0]
    const node = target === undefined ? undefined : requireNode(target, 'transfer')
    await using client = await connectBy(options, 'transfer')
    const cluster = clusterOf(client)
    await cluster.transferLeadership(node)
    const leaderId = await cluster.waitForLeader()
    io.out(options['json'] ? toJson({ leaderId }) : `node ${leaderId} leads`)
    return 0
  },
}
