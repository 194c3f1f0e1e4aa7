import {
  type Client,
  connect,
  type ConnectOptions,
  type OperationOptions,
} from '@quorumlite/client'
import {
  administer,
  CallRules,
  CHANGE,
  IGNORED_BY_CHANGES,
  OPERATION_RULES,
  REPORT,
  requireAllDatabases,
} from '@quorumlite/client/internal'
import { type CancelOutcome, type Member, QuorumliteError, type Role, rule } from '@quorumlite/wire'
import { collectMetrics, type MemberMetrics } from './metrics.ts'
import { accessOf, type ClusterAccess } from './access.ts'
import { cancelActivity, type ClusterActivity, collectActivity } from './activity.ts'
import { learnMembers, MEMBER_TIMEOUT_MS } from './ask-members.ts'
import { type MemberPurge, purgeCluster, type PurgeOptions } from './purge.ts'
import { policyOf, type RolePolicy, toPolicyRequest } from './role-policy-request.ts'
import { type Answer, type ClusterStatus, summarize } from './status.ts'
import {
  type ClusterStatements,
  collectStatements,
  resetStatements,
  type ResetStatementsOptions,
  type StatementsOptions,
} from './statements.ts'

const REMOVAL = new CallRules<RemovalOptions>(
  { ...OPERATION_RULES, force: rule.boolean },
  IGNORED_BY_CHANGES,
)

const ROLES = ['voter', 'standby', 'spare', 'auto']

export interface StatusOptions {
  /** The timeout for each member. Members are queried in parallel. Default: 2000 ms. */
  readonly timeoutMs?: number
  readonly signal?: AbortSignal
}

/** A node ID, or a node name if it is unique. */
export type NodeReference = number | string

export interface RemovalOptions extends OperationOptions {
  /**
   * Makes the change even if no majority would be left, or if a voter is down and the cluster would
   * then tolerate fewer failures.
   */
  readonly force?: boolean
}

/** A member of the cluster with its current role, as listed by `cluster.nodes()`. */
export interface NodeInfo extends Member {
  readonly role: Role
  readonly voter: boolean
  readonly leader: boolean
}

/**
 * Manages a cluster's membership, roles, leadership and access control.
 *
 * Changes are applied by the leader. They are idempotent, and are retried after a leader failure.
 * If a change times out, it throws TIMEOUT with the reason for the delay, but may still take effect
 * later. Changes throw PERMISSION_DENIED unless the caller has the cluster secret or the `admin`
 * role on all databases.
 *
 * @example
 * await using cluster = await openCluster({ addresses, secret: { file: 'cluster.secret' } })
 * const { healthy } = await cluster.status()
 */
export interface Cluster {
  /** Manages principals, their roles and their tokens. */
  readonly access: ClusterAccess

  /**
   * Queries every member's status, and summarizes the cluster's health. Members that do not respond
   * are listed with an error.
   *
   * @throws QuorumliteError UNAVAILABLE if no member responds
   * @example
   * const { healthy, problems } = await cluster.status()
   * if (!healthy) console.error(problems.join('\n'))
   */
  status(options?: StatusOptions): Promise<ClusterStatus>

  /**
   * Returns every member's metrics and slow statements. Members that do not respond are listed with
   * an error. Does not require a leader.
   *
   * @throws QuorumliteError PERMISSION_DENIED if the caller's token does not have a role on all
   * databases
   * @example
   * for (const { name, slowStatements } of await cluster.metrics()) {
   *   console.log(name, slowStatements)
   * }
   */
  metrics(options?: StatusOptions): Promise<readonly MemberMetrics[]>

  /**
   * Returns statistics for each normalized statement, added up over all members, with its query
   * plan. By default, the statements with the highest total time come first. Does not require a
   * leader.
   *
   * A caller using a token sees the databases where it has the `admin` role. With the `read` role
   * on all databases, it sees everything.
   *
   * @throws QuorumliteError PERMISSION_DENIED, DATABASE_NOT_FOUND, INVALID_ARGUMENT; the first
   * member's error, if no member responds
   * @example
   * const { statements } = await cluster.statements({ limit: 5 })
   * for (const { sql, calls, meanMs, plan } of statements) console.log(sql, calls, meanMs, plan)
   */
  statements(options?: StatementsOptions): Promise<ClusterStatements>

  /**
   * Discards the statement statistics and slow statements on every member that responds. Requires
   * the `admin` role on the given database, or without one on all databases.
   *
   * @throws QuorumliteError the same errors as {@link statements}
   * @example
   * const { unanswered } = await cluster.resetStatements({ database: 'main' })
   */
  resetStatements(options?: ResetStatementsOptions): Promise<Pick<ClusterStatements, 'unanswered'>>

  /**
   * Lists the statements, transactions and clients on every member, and what each is waiting for.
   * Does not require a leader, and works even while a long statement is running.
   *
   * A caller using a token sees its own principal's activity, and all activity in databases where
   * it has the `admin` role. With the `read` role on all databases, it sees everything.
   *
   * @throws QuorumliteError the first member's error, if no member responds
   * @example
   * const { activities } = await cluster.activity()
   * for (const { id, kind, ageMs, sql } of activities) console.log(id, kind, ageMs, sql)
   */
  activity(options?: StatusOptions): Promise<ClusterActivity>

  /**
   * Cancels a statement, transaction or client, given its ID from {@link activity}. The canceled
   * call fails with CANCELLED. Canceling a statement also aborts its transaction. Canceling a
   * client terminates its statements, transactions and connection, but the client may reconnect.
   *
   * A caller using a token can cancel its own principal's activity, and any activity in databases
   * where it has the `admin` role.
   *
   * @throws QuorumliteError NOT_FOUND, INVALID_ARGUMENT, PERMISSION_DENIED
   * @example
   * const { activities } = await cluster.activity()
   * for (const { id, kind, ageMs } of activities) {
   *   if (kind === 'query' && ageMs > 30_000) await cluster.cancel(id)
   * }
   */
  cancel(id: string, options?: OperationOptions): Promise<CancelOutcome>

  /**
   * Lists the members and their roles, ordered by node ID.
   *
   * @throws QuorumliteError UNAVAILABLE if no member responds
   * @example
   * for (const { nodeId, role, leader } of await cluster.nodes()) console.log(nodeId, role, leader)
   */
  nodes(options?: StatusOptions): Promise<readonly NodeInfo[]>

  /**
   * Fetches the role policy from the leader: the number of voters and standbys to maintain.
   *
   * @throws QuorumliteError the same errors as {@link waitForLeader}
   * @example
   * const { voters, standbys } = await cluster.policy()
   */
  policy(options?: OperationOptions): Promise<RolePolicy>
  /**
   * Updates the given role policy settings. Surplus voters are demoted immediately, and all other
   * role changes happen in the background.
   *
   * @throws QuorumliteError INVALID_ARGUMENT; LOWER_AVAILABILITY if fewer voters are up than the
   * new policy would retain
   * @example
   * await cluster.setPolicy({ voters: 5, standbys: 2 })
   */
  setPolicy(changes: Partial<RolePolicy>, options?: OperationOptions): Promise<void>

  /**
   * Sets a node's role.
   * - `standby` or `spare` gives the node a fixed role, which the policy does not change. If the
   *   node is a voter, another member first takes its place, if one is eligible.
   * - `auto` returns control of the role to the policy.
   * - `voter` is like `auto`, but also promotes the node to voter once it has caught up. Once a
   *   fifth voter is added, the policy maintains five voters.
   *
   * @throws QuorumliteError the same errors as {@link Cluster.removeNode}; INVALID_ARGUMENT
   * @example
   * await cluster.setRole('db-4', 'standby')
   */
  setRole(node: NodeReference, role: Role | 'auto', options?: RemovalOptions): Promise<void>
  /**
   * Removes a node permanently. Its ID is never reused. If the node is a voter, another member
   * first takes its place, if one is eligible. Once the call resolves, you can shut down the node's
   * machine.
   *
   * @throws QuorumliteError NOT_A_MEMBER, TOO_MANY_REQUESTS; LOWER_AVAILABILITY if other voters are
   * down and the removal would cause quorum loss or reduce fault tolerance; TIMEOUT, including when
   * the remaining nodes have no majority
   * @example
   * await cluster.removeNode('db-4')
   */
  removeNode(node: NodeReference, options?: RemovalOptions): Promise<void>

  /**
   * Transfers leadership to a voter, by default the one with the most up-to-date log. The current
   * leader completes its pending writes first.
   *
   * @throws QuorumliteError NOT_A_MEMBER; INVALID_ARGUMENT for an invalid ID or an ambiguous name
   * @example
   * await cluster.transferLeadership('db-2')
   */
  transferLeadership(node?: NodeReference, options?: OperationOptions): Promise<void>

  /**
   * Erases previously dropped databases and all old page versions from every member's files. To
   * erase deleted rows, run VACUUM first (see docs/guides/erase-data.md). Resolves with the list of
   * members once each has verified that its old files are gone. Writes continue during the purge.
   * Requires the `admin` role on all databases. In a fleet, all clusters are purged.
   *
   * Each member rewrites its data once and deletes its log, so a commit stream that lags by more
   * than two seconds fails with POSITION_TOO_OLD. A spare that holds old data is brought up to date
   * first. An unreachable member does not cause the purge to fail if it is a non-voter and has no
   * dedicated address in `peers`. Instead, it is removed from the cluster and reported as `absent`.
   *
   * @throws PurgeError PARTIALLY_APPLIED if a member fails, is unreachable for ten seconds, or does
   * not finish in time (the error lists the unpurged members and the reasons); QuorumliteError
   * PERMISSION_DENIED, ABORTED, FLEET_REQUIRED if the client is connected to only one cluster in a
   * fleet, or the usual errors if there is no leader. It is safe to retry after any of these
   * errors.
   * @example
   * await client.dropDatabase('customer-17')
   * await cluster.purge()
   */
  purge(options?: PurgeOptions): Promise<readonly MemberPurge[]>

  /**
   * Waits until a node confirms that it is the leader, and resolves with its node ID.
   *
   * @throws QuorumliteError TIMEOUT, ABORTED
   * @example
   * const leaderId = await cluster.waitForLeader({ timeoutMs: 60_000 })
   */
  waitForLeader(options?: OperationOptions): Promise<number>
}

/** The result of `openCluster`: a `Cluster` with its own client, which `close` closes. */
export interface OwnedCluster extends Cluster, AsyncDisposable {
  /**
   * Closes the connections to the cluster. Later calls fail with CLOSED. Closing again has no
   * further effect.
   *
   * @example
   * const cluster = await openCluster({ addresses, secret })
   * console.log(await cluster.nodes())
   * await cluster.close()
   */
  close(): Promise<void>
}

export type ClusterOptions = Omit<
  ConnectOptions,
  'database' | 'integers' | 'rowsBytesMax' | 'pageCacheBytes'
>

/**
 * Returns the management interface of the cluster that an existing client is connected to.
 *
 * @example
 * const cluster = clusterOf(client)
 * await cluster.transferLeadership(2)
 */
export function clusterOf(client: Client): Cluster {
  return new ClientCluster(client)
}

/**
 * Connects to a cluster to manage it. Close the result when you are done, or declare it with
 * `await using`.
 *
 * @throws QuorumliteError the same errors as `connect`
 * @example
 * await using cluster = await openCluster({ addresses, secret: { file: 'cluster.secret' } })
 * await cluster.removeNode(4)
 */
export async function openCluster(options: ClusterOptions): Promise<OwnedCluster> {
  const client = await connect(options)
  const close = (): Promise<void> => client.close()
  return Object.assign(new ClientCluster(client), { close, [Symbol.asyncDispose]: close })
}

class ClientCluster implements Cluster {
  readonly access: ClusterAccess
  readonly #client: Client

  constructor(client: Client) {
    this.access = accessOf(client)
    this.#client = client
  }

  async status(options: StatusOptions = {}): Promise<ClusterStatus> {
    return summarize(await this.#askAllMembers(REPORT.pick('status()', options)))
  }

  async metrics(given?: StatusOptions): Promise<readonly MemberMetrics[]> {
    const options = REPORT.pick('metrics()', given)
    return await collectMetrics(this.#client, { timeoutMs: MEMBER_TIMEOUT_MS, ...options })
  }

  statements(options: StatementsOptions = {}): Promise<ClusterStatements> {
    return collectStatements(this.#client, options)
  }

  resetStatements(options: ResetStatementsOptions = {}): ReturnType<Cluster['resetStatements']> {
    return resetStatements(this.#client, options)
  }

  async activity(given?: StatusOptions): Promise<ClusterActivity> {
    const options = REPORT.pick('activity()', given)
    return await collectActivity(this.#client, { timeoutMs: MEMBER_TIMEOUT_MS, ...options })
  }

  async cancel(id: string, options?: OperationOptions): Promise<CancelOutcome> {
    return await cancelActivity(this.#client, id, CHANGE.pick('cancel()', options))
  }

  async nodes(options: StatusOptions = {}): Promise<readonly NodeInfo[]> {
    const { nodes, leaderId } = await this.status(REPORT.pick('nodes()', options))
    return nodes.map(({ member, role, voter }) => ({
      ...member,
      role,
      voter,
      leader: member.nodeId === leaderId,
    }))
  }

  async policy(options?: OperationOptions): Promise<RolePolicy> {
    REPORT.check('policy()', options)
    return policyOf(await this.#client.status(await this.waitForLeader(options), options))
  }

  async setPolicy(changes: Partial<RolePolicy>, options?: OperationOptions): Promise<void> {
    CHANGE.check('setPolicy()', options)
    await administer(this.#client, { kind: 'setPolicy', value: toPolicyRequest(changes) }, options)
  }

  async setRole(
    node: NodeReference,
    role: Role | 'auto',
    options: RemovalOptions = {},
  ): Promise<void> {
    REMOVAL.check('setRole()', options)
    if (!ROLES.includes(role)) {
      const message = `invalid role '${role}': expected one of ${ROLES.join(', ')}`
      throw new QuorumliteError('INVALID_ARGUMENT', message)
    }
    const value = { nodeId: nodeIdOf(this.#client, node), role, force: options.force ?? false }
    await administer(this.#client, { kind: 'changeRole', value }, options)
  }

  async removeNode(node: NodeReference, options: RemovalOptions = {}): Promise<void> {
    REMOVAL.check('removeNode()', options)
    const { force = false } = options
    const value = { nodeId: nodeIdOf(this.#client, node), force }
    await administer(this.#client, { kind: 'removeNode', value }, options)
  }

  async transferLeadership(node: NodeReference = 0, options?: OperationOptions): Promise<void> {
    CHANGE.check('transferLeadership()', options)
    const nodeId = node === 0 ? 0 : nodeIdOf(this.#client, node)
    await administer(this.#client, { kind: 'transferLeadership', value: { nodeId } }, options)
  }

  async purge(options: PurgeOptions = {}): Promise<readonly MemberPurge[]> {
    if ('purge' in this.#client)
      return (this.#client as Client & Pick<Cluster, 'purge'>).purge(options)
    requireAllDatabases(this.#client, 'a purge')
    return purgeCluster(this.#client, options)
  }

  waitForLeader(options?: OperationOptions): Promise<number> {
    return this.#client.waitForLeader(options)
  }

  /**
   * Asks all members for their status. An answer can reveal new members, which are then asked as
   * well.
   */
  async #askAllMembers(options: StatusOptions): Promise<Answer[]> {
    await learnMembers(this.#client, options.signal)
    const answers = new Map<number, Answer>()
    for (;;) {
      const unasked = this.#client.members.filter(({ nodeId }) => !answers.has(nodeId))
      if (unasked.length === 0) break
      const round = await Promise.all(unasked.map((member) => this.#ask(member, options)))
      for (const answer of round) answers.set(answer.member.nodeId, answer)
    }
    const errors = [...answers.values()].flatMap((answer) => ('error' in answer ? [answer] : []))
    const [first] = errors
    if (first && errors.length === answers.size) throw noAnswer(errors, first.error)
    // Excludes nodes that were removed in the meantime.
    const current = new Set(this.#client.members.map(({ nodeId }) => nodeId))
    return [...answers.values()].filter(({ member }) => current.has(member.nodeId))
  }

  async #ask(member: Member, options: StatusOptions): Promise<Answer> {
    const { timeoutMs = MEMBER_TIMEOUT_MS } = options
    try {
      return { member, status: await this.#client.status(member.nodeId, { ...options, timeoutMs }) }
    } catch (error) {
      // An aborted call is not a failure of the member, so the error is thrown instead of listed.
      if (!(error instanceof QuorumliteError) || options.signal?.aborted) throw error
      return { member, error }
    }
  }
}

function noAnswer(
  errors: readonly { readonly member: Member; readonly error: QuorumliteError }[],
  cause: QuorumliteError,
): QuorumliteError {
  // If the client was closed, that is the error to report, not that the members are unavailable.
  if (errors.every(({ error }) => error.code === 'CLOSED')) return cause
  const why = errors.map(({ member, error }) => `node ${member.nodeId}: ${error.message}`)
  return new QuorumliteError('UNAVAILABLE', `no cluster member responded: ${why.join('; ')}`, {
    cause,
  })
}

/**
 * Resolves a node ID or name to the node ID.
 *
 * @throws QuorumliteError INVALID_ARGUMENT for an impossible id or an ambiguous name; NOT_A_MEMBER
 *   for an unknown name
 */
export function nodeIdOf({ members }: Client, node: NodeReference): number {
  if (typeof node === 'number') {
    if (Number.isSafeInteger(node) && node > 0) return node
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      `invalid node ID: expected a positive integer, got ${node}`,
    )
  }
  const ids = members.flatMap(({ nodeId, name }) => (name === node ? [nodeId] : []))
  const [nodeId] = ids
  if (nodeId === undefined) {
    const names = members.map(({ name }) => `'${name}'`).join(', ')
    throw new QuorumliteError('NOT_A_MEMBER', `no node is named '${node}' (known nodes: ${names})`)
  }
  if (ids.length === 1) return nodeId
  const message = `node name '${node}' is ambiguous: specify one of the node IDs ${ids.join(', ')}`
  throw new QuorumliteError('INVALID_ARGUMENT', message)
}
