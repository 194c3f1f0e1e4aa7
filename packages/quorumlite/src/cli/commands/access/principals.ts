import { clusterOf, type PrincipalInfo } from '@quorumlite/cluster'
import type { AccessRole } from '@quorumlite/wire'
import { CONNECT_HELP, CONNECT_OPTIONS, parseAction, type Command } from '../../command.ts'
import { connectBy } from '../../connection.ts'
import { table, toJson } from '../../output.ts'

const ARGUMENT_COUNTS = { list: 0, grant: 3, revoke: 2, remove: 1 }

export const principalsCommand: Command = {
  name: 'principals',
  help: `Usage: quorumlite principals --connect ADDRESS... --secret FILE [list]
       quorumlite principals ... grant NAME ROLE DATABASE
       quorumlite principals ... revoke NAME DATABASE
       quorumlite principals ... remove NAME

A principal is a service or a person. Its first grant creates it; 'quorumlite tokens create' lets it connect. 'remove' also
revokes its tokens. DATABASE is a name, or '*' (in quotes) for all. ROLE is one of:

  read    queries
  write   also writes, including changes of the schema
  admin   also load, export and drop; for '*' also new databases, size limits, members, principals and tokens

${CONNECT_HELP}`,
  options: CONNECT_OPTIONS,
  async run({ options, positionals, io }) {
    const [action, principal = '', ...args] = parseAction(
      positionals,
      ARGUMENT_COUNTS,
      'principals',
    )
    const database = args.at(-1) ?? ''
    const print = (json: object, line: string): void =>
      io.out(options['json'] ? toJson(json) : line)
    await using client = await connectBy(options, 'principals')
    const { access } = clusterOf(client)
    switch (action) {
      case 'list': {
        const principals = await access.principals()
        print({ principals }, table(['principal', 'role', 'database'], principals.flatMap(toRows)))
        break
      }
      case 'grant': {
        // `grant` checks it.
        const role = args[0] as AccessRole
        await access.grant(principal, role, database)
        print(
          { granted: { principal, role, database } },
          `${principal} has the role ${role} for ${database}`,
        )
        break
      }
      case 'revoke':
        await access.revokeGrant(principal, database)
        print(
          { revoked: { principal, database } },
          `revoked the grant of ${principal} for ${database}`,
        )
        break
      case 'remove':
        await access.removePrincipal(principal)
        print({ removed: principal }, `removed ${principal} and its tokens`)
    }
    return 0
  },
}

function toRows({ name, grants }: PrincipalInfo): string[][] {
  if (grants.length === 0) return [[name, 'none', '']]
  return grants.map(({ role, database }) => [name, role, database])
}
