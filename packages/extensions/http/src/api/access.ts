import type { PrincipalInfo } from '@quorumlite/cluster'
import { ACCESS_ROLES, rolesOf, TABLE_ROLES } from '@quorumlite/wire'
import * as v from 'valibot'
import { anyStatus } from '../any-status.ts'
import { described, Done, endpoint, Time, toDate, toTime } from './define-endpoint.ts'

const Role = v.picklist(ACCESS_ROLES)

const TableRole = v.picklist(TABLE_ROLES)
const TABLE_SCOPE = {
  database: v.string(),
  table: described(v.string(), 'The name of a table or view.'),
  columns: described(v.optional(v.array(v.string())), 'By default, the whole table.'),
}

const Principal = v.object({
  name: v.string(),
  grants: v.array(
    v.object({
      database: described(v.string(), 'A database name, or * for all databases.'),
      role: Role,
    }),
  ),
})

export const Me = v.object({
  ...Principal.entries,
  tableRoles: described(
    v.array(v.object({ database: v.string(), role: TableRole })),
    'The roles that the principal has on the rows of a database, or of some of its tables. A role that revocations limit is listed only here.',
  ),
  hasArchive: described(v.boolean(), 'Whether this gateway can read the archive.'),
  fleet: described(
    v.nullable(v.object({ cluster: v.string(), clusters: v.array(v.string()) })),
    'In a fleet, the cluster that the token authenticated with, and all clusters that have joined and are not drained.',
  ),
})

const EffectiveAccess = v.object({
  ...Principal.entries,
  tableGrants: v.optional(
    v.array(
      v.object({
        database: v.string(),
        table: v.string(),
        role: TableRole,
        columns: described(v.array(v.string()), 'The columns that the role covers now.'),
        wholeTable: described(
          v.boolean(),
          'Whether it was granted without a column list, and no column is revoked.',
        ),
        futureColumns: described(v.optional(v.boolean()), 'Whether it covers added columns.'),
      }),
    ),
  ),
  revocations: v.optional(
    v.array(
      v.object({
        database: v.string(),
        table: v.string(),
        role: described(TableRole, 'The lowest role that is revoked.'),
        columns: described(v.optional(v.array(v.string())), 'Omitted for the whole table.'),
        inherited: described(
          v.optional(v.boolean()),
          'Whether the object is left out because it may have revoked data.',
        ),
      }),
    ),
  ),
  audit: described(v.optional(v.boolean()), 'Whether each statement is audited.'),
})

export const PrincipalList = v.object({ principals: v.array(EffectiveAccess) })

export const TokenList = v.object({
  tokens: v.array(
    v.object({
      id: v.string(),
      principal: v.string(),
      createdAt: Time,
      expiresAt: v.nullable(Time),
      lastUse: v.nullable(v.object({ at: Time, address: v.string() })),
    }),
  ),
})

function toEffectiveAccess({
  name,
  grants,
  tableGrants,
  revocations,
  audit,
}: PrincipalInfo): v.InferOutput<typeof EffectiveAccess> {
  return {
    name,
    grants: [...grants],
    tableGrants: tableGrants?.map((it) => ({ ...it, columns: [...it.columns] })),
    revocations: revocations?.map((it) => ({ ...it, columns: it.columns && [...it.columns] })),
    audit,
  }
}

const needs = 'the `admin` role on all databases'

export const ACCESS_ENDPOINTS = [
  endpoint(
    {
      method: 'GET',
      path: '/me',
      operationId: 'getMe',
      summary: "Get the token's principal and roles (works without a leader)",
      needs: 'a valid token',
      result: Me,
    },
    async ({ client, signal, gateway }) => {
      const { caller, fleet } = await anyStatus(client, signal)
      const hasArchive = gateway.options.archive !== undefined
      const clusters = (fleet?.config.clusters ?? [])
        .filter(({ state, timeline }) => state !== 'drained' && timeline !== '')
        .map(({ name }) => name)
      const { name, tableGrants = [], limitedGrants = [], revocations = [] } = caller!
      const onRows = limitedGrants.map(
        ({ database, role }) => ({ database, role: role === 'read' ? role : 'write' }) as const,
      )
      const tableRoles = new Map(
        [...onRows, ...tableGrants].map(({ database, role }) => [
          `${database} ${role}`,
          { database, role },
        ]),
      )
      const limited = new Set(revocations.map(({ database }) => database))
      return {
        name,
        grants: rolesOf(caller!).filter(({ database }) => !limited.has(database)),
        tableRoles: [...tableRoles.values()],
        hasArchive,
        fleet: fleet ? { cluster: fleet.cluster, clusters } : null,
      }
    },
  ),
  endpoint(
    {
      method: 'GET',
      path: '/principals',
      operationId: 'listPrincipals',
      summary: 'List principals and their roles',
      needs,
      result: PrincipalList,
    },
    async ({ cluster, signal }) => {
      const all = await cluster.access.principals({ signal })
      return { principals: all.map(toEffectiveAccess) }
    },
  ),
  endpoint(
    {
      method: 'GET',
      path: '/principals/:principal',
      operationId: 'getPrincipal',
      summary: "Get a principal's effective access",
      needs,
      result: EffectiveAccess,
    },
    async ({ cluster, param, signal }) =>
      toEffectiveAccess(await cluster.access.principal(param('principal'), { signal })),
  ),
  endpoint(
    {
      method: 'DELETE',
      path: '/principals/:principal',
      operationId: 'removePrincipal',
      summary: 'Remove a principal and revoke its tokens',
      needs,
      result: Done,
    },
    async ({ cluster, param, timeLimit }) => {
      await cluster.access.removePrincipal(param('principal'), timeLimit)
      return {}
    },
  ),
  endpoint(
    {
      method: 'PUT',
      path: '/principals/:principal/grants/:database',
      operationId: 'grant',
      summary:
        'Set the role on a database (* for all databases), creating the principal if necessary',
      needs,
      body: v.strictObject({ role: Role }),
      result: Done,
    },
    async ({ cluster, param, body, timeLimit }) => {
      await cluster.access.grant(param('principal'), body.role, param('database'), timeLimit)
      return {}
    },
  ),
  endpoint(
    {
      method: 'DELETE',
      path: '/principals/:principal/grants/:database',
      operationId: 'revokeGrant',
      summary: 'Revoke the roles granted on a database and its tables, or on *',
      needs,
      result: Done,
    },
    async ({ cluster, param, timeLimit }) => {
      await cluster.access.revokeGrant(param('principal'), param('database'), timeLimit)
      return {}
    },
  ),
  endpoint(
    {
      method: 'POST',
      path: '/principals/:principal/grant-table',
      operationId: 'grantTable',
      summary:
        'Set the role on a table, a view or their columns, creating the principal if necessary',
      needs,
      body: v.strictObject({ role: TableRole, ...TABLE_SCOPE }),
      result: Done,
    },
    async ({ cluster, param, body: { role, database, ...scope }, timeLimit }) => {
      await cluster.access.grant(param('principal'), role, database, { ...timeLimit, ...scope })
      return {}
    },
  ),
  endpoint(
    {
      method: 'POST',
      path: '/principals/:principal/grant-all-tables',
      operationId: 'grantAllTables',
      summary: 'Grant a role on each table that exists now, except for what was revoked',
      needs,
      body: v.strictObject({ role: TableRole, database: v.string() }),
      result: Done,
    },
    async ({ cluster, param, body: { role, database }, timeLimit }) => {
      const options = { ...timeLimit, allTables: true }
      await cluster.access.grant(param('principal'), role, database, options)
      return {}
    },
  ),
  endpoint(
    {
      method: 'POST',
      path: '/principals/:principal/revoke-table',
      operationId: 'revokeTable',
      summary: 'Revoke a table, a view or their columns, until a grant names them again',
      needs,
      body: v.strictObject(TABLE_SCOPE),
      result: Done,
    },
    async ({ cluster, param, body: { database, ...scope }, timeLimit }) => {
      await cluster.access.revokeGrant(param('principal'), database, { ...timeLimit, ...scope })
      return {}
    },
  ),
  endpoint(
    {
      method: 'PUT',
      path: '/principals/:principal/audit',
      operationId: 'setAudit',
      summary: "Set whether each of a principal's statements produces an audit event",
      needs,
      body: v.strictObject({ audit: v.boolean() }),
      result: Done,
    },
    async ({ cluster, param, body, timeLimit }) => {
      await cluster.access.setAudit(param('principal'), body.audit, timeLimit)
      return {}
    },
  ),
  endpoint(
    {
      method: 'GET',
      path: '/tokens',
      operationId: 'listTokens',
      summary: 'List tokens and when they were last used',
      needs,
      result: TokenList,
    },
    async ({ cluster, signal }) => {
      const all = await cluster.access.tokens({ signal })
      const tokens = all.map(({ id, principal, createdAt, expiresAt, lastUse }) => ({
        id,
        principal,
        createdAt: toTime(createdAt),
        expiresAt: expiresAt && toTime(expiresAt),
        lastUse: lastUse && { at: toTime(lastUse.at), address: lastUse.address },
      }))
      return { tokens }
    },
  ),
  endpoint(
    {
      method: 'POST',
      path: '/tokens',
      operationId: 'createToken',
      summary: 'Create a token, which is returned only once',
      needs,
      body: v.strictObject({
        principal: v.string(),
        expiresAt: described(v.optional(Time), 'By default, the token never expires.'),
      }),
      result: v.object({ id: v.string(), token: v.string() }),
    },
    async ({ cluster, body: { principal, expiresAt }, timeLimit }) => {
      const options = { ...timeLimit, ...(expiresAt && { expiresAt: toDate(expiresAt) }) }
      const { id, token } = await cluster.access.createToken(principal, options)
      return { id, token }
    },
  ),
  endpoint(
    {
      method: 'DELETE',
      path: '/tokens/:id',
      operationId: 'revokeToken',
      summary: 'Revoke a token and stop all operations that are using it',
      needs,
      result: Done,
    },
    async ({ cluster, param, timeLimit }) => {
      await cluster.access.revokeToken(param('id'), timeLimit)
      return {}
    },
  ),
]
