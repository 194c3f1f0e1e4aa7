import { MessageChannel, type MessagePort } from 'node:worker_threads'
import { CLIENT_PROTOCOL, type Channel } from '@quorumlite/transport'
import { QuorumliteError } from '@quorumlite/wire'
import {
  createThreadPort,
  type MessageCodec,
  type Port,
  type PortCodecs,
  queueMicrotask,
  systemClock,
} from '@quorumlite/runtime'

/**
 * A message on a port that stands in for a network stream. `taken` acknowledges the bytes of
 * frames, so that the sender can limit how much it has in flight.
 */
export type ThreadFrame =
  | { readonly kind: 'frame'; readonly bytes: Uint8Array }
  | { readonly kind: 'taken'; readonly bytes: number }
  | { readonly kind: 'end'; readonly reason: string | undefined }

/**
 * Frames up to this size are copied into a common buffer with others. Longer frames are transferred
 * to the other thread by themselves.
 */
const PACKED_BYTES_MAX = 16 * 1024

const Tag = { frame: 1, taken: 2 } as const

const packing: MessageCodec<ThreadFrame> = {
  encode(frame, writer) {
    if (frame.kind === 'frame' && frame.bytes.length <= PACKED_BYTES_MAX) {
      writer.u8(Tag.frame)
      writer.bytes(frame.bytes)
      return true
    }
    if (frame.kind !== 'taken') return false
    writer.u8(Tag.taken)
    writer.number(frame.bytes)
    return true
  },
  decode(reader) {
    if (reader.u8() === Tag.frame) return { kind: 'frame', bytes: reader.bytes() }
    return { kind: 'taken', bytes: reader.number() }
  },
}

/**
 * The codecs that pack short frames into one buffer, for ports between threads. Transferring each
 * short frame separately would cost more than processing it.
 */
export const THREAD_FRAME_PACKING: PortCodecs<ThreadFrame, ThreadFrame> = {
  out: packing,
  in: packing,
}

/** `send` returns false when this many bytes are unacknowledged. */
const HIGH_WATER_BYTES = 4 << 20
/** The receiver acknowledges this many bytes at a time, because each message wakes the sender. */
const ACKNOWLEDGED_BYTES_MIN = HIGH_WATER_BYTES / 16

/**
 * Creates a channel between two threads of one process. The driver of an application uses it to
 * reach the embedded node, with the same frames as over the network.
 */
export function createThreadChannel(
  port: Port<ThreadFrame, ThreadFrame>,
  remotePeer: string,
  protocol: string,
): Channel {
  return new ThreadChannel(port, remotePeer, protocol)
}

/** One end of a client stream between two threads. */
export function openPortChannel(port: MessagePort, remotePeer: string): Channel {
  const frames = createThreadPort(port, systemClock, THREAD_FRAME_PACKING)
  return new ThreadChannel(frames, remotePeer, CLIENT_PROTOCOL)
}

/** Opens a client stream. Its frames travel on `port`, which is transferred. */
export interface ConnectRequest {
  readonly peerId: string
  readonly port: MessagePort
}

/**
 * Opens a client stream to a node. The other end of `connector` must have been passed to
 * `acceptConnections` of that node.
 */
export function connectThrough(connector: MessagePort, peerId: string, nodePeer: string): Channel {
  const { port1, port2: port } = new MessageChannel()
  connector.postMessage({ peerId, port } satisfies ConnectRequest, [port])
  return openPortChannel(port1, nodePeer)
}

class ThreadChannel implements Channel {
  readonly remotePeer: string
  readonly remoteAddress = '(in process)'
  readonly protocol: string
  readonly closed: Promise<Error | undefined>
  readonly #port: Port<ThreadFrame, ThreadFrame>
  #resolveClosed: (reason: Error | undefined) => void = () => undefined
  #listener: ((frame: Uint8Array) => void) | undefined
  #waiting: Uint8Array[] = []
  #paused = false
  #ended = false
  #unacknowledgedBytes = 0
  /** The bytes that this end has delivered since its last acknowledgment. */
  #takenBytes = 0
  #drained: { resolve: () => void; reject: (cause: Error) => void }[] = []

  constructor(port: Port<ThreadFrame, ThreadFrame>, remotePeer: string, protocol: string) {
    this.#port = port
    this.remotePeer = remotePeer
    this.protocol = protocol
    this.closed = new Promise((resolve) => (this.#resolveClosed = resolve))
    port.onBatch((batch) => {
      for (const frame of batch) this.#onFrame(frame)
    })
    port.onClosed((cause) => this.#end(cause))
  }

  send(frame: Uint8Array): boolean {
    if (this.#ended) return false
    this.#unacknowledgedBytes += frame.length
    this.#post(frame)
    return this.#unacknowledgedBytes < HIGH_WATER_BYTES
  }

  /** Does nothing: messages are posted once in each turn of the event loop anyway. */
  flush(): void {}

  drained(): Promise<void> {
    if (this.#ended) return Promise.reject(closedError())
    if (this.#unacknowledgedBytes < HIGH_WATER_BYTES) return Promise.resolve()
    return new Promise((resolve, reject) => this.#drained.push({ resolve, reject }))
  }

  onFrame(listener: ((frame: Uint8Array) => void) | undefined): void {
    this.#listener = listener
    if (listener && this.#waiting.length > 0) queueMicrotask(() => this.#deliver())
  }

  /** Does nothing: both ends are in the same process and trust each other. */
  limitFrames(_bytesMax: number): void {}

  pause(): void {
    this.#paused = true
  }

  resume(): void {
    this.#paused = false
    if (this.#waiting.length > 0) queueMicrotask(() => this.#deliver())
  }

  close(): Promise<void> {
    if (!this.#ended) {
      this.#port.post({ kind: 'end', reason: undefined })
      this.#end(undefined)
    }
    return Promise.resolve()
  }

  abort(reason: Error): void {
    if (this.#ended) return
    this.#port.post({ kind: 'end', reason: reason.message })
    this.#end(reason)
  }

  #post(frame: Uint8Array): void {
    if (frame.length <= PACKED_BYTES_MAX) return this.#port.post({ kind: 'frame', bytes: frame })
    // Posting a view of a larger buffer would copy that whole buffer.
    const bytes = frame.byteLength === frame.buffer.byteLength ? frame : new Uint8Array(frame)
    this.#port.post({ kind: 'frame', bytes }, [bytes.buffer as ArrayBuffer])
  }

  #onFrame(frame: ThreadFrame): void {
    switch (frame.kind) {
      case 'frame':
        this.#waiting.push(frame.bytes)
        return this.#deliver()
      case 'taken':
        this.#unacknowledgedBytes -= frame.bytes
        if (this.#unacknowledgedBytes < HIGH_WATER_BYTES) this.#release()
        return
      case 'end':
        return this.#end(frame.reason === undefined ? undefined : new Error(frame.reason))
    }
  }

  #deliver(): void {
    while (this.#listener && !this.#paused && !this.#ended) {
      const frame = this.#waiting.shift()
      if (!frame) return
      this.#acknowledge(frame.length)
      this.#listener(frame)
    }
  }

  #acknowledge(bytes: number): void {
    this.#takenBytes += bytes
    if (this.#takenBytes < ACKNOWLEDGED_BYTES_MIN) return
    this.#port.post({ kind: 'taken', bytes: this.#takenBytes })
    this.#takenBytes = 0
  }

  #release(): void {
    const waiting = this.#drained
    this.#drained = []
    for (const { resolve } of waiting) resolve()
  }

  #end(reason: Error | undefined): void {
    if (this.#ended) return
    this.#ended = true
    for (const { reject } of this.#drained) reject(closedError())
    this.#drained = []
    this.#port.close()
    this.#resolveClosed(reason)
  }
}

function closedError(): QuorumliteError {
  return new QuorumliteError('CLOSED', 'the in-process channel is closed')
}
