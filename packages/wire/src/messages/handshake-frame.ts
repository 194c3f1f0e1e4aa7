// The first frames of every stream.

import type { Empty, OneOf } from './one-of.ts'
import type { Timeline } from './timeline.ts'

export type HandshakeFrame = OneOf<HandshakeFrames>

export interface HandshakeFrames {
  readonly hello: Hello
  readonly proof: Proof
  readonly identity: HandshakeIdentity
  /** The last frame of the responder: the stream is open. */
  readonly welcome: Empty
  readonly relay: RelayRequest
  readonly refusal: Refusal
}

export interface Hello {
  /** The highest and the lowest protocol version of the sender. */
  readonly version: number
  readonly versionMin: number
  /** `NONCE_BYTES` random bytes. */
  readonly nonce: Uint8Array
}

/** HMAC-SHA256, keyed by the secret. */
export interface Proof {
  readonly mac: Uint8Array
  /** Set if the initiator proves a token. `mac` is then the ClientProof of SCRAM. */
  readonly tokenId?: string
  /** Of an initiator with several secrets: one for each further secret. */
  readonly otherMacs?: readonly Uint8Array[]
}

/** What the cluster stores of a token (RFC 5802). It verifies a proof, but cannot make one. Each key has 32 bytes. */
export interface TokenVerifier {
  readonly storedKey: Uint8Array
  readonly serverKey: Uint8Array
}

/** Sent only to a side that has proven the secret. */
export interface HandshakeIdentity {
  /** Empty for a client or a joining node. */
  readonly clusterId: Uint8Array
  /** 0 for a client. */
  readonly nodeId: number
  /** The highest cluster version that the node accepts. Absent for a client, and a node that knows only version 1. */
  readonly clusterVersionMax?: number | undefined
  readonly storageId: string
  readonly timeline?: Timeline
}

/** After the handshake of a relay stream: asks for a client stream to a node. Answered by a welcome. */
export interface RelayRequest {
  readonly nodeId: number
  /** Set by the relay: the peer id of its client. */
  readonly clientPeer: string
}

/** Sent instead of any other frame to refuse the stream. */
export interface Refusal {
  readonly code: string
  readonly message: string
  readonly hint: string
}
