import {
  acceptHandshake,
  createPeerConnections,
  DISCOVERY_PROTOCOL,
  formatAddress,
  initiateHandshake,
  withoutPeer,
  type Peer,
  type Channel,
  type FindToken,
  type HandshakeResult,
  type HandshakeSide,
  type PeerConnectionsOptions,
  type PeerConnections,
  type Transport,
  type SecretRing,
  isValidKeyRotation,
  withPeer,
} from '@quorumlite/transport'
import type { Clock, Random } from '@quorumlite/runtime'
import {
  PROTOCOL_VERSION,
  QuorumliteError,
  type KeyHistory,
  type KeyRotationRecord,
} from '@quorumlite/wire'
import { MemberTable, type JoiningNode } from '../state-machine/member-table.ts'
import type { ConfirmedAddresses } from './confirmed-addresses.ts'

export interface PeerNetworkOptions {
  readonly transport: Transport
  readonly clock: Clock
  readonly random: Random
  /** This node, as other nodes and clients see it. */
  readonly self: HandshakeSide
  readonly confirmed: ConfirmedAddresses
  /** The cluster secret. */
  readonly key: SecretRing
  /** Called with the stream of a peer that fails to prove the cluster secret. */
  readonly onWrongProof: (channel: Channel) => void
}

/**
 * Connections of this node to the other members: one for Raft messages with each of them, and
 * streams for snapshots.
 */
export class PeerNetwork {
  readonly #options: PeerNetworkOptions
  #members = new MemberTable()
  /**
   * The addresses at which members were last found. The member table may lack these members or have
   * old addresses for them, because it changes only while there is a leader.
   */
  readonly #located = new Map<number, Peer>()
  readonly #rotated = new RotatedKeys()
  /** Open streams to and from members, with their node ids. */
  readonly #streams = new Map<Channel, number>()
  /** The latest handshake refusal for each member since it was last connected. */
  readonly #refusals = new Map<number, QuorumliteError>()
  readonly #wrongPeerListeners: ((peer: Peer) => void)[] = []
  readonly #otherTimelineListeners: ((peer: Peer) => void)[] = []
  readonly #duplicateListeners: ((error: QuorumliteError) => void)[] = []
  /** Undefined before `connect`, because a starting node replays its log without peers. */
  #connections: PeerConnections | undefined
  #isClosed = false

  constructor(options: PeerNetworkOptions) {
    this.#options = options
    options.confirmed.onAdded(() => this.#updatePeers())
  }

  get confirmed(): ConfirmedAddresses {
    return this.#options.confirmed
  }

  get peerId(): string {
    return this.#options.transport.peerId
  }

  get secrets(): SecretRing {
    return this.#options.key
  }

  /**
   * Accepts connections of other members from now on, and dials those that `setMembers` has named.
   */
  async connect(events: PeerConnectionsOptions['events']): Promise<void> {
    const { transport, clock, random, self, key, onWrongProof } = this.#options
    const connections = await createPeerConnections({
      transport,
      clock,
      random,
      self,
      key,
      onWrongProof,
      isRemoved: (nodeId) => this.#members.isRemoved(nodeId),
      mayRejoin: (nodeId) => this.#members.mayRejoin(nodeId),
      events: {
        ...events,
        onConnected: (nodeId) => {
          this.#refusals.delete(nodeId)
          events.onConnected?.(nodeId)
        },
        onAddresses: (addresses) => this.confirmed.add(addresses),
        onRefused: (nodeId, error) => {
          if (error.code === 'DUPLICATE_NODE')
            for (const listener of this.#duplicateListeners) listener(error)
          this.#refusals.set(nodeId, error)
          const peer = this.#peer(nodeId)
          if (peer) for (const listener of this.#listenersFor(error)) listener(peer)
          events.onRefused?.(nodeId, error)
        },
      },
    })
    if (this.#isClosed) return connections.close()
    this.#connections = connections
    this.#updatePeers()
  }

  /** Called whenever the members have changed. */
  setMembers(members: MemberTable): void {
    this.#members = members
    for (const { nodeId, addresses } of this.#located.values()) {
      const isRecorded = addresses.every((each) => members.get(nodeId)?.addresses.includes(each))
      if (isRecorded || members.isRemoved(nodeId)) this.#located.delete(nodeId)
    }
    this.#updatePeers()
    for (const [channel, nodeId] of this.#streams) {
      const error = this.#checkKey(nodeId, channel)
      if (error) channel.abort(error)
    }
  }

  #updatePeers(): void {
    if (!this.#connections) return
    const { peers, confirmed } = this
    const own = confirmed.filter(this.#members.get(this.#options.self.nodeId)?.addresses ?? [])
    const used = [...own, ...peers.flatMap(({ addresses }) => addresses)].map(withoutPeer)
    confirmed.trim(used)
    this.#connections.shareAddresses(used.toSorted())
    this.#connections.setPeers(peers)
  }

  /** Calls `listener` when a member refuses this node, because another process answers under its id. */
  onDuplicate(listener: (error: QuorumliteError) => void): void {
    this.#duplicateListeners.push(listener)
  }

  /**
   * Calls `listener` when a dial of a member fails because one side has another key than the other
   * expects.
   */
  onWrongPeer(listener: (peer: Peer) => void): void {
    this.#wrongPeerListeners.push(listener)
  }

  /** Calls `listener` when a dial of a member fails because the two are on different timelines. */
  onOtherTimeline(listener: (peer: Peer) => void): void {
    this.#otherTimelineListeners.push(listener)
  }

  #listenersFor({ code }: QuorumliteError): readonly ((peer: Peer) => void)[] {
    if (code === 'WRONG_PEER') return this.#wrongPeerListeners
    const isOtherTimeline = code === 'TIMELINE_CHANGED' || code === 'WRONG_TIMELINE'
    return isOtherTimeline ? this.#otherTimelineListeners : []
  }

  /**
   * Accepts the new key of a member instead of its old one, if the old key has signed the new one.
   */
  learnKeys({ nodeId, rotations }: KeyHistory): void {
    const peer = this.#peer(nodeId)
    if (peer && this.#rotated.learn(peer, rotations)) this.setMembers(this.#members)
  }

  /** Returns the peer id that a member has now, which the member table may not have yet. */
  currentKeyOf(member: Peer): string {
    return member.nodeId === this.#options.self.nodeId
      ? this.peerId
      : this.#rotated.update(member).peerId
  }

  /** Notes where a member was found. These addresses are dialled before its recorded ones. */
  locate(peer: Peer): void {
    this.#located.set(peer.nodeId, peer)
    this.setMembers(this.#members)
  }

  /** The other members, with all confirmed addresses at which they may be. */
  get peers(): Peer[] {
    const peers = new Map(this.#located)
    for (const member of this.#members.all()) {
      const located = peers.get(member.nodeId)?.addresses ?? []
      const addresses = [...new Set([...located, ...member.addresses])]
      peers.set(member.nodeId, { ...member, addresses })
    }
    peers.delete(this.#options.self.nodeId)
    return this.confirmed
      .filterMembers([...peers.values()])
      .map((peer) => this.#rotated.update(peer))
  }

  /** The node ids of `peers`. Listing only the ids is much cheaper than building `peers`. */
  get peerNodeIds(): Set<number> {
    const nodeIds = new Set(this.#located.keys())
    for (const { nodeId } of this.#members.all()) nodeIds.add(nodeId)
    nodeIds.delete(this.#options.self.nodeId)
    return nodeIds
  }

  #peer(nodeId: number): Peer | undefined {
    return this.peers.find((peer) => peer.nodeId === nodeId)
  }

  #checkKey(nodeId: number, { remotePeer }: Channel): QuorumliteError | undefined {
    const expected = nodeId === this.#options.self.nodeId ? this.peerId : this.#peer(nodeId)?.peerId
    if (expected === undefined || expected === remotePeer) return undefined
    return new QuorumliteError(
      'WRONG_PEER',
      `peer ID ${remotePeer} does not match the key of node ${nodeId}`,
    )
  }

  /**
   * Registers a stream of a member, so that it is aborted when the member's key is retired. Returns
   * an error if the other end claims to be a member but does not have that member's key, or is
   * not the process that is connected as that member.
   */
  #bindToKey(remote: HandshakeSide, channel: Channel): QuorumliteError | undefined {
    const { nodeId } = remote
    if (nodeId === 0) return undefined
    this.#streams.set(channel, nodeId)
    void channel.closed.then(() => this.#streams.delete(channel))
    return this.#checkKey(nodeId, channel) ?? this.#connections?.checkRun(remote)
  }

  /**
   * Dials a node that wants to join or has moved. Returns its addresses, beginning with one at
   * which this node has reached it, and the protocol version used there.
   *
   * @throws QuorumliteError UNAVAILABLE if the node has addresses and answers at none of them
   */
  async checkAddresses({
    peerId,
    addresses,
  }: JoiningNode): Promise<{ addresses: readonly string[]; protocol: number }> {
    if (peerId === this.peerId || addresses.length === 0)
      return { addresses, protocol: PROTOCOL_VERSION }
    const dials = addresses.map(async (address) => {
      // The address is dialled without its peer id. With one, the transport would use the
      // connection that the other node has opened, which says nothing about the address.
      const { channel, version } = await this.#open(
        withoutPeer(address),
        DISCOVERY_PROTOCOL,
        (remote) => remote.peerId === peerId,
      )
      channel.onFrame(() => undefined)
      void channel.close()
      this.confirmed.add(addresses)
      return { addresses: [...new Set([address, ...addresses])], protocol: version }
    })
    return Promise.any(dials).catch((cause: unknown) => {
      const where = addresses.map(formatAddress).join(', ')
      const message = `the leader cannot reach the new node at ${where}; add the node's address to 'peers', or set 'listen' or 'advertise'`
      throw new QuorumliteError('UNAVAILABLE', message, { cause })
    })
  }

  /** Sends a frame with Raft messages. It is dropped if there is no connection. */
  send(nodeId: number, frame: Uint8Array): void {
    this.#connections?.send(nodeId, frame)
  }

  /** Closes the connection to a peer, and dials it again. */
  reconnect(nodeId: number): void {
    this.#connections?.reconnect(nodeId)
  }

  isConnected(nodeId: number): boolean {
    return this.#connections?.isConnected(nodeId) ?? false
  }

  /**
   * Returns what a node has said about itself in the handshake; undefined unless it is connected.
   */
  remoteOf(nodeId: number): HandshakeSide | undefined {
    return this.#connections?.remoteOf(nodeId)
  }

  refusalOf(nodeId: number): QuorumliteError | undefined {
    return this.#refusals.get(nodeId)
  }

  sentBytes(nodeId: number): number {
    return this.#connections?.sentBytes(nodeId) ?? 0
  }

  /** Opens a stream to a member, and proves the cluster secret on it. */
  async openStream(nodeId: number, protocol: string): Promise<Channel> {
    return (await this.openVersionedStream(nodeId, protocol)).channel
  }

  /** As `openStream`, and also returns the protocol version that the two nodes have agreed on. */
  async openVersionedStream(
    nodeId: number,
    protocol: string,
  ): Promise<{ channel: Channel; version: number }> {
    const address = this.#peer(nodeId)?.addresses[0]
    if (!address) throw new QuorumliteError('NOT_A_MEMBER', `node ${nodeId} has no known address`)
    // A machine that has lost its storage but not its key answers as another node.
    return this.#open(address, protocol, (remote) => remote.nodeId === nodeId)
  }

  async #open(
    address: string,
    protocol: string,
    isExpected: (remote: HandshakeResult['remote']) => boolean,
  ): Promise<{ channel: Channel; version: number }> {
    const { transport, self, key, clock, random } = this.#options
    const channel = await transport.open(address, protocol, { anyPeer: true })
    const credential = { role: 'member', key } as const
    const { version } = await initiateHandshake(channel, {
      clock,
      random,
      localPeer: transport.peerId,
      side: self,
      credential,
      admit: ({ remote }) =>
        isExpected(remote)
          ? this.#bindToKey(remote, channel)
          : new QuorumliteError('WRONG_PEER', `an unexpected node responded at ${address}`),
    })
    return { channel, version }
  }

  /**
   * Runs the handshake of an incoming stream. The other end has to prove the cluster secret or, if
   * `findToken` is given, a token. If it fails to, the stream is closed and the promise rejects.
   *
   * @param singleNodeLog called after the proof, so it covers all that the client had seen before
   */
  async admit(
    channel: Channel,
    findToken?: FindToken,
    singleNodeLog?: () => HandshakeSide['singleNodeLog'],
  ): Promise<HandshakeResult> {
    const { transport, self, key, clock, random } = this.#options
    return acceptHandshake(channel, {
      clock,
      random,
      localPeer: transport.peerId,
      side: {
        ...self,
        get singleNodeLog() {
          return singleNodeLog?.()
        },
      },
      findToken,
      // A caller that checks tokens reports failures itself, with their reason.
      onWrongProof: findToken ? undefined : this.#options.onWrongProof,
      credentials: [{ role: 'member', key }],
      admit: ({ remote }) => {
        if (remote.nodeId > 0 && this.#members.isRemoved(remote.nodeId)) {
          return new QuorumliteError(
            'REMOVED',
            `node ${remote.nodeId} was removed from the cluster`,
          )
        }
        return this.#bindToKey(remote, channel)
      },
    })
  }

  /** Closes the connections, then the transport. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.#connections?.close()
    await this.#options.transport.close()
  }
}

/**
 * The new keys that members have proven to this node. The member table has such a key only after a
 * leader has recorded it.
 */
class RotatedKeys {
  readonly #nodes = new Map<number, { readonly retired: Set<string>; readonly current: string }>()

  /**
   * Follows the chain of validly signed key changes that begins at the peer's current key. Returns
   * whether the key has changed.
   */
  learn({ nodeId, peerId }: Peer, rotations: readonly KeyRotationRecord[]): boolean {
    const retired = this.#nodes.get(nodeId)?.retired ?? new Set()
    let current = peerId
    for (const rotation of rotations) {
      if (rotation.from !== current || !isValidKeyRotation(rotation)) continue
      retired.add(current)
      current = rotation.to
      this.#nodes.set(nodeId, { retired, current })
    }
    return current !== peerId
  }

  /** Returns the peer with its current key, which also replaces the peer id in its addresses. */
  update(peer: Peer): Peer {
    const keys = this.#nodes.get(peer.nodeId)
    const peerId = keys?.retired.has(peer.peerId) ? keys.current : peer.peerId
    const addresses = new Set(peer.addresses.map((each) => withPeer(withoutPeer(each), peerId)))
    return { ...peer, peerId, addresses: [...addresses] }
  }
}
