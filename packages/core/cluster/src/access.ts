// Implements `cluster.access`: the management of principals, their roles and their tokens.

import type { Client, OperationOptions } from '@quorumlite/client'
import { accessRequestsOf, nodeRequestsOf } from '@quorumlite/client/internal'
import {
  generateToken,
  loadToken,
  generateJoinToken,
  loadJoinToken,
  type ScramKeys,
} from '@quorumlite/transport'
import {
  ACCESS_ROLES,
  ALL_DATABASES,
  checkDatabaseName,
  checkPrincipalName,
  QuorumliteError,
  type AccessChange,
  type AccessRole,
  type Grant,
  JOIN_PRINCIPAL,
  looksLikeKey,
  type TokenUse,
} from '@quorumlite/wire'
import { askMembers, MEMBER_TIMEOUT_MS } from './ask-members.ts'

/** A principal, which is a named identity of clients, with the roles that it was granted. */
export interface PrincipalInfo {
  readonly name: string
  readonly grants: readonly Grant[]
}

/** A token as the cluster lists it. The token itself is not stored, and cannot be listed. */
export interface TokenInfo {
  /** The id of the token: 16 hex digits. It is not confidential, and appears in audit events. */
  readonly id: string
  readonly principal: string
  /** It may be too early if the leader had just started or its clock had leapt: see the guarantees on clocks. */
  readonly createdAt: Date
  /** When the token expires, or null if it never does. */
  readonly expiresAt: Date | null
  /**
   * When a connection with this token was last open, by the clock of the node that served it, and
   * the address that it came from. Null if none of the members that answered knows of a use.
   */
  readonly lastUse: { readonly at: Date; readonly address: string } | null
  /**
   * The ids of the members that did not answer, so that `lastUse` may be outdated. Absent if all
   * members answered.
   */
  readonly useUnknownOn?: readonly number[]
  /**
   * For a join token that was redeemed: the peer id of the node that redeemed it and is not a
   * member yet.
   */
  readonly claimedBy?: string
}

/** A new token. This is the only time that its secret text is available. */
export interface CreatedToken extends Omit<TokenInfo, 'createdAt' | 'lastUse' | 'useUnknownOn'> {
  /**
   * The secret text, for the option `token` of `connect` or the option `joinToken` of a node. The
   * cluster cannot show it again. The property is not enumerable, so that logging this object does
   * not reveal it.
   */
  readonly token: string
}

export interface CreateTokenOptions extends OperationOptions {
  /**
   * When the token expires. Each node compares this time with its own clock. By default a token
   * never expires, and a join token expires after one hour.
   */
  readonly expiresAt?: Date
}

/**
 * Manages principals, which are the named identities of clients, with their roles and tokens.
 * Changes are executed exactly once, like writes. All methods throw PERMISSION_DENIED unless the
 * caller has the cluster secret or the role `admin` for all databases.
 *
 * @example
 * await cluster.access.grant('shop-api', 'write', 'shop')
 * const { token } = await cluster.access.createToken('shop-api')
 * const db = await connect({ addresses, token, database: 'shop' })
 */
export interface ClusterAccess {
  /**
   * Sets the role of a principal for one database, or for all databases if `database` is `*`.
   * Creates the principal if it does not exist. Dropping a database deletes its grants.
   *
   * @throws QuorumliteError DATABASE_NOT_FOUND, INVALID_ARGUMENT,
   *   LIMIT_REACHED
   * @example
   * await cluster.access.grant('reports', 'read', '*')
   */
  grant(
    principal: string,
    role: AccessRole,
    database: string,
    options?: OperationOptions,
  ): Promise<void>
  /**
   * Removes the grant that a principal has for one database, or its grant for `*`.
   *
   * @throws QuorumliteError NOT_FOUND, INVALID_ARGUMENT
   * @example
   * await cluster.access.revokeGrant('shop-api', 'shop')
   */
  revokeGrant(principal: string, database: string, options?: OperationOptions): Promise<void>
  /**
   * Removes a principal with its grants, and revokes its tokens.
   *
   * @throws QuorumliteError NOT_FOUND, INVALID_ARGUMENT
   * @example
   * await cluster.access.removePrincipal('shop-api')
   */
  removePrincipal(principal: string, options?: OperationOptions): Promise<void>
  /**
   * Lists the principals with their grants, in the order of their creation.
   *
   * @throws QuorumliteError PERMISSION_DENIED, TIMEOUT, ABORTED
   * @example
   * for (const { name, grants } of await cluster.access.principals()) console.log(name, grants)
   */
  principals(options?: OperationOptions): Promise<readonly PrincipalInfo[]>

  /**
   * Generates a token for a principal in this process, and sends only its verifier to the cluster.
   * The token can be used at once, on any node.
   *
   * @throws QuorumliteError NOT_FOUND, INVALID_ARGUMENT, LIMIT_REACHED;
   *   INVALID_ARGUMENT for an expiry in the past
   * @example
   * const expiresAt = new Date(Date.now() + 30 * 86_400_000)
   * const { id, token } = await cluster.access.createToken('shop-api', { expiresAt })
   */
  createToken(principal: string, options?: CreateTokenOptions): Promise<CreatedToken>
  /**
   * Generates a token for the option `joinToken` of one new node, which exchanges it for the
   * cluster secret. Until that node is a member, the token is listed under the principal `(join)`,
   * and can be revoked.
   *
   * @throws QuorumliteError LIMIT_REACHED; INVALID_ARGUMENT for an expiry in the past
   * @example
   * const { token: joinToken } = await cluster.access.createJoinToken()
   */
  createJoinToken(options?: CreateTokenOptions): Promise<CreatedToken>
  /**
   * Revokes a token, and ends the connections, transactions and statements that use it. Resolves
   * with the id of the token.
   *
   * @param id the id of the token, or the token itself. Only the id is sent to the cluster.
   * @throws QuorumliteError NOT_FOUND, INVALID_ARGUMENT
   * @example
   * const { id } = await cluster.access.createToken('shop-api')
   * await cluster.access.revokeToken(id)
   */
  revokeToken(id: string, options?: OperationOptions): Promise<string>
  /**
   * Lists the tokens in the order of their creation. Expired tokens stay listed for at least a day.
   * The call waits up to 2 s for the members to report when each token was last used.
   *
   * @throws QuorumliteError PERMISSION_DENIED, TIMEOUT, ABORTED
   * @example
   * for (const { id, lastUse } of await cluster.access.tokens()) console.log(id, lastUse?.at)
   */
  tokens(options?: OperationOptions): Promise<readonly TokenInfo[]>
}

const JOIN_TOKEN_LIFETIME_MS = 3_600_000

export function accessOf(client: Client): ClusterAccess {
  const change = (request: AccessChange, options?: OperationOptions): Promise<void> => {
    const { value } = request
    if ('principal' in value) checkPrincipalName(value.principal)
    if ('database' in value && value.database !== ALL_DATABASES) checkDatabaseName(value.database)
    return accessRequestsOf(client).changeAccess(request, options)
  }
  const register = async (
    principal: string,
    token: string,
    { expiresAt, ...options }: CreateTokenOptions,
  ): Promise<CreatedToken> => {
    const expiresAtMs = expiresAt === undefined ? 0 : toMs(expiresAt)
    const { id, verifier } = await keysOf(token)
    const value = { id, principal, createdAtMs: 0, expiresAtMs, ...verifier }
    await accessRequestsOf(client).changeAccess({ kind: 'createToken', value }, options)
    const created = { id, principal, expiresAt: expiresAt ?? null, token }
    return Object.defineProperty(created, 'token', { enumerable: false })
  }
  return {
    async grant(principal, role, database, options) {
      if (!ACCESS_ROLES.includes(role))
        throw invalid(`the role must be one of ${ACCESS_ROLES.join(', ')}`)
      await change({ kind: 'grant', value: { principal, role, database } }, options)
    },
    async revokeGrant(principal, database, options) {
      await change({ kind: 'revokeGrant', value: { principal, database } }, options)
    },
    async removePrincipal(principal, options) {
      await change({ kind: 'removePrincipal', value: { principal } }, options)
    },
    async principals(options) {
      const { principals } = await accessRequestsOf(client).listAccess(options)
      return principals.map(({ name, grants }) => ({ name, grants }))
    },
    async createToken(principal, options = {}) {
      checkPrincipalName(principal)
      return register(principal, generateToken(), options)
    },
    async createJoinToken(options = {}) {
      const { expiresAt = new Date(Date.now() + JOIN_TOKEN_LIFETIME_MS) } = options
      return register(JOIN_PRINCIPAL, generateJoinToken(), { ...options, expiresAt })
    },
    async revokeToken(given, options) {
      if (typeof given !== 'string') throw invalid('the id of a token must be text')
      const id = looksLikeKey(given) ? (await keysOf(given)).id : given
      await change({ kind: 'revokeToken', value: { id } }, options)
      return id
    },
    async tokens(options) {
      const { tokens } = await accessRequestsOf(client).listAccess(options)
      const { uses, unanswered } = await collectUses(client, options)
      return tokens.map(({ id, principal, createdAtMs, expiresAtMs, claimedBy }) => ({
        id,
        principal,
        createdAt: new Date(createdAtMs),
        expiresAt: expiresAtMs > 0 ? new Date(expiresAtMs) : null,
        lastUse: toLastUse(uses.get(id)),
        ...(unanswered.length > 0 && { useUnknownOn: unanswered }),
        ...(claimedBy && { claimedBy }),
      }))
    },
  }
}

/**
 * Asks all members for the latest use of each token. Also returns the ids of the members that did
 * not answer.
 */
async function collectUses(
  client: Client,
  options: OperationOptions = {},
): Promise<{ uses: Map<string, TokenUse>; unanswered: number[] }> {
  const timeoutMs = Math.min(options.timeoutMs ?? Infinity, MEMBER_TIMEOUT_MS)
  const body = { kind: 'tokenUses', value: {} } as const
  const limit = { ...options, timeoutMs }
  const askCluster = (cluster: Client) =>
    askMembers(cluster, (nodeId) =>
      nodeRequestsOf(cluster).requestNode(nodeId, body, 'tokenUses', limit),
    )
  const clusters = await accessRequestsOf(client).clusterClients(limit)
  const answers = (await Promise.all(clusters.map(askCluster))).flat()
  const all = answers.flatMap((answer) => ('value' in answer ? answer.value.uses : []))
  return {
    uses: new Map(all.sort((a, b) => a.atMs - b.atMs).map((use) => [use.id, use])),
    unanswered: answers.flatMap((answer) => ('error' in answer ? [answer.nodeId] : [])),
  }
}

function toLastUse(use: TokenUse | undefined): TokenInfo['lastUse'] {
  return use ? { at: new Date(use.atMs), address: use.address } : null
}

function keysOf(token: string): Promise<ScramKeys> {
  return loadJoinToken(token).catch(() => loadToken(token))
}

function toMs(expiresAt: Date): number {
  const ms = expiresAt?.getTime?.()
  if (ms > 0) return ms
  throw invalid('expiresAt must be a Date in the future')
}

function invalid(message: string): QuorumliteError {
  return new QuorumliteError('INVALID_ARGUMENT', message)
}
