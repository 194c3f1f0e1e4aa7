// Streams of libp2p as byte streams. Measured with libp2p 3: the 'message' event has backpressure,
// asynchronous iteration has not; a stream without a listener buffers up to its limit and is then
// aborted; the stream of a killed peer closes without an error.

import type { Stream } from '@libp2p/interface'
import { queueMicrotask } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import type { ByteStream, ByteStreamEvents } from '../byte-stream.ts'

export function createLibp2pByteStream(stream: Stream): ByteStream {
  return new Libp2pByteStream(stream)
}

class Libp2pByteStream implements ByteStream {
  readonly #stream: Stream
  #resuming = false
  #pausedWithin = false

  constructor(stream: Stream) {
    this.#stream = stream
  }

  get needsDrain(): boolean {
    return this.#stream.writableNeedsDrain
  }

  get unsentBytes(): number {
    return this.#stream.writeBufferLength
  }

  attach(events: ByteStreamEvents): void {
    const stream = this.#stream
    let ended = false
    // The 'end' event comes too early if the protocol negotiation has pushed bytes back into the
    // stream.
    const checkEnd = (): void => {
      if (ended || stream.remoteWriteStatus !== 'closed' || stream.readBufferLength > 0) return
      if (stream.status !== 'open' && stream.status !== 'closing') return
      ended = true
      events.onEnd()
    }
    stream.addEventListener('message', ({ data }) => {
      if (data instanceof Uint8Array) events.onData(data)
      else for (const chunk of data) events.onData(chunk)
      checkEnd()
    })
    stream.addEventListener('remoteCloseWrite', checkEnd)
    queueMicrotask(checkEnd)
    // 'drain' is emitted before the stream sends its buffer, 'idle' when it has sent everything.
    stream.addEventListener('drain', () => events.onDrain())
    stream.addEventListener('idle', () => events.onDrain())
    stream.addEventListener('close', ({ error }) => {
      events.onClose(error === undefined ? undefined : toCloseError(error))
    })
    // The stream may have closed during the protocol negotiation.
    if (stream.status !== 'open' && stream.status !== 'closing') {
      queueMicrotask(() =>
        events.onClose(toCloseError(new Error(`the stream is ${stream.status}`))),
      )
    }
  }

  write(bytes: Uint8Array): void {
    try {
      this.#stream.send(bytes)
    } catch {
      // The stream is closed. The 'close' event reports it.
    }
  }

  pause(): void {
    if (this.#resuming) this.#pausedWithin = true
    else if (isReadable(this.#stream)) this.#stream.pause()
  }

  /**
   * libp2p delivers buffered bytes first and then reopens the window. A pause in between would
   * affect the stream but not yamux: the stream would buffer everything up to its limit and be
   * aborted. So the pause is applied after the call.
   */
  resume(): void {
    if (this.#resuming) this.#pausedWithin = false
    else if (isReadable(this.#stream)) {
      this.#resuming = true
      this.#pausedWithin = false
      this.#stream.resume()
      this.#resuming = false
      if (this.#pausedWithin) this.pause()
    }
  }

  closeWrite(): void {
    this.#stream.close().catch((error: Error) => this.#stream.abort(error))
  }

  abort(reason: Error): void {
    this.#stream.abort(reason)
  }
}

/** Pausing or resuming a stream in any other state throws. */
function isReadable(stream: Stream): boolean {
  return stream.readStatus === 'readable' || stream.readStatus === 'paused'
}

function toCloseError(error: Error): Error {
  if (error instanceof QuorumliteError) return error
  const message =
    error.name === 'StreamResetError'
      ? 'the peer aborted the stream'
      : `the stream failed: ${error.message}`
  return new QuorumliteError('CLOSED', message, { cause: error })
}
