import type { Client } from '@quorumlite/client'
import { clusterOf, type ClusterAccess, type PrincipalInfo } from '@quorumlite/cluster'
import { ACCESS_ROLES, checkPrincipalName } from '@quorumlite/wire'
import type { DefineCommand } from '../../command-types.ts'
import { connectToAllBy, withConnection } from '../../connection-flags.ts'
import { checkedBy, databaseName, oneOf } from '../../option-parsers.ts'
import { toJson } from '../../output.ts'
import { table } from '../../rendering/table-layout.ts'
import { COLUMNS_FLAG, describeTable, TABLE_FLAG, tablesOf } from './table-flags.ts'

export const define: DefineCommand = (command, io) => {
  const parent = withConnection(command)
    .description(`Manages principals and their roles. A principal represents a service or a
person, and is created when you first grant it a role. To let it connect, create a token with
'quorumlite tokens create'. Removing a principal also revokes its tokens. DATABASE is a database
name, or '*' (in quotes) for all databases. ROLE is one of:

  read    run queries
  write   read, plus modify data and change the schema
  admin   write, plus load, export and drop; on '*', also create databases
          and manage size limits, members, principals and tokens

With --table, read or write applies to one table or view, and write allows no schema changes.
Tables and columns that are added later are not granted. For example:

  quorumlite principals grant bi read main --table users --columns id,name`)
  const run = async (
    action: (access: ClusterAccess, client: Client) => Promise<[json: object, text: string]>,
  ) => {
    await using client = await connectToAllBy(parent.opts())
    const [json, text] = await action(clusterOf(client).access, client)
    io.out(parent.opts().json ? toJson(json) : text)
  }
  const actionOnPrincipal = (name: string, description: string) =>
    parent
      .command(name)
      .description(description)
      .argument('<NAME>', 'principal name', checkedBy(checkPrincipalName, 'hint'))

  parent
    .command('list')
    .description('list all grants (default)')
    .action(() =>
      run(async (access) => {
        const principals = await access.principals()
        const rows = principals.flatMap(toRows)
        const isShown = (_: string, i: number): boolean => i < 3 || rows.some((row) => row[i])
        const text = table(
          HEADINGS.filter(isShown),
          rows.map((row) => row.filter(isShown)),
        )
        return [{ principals }, text]
      }),
    )
  actionOnPrincipal('grant', 'grant a principal a role on a database or table')
    .option(...TABLE_FLAG)
    .option(...COLUMNS_FLAG)
    .option('--all-tables', 'each table that exists now, but no views or virtual tables')
    .argument('<ROLE>', ACCESS_ROLES.join(', '), oneOf(ACCESS_ROLES))
    .argument('<DATABASE>', "database name, or '*' for all databases", databaseOrAll)
    .action((principal, role, database, flags) =>
      run(async (access, client) => {
        const tables = await tablesOf(client, database, flags)
        for (const scope of tables ?? [{}]) await access.grant(principal, role, database, scope)
        const granted = { principal, role, database, tables }
        const lines = scopesOf(database, tables).map(
          (it) => `granted role ${role} on ${it} to ${principal}`,
        )
        return [{ granted }, lines.join('\n')]
      }),
    )
  actionOnPrincipal('revoke', "revoke a principal's roles on a database and its tables")
    .option(...TABLE_FLAG)
    .option(...COLUMNS_FLAG)
    .argument('<DATABASE>', "database name, or '*' for all databases", databaseOrAll)
    .action((principal, database, flags) =>
      run(async (access, client) => {
        const tables = await tablesOf(client, database, flags)
        for (const scope of tables ?? [{}]) await access.revokeGrant(principal, database, scope)
        const revoked = { principal, database, tables }
        const lines = scopesOf(database, tables).map(
          (it) => `revoked the grant on ${it} from ${principal}`,
        )
        return [{ revoked }, lines.join('\n')]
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

function scopesOf(database: string, tables: Awaited<ReturnType<typeof tablesOf>>): string[] {
  return tables?.map((it) => `${database}.${describeTable(it)}`) ?? [database]
}

/** The last three are left out if they are empty. */
const HEADINGS = ['principal', 'role', 'database', 'table', 'columns', 'audit']

function toRows({ name, grants, tableGrants = [], audit }: PrincipalInfo): string[][] {
  const rows = [
    ...grants.map(({ role, database }) => [role, database, '', '']),
    ...tableGrants.map((it) => [
      it.role === 'write' && it.wholeTable ? 'write, with delete' : it.role,
      it.database,
      it.table,
      it.columns.join(', '),
    ]),
  ]
  return (rows.length > 0 ? rows : [['none', '', '', '']]).map((row) => [
    name,
    ...row,
    audit ? 'on' : '',
  ])
}
