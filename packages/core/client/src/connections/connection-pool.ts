import {
  type Channel,
  CLIENT_PROTOCOL,
  createRelayedChannel,
  findTimelineConflict,
  type HandshakeResult,
  hasHostName,
  hasPeer,
  type InitiatedHandshake,
  initiateHandshake,
  RELAY_PROTOCOL,
  requestRelay,
  type Dialer,
  withoutPeer,
  SecretRing,
} from '@quorumlite/transport'
import type { Clock, Random } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import type { CredentialSource } from './credential-source.ts'
import { AWAY_REDIAL_MS, CONNECT_ATTEMPT_MS, NEXT_ADDRESS_MS, RELAY_AFTER_MS } from '../limits.ts'
import { Deadline } from '../timing/deadline.ts'
import type { Semaphore } from '../timing/semaphore.ts'
import { staggered } from '../timing/staggered.ts'
import type { ClusterTopology, MemberTarget, Target } from './cluster-topology.ts'
import { NodeConnection, type NodeConnectionOptions } from './node-connection.ts'
import type { PositionTracker } from './position-tracker.ts'
import { shuffled } from './shuffled.ts'
import {
  closedAsUnavailable,
  isOtherTimeline,
  isPermanent,
  TargetErrors,
  UnfinishedHandshakeError,
} from './target-errors.ts'

export interface ConnectionPoolOptions {
  readonly transport: Dialer
  readonly credential: CredentialSource
  readonly topology: ClusterTopology
  readonly positions: PositionTracker
  readonly clock: Clock
  readonly random: Random
  /** Ends when the client is closed. */
  readonly lifetime: Deadline
  /** Limits concurrent connection attempts. */
  readonly dials: Semaphore
  readonly onClosed?: (() => void) | undefined
  /** Called when a node takes part in a purge. */
  readonly onPurge?: () => void
  readonly meter?: NodeConnectionOptions['meter']
}

/**
 * Opens and keeps the connections of a client. For each node it has at most one direct connection,
 * and at most one relayed connection, which another member forwards.
 */
export class ConnectionPool {
  readonly errors: TargetErrors
  readonly #options: ConnectionPoolOptions
  readonly #connections = new Map<number, NodeConnection>()
  /**
   * The relayed connections by node ID. One is used while its node has no direct connection. It
   * stays open beside a direct one, because transactions may be open on it.
   */
  readonly #relayed = new Map<number, NodeConnection>()
  /** All open connections, also those that `renew` has replaced. */
  readonly #channels = new Map<NodeConnection, Channel>()
  readonly #dialing = new Map<string, Promise<NodeConnection>>()
  /** Recent dial failures for members that are marked as unreachable, by node ID. */
  readonly #failedAway = new Map<number, { readonly error: unknown; readonly untilMs: number }>()
  readonly #silenceListeners: ((connection: NodeConnection) => void)[] = []
  readonly #closing = new AbortController()

  constructor(options: ConnectionPoolOptions) {
    this.#options = options
    this.errors = new TargetErrors(options.topology)
  }

  /** The direct connections, in the order in which they were opened, except after `moveToFront`. */
  get open(): readonly NodeConnection[] {
    return [...this.#connections.values()]
  }

  /**
   * Returns the targets of the topology, plus connected nodes that the topology does not list.
   * Those matter when all the members that it lists have been replaced.
   */
  targets(): Target[] {
    const { topology } = this.#options
    const unknown = this.open.filter(({ nodeId }) => !topology.isMember(nodeId))
    return [...topology.targets(), ...unknown.map(({ nodeId }) => topology.target(nodeId))]
  }

  get inProcessNodeId(): number | undefined {
    return this.#options.transport.inProcessNodeId
  }

  get distrustsClocks(): boolean {
    return this.#options.transport.distrustsClocks ?? false
  }

  /** The node of this machine, while it runs in another process. */
  get hostNodeId(): number | undefined {
    return this.#options.transport.isGuest ? this.inProcessNodeId : undefined
  }

  get(nodeId: number): NodeConnection | undefined {
    return this.#connections.get(nodeId) ?? this.#relayed.get(nodeId)
  }

  /** Like `get`, but opens a missing connection in the background, for a later call. */
  getOrDial(nodeId: number): NodeConnection | undefined {
    const open = this.get(nodeId)
    if (!open) this.connect(this.#options.topology.target(nodeId)).catch(() => undefined)
    return open
  }

  /** Calls `listener` whenever a node is late with its answer to a probe. */
  onSilent(listener: (connection: NodeConnection) => void): void {
    this.#silenceListeners.push(listener)
  }

  /** Makes an open connection the first of `open`. */
  moveToFront(connection: NodeConnection): void {
    const { nodeId } = connection
    if (this.#connections.get(nodeId) !== connection) return
    for (const other of this.open) {
      if (other === connection) continue
      this.#connections.delete(other.nodeId)
      this.#connections.set(other.nodeId, other)
    }
  }

  /**
   * Returns the connection to a target, or opens one to the first address that answers. A member
   * that is away is dialled only every `AWAY_REDIAL_MS`, and fails with the same error in between.
   *
   * @throws the error of the last address
   */
  async connect(target: Target): Promise<NodeConnection> {
    const { nodeId = 0 } = target
    const { topology, clock } = this.#options
    const open = this.get(nodeId)
    if (!open) this.#throwIfJustFailed(nodeId)
    try {
      const connection = open ?? (await this.#connect(target))
      this.errors.delete(target)
      return connection
    } catch (cause) {
      const error = this.#closing.signal.aborted ? cause : closedAsUnavailable(cause)
      this.errors.set(target, error as Error)
      if (topology.isAway(nodeId))
        this.#failedAway.set(nodeId, { error, untilMs: clock.nowMs() + AWAY_REDIAL_MS })
      throw error
    }
  }

  /**
   * Like `connect`, but gives up after a short time, so that a machine that is down does not delay
   * the attempt at the next node.
   */
  async connectQuickly(target: Target, deadline: Deadline): Promise<NodeConnection> {
    const open = this.get(target.nodeId ?? 0)
    if (open) return open
    const { dials, clock, lifetime } = this.#options
    return dials.run(async () => {
      using attempt = new Deadline({ clock, timeoutMs: CONNECT_ATTEMPT_MS, parent: lifetime })
      return await attempt.race(this.connect(target))
    }, deadline)
  }

  /**
   * Like `connect`, but if that fails or takes long, connects through one of the other members.
   *
   * @throws the error of the direct connection
   */
  async connectOrRelay(target: MemberTarget): Promise<NodeConnection> {
    const { clock, lifetime } = this.#options
    const direct = this.connect(target)
    // The leader cannot reach such a member either, so a relay would only cost two handshakes.
    if (this.#options.topology.isAway(target.nodeId)) return direct
    using attempt = new Deadline({ clock, timeoutMs: RELAY_AFTER_MS, parent: lifetime })
    try {
      return await attempt.race(direct)
    } catch {
      return await Promise.any([direct, this.relay(target.nodeId)]).catch(() => direct)
    }
  }

  /**
   * Returns a connection to a member that another member relays, and opens it if necessary. `get`
   * returns this connection while there is no direct one.
   */
  async relay(nodeId: number): Promise<NodeConnection> {
    const dial = (): Promise<NodeConnection> => this.#dialThroughAny(nodeId)
    return this.#relayed.get(nodeId) ?? this.#once(`node ${nodeId}`, dial)
  }

  /** Tries again to connect directly to the members that are reached through others. */
  bypassRelays(): void {
    for (const nodeId of this.#relayed.keys()) {
      this.#connect(this.#options.topology.target(nodeId)).catch(() => undefined)
    }
  }

  /**
   * During a rotation of the cluster secret, replaces the connections that would be closed when the
   * old secret is retired. The old connections stay open, because transactions and results may be
   * using them.
   */
  async renew(): Promise<void> {
    const credential = await this.#options.credential()
    if (!('key' in credential && credential.key instanceof SecretRing)) return
    const secrets = credential.key
    const replace = async (old: NodeConnection): Promise<void> => {
      if (!secrets.isOutdated(this.#channels.get(old)!)) return
      const channel = await this.#openChannel(old.address, CLIENT_PROTOCOL)
      // The old connection is replaced only if the new one uses the new secret, which the node may
      // not have yet.
      await this.#add(
        channel,
        old.address,
        'direct',
        (current) => current === old && !secrets.isOutdated(channel),
      )
    }
    await Promise.allSettled(this.open.map(replace))
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.all([...this.#channels.keys()].map((connection) => connection.close()))
  }

  #throwIfJustFailed(nodeId: number): void {
    const { topology, clock } = this.#options
    for (const [id, { untilMs }] of this.#failedAway)
      if (untilMs <= clock.nowMs() || !topology.isAway(id)) this.#failedAway.delete(id)
    const failed = this.#failedAway.get(nodeId)
    if (failed) throw failed.error
  }

  async #connect({ name, nodeId, addresses }: Target): Promise<NodeConnection> {
    let lastError: unknown = new QuorumliteError('UNAVAILABLE', `no known address for ${name}`)
    for (const address of addresses) {
      const connection = nodeId === undefined ? undefined : this.#connections.get(nodeId)
      if (connection) return connection
      try {
        return await this.#dialOnce(address)
      } catch (error) {
        lastError = error
        // Another node answers at this address, perhaps because members have swapped their
        // addresses. Connect to it anyway, since it can report the new addresses. After a restore
        // it belongs to another cluster, and its refusal is the better error.
        if (nodeId !== undefined && (error as QuorumliteError).code === 'WRONG_PEER') {
          const refusal = await this.#dialOnce(withoutPeer(address)).catch(
            (cause: unknown) => cause,
          )
          if (isPermanent(refusal) || isOtherTimeline(refusal)) lastError = refusal
        }
      }
    }
    throw lastError
  }

  #dialOnce(address: string): Promise<NodeConnection> {
    return this.#once(address, async () => {
      const { transport } = this.#options
      // A host name without a peer id may stand for several nodes, so it is resolved here. With a
      // peer id it stands for one node, and the transport tries its addresses.
      if (transport.resolve && hasHostName(address) && !hasPeer(address))
        return this.#dialAny(await transport.resolve(address))
      const channel = await this.#openChannel(address, CLIENT_PROTOCOL)
      return this.#add(channel, address, 'direct')
    })
  }

  /**
   * Connects to one of the addresses of a host name, which may belong to different nodes. They are
   * tried in random order, so that clients spread over the nodes.
   */
  async #dialAny(addresses: readonly string[]): Promise<NodeConnection> {
    const { clock, random } = this.#options
    const dial = (address: string): Promise<NodeConnection> => this.#dialOnce(address)
    try {
      return await staggered(shuffled(addresses, random), dial, NEXT_ADDRESS_MS, clock)
    } catch (error) {
      const { errors } = error as AggregateError
      throw errors.find(isPermanent) ?? errors.at(-1)
    }
  }

  /** Concurrent callers with the same key share one attempt. */
  #once(key: string, dial: () => Promise<NodeConnection>): Promise<NodeConnection> {
    const dialing = this.#dialing.get(key) ?? dial().finally(() => this.#dialing.delete(key))
    this.#dialing.set(key, dialing)
    return dialing
  }

  /**
   * Opens a relayed connection to a node. It asks all connected members at once, so that a member
   * that hangs causes no delay. Only the first connection is kept.
   */
  async #dialThroughAny(nodeId: number): Promise<NodeConnection> {
    const { topology, clock } = this.#options
    const member = topology.members.find((each) => each.nodeId === nodeId)
    if (!member)
      throw new QuorumliteError('NOT_A_MEMBER', `node ${nodeId} is not a known cluster member`)
    const others = this.open.filter((connection) => connection.nodeId !== nodeId)
    const dials = others.map(async (relay) => {
      // With a peer id in the address, the transport uses its open connection.
      const [address = relay.address] = topology.target(relay.nodeId).addresses
      const channel = await this.#openChannel(address, RELAY_PROTOCOL)
      await this.#handshake(channel, relay.address)
      await requestRelay(channel, { nodeId, clientPeer: '', clientAddress: '' }, clock)
      const relayed = createRelayedChannel(channel, member.peerId)
      return this.#add(relayed, `through node ${relay.nodeId}`, 'relayed')
    })
    return Promise.any(dials)
  }

  async #openChannel(address: string, protocol: string): Promise<Channel> {
    const { signal } = this.#closing
    if (signal.aborted) throw closed()
    return this.#options.transport.open(address, protocol, {
      signal,
      anyPeer: !hasPeer(address),
      optimistic: true,
    })
  }

  /** Called when `PositionTracker` has detected a rollback. Ends the streams of the old history. */
  onRollback(): void {
    const { topology, positions } = this.#options
    // A fleet fences and reports such a cluster itself, and may have the lost writes elsewhere.
    if (topology.fleet) positions.takeTimelineError()
    const reason = new QuorumliteError('UNAVAILABLE', 'the cluster was rolled back')
    for (const connection of this.#channels.keys()) connection.abort(reason)
  }

  async #add(
    channel: Channel,
    address: string,
    route: 'direct' | 'relayed',
    replaces?: (current: NodeConnection) => boolean,
  ): Promise<NodeConnection> {
    const { clock, positions } = this.#options
    const { seen } = positions
    const connections = route === 'direct' ? this.#connections : this.#relayed
    const { remote, version: protocol, remoteNonce } = await this.#handshake(channel, address)
    const { nodeId } = remote
    this.#followTimeline(channel, remote)
    // A client on the machine of its node is rolled back with it, and can read without a handshake.
    if (this.inProcessNodeId === undefined && positions.detectRollback(remote, seen))
      this.onRollback()
    this.#options.topology.onHandshake(remote)
    if (this.#closing.signal.aborted) {
      channel.abort(closed())
      throw closed()
    }
    const current = connections.get(nodeId)
    if (current && !replaces?.(current)) {
      // A configured address can belong to a node that is connected already.
      discard(channel)
      return current
    }
    const onSilent = (silent: NodeConnection): void => {
      for (const listener of this.#silenceListeners) listener(silent)
    }
    const { meter, topology } = this.#options
    const connection = new NodeConnection({
      channel,
      nodeId,
      address,
      protocol,
      nonce: Buffer.from(remoteNonce).readInt32LE(),
      clock,
      positions,
      onSilent,
      onMembers: (status) => topology.learnStatus(status),
      onPurge: this.#options.onPurge,
      meter,
    })
    connections.set(nodeId, connection)
    this.#channels.set(connection, channel)
    connection.onClosed(() => {
      this.#channels.delete(connection)
      if (connections.get(nodeId) === connection) connections.delete(nodeId)
      this.#options.onClosed?.()
    })
    return connection
  }

  async #handshake(channel: Channel, address: string): Promise<InitiatedHandshake> {
    const { transport, credential, topology, clock, random } = this.#options
    const handshake = await initiateHandshake(channel, {
      localPeer: transport.peerId,
      side: {
        clusterId: topology.clusterId,
        nodeId: 0,
        storageId: '',
        timeline: topology.timeline,
      },
      clock,
      random,
      credential: await credential(),
    }).catch((error: QuorumliteError) => {
      const isUnfinished = error.code === 'CLOSED' || error.code === 'TIMEOUT'
      throw isUnfinished && !this.#closing.signal.aborted
        ? new UnfinishedHandshakeError(error)
        : error
    })
    const { remote } = handshake
    if (remote.nodeId === 0) {
      discard(channel)
      throw new QuorumliteError('NOT_A_MEMBER', `the node at ${address} has not joined a cluster`, {
        retryable: true,
        hint: 'Wait for the node to join, or connect to a different node.',
      })
    }
    topology.pinCluster(remote.clusterId)
    return handshake
  }

  /**
   * Moves the client to the timeline of `remote` if a recovery has begun a later one. It aborts the
   * connections to the old timeline, whose nodes may still answer.
   */
  #followTimeline(channel: Channel, remote: HandshakeResult['remote']): void {
    const { topology } = this.#options
    if (remote.timeline === topology.timeline) return
    // Another handshake may have found a later timeline during this one.
    const conflict = findTimelineConflict({ nodeId: 0, timeline: topology.timeline }, remote)
    if (conflict) {
      discard(channel)
      throw conflict
    }
    topology.timeline = remote.timeline
    this.#options.positions.onTimelineChanged(remote)
    const reason = new QuorumliteError('UNAVAILABLE', 'the cluster was recovered without this node')
    for (const connection of this.#channels.keys()) connection.abort(reason)
  }
}

function closed(): QuorumliteError {
  return new QuorumliteError('CLOSED', 'the client was closed')
}

function discard(channel: Channel): void {
  channel.onFrame(() => undefined)
  void channel.close()
}
