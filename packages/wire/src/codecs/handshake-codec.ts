// The first frames of every stream.

import { malformed } from '../errors.ts'
import { SECRETS_MAX } from '../limits.ts'
import type { HandshakeFrame, HandshakeFrames, Proof } from '../messages/handshake-frame.ts'
import { readBytes, readNumber, readOneOf, readText, readList } from '../protobuf/fields.ts'
import { decodeMessage, encodeMessage, pb } from '../protobuf/protobufjs-codec.ts'
import { readTimeline } from '../messages/timeline.ts'

export const NONCE_BYTES = 32
export const MAC_BYTES = 32

export function encodeHandshakeFrame(frame: HandshakeFrame): Uint8Array {
  return encodeMessage(pb.HandshakeFrame, { [frame.kind]: frame.value }, FRAME_BYTES)
}

/** Byte fields are views of `bytes`. */
export function decodeHandshakeFrame(bytes: Uint8Array): HandshakeFrame {
  const frame = decodeMessage(pb.HandshakeFrame, bytes)
  return readOneOf<pb.HandshakeFrame.$Properties, HandshakeFrames>(
    frame,
    frame.body,
    FRAMES,
    'the body of a handshake frame',
  )
}

const FRAMES: {
  readonly [Kind in keyof HandshakeFrames]: (
    value: NonNullable<pb.HandshakeFrame.$Properties[Kind]>,
  ) => HandshakeFrames[Kind]
} = {
  hello: (value) => ({
    version: readNumber(value.version),
    versionMin: readNumber(value.versionMin),
    nonce: exactly(readBytes(value.nonce), NONCE_BYTES, 'a nonce'),
  }),
  proof: readProof,
  identity: (value) => ({
    clusterId: readBytes(value.clusterId),
    nodeId: readNumber(value.nodeId),
    clusterVersionMax: readNumber(value.clusterVersionMax) || undefined,
    storageId: readText(value.storageId),
    ...readTimeline(value.timeline),
  }),
  welcome: () => ({}),
  relay: (value) => ({ nodeId: readNumber(value.nodeId), clientPeer: readText(value.clientPeer) }),
  refusal: (value) => ({
    code: readText(value.code),
    message: readText(value.message),
    hint: readText(value.hint),
  }),
}

const FRAME_BYTES = 256

function readProof({ mac, tokenId, otherMacs }: pb.Proof.$Properties): Proof {
  const readMac = (bytes: Uint8Array): Uint8Array => exactly(bytes, MAC_BYTES, 'a proof')
  const others = readList(otherMacs, readMac)
  if (others.length >= SECRETS_MAX) throw malformed(`${others.length + 1} proofs`)
  return {
    mac: readMac(readBytes(mac)),
    ...(tokenId && { tokenId }),
    ...(others.length > 0 && { otherMacs: others }),
  }
}

function exactly(bytes: Uint8Array, length: number, name: string): Uint8Array {
  if (bytes.length !== length) throw malformed(`${name} of ${bytes.length} bytes`)
  return bytes
}
