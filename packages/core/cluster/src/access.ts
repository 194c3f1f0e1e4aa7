// Implements `cluster.access`: the management of principals, their roles and their tokens.

import type { Client, OperationOptions } from '@quorumlite/client'
import {
  accessRequestsOf,
  CallRules,
  CHANGE,
  IGNORED_BY_CHANGES,
  nodeRequestsOf,
  OPERATION_RULES,
  REPORT,
} from '@quorumlite/client/internal'
import {
  generateToken,
  loadToken,
  generateJoinToken,
  loadJoinToken,
  type ScramKeys,
} from '@quorumlite/transport'
import {
  acceptsRevocations,
  ACCESS_ROLES,
  ALL_DATABASES,
  checkDatabaseName,
  checkPrincipalName,
  QuorumliteError,
  type AccessChange,
  type AccessRole,
  JOIN_PRINCIPAL,
  looksLikeKey,
  rule,
  type TokenUse,
} from '@quorumlite/wire'
import { askMembers, MEMBER_TIMEOUT_MS } from './ask-members.ts'
import { describePrincipals, type PrincipalInfo } from './effective-access.ts'
import {
  findObsoleteRevocations,
  type GrantOptions,
  readPrincipal,
  type RevokeOptions,
  targetOf,
  toTableGrant,
  toTableRevocation,
} from './table-grants.ts'

/** A token's metadata. The token itself is not stored and cannot be listed. */
export interface TokenInfo {
  /** The ID of the token: 16 hex digits. It is not confidential, and appears in audit events. */
  readonly id: string
  readonly principal: string
  /**
   * When the token was created. This may be earlier than the actual time if the leader had just
   * started or its clock had jumped. See the clock guarantees in docs/explanations/guarantees.md.
   */
  readonly createdAt: Date
  /** When the token expires, or null if it never does. */
  readonly expiresAt: Date | null
  /**
   * When a connection using this token was last open, according to the serving node's clock, and
   * the client's address. Null if no responding member has a record of the token being used.
   */
  readonly lastUse: { readonly at: Date; readonly address: string } | null
  /**
   * The IDs of members that did not respond, in which case `lastUse` may be out of date. Omitted if
   * all members responded.
   */
  readonly useUnknownOn?: readonly number[]
  /**
   * For a redeemed join token, the peer ID of the node that redeemed it but has not finished
   * joining.
   */
  readonly claimedBy?: string
}

/** A newly created token. This is the only time that its secret value is available. */
export interface CreatedToken extends Omit<TokenInfo, 'createdAt' | 'lastUse' | 'useUnknownOn'> {
  /**
   * The secret value. Pass it as the `token` option to `connect`, or as a node's `joinToken`
   * option. It cannot be retrieved later. The property is not enumerable, so logging this object
   * does not reveal it.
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
 * Manages principals (named client identities) and their roles and tokens. Like writes, changes are
 * executed exactly once. All methods throw PERMISSION_DENIED unless the caller has the cluster
 * secret or the `admin` role on all databases.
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
   * With `table` or `allTables`, it instead sets the role `read` or `write` on tables, views or
   * columns, atomically. It fails if a broader grant already gives the principal that role or a
   * higher one on them.
   *
   * A revoked table or column stays revoked unless this call names it. A role that cannot leave it
   * out (`write`, `admin` or any role on `*`) is refused.
   *
   * @throws QuorumliteError DATABASE_NOT_FOUND, NOT_FOUND, INVALID_ARGUMENT, LIMIT_REACHED,
   *   UPGRADE_REQUIRED
   * @example
   * await cluster.access.grant('reports', 'read', '*')
   * await cluster.access.grant('bi', 'read', 'main', { table: 'users', columns: ['id', 'name'] })
   */
  grant(
    principal: string,
    role: AccessRole,
    database: string,
    options?: GrantOptions,
  ): Promise<void>
  /**
   * Removes all grants that a principal has for one database and its tables, or its grant for `*`.
   * With `table`, it revokes only that table, or some of its `columns`, until a grant names them
   * again. It fails, and changes nothing, if another role of the principal would keep the access.
   *
   * @throws QuorumliteError NOT_FOUND, INVALID_ARGUMENT
   * @example
   * await cluster.access.revokeGrant('shop-api', 'shop')
   */
  revokeGrant(principal: string, database: string, options?: RevokeOptions): Promise<void>
  /**
   * Sets whether each statement of a principal produces an audit event.
   *
   * @throws QuorumliteError NOT_FOUND, INVALID_ARGUMENT, UPGRADE_REQUIRED
   * @example
   * await cluster.access.setAudit('support', true)
   */
  setAudit(principal: string, audit: boolean, options?: OperationOptions): Promise<void>
  /**
   * Removes a principal with its grants, and revokes its tokens.
   *
   * @throws QuorumliteError NOT_FOUND, INVALID_ARGUMENT
   * @example
   * await cluster.access.removePrincipal('shop-api')
   */
  removePrincipal(principal: string, options?: OperationOptions): Promise<void>
  /**
   * Lists principals and their effective access, in creation order.
   *
   * @throws QuorumliteError PERMISSION_DENIED, TIMEOUT, ABORTED
   * @example
   * for (const { name, grants } of await cluster.access.principals()) console.log(name, grants)
   */
  principals(options?: OperationOptions): Promise<readonly PrincipalInfo[]>
  /**
   * Returns the effective access of one principal.
   *
   * @throws QuorumliteError NOT_FOUND, INVALID_ARGUMENT, PERMISSION_DENIED, TIMEOUT, ABORTED
   * @example
   * await cluster.access.grant('worker', 'write-data', 'main')
   * const { grants, revocations } = await cluster.access.principal('worker')
   */
  principal(name: string, options?: OperationOptions): Promise<PrincipalInfo>

  /**
   * Creates a token for a principal. The token is generated in this process, and only its verifier
   * is sent to the cluster. It can be used immediately on any node.
   *
   * @throws QuorumliteError NOT_FOUND, LIMIT_REACHED; INVALID_ARGUMENT, for example if the
   * expiration time is in the past
   * @example
   * const expiresAt = new Date(Date.now() + 30 * 86_400_000)
   * const { id, token } = await cluster.access.createToken('shop-api', { expiresAt })
   */
  createToken(principal: string, options?: CreateTokenOptions): Promise<CreatedToken>
  /**
   * Creates a join token for one new node. Pass it as the node's `joinToken` option, and the node
   * exchanges it for the cluster secret. Until the node has joined, the token is listed under the
   * `(join)` principal and can be revoked.
   *
   * @throws QuorumliteError LIMIT_REACHED; INVALID_ARGUMENT if the expiration time is in the past
   * @example
   * const { token: joinToken } = await cluster.access.createJoinToken()
   */
  createJoinToken(options?: CreateTokenOptions): Promise<CreatedToken>
  /**
   * Revokes a token, and terminates the connections, transactions and statements that use it.
   * Resolves with the token ID.
   *
   * @param id the token ID, or the token itself. Only the ID is sent to the cluster.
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

const TABLE_RULES = {
  ...OPERATION_RULES,
  table: {
    expected: 'a name or a list of names',
    accepts: (value: unknown) => [value].flat().every((it) => rule.text.accepts(it)),
  },
  columns: rule.array(rule.text),
}
const GRANT = new CallRules<GrantOptions>(
  { ...TABLE_RULES, allTables: rule.boolean },
  IGNORED_BY_CHANGES,
)
const REVOKE = new CallRules<RevokeOptions>(TABLE_RULES, IGNORED_BY_CHANGES)
const CREATE_TOKEN = new CallRules<CreateTokenOptions>(
  { ...OPERATION_RULES, expiresAt: { ...rule.withMethods('getTime'), expected: 'a Date' } },
  IGNORED_BY_CHANGES,
)

export function accessOf(client: Client): ClusterAccess {
  const change = (request: AccessChange, options?: OperationOptions): Promise<void> => {
    const { value } = request
    if ('principal' in value) checkPrincipalName(value.principal)
    if ('database' in value && value.database !== ALL_DATABASES) checkDatabaseName(value.database)
    return accessRequestsOf(client).changeAccess(request, options)
  }
  const grantRole = async (
    value: { principal: string; role: AccessRole; database: string },
    options: OperationOptions,
  ): Promise<void> => {
    const granting = change({ kind: 'grant', value }, options)
    try {
      await granting
    } catch (error) {
      const isRefused = error instanceof QuorumliteError && error.code === 'INVALID_ARGUMENT'
      if (!isRefused || acceptsRevocations(value)) throw error
      // The state machine cannot tell whether the objects of the revocations still exist.
      const obsolete = await findObsoleteRevocations(
        client,
        value.principal,
        value.database,
        options,
      )
      if (obsolete.length === 0) throw error
      await change({ kind: 'grant', value: { ...value, obsolete } }, options)
    }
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
    async grant(principal, role, database, given = {}) {
      if (!ACCESS_ROLES.includes(role))
        throw invalid(`the role must be one of ${ACCESS_ROLES.join(', ')}`)
      const [target, options] = targetOf(principal, database, GRANT.pick('grant()', given))
      if (!target) return grantRole({ principal, role, database }, options)
      if (role !== 'read' && role !== 'write')
        throw invalid('the role on a table must be read or write')
      await change(await toTableGrant(client, target, role, options), options)
    },
    async revokeGrant(principal, database, given = {}) {
      const [target, options] = targetOf(principal, database, REVOKE.pick('revokeGrant()', given))
      if (!target) return change({ kind: 'revokeGrant', value: { principal, database } }, options)
      await change(await toTableRevocation(client, target, options), options)
    },
    async setAudit(principal, audit, options) {
      CHANGE.check('setAudit()', options)
      if (typeof audit !== 'boolean') throw invalid('audit must be true or false')
      await change({ kind: 'setAudit', value: { principal, audit } }, options)
    },
    async removePrincipal(principal, options) {
      CHANGE.check('removePrincipal()', options)
      await change({ kind: 'removePrincipal', value: { principal } }, options)
    },
    async principals(given) {
      const options = REPORT.pick('principals()', given)
      const { principals } = await accessRequestsOf(client).listAccess(options)
      return describePrincipals(client, principals, options)
    },
    async principal(name, given) {
      const options = REPORT.pick('principal()', given) ?? {}
      checkPrincipalName(name)
      const state = await readPrincipal(client, name, options)
      if (!state) throw new QuorumliteError('NOT_FOUND', `principal '${name}' does not exist`)
      return (await describePrincipals(client, [state], options))[0]!
    },
    async createToken(principal, options = {}) {
      CREATE_TOKEN.check('createToken()', options)
      checkPrincipalName(principal)
      return register(principal, generateToken(), options)
    },
    async createJoinToken(options = {}) {
      CREATE_TOKEN.check('createJoinToken()', options)
      const { expiresAt = new Date(Date.now() + JOIN_TOKEN_LIFETIME_MS) } = options
      return register(JOIN_PRINCIPAL, generateJoinToken(), { ...options, expiresAt })
    },
    async revokeToken(given, options) {
      CHANGE.check('revokeToken()', options)
      if (typeof given !== 'string') throw invalid('invalid token ID: expected a string')
      const id = looksLikeKey(given) ? (await keysOf(given)).id : given
      await change({ kind: 'revokeToken', value: { id } }, options)
      return id
    },
    async tokens(options) {
      REPORT.check('tokens()', options)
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
 * Asks all members for the latest use of each token. Also returns the IDs of the members that did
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
