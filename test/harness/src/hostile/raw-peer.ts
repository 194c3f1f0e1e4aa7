// A libp2p peer that completes the Noise handshake, and then writes yamux frames by hand.

import { systemClock, systemRandom } from '@quorumlite/runtime'
import {
  type ByteStream,
  type ByteStreamEvents,
  type Channel,
  CLIENT_PROTOCOL,
  createFramedChannel,
  initiateHandshake,
  type InitiateOptions,
} from '@quorumlite/transport'
import { createLibp2p, multiaddr, noise, tcp } from '@quorumlite/transport/vendor/libp2p'

// The types and flags of yamux frames.
export const DATA = 0
export const WINDOW_UPDATE = 1
export const PING = 2
export const SYN = 1
export const RESET = 8
const HEADER_BYTES = 12

/** Encodes a yamux frame. `content` is the body of a data frame, or the number in any other. */
export function frame(
  type: number,
  flags: number,
  streamId: number,
  content: Uint8Array | number = 0,
): Buffer {
  const header = Buffer.alloc(HEADER_BYTES)
  header[1] = type
  header.writeUInt16BE(flags, 2)
  header.writeUInt32BE(streamId, 4)
  header.writeUInt32BE(typeof content === 'number' ? content : content.length, 8)
  return typeof content === 'number' ? header : Buffer.concat([header, content])
}

/** Encodes the greeting of multistream-select, followed by these proposals. */
export function negotiation(...proposals: string[]): Buffer {
  const lines = ['/multistream/1.0.0', ...proposals]
  return Buffer.from(
    lines.map((line) => `${String.fromCharCode(line.length + 1)}${line}\n`).join(''),
  )
}

type Libp2p = Awaited<ReturnType<typeof createLibp2p>>

/** What this file uses of the encrypted connection that libp2p gives to a muxer. */
interface SecuredStream extends EventTarget {
  readonly status: string
  send(bytes: Uint8Array): boolean
  pause(): void
  abort(reason: Error): void
}

export class RawPeer implements AsyncDisposable {
  /** Resolves when either end has closed the connection. */
  readonly closed: Promise<void>
  /** Called for each frame that the node sends. */
  onFrame: ((type: number, flags: number, streamId: number, body: Buffer) => void) | undefined
  readonly #libp2p: Libp2p
  readonly #secured: SecuredStream
  readonly #remotePeer: string
  #received = Buffer.alloc(0)
  #nextStreamId = 1

  private constructor(libp2p: Libp2p, secured: SecuredStream, remotePeer: string) {
    this.#libp2p = libp2p
    this.#secured = secured
    this.#remotePeer = remotePeer
    this.closed = new Promise((resolve) => {
      if (secured.status === 'open') secured.addEventListener('close', () => resolve())
      else resolve()
    })
    secured.addEventListener('message', (event) => {
      if (this.onFrame) this.#receive((event as Event & { data: Uint8Array }).data.subarray())
    })
  }

  /** Connects to a multiaddr, with a new key. */
  static async dial(address: string): Promise<RawPeer> {
    let secured!: SecuredStream
    const createStreamMuxer = (stream: unknown): never => {
      secured = stream as SecuredStream
      const muxer = { streams: [], status: 'open', async close() {}, abort() {} }
      return Object.assign(new EventTarget(), muxer) as never
    }
    // With the usual high-water mark, libp2p would soon join small messages into large ones.
    const dialOpts = { noDelay: false, writableHighWaterMark: 2 ** 26 }
    const libp2p = await createLibp2p({
      transports: [tcp({ dialOpts })],
      connectionEncrypters: [noise()],
      streamMuxers: [() => ({ protocol: '/yamux/1.0.0', createStreamMuxer })],
      connectionMonitor: { enabled: false },
    })
    try {
      const { remotePeer } = await libp2p.dial(multiaddr(address))
      return new RawPeer(libp2p, secured, remotePeer.toString())
    } catch (error) {
      await libp2p.stop()
      throw error
    }
  }

  get isOpen(): boolean {
    return this.#secured.status === 'open'
  }

  newStreamId(): number {
    this.#nextStreamId += 2
    return this.#nextStreamId - 2
  }

  /** Sends the bytes in as few Noise messages as possible. Does nothing on a closed connection. */
  send(bytes: Uint8Array): void {
    if (this.isOpen) this.#secured.send(bytes)
  }

  stopReading(): void {
    if (this.isOpen) this.#secured.pause()
  }

  /** Resolves when the node has read everything that was sent so far, or the connection is closed. */
  async roundTrip(): Promise<void> {
    // No other stream is opened, and the node acknowledges or resets each new one.
    const id = this.newStreamId()
    const answered = new Promise<void>((resolve) => {
      this.onFrame = (_type, _flags, streamId) => streamId === id && resolve()
    })
    this.send(frame(WINDOW_UPDATE, SYN | RESET, id))
    await Promise.race([answered, this.closed])
  }

  /** Opens a client stream, proves the credential on it, and leaves it open. */
  async logIn(credential: InitiateOptions['credential']): Promise<Channel> {
    const id = this.newStreamId()
    const proposal = negotiation(CLIENT_PROTOCOL)
    let events!: ByteStreamEvents
    const stream: ByteStream = {
      attach: (attached) => (events = attached),
      write: (parts) => this.send(frame(DATA, 0, id, Buffer.concat(parts))),
      needsDrain: false,
      unsentBytes: 0,
      pause() {},
      resume() {},
      closeWrite() {},
      abort() {},
    }
    const options = { remotePeer: this.#remotePeer, protocol: CLIENT_PROTOCOL, clock: systemClock }
    const channel = createFramedChannel(stream, options)
    void this.closed.then(() => events.onClose(undefined))
    // The node confirms the protocol by repeating the proposal.
    let echoBytes = proposal.length
    this.onFrame = (type, _flags, streamId, body) => {
      if (type !== DATA || streamId !== id) return
      events.onData(body.subarray(Math.max(0, echoBytes)))
      echoBytes -= body.length
    }
    this.send(frame(DATA, SYN, id, proposal))
    await initiateHandshake(channel, {
      localPeer: this.#libp2p.peerId.toString(),
      side: { clusterId: new Uint8Array(0), nodeId: 0, storageId: '' },
      credential,
      clock: systemClock,
      random: systemRandom,
      timeoutMs: 60_000,
    })
    return channel
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#secured.abort(new Error('the raw peer has ended'))
    await this.#libp2p.stop()
  }

  #receive(bytes: Uint8Array): void {
    let rest = Buffer.concat([this.#received, bytes])
    while (rest.length >= HEADER_BYTES) {
      const end = HEADER_BYTES + (rest[1] === DATA ? rest.readUInt32BE(8) : 0)
      if (end > rest.length) break
      const body = rest.subarray(HEADER_BYTES, end)
      this.onFrame?.(rest[1]!, rest.readUInt16BE(2), rest.readUInt32BE(4), body)
      rest = rest.subarray(end)
    }
    this.#received = rest
  }
}
