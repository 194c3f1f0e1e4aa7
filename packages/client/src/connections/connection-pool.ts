import {
  type Channel,
  CLIENT_PROTOCOL,
  initiateHandshake,
  type Dialer,
} from '@quorumlite/transport'
import type { Clock, Random } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { CONNECT_ATTEMPT_MS } from '../limits.ts'
import { Deadline } from '../timing/deadline.ts'
import type { Semaphore } from '../timing/semaphore.ts'
import { type ClusterTopology, hasPeer, type Target } from './cluster-topology.ts'
import { NodeConnection } from './node-connection.ts'
import { TargetErrors } from './target-errors.ts'

export interface ConnectionPoolOptions {
  readonly transport: Dialer
  /** The cluster's secret, as `loadSecret` returns it. */
  readonly key: Uint8Array
  readonly topology: ClusterTopology
  readonly clock: Clock
  readonly random: Random
  /** Ends when the client is closed. */
  readonly lifetime: Deadline
  /** Limits concurrent connection attempts. */
  readonly dials: Semaphore
}

/** The connections of a client: at most one to each node. */
export class ConnectionPool {
  readonly errors: TargetErrors
  readonly #options: ConnectionPoolOptions
  #connections = new Map<number, NodeConnection>()
  readonly #dialing = new Map<string, Promise<NodeConnection>>()
  readonly #silenceListeners: ((connection: NodeConnection) => void)[] = []
  readonly #closing = new AbortController()

  constructor(options: ConnectionPoolOptions) {
    this.#options = options
    this.errors = new TargetErrors(options.topology)
  }

  /** In the order in which they were opened, except after `moveToFront`. */
  get open(): readonly NodeConnection[] {
    return [...this.#connections.values()]
  }

  get(nodeId: number): NodeConnection | undefined {
    return this.#connections.get(nodeId)
  }

  /** Calls `listener` whenever a node is late with its answer to a probe. */
  onSilent(listener: (connection: NodeConnection) => void): void {
    this.#silenceListeners.push(listener)
  }

  /** Makes an open connection the first of `open`. */
  moveToFront(connection: NodeConnection): void {
    const { nodeId } = connection
    if (this.get(nodeId) !== connection) return
    this.#connections = new Map([[nodeId, connection], ...this.#connections])
  }

  /**
   * Returns the connection to a target, or opens one to the first address that answers.
   *
   * @throws the error of the last address
   */
  async connect(target: Target): Promise<NodeConnection> {
    try {
      const connection = await this.#connect(target)
      this.errors.delete(target)
      return connection
    } catch (error) {
      this.errors.set(target, error as Error)
      throw error
    }
  }

  /**
   * As `connect`, but gives up after a short time, so that a machine that is down does not delay the attempt at the next node.
   */
  async connectQuickly(target: Target, deadline: Deadline): Promise<NodeConnection> {
    const open = target.nodeId === undefined ? undefined : this.#connections.get(target.nodeId)
    if (open) return open
    const { dials, clock, lifetime } = this.#options
    return dials.run(async () => {
      using attempt = new Deadline({ clock, timeoutMs: CONNECT_ATTEMPT_MS, parent: lifetime })
      return await attempt.race(this.connect(target))
    }, deadline)
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.all(this.open.map((connection) => connection.close()))
  }

  async #connect({ name, nodeId, addresses }: Target): Promise<NodeConnection> {
    let lastError: unknown = new QuorumliteError('UNAVAILABLE', `no address of ${name} is known`)
    for (const address of addresses) {
      const connection = nodeId === undefined ? undefined : this.#connections.get(nodeId)
      if (connection) return connection
      try {
        return await this.#dialOnce(address)
      } catch (error) {
        lastError = error
      }
    }
    throw lastError
  }

  /** Concurrent callers share one attempt. */
  #dialOnce(address: string): Promise<NodeConnection> {
    const current = this.#dialing.get(address)
    if (current) return current
    const dial = this.#dial(address).finally(() => this.#dialing.delete(address))
    this.#dialing.set(address, dial)
    return dial
  }

  async #dial(address: string): Promise<NodeConnection> {
    const { transport, clock } = this.#options
    if (this.#closing.signal.aborted) throw closed()
    const channel = await transport.open(address, CLIENT_PROTOCOL, {
      signal: this.#closing.signal,
      anyPeer: !hasPeer(address),
    })
    const nodeId = await this.#handshake(channel, address)
    if (this.#closing.signal.aborted) {
      channel.abort(closed())
      throw closed()
    }
    const current = this.#connections.get(nodeId)
    if (current) {
      // A configured address can belong to a node that is connected already.
      discard(channel)
      return current
    }
    const onSilent = (silent: NodeConnection): void => {
      for (const listener of this.#silenceListeners) listener(silent)
    }
    const connection = new NodeConnection({ channel, nodeId, address, clock, onSilent })
    this.#connections.set(nodeId, connection)
    connection.onClosed(() => {
      if (this.#connections.get(nodeId) === connection) this.#connections.delete(nodeId)
    })
    return connection
  }

  /** Returns the node's id. */
  async #handshake(channel: Channel, address: string): Promise<number> {
    const { transport, key, topology, clock, random } = this.#options
    const { remote } = await initiateHandshake(channel, {
      localPeer: transport.peerId,
      side: { clusterId: topology.clusterId, nodeId: 0, storageId: '' },
      clock,
      random,
      credential: { role: 'client', key },
    })
    if (remote.nodeId === 0) {
      discard(channel)
      throw new QuorumliteError('NOT_A_MEMBER', `the node at ${address} has not joined a cluster`, {
        retryable: true,
        hint: 'Wait until it has joined, or give the address of another node.',
      })
    }
    topology.pinCluster(remote.clusterId)
    return remote.nodeId
  }
}

function closed(): QuorumliteError {
  return new QuorumliteError('CLOSED', 'the client was closed')
}

function discard(channel: Channel): void {
  channel.onFrame(() => undefined)
  void channel.close()
}
