// The first frames of every stream.

import type { OneOf } from './one-of.ts'

export type HandshakeFrame = OneOf<HandshakeFrames>

export interface HandshakeFrames {
  readonly hello: Hello
  readonly proof: Proof
  readonly refusal: Refusal
}

export interface Hello {
  /** The highest and the lowest protocol version of the sender. */
  readonly version: number
  readonly versionMin: number
  /** Empty for a client or a joining node. */
  readonly clusterId: Uint8Array
  /** 0 for a client. */
  readonly nodeId: number
  readonly storageId: string
  /** `NONCE_BYTES` random bytes. */
  readonly nonce: Uint8Array
}

/** HMAC-SHA256, keyed by the secret. */
export interface Proof {
  readonly mac: Uint8Array
}

/** Sent instead of a proof to refuse the stream. */
export interface Refusal {
  readonly code: string
  readonly message: string
  readonly hint: string
}
