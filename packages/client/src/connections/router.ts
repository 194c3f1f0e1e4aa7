import type { Random } from '@quorumlite/runtime'
import {
  type ClientRequestBody,
  type ErrorCode,
  type NodeStatus,
  QuorumliteError,
  type StatusRequest,
} from '@quorumlite/wire'
import type { ReadFrom } from '../api/options.ts'
import { backoffMs } from '../timing/backoff.ts'
import type { Deadline } from '../timing/deadline.ts'
import type { ClusterTopology, Target } from './cluster-topology.ts'
import type { ConnectionPool } from './connection-pool.ts'
import { type LeaderSearch, requestStatus } from './leader-search.ts'
import {
  type AnswerKind,
  type AnswerOf,
  ConnectionLostError,
  type NodeConnection,
} from './node-connection.ts'
import { shuffled } from './shuffled.ts'
import { isPermanent } from './target-errors.ts'

/** Chooses the node for a request: the leader for writes, any node for reads. */
export class Router {
  readonly #topology: ClusterTopology
  readonly #pool: ConnectionPool
  readonly #search: LeaderSearch
  readonly #random: Random

  constructor(
    topology: ClusterTopology,
    pool: ConnectionPool,
    search: LeaderSearch,
    random: Random,
  ) {
    this.#topology = topology
    this.#pool = pool
    this.#search = search
    this.#random = random
  }

  /** Why nodes cannot be used at the moment; undefined if there are no errors. */
  get connectionErrors(): QuorumliteError | undefined {
    return this.#pool.errors.summary
  }

  /** The leader's connection, if one is open and the deadline has not ended. */
  openLeader(deadline: Deadline): NodeConnection | undefined {
    const { leader } = this.#topology
    return leader && !deadline.reason ? this.#pool.get(leader.nodeId) : undefined
  }

  /**
   * The leader's connection. Waits until a leader is elected.
   *
   * @throws the deadline's reason, with the errors of all nodes; AUTHENTICATION_FAILED and other
   * permanent errors at once
   */
  async leader(deadline: Deadline): Promise<NodeConnection> {
    for (;;) {
      this.#throwIfEnded(deadline)
      const connection = this.openLeader(deadline)
      if (connection) return connection
      try {
        return await deadline.race(this.#search.find())
      } catch (error) {
        this.#throwIfEnded(deadline)
        if (isPermanent(error)) throw error
      }
    }
  }

  /** The connection that `reader` would return, if one is open. */
  openReader(readFrom: ReadFrom | undefined, deadline: Deadline): NodeConnection | undefined {
    if (readFrom === 'leader') return this.openLeader(deadline)
    if (typeof readFrom === 'number') return this.#pool.get(readFrom)
    const topology = this.#topology
    const first = readFrom === 'any' ? this.#pool.inProcessNodeId : topology.leader?.nodeId
    if (first !== undefined && !topology.isAvoidedReader(first)) {
      const connection = this.#pool.get(first)
      if (connection || readFrom === 'any') return connection
    }
    return this.#pool.open.find(({ nodeId }) => !topology.isAvoidedReader(nodeId))
  }

  /** A connection for a read. Spares, nodes that have `failed` and avoided ones are used only if no other node answers. */
  async reader(
    readFrom: ReadFrom | undefined,
    failed: ReadonlySet<number>,
    deadline: Deadline,
  ): Promise<NodeConnection> {
    if (readFrom === 'leader') return this.leader(deadline)
    if (typeof readFrom === 'number') return this.node(readFrom, deadline)
    const ownId = readFrom === 'any' ? this.#pool.inProcessNodeId : undefined
    const topology = this.#topology
    if (ownId !== undefined && !failed.has(ownId) && !topology.isAvoidedReader(ownId)) {
      // Other nodes answer if this one has failed, hangs or was removed.
      const own = await this.#pool
        .connectQuickly(topology.target(ownId), deadline)
        .catch(() => undefined)
      if (own) return own
      if (!deadline.reason) topology.avoidReader(ownId)
    }
    const avoided = topology.members
      .map(({ nodeId }) => nodeId)
      .filter((nodeId) => topology.isAvoidedReader(nodeId))
    const avoid = new Set([...failed, ...topology.spares, ...avoided])
    const open = this.#pool.open.filter(({ nodeId }) => !avoid.has(nodeId))
    const leaderId = this.#topology.leader?.nodeId
    const leader = open.find(({ nodeId }) => nodeId === leaderId)
    const connection = (readFrom === undefined ? leader : undefined) ?? open[0]
    return connection ?? this.any(avoid, deadline)
  }

  /** Asks the leader, because other nodes may not know of a promotion yet. False if it does not answer. */
  async isSpare(nodeId: number, deadline: Deadline): Promise<boolean> {
    const { leader } = this.#topology
    if (!leader) return false
    try {
      const { members } = await this.status(await this.node(leader.nodeId, deadline), deadline)
      return members.some((member) => member.nodeId === nodeId && member.spare)
    } catch {
      return false
    }
  }

  /** A node has refused a read because of its own state, or has lost it. */
  avoidReader({ nodeId }: NodeConnection, readFrom: ReadFrom | undefined): void {
    this.#topology.avoidReader(nodeId)
    // A leader that stands still has a successor soon, and reads would not be told.
    if (readFrom === 'leader') this.#topology.clearLeader(nodeId)
  }

  /** Reads without a known leader use this node from now on, because others have failed. */
  preferReader(connection: NodeConnection): void {
    this.#pool.moveToFront(connection)
    this.#topology.trustReader(connection.nodeId)
  }

  /** The connection to one member, in a single attempt. @throws QuorumliteError NOT_A_MEMBER, UNAVAILABLE */
  async node(nodeId: number, deadline: Deadline): Promise<NodeConnection> {
    const connection = this.#pool.get(nodeId)
    if (connection) return connection
    if (!this.#topology.isMember(nodeId)) {
      throw new QuorumliteError('NOT_A_MEMBER', `no member of the cluster has node id ${nodeId}`)
    }
    return deadline.race(this.#pool.connectOrRelay(this.#topology.target(nodeId)))
  }

  /** Tries all nodes in random order until one answers; those in `avoid` last. */
  async any(avoid: ReadonlySet<number>, deadline: Deadline): Promise<NodeConnection> {
    for (let attempt = 0; ; attempt++) {
      const isAvoided = ({ nodeId }: Target): boolean => nodeId !== undefined && avoid.has(nodeId)
      const all = shuffled(this.#pool.targets(), this.#random)
      let permanent: Error | undefined
      for (const target of all.toSorted((a, b) => Number(isAvoided(a)) - Number(isAvoided(b)))) {
        this.#throwIfEnded(deadline)
        // An attempt that has taken too long goes on, and may have succeeded meanwhile.
        const late = this.#pool.open.find(({ nodeId }) => !avoid.has(nodeId))
        if (late) return late
        try {
          return await deadline.race(this.#pool.connectQuickly(target, deadline))
        } catch (error) {
          this.#throwIfEnded(deadline)
          if (isPermanent(error)) permanent = error as Error
        }
      }
      permanent ??= this.#pool.errors.endOfTimeline
      if (permanent) throw permanent
      await this.pause(attempt + 1, deadline)
    }
  }

  /**
   * Runs `attempt` on the leader, again and again until it succeeds or fails for another reason
   * than the state of the cluster.
   */
  async withLeader<T>(
    deadline: Deadline,
    attempt: (connection: NodeConnection) => Promise<T>,
  ): Promise<T> {
    let previous: unknown
    for (let attempts = 0; ; attempts++) {
      const connection = await this.leader(deadline)
      try {
        return await attempt(connection)
      } catch (error) {
        const cause = error === deadline.reason ? (previous ?? this.connectionErrors) : error
        deadline.throwIfEnded(cause)
        if (!this.noteFailure(connection, error)) throw error
        previous = error
        await this.pause(attempts, deadline, error)
      }
    }
  }

  /** Sends a request that may be executed more than once to the leader, until it is answered. */
  requestLeader<Kind extends AnswerKind>(
    body: ClientRequestBody,
    expected: Kind,
    deadline: Deadline,
  ): Promise<AnswerOf<Kind>> {
    return this.withLeader(deadline, (connection) => connection.request(body, expected, deadline))
  }

  status(
    connection: NodeConnection,
    deadline: Deadline,
    request?: StatusRequest,
  ): Promise<NodeStatus> {
    return requestStatus(connection, this.#topology, deadline, request)
  }

  /** Learns the members, and the leader from this node's report alone: asking the others takes a connection to each. */
  async discover(connection: NodeConnection, deadline: Deadline): Promise<void> {
    const { leaderId, term } = await this.status(connection, deadline)
    if (this.#topology.isCredible(leaderId, term)) this.#topology.setLeader(leaderId)
  }

  /** Updates the topology after a failed request. Returns whether the request may succeed when it is sent again. */
  noteFailure({ nodeId }: NodeConnection, error: unknown): boolean {
    if (!(error instanceof QuorumliteError)) return false
    if (error.code === 'NOT_LEADER') {
      this.#topology.learnRedirect(nodeId, error)
      return true
    }
    if (error.code === 'NO_LEADER') {
      // Nodes that have not noticed it yet may still report this one as the leader.
      this.#topology.markUnreachable(nodeId)
      this.#searchInBackground()
      return true
    }
    if (error instanceof ConnectionLostError) {
      // Most likely the node is down, and another one will lead.
      this.#topology.clearLeader(nodeId)
      return true
    }
    if (OUT_OF_SERVICE_CODES.has(error.code)) this.#topology.markUnreachable(nodeId)
    // An operator has to free disk space: the caller learns of that at once.
    if (error.code === 'DISK_LOW') return false
    // No other node has the page.
    if (error.code === 'STORAGE_DAMAGED' && this.#topology.members.length === 1) return false
    return error.retryable || NODE_STATE_CODES.has(error.code)
  }

  /** Waits before attempt `attempt`. @throws the deadline's reason if it ends first, with `cause` as its cause */
  async pause(attempt: number, deadline: Deadline, cause?: unknown): Promise<void> {
    this.#searchInBackground()
    try {
      await deadline.sleep(backoffMs(attempt, this.#random))
    } catch (error) {
      deadline.throwIfEnded(cause ?? this.connectionErrors)
      throw error
    }
  }

  /** Reads use any node, but only a search finds out that the cluster has no majority. */
  #searchInBackground(): void {
    if (!this.#topology.leader) this.#search.find().catch(() => undefined)
  }

  /** Collects the connection errors only after the deadline has ended, because this runs for every request. */
  #throwIfEnded(deadline: Deadline): void {
    if (deadline.reason) deadline.throwIfEnded(this.connectionErrors)
  }
}

/** After these the node does not serve requests for a while. */
const OUT_OF_SERVICE_CODES: ReadonlySet<ErrorCode> = new Set([
  'NODE_FAILED',
  'DIVERGED',
  'CLOSED',
  'REMOVED',
])

/** Not marked as retryable, but caused by the state of one node, not by the request. */
const NODE_STATE_CODES: ReadonlySet<ErrorCode> = new Set([
  'ABORTED',
  'CLOSED',
  'REMOVED',
  'DISK_FULL',
  'STORAGE_DAMAGED',
  'FORMAT_VERSION',
])
