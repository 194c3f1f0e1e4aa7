import { clusterOf, type ClusterAccess, type TokenInfo } from '@quorumlite/cluster'
import { createPrivateFile } from '@quorumlite/transport'
import {
  CONNECT_HELP,
  CONNECT_OPTIONS,
  duration,
  parseAction,
  text,
  usage,
  type Command,
  type Invocation,
} from '../../command.ts'
import { connectBy } from '../../connection.ts'
import { table, toJson } from '../../output.ts'

const ARGUMENT_COUNTS = { list: 0, create: 1, revoke: 1 }

export const tokensCommand: Command = {
  name: 'tokens',
  help: `Usage: quorumlite tokens --connect ADDRESS... --secret FILE [list]
       quorumlite tokens ... create PRINCIPAL [--expires DURATION] [--output FILE]
       quorumlite tokens ... revoke ID

A token lets a client connect with the roles of a principal: see 'quorumlite principals --help'. 'create' prints the token once;
the cluster stores only a verifier. 'revoke' also ends the connections that use it. In place of ID, it accepts a leaked token.

      --expires DURATION   how long the token is valid, such as 15m, 12h or 90d (default: until it is revoked)
  -o, --output FILE        writes the token to a new file with mode 600, instead of printing it
${CONNECT_HELP}`,
  options: {
    ...CONNECT_OPTIONS,
    expires: { type: 'string' },
    output: { type: 'string', short: 'o' },
  },
  async run(invocation) {
    const { options, positionals, io } = invocation
    const [action, argument = ''] = parseAction(positionals, ARGUMENT_COUNTS, 'tokens')
    if (action !== 'create' && (options['expires'] ?? options['output']) !== undefined)
      throw usage("--expires and --output belong to 'create'", 'tokens')
    await using client = await connectBy(options, 'tokens')
    const { access } = clusterOf(client)
    if (action === 'create') {
      await create(access, argument, invocation)
    } else if (action === 'revoke') {
      const id = await access.revokeToken(argument)
      io.out(options['json'] ? toJson({ revoked: id }) : `revoked token ${id}`)
    } else {
      const tokens = await access.tokens()
      io.out(
        options['json']
          ? toJson({ tokens })
          : table(['id', 'principal', 'created', 'expires'], tokens.map(toRow)),
      )
    }
    return 0
  },
}

async function create(
  access: ClusterAccess,
  principal: string,
  { options, io }: Invocation,
): Promise<void> {
  const [ttlMs, file] = [duration(options, 'expires', 'tokens'), text(options, 'output')]
  const expiry = ttlMs === undefined ? {} : { expiresAt: new Date(Date.now() + ttlMs) }
  const { token, ...created } = await access.createToken(principal, expiry)
  const summary = `created token ${created.id} of ${principal}, expires: ${showExpiry(created.expiresAt)}`
  if (file === undefined) {
    if (!options['json']) io.err(summary)
    return io.out(options['json'] ? toJson({ ...created, token }) : token)
  }
  try {
    if (!(await createPrivateFile(file, Buffer.from(`${token}\n`))))
      throw usage(`${file} exists already`, 'tokens')
  } catch (error) {
    // Only tidies the list: no client has this token.
    await access.revokeToken(created.id).catch(() => undefined)
    throw error
  }
  io.out(options['json'] ? toJson({ ...created, file }) : summary)
}

function toRow({ id, principal, createdAt, expiresAt }: TokenInfo): string[] {
  return [id, principal, createdAt.toISOString(), showExpiry(expiresAt)]
}

function showExpiry(expiresAt: Date | null): string {
  if (!expiresAt) return 'never'
  return expiresAt.toISOString() + (expiresAt.getTime() <= Date.now() ? ' (expired)' : '')
}
