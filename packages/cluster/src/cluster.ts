import {
  administer,
  type Client,
  connect,
  type ConnectOptions,
  type OperationOptions,
  type SizeLimitOptions,
} from '@quorumlite/client'
import { type CancelOutcome, type Member, QuorumliteError, type Role } from '@quorumlite/wire'
import { collectMetrics, type MemberMetrics } from './metrics.ts'
import { accessOf, type ClusterAccess } from './access.ts'
import { cancelActivity, type ClusterActivity, collectActivity } from './activity.ts'
import { learnMembers, MEMBER_TIMEOUT_MS } from './ask-members.ts'
import { type MemberPurge, purgeCluster, type PurgeOptions } from './purge.ts'
import { policyOf, type RolePolicy, toPolicyRequest } from './role-policy.ts'
import { type Answer, type ClusterStatus, summarize } from './status.ts'

const ROLES = ['voter', 'standby', 'spare', 'auto']

export interface StatusOptions {
  /** The time limit for each member. All are asked at the same time. Default: 2000 ms. */
  readonly timeoutMs?: number
  readonly signal?: AbortSignal
}

/** A node id, or the name of a node if no other has the same. */
export type NodeReference = number | string

export interface RemovalOptions extends OperationOptions {
  /** Makes the change also if no majority is left, or if the cluster then tolerates fewer failures while a voter is down. */
  readonly force?: boolean
}

export interface NodeInfo extends Member {
  readonly role: Role
  readonly voter: boolean
  readonly leader: boolean
}

/**
 * Management of a cluster. The leader makes the changes; they are idempotent, and sent again when
 * the leader is lost. All throw TIMEOUT, with the reason for the delay, after their time limit. The
 * change may still be made after that.
 */
export interface Cluster {
  /** Principals, their roles and their tokens. */
  readonly access: ClusterAccess

  /**
   * Asks every member for its status. Members that do not answer are listed with the error. Throws
   * only if none answers.
   *
   * @example
   * const { healthy, problems } = await cluster.status()
   * if (!healthy) console.error(problems.join('\n'))
   */
  status(options?: StatusOptions): Promise<ClusterStatus>

  /**
   * The metrics and slow statements of every member. Members that do not answer are listed with the
   * error. Needs no leader.
   *
   * @example
   * for (const { name, slowStatements } of await cluster.metrics()) console.log(name, slowStatements)
   */
  metrics(options?: StatusOptions): Promise<readonly MemberMetrics[]>

  /**
   * The statements, transactions and clients of every member, and what each waits for. Needs no
   * leader, and is answered while a long statement runs. A token sees those of its principal, and
   * of databases for which it has `admin`; with `read` for all databases, everything.
   *
   * @throws the error of a member if none answers
   * @example
   * for (const { id, kind, ageMs, sql } of (await cluster.activity()).activities) console.log(id, kind, ageMs, sql)
   */
  activity(options?: StatusOptions): Promise<ClusterActivity>

  /**
   * Ends a statement, a transaction or a client, by its id from {@link activity}. Its caller gets
   * the error CANCELLED. A statement in a transaction ends that, too. A client loses its statements,
   * transactions and connection, and may connect again. A token can cancel what belongs to its
   * principal, and to databases for which it has `admin`.
   *
   * @throws QuorumliteError ACTIVITY_NOT_FOUND, INVALID_ARGUMENT, PERMISSION_DENIED, UPGRADE_REQUIRED
   * @example
   * const { activities } = await cluster.activity()
   * for (const { id, kind, ageMs } of activities) if (kind === 'query' && ageMs > 30_000) await cluster.cancel(id)
   */
  cancel(id: string, options?: OperationOptions): Promise<CancelOutcome>

  /** The members with their roles. */
  nodes(options?: StatusOptions): Promise<readonly NodeInfo[]>

  /** The policy, as the leader has it. */
  policy(options?: OperationOptions): Promise<RolePolicy>
  /**
   * Changes the given settings of the policy. Surplus voters are demoted at once; all other roles
   * change in the background.
   *
   * @throws QuorumliteError INVALID_ARGUMENT, UPGRADE_REQUIRED; LOWER_AVAILABILITY if fewer voters
   * are up than are to remain
   * @example
   * await cluster.setPolicy({ voters: 5, standbys: 2 })
   */
  setPolicy(changes: Partial<RolePolicy>, options?: OperationOptions): Promise<void>

  /**
   * `standby` and `spare` become the fixed role of a node; a voter first hands its vote over, if
   * another member can take it. `auto` leaves the role to the policy again. `voter` also adds the
   * node to the voters, after it has caught up; from the fifth voter on, the policy maintains five.
   *
   * @throws QuorumliteError as {@link Cluster.removeNode}; INVALID_ARGUMENT, UPGRADE_REQUIRED
   */
  setRole(node: NodeReference, role: Role | 'auto', options?: RemovalOptions): Promise<void>
  /** The same as {@link setRole} with `voter`. */
  addNode(node: NodeReference, options?: OperationOptions): Promise<void>
  /**
   * Removes a node permanently: its id is never used again. A voter first hands its vote over, if
   * another member can take it. After this its machine can be shut down.
   *
   * @throws QuorumliteError NOT_A_MEMBER, CONFIG_CHANGE_IN_PROGRESS; LOWER_AVAILABILITY if other
   *   voters are down, so that the cluster would stop or tolerate fewer failures than before;
   *   TIMEOUT also if the remaining nodes have no majority
   */
  removeNode(node: NodeReference, options?: RemovalOptions): Promise<void>

  /**
   * Transfers the leadership to a voter; by default to the one with the most recent log. The leader
   * completes its writes first.
   *
   * @throws QuorumliteError NOT_A_MEMBER
   */
  transferLeadership(node?: NodeReference, options?: OperationOptions): Promise<void>

  /**
   * Limits the size of one database, or of all that have no limit of their own. The cluster stores
   * the limit; it applies on every node.
   *
   * @param bytes null removes the limit
   * @throws QuorumliteError DATABASE_NOT_FOUND, INVALID_ARGUMENT, INVALID_NAME
   * @example
   * await cluster.setSizeLimit(512 * 2 ** 20, { database: 'shop' })
   */
  setSizeLimit(bytes: number | null, options?: SizeLimitOptions): Promise<void>

  /**
   * Erases from the files of every member the databases that were dropped before the call, and all
   * former versions of pages. Deleted rows need a VACUUM first: see docs/erase-data.md. Resolves with
   * the members when each has checked that its old files are gone. Writes continue meanwhile. It needs
   * the role `admin` for all databases.
   *
   * Each member rewrites its data once, and deletes its log: a stream of commits that lags by more
   * than two seconds fails with POSITION_TOO_OLD. A spare with old data first gets the present state.
   *
   * @throws PurgeError PURGE_INCOMPLETE, with the members that have not purged and their reasons,
   *   if one has failed, has been unreachable for ten seconds, or has not finished in time;
   *   QuorumliteError UPGRADE_REQUIRED below cluster version 4, PERMISSION_DENIED, ABORTED, and the
   *   errors of a cluster without a leader. It is safe to call it again after any of them.
   * @example
   * await client.dropDatabase('customer-17')
   * await cluster.purge()
   */
  purge(options?: PurgeOptions): Promise<readonly MemberPurge[]>

  /** Resolves with the node id of the leader, when there is one. */
  waitForLeader(options?: OperationOptions): Promise<number>
}

/** A cluster with a client of its own, which `close` closes. */
export interface OwnedCluster extends Cluster, AsyncDisposable {
  close(): Promise<void>
}

export type ClusterOptions = Omit<ConnectOptions, 'database' | 'integers' | 'rowsBytesMax'>

/**
 * The cluster that a client is connected to.
 *
 * @example
 * const cluster = clusterOf(client)
 * await cluster.transferLeadership(2)
 */
export function clusterOf(client: Client): Cluster {
  return new ClientCluster(client)
}

/**
 * Connects to a cluster to manage it.
 *
 * @throws the errors of `connect` in @quorumlite/client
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

  addNode(node: NodeReference, options?: OperationOptions): Promise<void> {
    return this.setRole(node, 'voter', options)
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

  setSizeLimit(bytes: number | null, options?: SizeLimitOptions): Promise<void> {
    return this.#client.setSizeLimit(bytes, options)
  }

  purge(options: PurgeOptions = {}): Promise<readonly MemberPurge[]> {
    return purgeCluster(this.#client, options)
  }

  waitForLeader(options?: OperationOptions): Promise<number> {
    return this.#client.waitForLeader(options)
  }

  /** An answer can report new members, which are then asked as well. */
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
      // An aborted call says nothing about the members.
      if (!(error instanceof QuorumliteError) || options.signal?.aborted) throw error
      return { member, error }
    }
  }
}

function noAnswer(
  errors: readonly { readonly member: Member; readonly error: QuorumliteError }[],
  cause: QuorumliteError,
): QuorumliteError {
  // The client was closed.
  if (errors.every(({ error }) => error.code === 'CLOSED')) return cause
  const why = errors.map(({ member, error }) => `node ${member.nodeId}: ${error.message}`)
  return new QuorumliteError('UNAVAILABLE', `no member answers: ${why.join('; ')}`, { cause })
}

/** @throws QuorumliteError INVALID_ARGUMENT for an impossible id or an ambiguous name; NOT_A_MEMBER for an unknown name */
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
