// Rotated node keys, and tokens for joining nodes.

import type { Failure } from '../failure.ts'

/** The answer to a node that has proven a join token. */
export type JoinGrant = { readonly secrets: readonly Uint8Array[] } | { readonly failure: Failure }

export interface KeyHistory {
  readonly nodeId: number
  /** The oldest first; at most `KEY_SUCCESSIONS_MAX`. */
  readonly successions: readonly KeySuccession[]
}

/** One rotation of the key of a node, from one peer id to another. */
export interface KeySuccession {
  readonly from: string
  readonly to: string
  /** By the key `from`, in base64url. */
  readonly signature: string
}
