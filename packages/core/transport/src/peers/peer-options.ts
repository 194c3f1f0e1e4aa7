// What a node gives `PeerConnections`: its peers, its own identity, and listeners for events.

import { QuorumliteError } from '@quorumlite/wire'
import type { Clock, Random } from '@quorumlite/runtime'
import type { HandshakeSide, Credential } from '../handshake/handshake.ts'
import type { Channel, Transport } from '../transport-types.ts'

/** A node to stay connected to. */
export interface Peer {
  readonly nodeId: number
  readonly peerId: string
  /** The id of the node's data directory, or empty if it is not known. */
  readonly storageId: string
  /**
   * The node's addresses, which are tried in turn. `/p2p/<peerId>` is added where it is missing.
   */
  readonly addresses: readonly string[]
  /** Above 0 if the cluster has recorded that the node has been away for long. It is dialled rarely. */
  readonly awaySinceMs?: number | undefined
}

export interface PeerConnectionEvents {
  /**
   * Delivers a frame from an authenticated member. The frame is a view: copy it to keep it after
   * the call.
   */
  onFrame(nodeId: number, frame: Uint8Array): void
  /** A node is connected. Called again, after `onDisconnected`, when its process was restarted. */
  onConnected?(nodeId: number): void
  /** The connection was lost. Frames that were sent on it may be lost too. */
  onDisconnected?(nodeId: number): void
  /** Called after `onDisconnected`, unless this end has given the connection up or replaced it. */
  onClosedByPeer?(nodeId: number): void
  /**
   * The connection was lost and the redial was refused, so the node's process has ended. Called
   * repeatedly until the node is back.
   */
  onProcessGone?(nodeId: number): void
  /** Delivers the addresses that a member has passed to its `shareAddresses`. */
  onAddresses?(addresses: readonly string[]): void
  /** A node refused the handshake (REMOVED, AUTHENTICATION_FAILED, ...). */
  onRefused?(nodeId: number, error: QuorumliteError): void
}

export interface PeerConnectionsOptions {
  readonly transport: Transport
  readonly clock: Clock
  readonly random: Random
  /** This node, with its cluster id and node id. */
  readonly self: HandshakeSide
  /** The secret that members of the cluster share. */
  readonly key: Credential['key']
  /** Called with the channel of a peer that fails to prove the secret. */
  readonly onWrongProof?: (channel: Channel) => void
  /**
   * Whether a node was removed from the cluster. Its connections are refused, and closed by
   * `setPeers`.
   */
  readonly isRemoved?: (nodeId: number) => boolean
  /** Whether a removed node is told that it may join again by itself. */
  readonly mayRejoin?: (nodeId: number) => boolean
  readonly events: PeerConnectionEvents
}
