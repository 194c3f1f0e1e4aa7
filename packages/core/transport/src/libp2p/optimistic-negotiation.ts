// A dialer that proposes only one protocol does not have to wait for the peer's confirmation. It can
// send its first message right away, and verify the confirmation when it arrives. This saves a round
// trip, and the bytes on the wire are the same. See "Protocol Negotiation" in
// https://github.com/libp2p/specs/blob/master/connections/README.md

import assert from 'node:assert'
import type { MultiaddrConnection, Upgrader } from '@libp2p/interface'
import type { AbstractMessageStream } from '@libp2p/utils'
import type { YamuxStream } from '../yamux/yamux-stream.ts'

const MULTISTREAM = '/multistream/1.0.0'
const NOISE = '/noise'
/** The length of a message is a varint, which takes one byte up to this value. */
const LENGTH_MAX = 127

/** The first message of every dialer. */
export const GREETING: Buffer = encodeMessage(MULTISTREAM)

/** Makes outgoing connections send the first Noise message together with the proposal of Noise. */
export function negotiateNoiseOptimistically(upgrader: Upgrader): void {
  const upgrade = upgrader.upgradeOutbound.bind(upgrader)
  upgrader.upgradeOutbound = (connection, options) => {
    const stream = connection as MultiaddrConnection & AbstractMessageStream
    const receive = stream.onData.bind(stream)
    const skip = skipConfirmation(NOISE, () => stream.abort(new Error('the peer rejected Noise')))
    // libp2p always waits for the confirmation, so it gets a copy in advance.
    receive(encodeProposal(NOISE))
    stream.onData = (bytes) => receive(skip(bytes.subarray()))
    return upgrade(connection, options)
  }
}

/** Proposes a protocol on a new stream. If the peer rejects it, the stream fails with `rejection()`. */
export function proposeOptimistically(
  stream: YamuxStream,
  protocol: string,
  rejection: () => Error,
): void {
  stream.filterInput(skipConfirmation(protocol, () => stream.abort(rejection())))
  stream.write([encodeProposal(protocol)])
}

/** Returns a filter that removes the confirmation, which repeats the proposal, from the input. */
function skipConfirmation(
  protocol: string,
  onRejected: () => void,
): (bytes: Uint8Array) => Uint8Array {
  let expected = encodeProposal(protocol)
  return (bytes) => {
    if (expected.length === 0) return bytes
    const length = Math.min(bytes.length, expected.length)
    if (expected.compare(bytes, 0, length, 0, length) !== 0) {
      onRejected()
      return new Uint8Array(0)
    }
    expected = expected.subarray(length)
    return bytes.subarray(length)
  }
}

function encodeProposal(protocol: string): Buffer {
  return Buffer.concat([GREETING, encodeMessage(protocol)])
}

function encodeMessage(text: string): Buffer {
  const line = Buffer.from(`${text}\n`)
  assert(line.length <= LENGTH_MAX)
  return Buffer.concat([Uint8Array.of(line.length), line])
}
