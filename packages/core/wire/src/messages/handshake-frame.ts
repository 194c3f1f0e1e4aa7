// The first frames of every stream.

import type * as pb from '../../generated/messages.js'

export type {
  Hello,
  Identity as HandshakeIdentity,
  Proof,
  Refusal,
  RelayRequest,
} from '../../generated/messages.js'

export type HandshakeFrames = pb.HandshakeFrameAlternatives
export type HandshakeFrame = pb.OneOf<HandshakeFrames>

/** What the cluster stores of a token (RFC 5802). It verifies a proof, but cannot make one. */
export type TokenVerifier = Pick<pb.TokenState, 'storedKey' | 'serverKey'>
