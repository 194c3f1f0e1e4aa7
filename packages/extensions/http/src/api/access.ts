import { ACCESS_ROLES } from '@quorumlite/wire'
import * as v from 'valibot'
import { anyStatus } from './any-status.ts'
import { described, Done, endpoint, Time, toDate, toTime } from './define-endpoint.ts'

const Role = v.picklist(ACCESS_ROLES)

const Principal = v.object({
  name: v.string(),
  grants: v.array(v.object({ database: described(v.string(), '* for all.'), role: Role })),
})

export const Me = v.object({
  ...Principal.entries,
  hasArchive: described(v.boolean(), 'Whether this gateway can read the archive.'),
  fleet: described(
    v.nullable(v.object({ cluster: v.string(), clusters: v.array(v.string()) })),
    'In a fleet: the cluster that the token has logged in to, and all that have joined and are not drained.',
  ),
})

export const PrincipalList = v.object({ principals: v.array(Principal) })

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

const needs = '`admin` for all databases'

export const ACCESS_ENDPOINTS = [
  endpoint(
    {
      method: 'GET',
      path: '/me',
      operationId: 'getMe',
      summary: 'The principal of the token, and its roles. Needs no leader',
      needs: 'any token',
      result: Me,
    },
    async ({ client, signal, gateway }) => {
      const { caller, fleet } = await anyStatus(client, signal)
      const hasArchive = gateway.options.archive !== undefined
      const clusters = (fleet?.config.clusters ?? [])
        .filter(({ state, timeline }) => state !== 'drained' && timeline !== '')
        .map(({ name }) => name)
      const { name, grants } = caller!
      return {
        name,
        grants: [...grants],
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
      summary: 'The principals and their roles',
      needs,
      result: PrincipalList,
    },
    async ({ cluster, signal }) => {
      const all = await cluster.access.principals({ signal })
      return { principals: all.map(({ name, grants }) => ({ name, grants: [...grants] })) }
    },
  ),
  endpoint(
    {
      method: 'DELETE',
      path: '/principals/:principal',
      operationId: 'removePrincipal',
      summary: 'Removes a principal, and revokes its tokens',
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
      summary: 'Sets the role for a database, or with * for all. Creates the principal',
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
      summary: 'Removes the role for a database, or for *',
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
      method: 'GET',
      path: '/tokens',
      operationId: 'listTokens',
      summary: 'The tokens, with their last use',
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
      summary: 'Creates a token. It cannot be shown again',
      needs,
      body: v.strictObject({
        principal: v.string(),
        expiresAt: described(v.optional(Time), 'Default: never.'),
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
      summary: 'Ends a token, and all that runs with it',
      needs,
      result: Done,
    },
    async ({ cluster, param, timeLimit }) => {
      await cluster.access.revokeToken(param('id'), timeLimit)
      return {}
    },
  ),
]
