import { clusterOf, type ClusterAccess } from '@quorumlite/cluster'
import { ACCESS_ROLES, checkPrincipalName, QuorumliteError } from '@quorumlite/wire'
import type { DefineCommand } from '../../command-types.ts'
import { connectToAllBy, withConnection } from '../../connection-flags.ts'
import { checkedBy, databaseName, oneOf } from '../../option-parsers.ts'
import { toJson } from '../../output.ts'
import { describeAccess } from './describe-access.ts'
import { COLUMNS_FLAG, describeScope, listTables, TABLE_FLAG, toScope } from './table-flags.ts'

type Output = [json: object, text: string]

export const define: DefineCommand = (command, io) => {
  const parent = withConnection(command)
    .description(`Manages principals and their roles. A principal represents a service or a
person, and is created when you first grant it a role. To let it connect, create a token with
'quorumlite tokens create'. Removing a principal also revokes its tokens. DATABASE is a database
name, or '*' (in quotes) for all databases. ROLE is one of:

  read        run queries
  write-data  read, plus modify the rows of all present and future tables
  write       write-data, plus change the schema
  admin       write, plus load, export and drop; on '*', also create databases
              and manage size limits, members, principals and tokens

With --table, read or write applies to one table or view, including its future columns, and write
allows no schema changes. A revoked table or column stays revoked until a grant names it. For
example:

  quorumlite principals grant bi read main --table users --columns id,name`)
  const run = async (action: (access: ClusterAccess) => Promise<Output>) => {
    await using client = await connectToAllBy(parent.opts())
    const [json, text] = await action(clusterOf(client).access)
    io.out(parent.opts().json ? toJson(json) : text)
  }
  const actionOnPrincipal = (name: string, description: string) =>
    parent
      .command(name)
      .description(description)
      .argument('<NAME>', 'principal name', checkedBy(checkPrincipalName, 'hint'))

  parent
    .command('list')
    .description('list the effective access of all principals (default)')
    .action(() =>
      run(async (access) => {
        const principals = await access.principals()
        return [{ principals }, describeAccess(principals)]
      }),
    )
  actionOnPrincipal('grant', 'grant a principal a role on a database or table')
    .option(...TABLE_FLAG)
    .option(...COLUMNS_FLAG)
    .option(
      '--all-tables',
      'each table that exists now, but no views, virtual tables or revoked data',
    )
    .argument('<ROLE>', ACCESS_ROLES.join(', '), oneOf(ACCESS_ROLES))
    .argument('<DATABASE>', "database name, or '*' for all databases", databaseOrAll)
    .action((principal, role, database, flags) =>
      run(async (access) => {
        await access.grant(principal, role, database, toScope(flags))
        const { allTables } = flags
        const granted = { principal, role, database, tables: listTables(flags), allTables }
        const text = `granted role ${role} on ${describeScope(database, flags)} to ${principal}`
        return withAccess(access, principal, [{ granted }, text])
      }),
    )
  actionOnPrincipal('revoke', "revoke a principal's access to a database, table or columns")
    .option(...TABLE_FLAG)
    .option(...COLUMNS_FLAG)
    .argument('<DATABASE>', "database name, or '*' for all databases", databaseOrAll)
    .action((principal, database, flags) =>
      run(async (access) => {
        await access.revokeGrant(principal, database, toScope(flags))
        const revoked = { principal, database, tables: listTables(flags) }
        const text = `revoked the grant on ${describeScope(database, flags)} from ${principal}`
        return withAccess(access, principal, [{ revoked }, text])
      }),
    )
  actionOnPrincipal('audit', 'log an audit event for each statement of a principal')
    .argument('<STATE>', 'on, off', oneOf(['on', 'off']))
    .action((principal, state) =>
      run(async (access) => {
        const audit = state === 'on'
        await access.setAudit(principal, audit)
        return [{ principal, audit }, `turned statement auditing ${state} for ${principal}`]
      }),
    )
  actionOnPrincipal('remove', 'remove a principal and revoke its tokens').action((principal) =>
    run(async (access) => {
      await access.removePrincipal(principal)
      return [{ removed: principal }, `removed ${principal} and its tokens`]
    }),
  )
}

function databaseOrAll(text: string): string {
  return text === '*' ? text : databaseName(text)
}

/** Adds the principal's effective access to the output of a change. */
async function withAccess(
  access: ClusterAccess,
  name: string,
  [json, text]: Output,
): Promise<Output> {
  try {
    const principal = await access.principal(name)
    return [{ ...json, access: principal }, `${text}\n\n${describeAccess([principal])}`]
  } catch (error) {
    // The change has succeeded, and may have been the one that ended the caller's own access.
    if (!(error instanceof QuorumliteError)) throw error
    return [json, `${text}\ncould not read the resulting access: ${error.message}`]
  }
}
