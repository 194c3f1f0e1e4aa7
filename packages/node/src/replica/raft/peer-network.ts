import {
  acceptHandshake,
  createPeerConnections,
  initiateHandshake,
  type Channel,
  type HandshakeSide,
  type PeerConnectionsOptions,
  type PeerConnections,
  type Transport,
} from '@quorumlite/transport'
import type { Clock, Random } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { MemberTable } from '../state-machine/member-table.ts'

export interface PeerNetworkOptions {
  readonly transport: Transport
  readonly clock: Clock
  readonly random: Random
  /** This node, as other nodes and clients see it. */
  readonly self: HandshakeSide
  /** The cluster secret. */
  readonly key: Uint8Array
}

/** Connections of this node to the other members: one for Raft messages with each of them, and streams for snapshots. */
export class PeerNetwork {
  readonly #options: PeerNetworkOptions
  #members = new MemberTable()
  /** Undefined before `connect`: recovery replays the log without peers. */
  #connections: PeerConnections | undefined
  #isClosed = false

  constructor(options: PeerNetworkOptions) {
    this.#options = options
  }

  get peerId(): string {
    return this.#options.transport.peerId
  }

  /** Accepts connections of other members from now on, and dials those that `setMembers` has named. */
  async connect(events: PeerConnectionsOptions['events']): Promise<void> {
    const connections = await createPeerConnections({
      ...this.#options,
      isRemoved: (nodeId) => this.#members.isRemoved(nodeId),
      events,
    })
    if (this.#isClosed) return connections.close()
    this.#connections = connections
    connections.setPeers(this.#members.all())
  }

  /** Called whenever the members have changed. */
  setMembers(members: MemberTable): void {
    this.#members = members
    this.#connections?.setPeers(members.all())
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

  sentBytes(nodeId: number): number {
    return this.#connections?.sentBytes(nodeId) ?? 0
  }

  /** Opens a stream to a member, and proves the cluster secret on it. */
  async openStream(nodeId: number, protocol: string): Promise<Channel> {
    const { transport, self, key, clock, random } = this.#options
    const address = this.#members.get(nodeId)?.addresses[0]
    if (!address) throw new QuorumliteError('NOT_A_MEMBER', `node ${nodeId} has no address`)
    const channel = await transport.open(address, protocol)
    const credential = { role: 'member', key } as const
    await initiateHandshake(channel, {
      clock,
      random,
      localPeer: transport.peerId,
      side: self,
      credential,
    })
    return channel
  }

  /** Has a client or node at the other end of an incoming stream prove the cluster secret. Rejects, having closed it, if it fails. */
  async admit(channel: Channel): Promise<void> {
    const { transport, self, key, clock, random } = this.#options
    await acceptHandshake(channel, {
      clock,
      random,
      localPeer: transport.peerId,
      side: self,
      credentials: [{ role: 'member', key }],
      admit: ({ remote }) => {
        if (remote.nodeId > 0 && this.#members.isRemoved(remote.nodeId)) {
          return new QuorumliteError('REMOVED', `node ${remote.nodeId} was removed`)
        }
        return undefined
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
