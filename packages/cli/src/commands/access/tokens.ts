import { clusterOf, type TokenInfo } from '@quorumlite/cluster'
import { createPrivateFile } from '@quorumlite/transport'
import { checkPrincipalName } from '@quorumlite/wire'
import { usage, type CommandIo, type DefineCommand } from '../../command-types.ts'
import { connectToAllBy, withConnection, type ConnectFlags } from '../../connection-flags.ts'
import { checkedBy, lifetime } from '../../option-parsers.ts'
import { toJson } from '../../output.ts'
import { table } from '../../rendering/table-layout.ts'

export const define: DefineCommand = (command, io) => {
  const parent = withConnection(command)
    .description(`Manages client tokens. A client that connects with a token has the roles granted
to the token's principal. See 'quorumlite principals --help'.`)
    .option(
      '--expires <DURATION>',
      'token lifetime, such as 15m, 12h or 90d (default: valid until revoked)',
      lifetime,
    )
    .option(
      '-o, --output <FILE>',
      'write the token to a new file with mode 600 instead of printing it',
    )
    .hook('preAction', (self, action) => {
      const { expires, output } = self.opts()
      if (action.name() !== 'create' && (expires ?? output) !== undefined)
        throw usage("--expires and --output can only be used with 'create'")
    })
  parent
    .command('list')
    .description('list all tokens (default)')
    .action(async () => {
      await using client = await connectToAllBy(parent.opts())
      const tokens = await clusterOf(client).access.tokens()
      if (parent.opts().json) return io.out(toJson({ tokens }))
      io.out(
        table(['id', 'principal', 'created', 'expires', 'last used', 'from'], tokens.map(toRow)),
      )
      const silent = tokens[0]?.useUnknownOn
      if (silent)
        io.err(`token usage may be incomplete: no response from node ${silent.join(', ')}`)
    })
  parent
    .command('create')
    .description('create a token and print it once; the cluster stores only a verifier')
    .argument('<PRINCIPAL>', 'principal name', checkedBy(checkPrincipalName, 'hint'))
    .action((principal) => create(principal, parent.opts(), io))
  parent
    .command('revoke <ID>')
    .description(
      'revoke a token and terminate its connections and statements; if a token has leaked, you can pass the token itself as ID',
    )
    .action(async (idOrToken) => {
      await using client = await connectToAllBy(parent.opts())
      const id = await clusterOf(client).access.revokeToken(idOrToken)
      io.out(parent.opts().json ? toJson({ revoked: id }) : `revoked token ${id}`)
    })
}

async function create(
  principal: string,
  options: ConnectFlags & { expires?: number; output?: string },
  io: CommandIo,
): Promise<void> {
  await using client = await connectToAllBy(options)
  const { access } = clusterOf(client)
  const { expires: ttlMs, output: file } = options
  const expiry = ttlMs === undefined ? {} : { expiresAt: new Date(Date.now() + ttlMs) }
  const { token, ...created } = await access.createToken(principal, expiry)
  const summary = `created token ${created.id} for ${principal}, expires: ${showExpiry(created.expiresAt)}`
  if (file === undefined) {
    if (!options.json) io.err(summary)
    return io.out(options.json ? toJson({ ...created, token }) : token)
  }
  try {
    if (!(await createPrivateFile(file, Buffer.from(`${token}\n`))))
      throw usage(`${file} already exists`)
  } catch (error) {
    // The revocation only tidies the list of tokens, since no client has this one. So its failure
    // is ignored.
    await access.revokeToken(created.id).catch(() => undefined)
    throw error
  }
  io.out(options.json ? toJson({ ...created, file }) : summary)
}

function toRow({ id, principal, createdAt, expiresAt, lastUse }: TokenInfo): string[] {
  const use = [lastUse?.at.toISOString() ?? 'none recorded', lastUse?.address ?? '']
  return [id, principal, createdAt.toISOString(), showExpiry(expiresAt), ...use]
}

function showExpiry(expiresAt: Date | null): string {
  if (!expiresAt) return 'never'
  return expiresAt.toISOString() + (expiresAt.getTime() <= Date.now() ? ' (expired)' : '')
}
