import type { Clock } from '@quorumlite/runtime'
import {
  FOLLOW_AGAIN_MS,
  LONE_MEMBER_REFRESH_MS,
  MEMBERS_REFRESH_MS,
  CONNECT_TO_FOLLOWERS_DELAY_MS,
  STATUS_TIMEOUT_MS,
} from '../limits.ts'
import { Deadline } from '../timing/deadline.ts'
import type { ClusterTopology } from './cluster-topology.ts'
import type { ConnectionPool } from './connection-pool.ts'
import type { NodeConnection } from './node-connection.ts'
import { FOLLOW_MEMBERS, type Router } from './request-router.ts'

/** Keeps the list of members up to date, and a connection to each of them open. */
export class MemberRefresh {
  readonly #topology: ClusterTopology
  readonly #pool: ConnectionPool
  readonly #router: Router
  readonly #clock: Clock
  readonly #lifetime: Deadline
  /** The connection on which a node has last been asked to announce new members. */
  #followed: NodeConnection | undefined
  readonly #watched = new WeakSet<NodeConnection>()

  constructor(
    topology: ClusterTopology,
    pool: ConnectionPool,
    router: Router,
    clock: Clock,
    lifetime: Deadline,
  ) {
    this.#topology = topology
    this.#pool = pool
    this.#router = router
    this.#clock = clock
    this.#lifetime = lifetime
  }

  /** Runs until the client is closed. `discovered` is the connection of `Router.discover`. */
  async run(discovered: NodeConnection): Promise<void> {
    this.#follow(discovered)
    const connectToFollowers = (): Promise<void> => this.#connectToFollowers()
    this.#lifetime.sleep(CONNECT_TO_FOLLOWERS_DELAY_MS).then(connectToFollowers, () => undefined)
    let succeeded = true
    while (!this.#lifetime.reason) {
      // If only one member is known, usually while a cluster is being set up, the list is refreshed
      // more often: losing that member would leave no node to ask.
      const isLone = this.#topology.targets().length < 2
      const pauseMs = isLone || !succeeded ? LONE_MEMBER_REFRESH_MS : MEMBERS_REFRESH_MS
      try {
        await this.#lifetime.sleep(pauseMs)
      } catch {
        return
      }
      succeeded = await this.refresh()
      this.#pool.bypassRelays()
      void this.#pool.renew()
      void connectToFollowers()
    }
  }

  /**
   * Updates the list of members from one node. Returns false if no node answers; it does not throw,
   * because the application's requests report that error themselves.
   */
  async refresh(): Promise<boolean> {
    try {
      const leaderId = this.#topology.leader?.nodeId ?? 0
      using deadline = new Deadline({
        clock: this.#clock,
        timeoutMs: STATUS_TIMEOUT_MS,
        parent: this.#lifetime,
      })
      // Connects if necessary: an idle client would otherwise miss that all members have moved.
      const connection =
        this.#pool.get(leaderId) ??
        this.#pool.open[0] ??
        (await this.#router.any(new Set(), deadline))
      await this.#router.status(connection, deadline, FOLLOW_MEMBERS)
      this.#follow(connection)
      return true
    } catch {
      return false
    }
  }

  /** When the node that announces new members is gone, another one is asked to do that. */
  #follow(connection: NodeConnection): void {
    this.#followed = connection
    if (this.#watched.has(connection)) return
    this.#watched.add(connection)
    connection.onClosed(() => {
      if (this.#followed !== connection) return
      this.#lifetime.sleep(FOLLOW_AGAIN_MS).then(
        () => this.refresh(),
        () => undefined,
      )
    })
  }

  /**
   * Connects to the other members if this client is connected to the leader. After a failover it
   * can then find the next leader without a handshake.
   */
  async #connectToFollowers(): Promise<void> {
    const { leader } = this.#topology
    if (!leader || !this.#pool.get(leader.nodeId)) return
    for (const target of this.#topology.targets()) {
      // Unreachable nodes are retried by requests that need them.
      if (this.#pool.errors.has(target) || this.#topology.isAway(target.nodeId ?? 0)) continue
      await this.#pool.connect(target).catch(() => undefined)
    }
  }
}
