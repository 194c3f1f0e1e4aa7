import { clusterOf } from '@quorumlite/cluster'
import type { DefineCommand } from '../../command-types.ts'
import { connectBy, withConnection } from '../../connection-flags.ts'
import { durationMs } from '../../option-parsers.ts'
import { toJson } from '../../output.ts'

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .description(`Prints a token with which one new node obtains the cluster secret and becomes a
member:

  QUORUMLITE_JOIN_TOKEN=qlj_... quorumlite start --data DIR --peers ADDRESS

Until then, 'quorumlite tokens' lists it under the principal (join), and revokes it.`)
    .option(
      '--expires <DURATION>',
      'how long it is valid, like 10m or 1d (default: 1h)',
      durationMs,
    )
    .action(async (options) => {
      const expiry = options.expires ? { expiresAt: new Date(Date.now() + options.expires) } : {}
      await using client = await connectBy(options)
      const { id, token, expiresAt } = await clusterOf(client).access.createJoinToken(expiry)
      io.out(options.json ? toJson({ id, token, expiresAt }) : token)
    })
}
