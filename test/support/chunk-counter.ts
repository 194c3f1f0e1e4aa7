import type { Channel, OpenOptions, Transport } from '@quorumlite/transport'
import { decodeClientRequest, decodeClientResponse } from '@quorumlite/wire'

/** Counts the chunks that a client receives, and the credit that it grants for them. */
export class ChunkCounter implements Transport {
  /**
   * Highest number of chunks of one response that were received or granted ahead. The window limits
   * it.
   */
  inFlightMax = 0
  received = 0
  cancels = 0
  readonly #transport: Transport
  /** By request id: received chunks minus granted ones. */
  readonly #inFlight = new Map<number, number>()

  constructor(transport: Transport) {
    this.#transport = transport
  }

  get peerId(): string {
    return this.#transport.peerId
  }

  get addresses(): readonly string[] {
    return this.#transport.addresses
  }

  handle(protocol: string, accept: (channel: Channel) => void): Promise<void> {
    return this.#transport.handle(protocol, accept)
  }

  async open(address: string, protocol: string, options?: OpenOptions): Promise<Channel> {
    return this.#watched(await this.#transport.open(address, protocol, options))
  }

  close(): Promise<void> {
    return this.#transport.close()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  #watched(channel: Channel): Channel {
    return {
      remotePeer: channel.remotePeer,
      remoteAddress: channel.remoteAddress,
      protocol: channel.protocol,
      closed: channel.closed,
      send: (frame) => {
        this.#onSent(frame)
        return channel.send(frame)
      },
      onFrame: (listener) =>
        channel.onFrame(
          listener &&
            ((frame) => {
              this.#onReceived(frame)
              listener(frame)
            }),
        ),
      drained: () => channel.drained(),
      flush: () => channel.flush(),
      limitFrames: (bytesMax) => channel.limitFrames(bytesMax),
      pause: () => channel.pause(),
      resume: () => channel.resume(),
      close: () => channel.close(),
      abort: (reason) => channel.abort(reason),
    }
  }

  /** Frames of the handshake cannot be decoded, and are ignored. */
  #onSent(frame: Uint8Array): void {
    try {
      const { body } = decodeClientRequest(frame)
      if (body.kind === 'grantCredit') this.#add(body.value.requestId, -body.value.chunks)
      if (body.kind === 'cancel') this.cancels++
    } catch {}
  }

  #onReceived(frame: Uint8Array): void {
    try {
      const { id, body } = decodeClientResponse(frame)
      if (body.kind !== 'rows' && body.kind !== 'exportChunk') return
      this.received++
      this.inFlightMax = Math.max(this.inFlightMax, this.#add(id, 1))
      if (body.value.last) this.#inFlight.delete(id)
    } catch {}
  }

  #add(id: number, chunks: number): number {
    const inFlight = (this.#inFlight.get(id) ?? 0) + chunks
    this.#inFlight.set(id, inFlight)
    return inFlight
  }
}
