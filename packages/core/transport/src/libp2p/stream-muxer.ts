// Adapts our yamux sessions to libp2p's interface for stream muxers. libp2p sees a stream only
// while it negotiates the protocol. After that, the stream's bytes pass through no object of
// libp2p.

import assert from 'node:assert'
import type {
  CreateStreamOptions,
  MessageStream,
  MessageStreamDirection,
  NewStreamOptions,
  Stream,
  StreamMuxer,
  StreamMuxerEvents,
  StreamMuxerFactory,
  StreamMuxerStatus,
} from '@libp2p/interface'
import type { SendResult } from '@libp2p/utils'
import type { Uint8ArrayList } from 'uint8arraylist'
import { queueMicrotask } from '@quorumlite/runtime'
import { malformed, QuorumliteError } from '@quorumlite/wire'
import { AbstractStream, TypedEventEmitter } from '@quorumlite/transport/vendor/libp2p'
import { NEGOTIATION_ANSWERS_MAX } from '../limits.ts'
import { YAMUX_PROTOCOL } from '../yamux/yamux-frame.ts'
import { YamuxSession } from '../yamux/yamux-session.ts'
import type { YamuxStream } from '../yamux/yamux-stream.ts'
import type { ConnectionGuard } from './connection-work-limits.ts'
import { createNoiseLink } from './noise-link.ts'
import type { UnauthenticatedConnections } from './unauthenticated-connections.ts'

/**
 * Creates the factory for libp2p's option `streamMuxers`. The connections have to be encrypted with
 * Noise.
 */
export function createMuxerFactory(
  unauthenticated: UnauthenticatedConnections | undefined,
): StreamMuxerFactory {
  return {
    protocol: YAMUX_PROTOCOL,
    createStreamMuxer: (secured) => new Muxer(secured, unauthenticated),
  }
}

export interface TakenStream {
  readonly bytes: YamuxStream
  readonly guard: ConnectionGuard | undefined
}

/** Takes a stream of this muxer over from libp2p, after libp2p has negotiated its protocol. */
export function takeStream(stream: Stream): TakenStream {
  assert(stream instanceof NegotiatedStream, 'libp2p has no other muxer')
  return { bytes: stream.take(), guard: stream.guard }
}

class Muxer extends TypedEventEmitter<StreamMuxerEvents> implements StreamMuxer {
  readonly protocol = YAMUX_PROTOCOL
  readonly #secured: MessageStream
  readonly #session: YamuxSession
  readonly #guard: ConnectionGuard | undefined
  readonly #negotiated = new WeakMap<YamuxStream, NegotiatedStream>()
  #isStarted = false

  constructor(secured: MessageStream, unauthenticated: UnauthenticatedConnections | undefined) {
    super()
    this.#secured = secured
    const { link, guard } = createNoiseLink(secured, unauthenticated)
    this.#guard = guard
    this.#session = new YamuxSession(link, {
      isDialer: secured.direction === 'outbound',
      accept: (stream) => {
        const start = (): void => {
          this.safeDispatchEvent('stream', { detail: this.#wrap(stream, 'inbound') })
        }
        if (guard) guard.onStream(stream, start)
        else start()
      },
      admitFrame: () => guard?.onFrame() ?? true,
    })
  }

  get status(): StreamMuxerStatus {
    return this.#session.isOpen ? 'open' : 'closed'
  }

  /** libp2p counts these streams to enforce the limits of each protocol. */
  get streams(): Stream[] {
    return this.#session.streams.flatMap((stream) => this.#negotiated.get(stream) ?? [])
  }

  /**
   * The session starts reading only when libp2p listens for streams, so that no stream has to be
   * queued until then.
   */
  override addEventListener(...args: Parameters<EventTarget['addEventListener']>): void {
    super.addEventListener(...(args as Parameters<StreamMuxer['addEventListener']>))
    if (args[0] !== 'stream' || this.#isStarted) return
    this.#isStarted = true
    queueMicrotask(() => this.#session.start())
  }

  /** With `negotiateFully: false`, libp2p leaves the negotiation to the caller of `newStream`. */
  async createStream(options: CreateStreamOptions & NewStreamOptions = {}): Promise<Stream> {
    this.#guard?.onOwnStream()
    const stream = this.#wrap(this.#session.open(), 'outbound')
    if (options.negotiateFully === false) stream.protocol = options.protocol ?? ''
    return stream
  }

  async close(): Promise<void> {
    this.#session.close()
  }

  abort(error: Error): void {
    this.#session.abort(toCloseError(error))
  }

  #wrap(stream: YamuxStream, direction: MessageStreamDirection): Stream {
    const negotiated = new NegotiatedStream(stream, direction, this.#secured.log, this.#guard)
    this.#negotiated.set(stream, negotiated)
    return negotiated
  }
}

export class NegotiatedStream extends AbstractStream {
  readonly guard: ConnectionGuard | undefined
  readonly #stream: YamuxStream
  #answers = 0

  constructor(
    stream: YamuxStream,
    direction: MessageStreamDirection,
    log: Stream['log'],
    guard: ConnectionGuard | undefined,
  ) {
    super({ id: String(stream.id), direction, log })
    this.guard = guard
    this.#stream = stream
    stream.beginNegotiation({
      onData: (bytes) => this.onData(new Uint8Array(bytes)),
      onDrain: () => this.onMuxerDrain(),
      onEnd: () => this.onRemoteCloseWrite(),
      onClose: (error) => this.onTransportClosed(error),
    })
  }

  take(): YamuxStream {
    const unread = this.readBuffer.subarray()
    this.readBuffer.consume(unread.length)
    this.#stream.endNegotiation(unread)
    return this.#stream
  }

  sendData(data: Uint8ArrayList): SendResult {
    // libp2p would answer any number of protocol proposals. Throwing here makes it abort the
    // stream.
    if (++this.#answers > NEGOTIATION_ANSWERS_MAX)
      throw malformed('the peer proposed too many protocols')
    this.#stream.write([data.subarray()])
    return { sentBytes: data.byteLength, canSendMore: !this.#stream.needsDrain }
  }

  sendReset(error: Error): void {
    this.#stream.abort(toCloseError(error))
  }

  async sendCloseWrite(): Promise<void> {
    this.#stream.closeWrite()
  }

  /** Does nothing, because yamux has no message that closes the reading side. */
  async sendCloseRead(): Promise<void> {}

  /** Does nothing, because the peer gets no new credit during the negotiation anyway. */
  sendPause(): void {}

  sendResume(): void {}
}

function toCloseError(error: Error): Error {
  if (error instanceof QuorumliteError) return error
  return new QuorumliteError('CLOSED', `the stream failed: ${error.message}`, { cause: error })
}
