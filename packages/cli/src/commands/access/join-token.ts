import { clusterOf } from '@quorumlite/cluster'
import type { DefineCommand } from '../../command-types.ts'
import { connectBy, withConnection } from '../../connection-flags.ts'
import { lifetime } from '../../option-parsers.ts'
import { toJson } from '../../output.ts'

export const define: DefineCommand = (command, io) => {
  withConnection(command)
    .description(`Prints a join token, which allows one new node to obtain the cluster secret and
join the cluster:

  QUORUMLITE_JOIN_TOKEN=qlj_... quorumlite start --data DIR --peers ADDRESS

Until the token is used, you can list and revoke it with 'quorumlite tokens', where its principal
is shown as (join).`)
    .option('--expires <DURATION>', 'token lifetime, such as 10m or 1d (default: 1h)', lifetime)
    .action(async (options) => {
      const expiry = options.expires ? { expiresAt: new Date(Date.now() + options.expires) } : {}
      await using client = await connectBy(options)
      const { id, token, expiresAt } = await clusterOf(client).access.createJoinToken(expiry)
      io.out(options.json ? toJson({ id, token, expiresAt }) : token)
    })
}
