import { clusterOf } from '@quorumlite/cluster'
import { CONNECT_HELP, CONNECT_OPTIONS, duration, usage, type Command } from '../../command.ts'
import { connectBy } from '../../connection.ts'
import { toJson } from '../../output.ts'

export const joinTokenCommand: Command = {
  name: 'join-token',
  help: `Usage: quorumlite join-token --connect ADDRESS... --secret FILE

Prints a token with which one new node obtains the cluster secret and becomes a member:

  QUORUMLITE_JOIN_TOKEN=qlj_... quorumlite start --data DIR --peers ADDRESS

Until then, 'quorumlite tokens' lists it under the principal (join), and revokes it.

      --expires DURATION   how long it is valid, like 10m or 1d (default: 1h)
${CONNECT_HELP}`,
  options: { ...CONNECT_OPTIONS, expires: { type: 'string' } },
  async run({ positionals, options, io }) {
    if (positionals.length > 0) throw usage('it takes only options', 'join-token')
    const lifetimeMs = duration(options, 'expires', 'join-token')
    const expiry = lifetimeMs ? { expiresAt: new Date(Date.now() + lifetimeMs) } : {}
    await using client = await connectBy(options, 'join-token')
    const { id, token, expiresAt } = await clusterOf(client).access.createJoinToken(expiry)
    io.out(options['json'] ? toJson({ id, token, expiresAt }) : token)
    return 0
  },
}
