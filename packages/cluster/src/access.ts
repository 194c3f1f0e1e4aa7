import {
  accessRequestsOf,
  nodeRequestsOf,
  type Client,
  type OperationOptions,
} from '@quorumlite/client'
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

export interface PrincipalInfo {
  readonly name: string
  readonly grants: readonly Grant[]
}

export interface TokenInfo {
  /** 16 hex digits. Not confidential: audit events name it. */
  readonly id: string
  readonly principal: string
  readonly createdAt: Date
  /** null: never. */
  readonly expiresAt: Date | null
  /**
   * When a connection was last open with it, by the clock of that node, and from which address.
   * null: no member that has answered knows of a use.
   */
  readonly lastUse: { readonly at: Date; readonly address: string } | null
  /** The ids of the members that have not told their uses. Absent if all have. */
  readonly useUnknownOn?: readonly number[]
  /** Of a join token: the peer id of the node that has redeemed it, and is no member yet. */
  readonly claimedBy?: string
}

export interface CreatedToken extends Omit<TokenInfo, 'createdAt' | 'lastUse' | 'useUnknownOn'> {
  /** For `connect`. The cluster cannot show it again. Not enumerable, so that logging this object does not reveal it. */
  readonly token: string
}

export interface CreateTokenOptions extends OperationOptions {
  /** Each node compares it with its own clock. Default: never; for a join token, in an hour. */
  readonly expiresAt?: Date
}

/**
 * Principals and their tokens. Changes are executed exactly once, like writes. All methods throw
 * PERMISSION_DENIED without the cluster secret or the role `admin` for all databases. Changes throw
 * UPGRADE_REQUIRED before cluster version 2.
 *
 * @example
 * await cluster.access.grant('shop-api', 'write', 'shop')
 * const { token } = await cluster.access.createToken('shop-api')
 * const db = await connect({ addresses, token, database: 'shop' })
 */
export interface ClusterAccess {
  /**
   * Sets the role of a principal for a database, or with `*` for all. Creates the principal if it
   * does not exist. Dropping a database deletes its grants.
   *
   * @throws QuorumliteError DATABASE_NOT_FOUND, INVALID_NAME, INVALID_ARGUMENT,
   * TOO_MANY_ACCESS_RECORDS
   */
  grant(
    principal: string,
    role: AccessRole,
    database: string,
    options?: OperationOptions,
  ): Promise<void>
  /** Removes the grant for a database, or for `*`. @throws QuorumliteError PRINCIPAL_NOT_FOUND, GRANT_NOT_FOUND */
  revokeGrant(principal: string, database: string, options?: OperationOptions): Promise<void>
  /** Also revokes its tokens. @throws QuorumliteError PRINCIPAL_NOT_FOUND */
  removePrincipal(principal: string, options?: OperationOptions): Promise<void>
  /** In the order of their creation. */
  principals(options?: OperationOptions): Promise<readonly PrincipalInfo[]>

  /**
   * Generates a token in this process, and sends only its verifier to the cluster. It can be used
   * at once, on any node.
   *
   * @throws QuorumliteError PRINCIPAL_NOT_FOUND, TOO_MANY_ACCESS_RECORDS; INVALID_ARGUMENT for an
   * expiry in the past
   */
  createToken(principal: string, options?: CreateTokenOptions): Promise<CreatedToken>
  /**
   * Generates a token for the option `joinToken` of one new node, which exchanges it for the
   * cluster secret. Until that node is a member, the token is listed under the principal `(join)`,
   * and can be revoked.
   *
   * @throws QuorumliteError TOO_MANY_ACCESS_RECORDS; INVALID_ARGUMENT for an expiry in the past
   */
  createJoinToken(options?: CreateTokenOptions): Promise<CreatedToken>
  /**
   * Ends a token, and the connections, transactions and statements that use it. Resolves with its id.
   *
   * @param id its id, or the token itself, which is not sent
   * @throws QuorumliteError TOKEN_NOT_FOUND, INVALID_ARGUMENT
   */
  revokeToken(id: string, options?: OperationOptions): Promise<string>
  /** In the order of their creation. Expired ones are listed for at least a day. Waits up to 2 s for the last uses that each member knows. */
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

/** The latest use of each token. */
async function collectUses(
  client: Client,
  options: OperationOptions = {},
): Promise<{ uses: Map<string, TokenUse>; unanswered: number[] }> {
  const timeoutMs = Math.min(options.timeoutMs ?? Infinity, MEMBER_TIMEOUT_MS)
  const body = { kind: 'tokenUses', value: {} } as const
  const answers = await askMembers(client, (nodeId) =>
    nodeRequestsOf(client).requestNode(nodeId, body, 'tokenUses', { ...options, timeoutMs }),
  )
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
