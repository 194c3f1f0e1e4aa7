// Avoids costs of libp2p for each message, which dominate for short messages. Each function checks
// the internals that it changes, and has no effect on versions of libp2p that differ.

import type { ConnectionEncrypter, MessageStream, Stream } from '@libp2p/interface'
import type { Uint8ArrayList } from 'uint8arraylist'

type Encrypter<Components> = (components: Components) => ConnectionEncrypter

/** Longer messages are not joined, because the copy costs more. */
const JOINED_BYTES_MAX = 256 * 1024

/** Wraps an encrypter: a message is one write, and reading one throws no internal exception. */
export function withBatchedWrites<Components>(
  create: Encrypter<Components>,
): Encrypter<Components> {
  return (components) => {
    const encrypter = create(components)
    for (const secure of ['secureInbound', 'secureOutbound'] as const) {
      const original = encrypter[secure].bind(encrypter)
      encrypter[secure] = async (connection, options) => {
        sendWhole(connection)
        const secured = await original(connection, options)
        endReadingQuietly(secured.connection)
        return secured
      }
    }
    return encrypter
  }
}

/**
 * Noise sends a list of length, ciphertext and tag. Without this, each of them is a system call, a
 * TCP segment and a read at the other end.
 */
function sendWhole(connection: MessageStream): void {
  const send = connection.send.bind(connection)
  connection.send = (data) =>
    send(data instanceof Uint8Array || data.byteLength > JOINED_BYTES_MAX ? data : data.subarray())
}

interface LengthDecoding {
  lengthDecoder: (data: Uint8Array | Uint8ArrayList) => number
  readonly encodingLength: (length: number) => number
}

/** Size of the length prefix of a Noise message. */
const LENGTH_BYTES = 2

/**
 * The decoder of Noise messages detects the end of its input by a RangeError, which costs more than
 * the decryption of a short message. A length of 0 also ends decoding, without an exception.
 */
function endReadingQuietly(secured: MessageStream): void {
  const decoder = (secured as { decoder?: Partial<LengthDecoding> }).decoder
  if (typeof decoder?.lengthDecoder !== 'function') return
  if (decoder.encodingLength?.(0) !== LENGTH_BYTES) return
  const decode = decoder.lengthDecoder
  decoder.lengthDecoder = (data) => (data.byteLength < LENGTH_BYTES ? 0 : decode(data))
}

interface YamuxStreamParts {
  readonly recvWindow: number
  readonly recvWindowCapacity: number
  readonly state: number
  sendWindowUpdate(): void
}

/** Value of `StreamState` in @libp2p/yamux. */
const ESTABLISHED = 3

/**
 * yamux updates the receive window after every frame. This sends an update when half of it is used,
 * as other implementations do.
 */
export function batchWindowUpdates(stream: Stream): void {
  const parts = stream as unknown as Partial<YamuxStreamParts>
  if (typeof parts.sendWindowUpdate !== 'function') return
  if (typeof parts.recvWindow !== 'number' || typeof parts.recvWindowCapacity !== 'number') return
  const yamux = parts as YamuxStreamParts
  const update = yamux.sendWindowUpdate.bind(yamux)
  yamux.sendWindowUpdate = () => {
    if (yamux.state === ESTABLISHED && yamux.recvWindowCapacity > yamux.recvWindow / 2) return
    update()
  }
}
