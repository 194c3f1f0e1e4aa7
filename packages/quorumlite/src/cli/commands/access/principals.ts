import { clusterOf, type ClusterAccess, type PrincipalInfo } from '@quorumlite/cluster'
import { ACCESS_ROLES, checkPrincipalName } from '@quorumlite/wire'
import type { DefineCommand } from '../../command-types.ts'
import { connectToAllBy, withConnection } from '../../connection-flags.ts'
import { checkedBy, databaseName, oneOf } from '../../option-parsers.ts'
import { toJson } from '../../output.ts'
import { table } from '../../shell/rendering/table-layout.ts'

export const define: DefineCommand = (command, io) => {
  const parent = withConnection(command)
    .description(`A principal is a service or a person. Its first grant creates it; 'quorumlite
tokens create' lets it connect. 'remove' also revokes its tokens. DATABASE is a name, or '*' (in
quotes) for all. ROLE is one of:

  read    queries
  write   also writes, including changes of the schema
  admin   also load, export and drop; for '*' also new databases,
          size limits, members, principals and tokens`)
  const run = async (action: (access: ClusterAccess) => Promise<[json: object, text: string]>) => {
    await using client = await connectToAllBy(parent.opts())
    const [json, text] = await action(clusterOf(client).access)
    io.out(parent.opts().json ? toJson(json) : text)
  }
  const actionOnPrincipal = (name: string, description: string) =>
    parent
      .command(name)
      .description(description)
      .argument('<NAME>', 'the principal', checkedBy(checkPrincipalName, 'hint'))

  parent
    .command('list')
    .description('lists all grants (the default)')
    .action(() =>
      run(async (access) => {
        const principals = await access.principals()
        const rows = principals.flatMap(toRows)
        return [{ principals }, table(['principal', 'role', 'database'], rows)]
      }),
    )
  actionOnPrincipal('grant', 'gives a principal a role for a database')
    .argument('<ROLE>', ACCESS_ROLES.join(', '), oneOf(ACCESS_ROLES))
    .argument('<DATABASE>', "a name or '*'", databaseOrAll)
    .action((principal, role, database) =>
      run(async (access) => {
        await access.grant(principal, role, database)
        const granted = { principal, role, database }
        return [{ granted }, `${principal} has the role ${role} for ${database}`]
      }),
    )
  actionOnPrincipal('revoke', 'takes a grant back')
    .argument('<DATABASE>', "a name or '*'", databaseOrAll)
    .action((principal, database) =>
      run(async (access) => {
        await access.revokeGrant(principal, database)
        const revoked = { principal, database }
        return [{ revoked }, `revoked the grant of ${principal} for ${database}`]
      }),
    )
  actionOnPrincipal('remove', 'removes a principal, and revokes its tokens').action((principal) =>
    run(async (access) => {
      await access.removePrincipal(principal)
      return [{ removed: principal }, `removed ${principal} and its tokens`]
    }),
  )
}

function databaseOrAll(text: string): string {
  return text === '*' ? text : databaseName(text)
}

function toRows({ name, grants }: PrincipalInfo): string[][] {
  if (grants.length === 0) return [[name, 'none', '']]
  return grants.map(({ role, database }) => [name, role, database])
}
