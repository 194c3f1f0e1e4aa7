// The first frames of every stream.

import type { OneOf } from './one-of.ts'

export type HandshakeFrame = OneOf<HandshakeFrames>

export interface HandshakeFrames {
  readonly hello: Hello
  readonly proof: Proof
  readonly identity: HandshakeIdentity
  /** The last frame of the responder: the stream is open. */
  readonly welcome: Record<string, never>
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
}

/** Sent only to a side that has proven the secret. */
export interface HandshakeIdentity {
  /** Empty for a client or a joining node. */
  readonly clusterId: Uint8Array
  /** 0 for a client. */
  readonly nodeId: number
  readonly storageId: string
}

/** Sent instead of any other frame to refuse the stream. */
export interface Refusal {
  readonly code: string
  readonly message: string
  readonly hint: string
}
