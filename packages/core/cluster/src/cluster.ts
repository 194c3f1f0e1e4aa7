import {
  type Client,
  connect,
  type ConnectOptions,
  type OperationOptions,
} from '@quorumlite/client'
import { administer, requireAllDatabases } from '@quorumlite/client/internal'
import { type CancelOutcome, type Member, QuorumliteError, type Role } from '@quorumlite/wire'
import { collectMetrics, type MemberMetrics } from './metrics.ts'
import { accessOf, type ClusterAccess } from './access.ts'
import { cancelActivity, type ClusterActivity, collectActivity } from './activity.ts'
import { learnMembers, MEMBER_TIMEOUT_MS } from './ask-members.ts'
import { type MemberPurge, purgeCluster, type PurgeOptions } from './purge.ts'
import { policyOf, type RolePolicy, toPolicyRequest } from './role-policy-request.ts'
import { type Answer, type ClusterStatus, summarize } from './status.ts'

const ROLES = ['voter', 'standby', 'spare', 'auto']

export interface StatusOptions {
  /** The time limit for each member. All are asked at the same time. Default: 2000 ms. */
  readonly timeoutMs?: number
  readonly signal?: AbortSignal
}

/** A node id, or the name of a node if no other node has the same name. */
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
 * Manages a cluster: its members, their roles, the leadership and access. The leader makes the
 * changes. They are idempotent, and are sent again if the leader is lost. When the time limit is
 * reached, a change throws TIMEOUT with the reason for the delay, but it may still take effect
 * later. A change throws PERMISSION_DENIED unless the caller has the cluster secret or the role
 * `admin` for all databases.
 *
 * @example
 * await using cluster = await openCluster({ addresses, secret: { file: 'cluster.secret' } })
 * const { healthy } = await cluster.status()
 */
export interface Cluster {
  /** Manages principals, their roles and their tokens. */
  readonly access: ClusterAccess

  /**
   * Asks every member for its status, and summarizes the health of the cluster. Members that do not
   * answer are listed with their error.
   *
   * @throws QuorumliteError UNAVAILABLE if no member answers
   * @example
   * const { healthy, problems } = await cluster.status()
   * if (!healthy) console.error(problems.join('\n'))
   */
  status(options?: StatusOptions): Promise<ClusterStatus>

  /**
   * Returns the metrics and slow statements of every member. Members that do not answer are listed
   * with their error. The call needs no leader.
   *
   * @throws QuorumliteError PERMISSION_DENIED for a token without a role for all databases
   * @example
   * for (const { name, slowStatements } of await cluster.metrics()) {
   *   console.log(name, slowStatements)
   * }
   */
  metrics(options?: StatusOptions): Promise<readonly MemberMetrics[]>

  /**
   * Lists the statements, transactions and clients of every member, and what each of them waits
   * for. The call needs no leader, and is answered even while a long statement runs. A caller with
   * a token sees the activities of its own principal, and those in databases for which it has the
   * role `admin`. With the role `read` for all databases it sees everything.
   *
   * @throws QuorumliteError the error of the first member, if no member answers
   * @example
   * const { activities } = await cluster.activity()
   * for (const { id, kind, ageMs, sql } of activities) console.log(id, kind, ageMs, sql)
   */
  activity(options?: StatusOptions): Promise<ClusterActivity>

  /**
   * Ends a statement, a transaction or a client, given its id from {@link activity}. The cancelled
   * call fails with the error CANCELLED. Cancelling a statement also ends its transaction. A
   * cancelled client loses its statements, transactions and connection, but may connect again. A
   * caller with a token can cancel the activities of its own principal, and those in databases for
   * which it has the role `admin`.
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
   * Lists the members with their roles, in the order of their ids.
   *
   * @throws QuorumliteError UNAVAILABLE if no member answers
   * @example
   * for (const { nodeId, role, leader } of await cluster.nodes()) console.log(nodeId, role, leader)
   */
  nodes(options?: StatusOptions): Promise<readonly NodeInfo[]>

  /**
   * Asks the leader for the role policy: how many voters and standbys it maintains.
   *
   * @throws QuorumliteError the errors of {@link waitForLeader}
   * @example
   * const { voters, standbys } = await cluster.policy()
   */
  policy(options?: OperationOptions): Promise<RolePolicy>
  /**
   * Changes the given settings of the role policy. Surplus voters are demoted at once, and all
   * other roles change in the background.
   *
   * @throws QuorumliteError INVALID_ARGUMENT; LOWER_AVAILABILITY if fewer voters
   *   are up than the new policy keeps
   * @example
   * await cluster.setPolicy({ voters: 5, standbys: 2 })
   */
  setPolicy(changes: Partial<RolePolicy>, options?: OperationOptions): Promise<void>

  /**
   * Sets the role of a node.
   * - `standby` and `spare` become its fixed role, which the policy does not change. A voter first
   *   hands its vote over to another member, if one can take it.
   * - `auto` lets the policy decide the role again.
   * - `voter` does the same as `auto`, and also adds the node to the voters once it has caught up.
   *   From the fifth voter on, the policy maintains five voters.
   *
   * @throws QuorumliteError the errors of {@link Cluster.removeNode}; INVALID_ARGUMENT
   * @example
   * await cluster.setRole('db-4', 'standby')
   */
  setRole(node: NodeReference, role: Role | 'auto', options?: RemovalOptions): Promise<void>
  /**
   * Removes a node permanently: its id is never used again. A voter first hands its vote over to
   * another member, if one can take it. When the call resolves, the node's machine can be shut
   * down.
   *
   * @throws QuorumliteError NOT_A_MEMBER, TOO_MANY_REQUESTS; LOWER_AVAILABILITY if other
   *   voters are down, so that the cluster would stop or tolerate fewer failures than before;
   *   TIMEOUT also if the remaining nodes have no majority
   * @example
   * await cluster.removeNode('db-4')
   */
  removeNode(node: NodeReference, options?: RemovalOptions): Promise<void>

  /**
   * Transfers the leadership to a voter, by default to the one with the most recent log. The leader
   * completes its pending writes first.
   *
   * @throws QuorumliteError NOT_A_MEMBER; INVALID_ARGUMENT for an impossible id or an ambiguous
   *   name
   * @example
   * await cluster.transferLeadership('db-2')
   */
  transferLeadership(node?: NodeReference, options?: OperationOptions): Promise<void>

  /**
   * Erases from the files of every member the databases that were dropped before the call, and all
   * former versions of pages. Deleted rows need a VACUUM first: see docs/guides/erase-data.md. Resolves with
   * the members when each has checked that its old files are gone. Writes continue meanwhile. It needs
   * the role `admin` for all databases. In a fleet, it purges all clusters.
   *
   * Each member rewrites its data once, and deletes its log: a stream of commits that lags by more
   * than two seconds fails with POSITION_TOO_OLD. A spare with old data first gets the present state.
   * An unreachable member without a vote and without an address of its own in `peers` does not fail
   * the purge. It is removed, and has the state `absent` in the result.
   *
   * @throws PurgeError PARTIALLY_APPLIED, with the members that have not purged and their reasons,
   *   if one has failed, has been unreachable for ten seconds, or has not finished in time;
   *   QuorumliteError PERMISSION_DENIED, ABORTED,
   *   FLEET_REQUIRED for a client that reaches only one cluster of a fleet, and the
   *   errors of a cluster without a leader. It is safe to call it again after any of them.
   * @example
   * await client.dropDatabase('customer-17')
   * await cluster.purge()
   */
  purge(options?: PurgeOptions): Promise<readonly MemberPurge[]>

  /**
   * Waits until a node confirms that it is the leader, and resolves with its node id.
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

export type ClusterOptions = Omit<ConnectOptions, 'database' | 'integers' | 'rowsBytesMax'>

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
 * @throws QuorumliteError the errors of `connect`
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
    return summarize(await this.#askAllMembers(options))
  }

  metrics(options?: StatusOptions): Promise<readonly MemberMetrics[]> {
    return collectMetrics(this.#client, { timeoutMs: MEMBER_TIMEOUT_MS, ...options })
  }

  activity(options?: StatusOptions): Promise<ClusterActivity> {
    return collectActivity(this.#client, { timeoutMs: MEMBER_TIMEOUT_MS, ...options })
  }

  cancel(id: string, options?: OperationOptions): Promise<CancelOutcome> {
    return cancelActivity(this.#client, id, options)
  }

  async nodes(options: StatusOptions = {}): Promise<readonly NodeInfo[]> {
    const { nodes, leaderId } = await this.status(options)
    return nodes.map(({ member, role, voter }) => ({
      ...member,
      role,
      voter,
      leader: member.nodeId === leaderId,
    }))
  }

  async policy(options?: OperationOptions): Promise<RolePolicy> {
    return policyOf(await this.#client.status(await this.waitForLeader(options), options))
  }

  async setPolicy(changes: Partial<RolePolicy>, options?: OperationOptions): Promise<void> {
    await administer(this.#client, { kind: 'setPolicy', value: toPolicyRequest(changes) }, options)
  }

  async setRole(
    node: NodeReference,
    role: Role | 'auto',
    options: RemovalOptions = {},
  ): Promise<void> {
    if (!ROLES.includes(role)) {
      const message = `a role is one of ${ROLES.join(', ')}, not '${role}'`
      throw new QuorumliteError('INVALID_ARGUMENT', message)
    }
    const value = { nodeId: nodeIdOf(this.#client, node), role, force: options.force ?? false }
    await administer(this.#client, { kind: 'changeRole', value }, options)
  }

  async removeNode(node: NodeReference, options: RemovalOptions = {}): Promise<void> {
    const { force = false } = options
    const value = { nodeId: nodeIdOf(this.#client, node), force }
    await administer(this.#client, { kind: 'removeNode', value }, options)
  }

  async transferLeadership(node: NodeReference = 0, options?: OperationOptions): Promise<void> {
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
  return new QuorumliteError('UNAVAILABLE', `no member answers: ${why.join('; ')}`, { cause })
}

/**
 * Resolves a node id or name to the node id.
 *
 * @throws QuorumliteError INVALID_ARGUMENT for an impossible id or an ambiguous name; NOT_A_MEMBER
 *   for an unknown name
 */
export function nodeIdOf({ members }: Client, node: NodeReference): number {
  if (typeof node === 'number') {
    if (Number.isSafeInteger(node) && node > 0) return node
    throw new QuorumliteError('INVALID_ARGUMENT', `${node} is not the id of a node`)
  }
  const ids = members.flatMap(({ nodeId, name }) => (name === node ? [nodeId] : []))
  const [nodeId] = ids
  if (nodeId === undefined) {
    const names = members.map(({ name }) => `'${name}'`).join(', ')
    throw new QuorumliteError('NOT_A_MEMBER', `no node is named '${node}', only ${names}`)
  }
  if (ids.length === 1) return nodeId
  const message = `several nodes are named '${node}': give one of the ids ${ids.join(', ')}`
  throw new QuorumliteError('INVALID_ARGUMENT', message)
}
