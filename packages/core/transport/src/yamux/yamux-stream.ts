// One stream of a yamux session, with a window of credit in each direction.

import assert from 'node:assert'
import { freeBuffer, queueMicrotask } from '@quorumlite/runtime'
import type { ByteStream, ByteStreamEvents } from '../byte-stream.ts'
import { STREAM_WINDOW_BYTES } from '../limits.ts'
import { Flag } from './yamux-frame.ts'

/** Credit is returned in steps, so that a short message is not answered with a window update. */
const CREDIT_STEP_BYTES = STREAM_WINDOW_BYTES / 2
/**
 * Buffered input is delivered in steps of this size, so that the reader can pause before it has
 * split a whole window into tiny frames.
 */
const DELIVERY_STEP_BYTES = 64 * 1024
const EMPTY = new Uint8Array(0)

/** What a stream needs of its session. */
export interface StreamHost {
  /** Sends a window update, ahead of all data that waits to be sent. */
  sendUpdate(streamId: number, flags: number, creditBytes: number): void
  /**
   * Reports that the stream has bytes to send and credit for them. The session calls `takeUnsent`
   * when the stream is next in its round robin.
   */
  schedule(stream: YamuxStream): void
  remove(stream: YamuxStream): void
}

export class YamuxStream implements ByteStream {
  readonly id: number
  readonly #host: StreamHost
  #events: ByteStreamEvents | undefined
  #isNegotiating = false
  #closed: { readonly error: Error | undefined } | undefined

  #unsent: Uint8Array[] = []
  /** How many bytes of the first part in `#unsent` are sent already. */
  #sentBytes = 0
  #unsentBytes = 0
  #creditBytes = STREAM_WINDOW_BYTES
  #isScheduled = false
  #isDrainDue = false
  #writeState: 'open' | 'closing' | 'closed' = 'open'

  /**
   * The received bytes that wait for the reader. They are kept in one buffer, because a list of
   * tiny frames would take a hundred times the size of the window.
   */
  #unread: Uint8Array = EMPTY
  #unreadBytes = 0
  #isDeliveringUnread = false
  /** Received bytes, read or not, for which the peer has got no new credit. */
  #chargedBytes = 0
  #isPaused = false
  #readState: 'open' | 'closing' | 'closed' = 'open'
  /** The `onHeld` callback of `gateInput`, while the input is gated. */
  #gate: (() => void) | undefined
  #isInputHeld = false
  #filter: ((bytes: Uint8Array) => Uint8Array) | undefined

  constructor(id: number, host: StreamHost) {
    this.id = id
    this.#host = host
  }

  get needsDrain(): boolean {
    return this.#unsentBytes > 0
  }

  get unsentBytes(): number {
    return this.#unsentBytes
  }

  get unreadBytes(): number {
    return this.#unreadBytes
  }

  get isClosed(): boolean {
    return this.#closed !== undefined
  }

  get isGated(): boolean {
    return this.#gate !== undefined
  }

  /**
   * The received bytes for which the peer has got no new credit. Until half a window has arrived,
   * that is all that the stream has received.
   */
  get receivedBytes(): number {
    return this.#chargedBytes
  }

  /**
   * Holds received bytes back until `releaseInput`. When more arrive after that, they are held
   * again, and `onHeld` is called.
   */
  gateInput(onHeld: () => void): void {
    this.#gate = onHeld
    this.#isInputHeld = true
  }

  releaseInput(): void {
    this.#isInputHeld = false
    this.#deliverUnread()
  }

  /** Stops holding new input back. Bytes that are already held still wait for `releaseInput`. */
  removeGate(): void {
    this.#gate = undefined
  }

  /**
   * Attaches the reader that chooses the protocol, until `endNegotiation`. The peer gets no new
   * credit meanwhile, which bounds what that reader can buffer.
   */
  beginNegotiation(events: ByteStreamEvents): void {
    this.#isNegotiating = true
    this.#events = events
  }

  /**
   * Detaches the reader of the negotiation. `unread` is what it has received and not used, which
   * the next reader gets first.
   */
  endNegotiation(unread: Uint8Array): void {
    assert(this.#isNegotiating)
    this.#isNegotiating = false
    this.#events = undefined
    if (this.#readState === 'closed') this.#readState = 'closing'
    if (this.#closed) return
    const held = this.#unread.slice(0, this.#unreadBytes)
    this.#unreadBytes = 0
    this.#keep(unread)
    this.#keep(held)
  }

  /** Passes all further input through `filter`, which may abort the stream. */
  filterInput(filter: (bytes: Uint8Array) => Uint8Array): void {
    this.#filter = filter
  }

  attach(events: ByteStreamEvents): void {
    assert(!this.#events, 'a stream has one reader')
    const closed = this.#closed
    if (closed) return queueMicrotask(() => events.onClose(closed.error))
    this.#events = events
    queueMicrotask(() => this.#deliverUnread())
  }

  write(parts: readonly Uint8Array[]): void {
    if (this.#closed || this.#writeState !== 'open') return
    for (const part of parts) {
      this.#unsent.push(part)
      this.#unsentBytes += part.length
    }
    this.#schedule()
    this.#isDrainDue ||= this.#unsentBytes > 0
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    this.#deliverUnread()
  }

  closeWrite(): void {
    if (this.#closed || this.#writeState !== 'open') return
    this.#writeState = 'closing'
    this.#closeWhenSent()
  }

  abort(reason: Error): void {
    if (this.#closed) return
    this.#host.sendUpdate(this.id, Flag.reset, 0)
    this.finish(reason)
  }

  // Called by the session

  /** How many bytes the peer may still send. */
  get windowBytes(): number {
    return STREAM_WINDOW_BYTES - this.#chargedBytes
  }

  get canSend(): boolean {
    return this.#unsentBytes > 0 && this.#creditBytes > 0
  }

  /**
   * Moves bytes to `target`, from `start` on, and returns their number. The stream stays scheduled
   * while `canSend` holds.
   */
  takeUnsent(target: Uint8Array, start: number): number {
    const length = Math.min(this.#unsentBytes, this.#creditBytes, target.length - start)
    for (let done = 0; done < length;) {
      const part = this.#unsent[0]!
      const bytes = Math.min(part.length - this.#sentBytes, length - done)
      const end = this.#sentBytes + bytes
      target.set(bytes === part.length ? part : part.subarray(this.#sentBytes, end), start + done)
      done += bytes
      this.#sentBytes = end === part.length ? 0 : end
      if (end === part.length) this.#unsent.shift()
    }
    this.#unsentBytes -= length
    this.#creditBytes -= length
    this.#isScheduled = this.canSend
    return length
  }

  /** Called when the bytes from `takeUnsent` have been written to the link. */
  onSent(): void {
    if (this.#closed || this.#unsentBytes > 0) return
    this.#closeWhenSent()
    if (!this.#isDrainDue || this.#closed) return
    this.#isDrainDue = false
    try {
      this.#events?.onDrain()
    } catch (error) {
      throwLater(error)
    }
  }

  onCredit(bytes: number): void {
    this.#creditBytes += bytes
    this.#schedule()
  }

  /**
   * Receives data from the peer. The session has checked that `bytes` fit into the window. They are
   * only valid during the call.
   */
  onData(bytes: Uint8Array): void {
    this.#chargedBytes += bytes.length
    if (this.#filter) bytes = this.#filter(bytes)
    if (this.#closed || this.#readState !== 'open') return
    if (this.#gate && !this.#isInputHeld) {
      this.#isInputHeld = true
      this.#gate()
    }
    const isReady = this.#events && !this.#isPaused && !this.#isInputHeld
    if (isReady && this.#unreadBytes === 0) this.#deliver(bytes)
    else this.#keep(bytes)
    this.#deliverUnread()
  }

  onFin(): void {
    if (this.#readState === 'open') this.#readState = 'closing'
    this.#deliverUnread()
  }

  /** Closes both directions without a message to the peer. */
  finish(error: Error | undefined): void {
    if (this.#closed) return
    this.#closed = { error }
    this.#unsent = []
    this.#unsentBytes = 0
    this.#unread = EMPTY
    this.#unreadBytes = 0
    this.#host.remove(this)
    try {
      this.#events?.onClose(error)
    } catch (thrown) {
      throwLater(thrown)
    }
  }

  #schedule(): void {
    if (this.#isScheduled || !this.canSend) return
    this.#isScheduled = true
    this.#host.schedule(this)
  }

  #closeWhenSent(): void {
    if (this.#writeState !== 'closing' || this.#unsentBytes > 0) return
    this.#writeState = 'closed'
    this.#host.sendUpdate(this.id, Flag.fin, 0)
    this.#finishWhenEnded()
  }

  #keep(bytes: Uint8Array): void {
    const needed = this.#unreadBytes + bytes.length
    if (needed > this.#unread.length) {
      const larger = new Uint8Array(Math.min(2 * needed, STREAM_WINDOW_BYTES))
      larger.set(this.#unread.subarray(0, this.#unreadBytes))
      freeBuffer(this.#unread)
      this.#unread = larger
    }
    this.#unread.set(bytes, this.#unreadBytes)
    this.#unreadBytes = needed
  }

  #deliverUnread(): void {
    if (!this.#events || this.#closed || this.#isInputHeld || this.#isDeliveringUnread) return
    if (this.#unreadBytes > 0 && !this.#isPaused) this.#deliverUntilPaused()
    if (this.#closed || this.#unreadBytes > 0) return
    if (this.#readState === 'closing') return this.#end()
    if (this.#chargedBytes < CREDIT_STEP_BYTES || this.#isPaused || this.#isNegotiating) return
    const bytes = this.#chargedBytes
    this.#chargedBytes = 0
    this.#host.sendUpdate(this.id, 0, bytes)
  }

  #deliverUntilPaused(): void {
    const buffer = this.#unread
    const end = this.#unreadBytes
    let at = 0
    this.#isDeliveringUnread = true
    while (at < end && !this.#isPaused && !this.#closed) {
      const step = buffer.subarray(at, Math.min(at + DELIVERY_STEP_BYTES, end))
      at += step.length
      this.#deliver(step)
    }
    this.#isDeliveringUnread = false
    if (at < end && !this.#closed) {
      buffer.copyWithin(0, at, end)
      this.#unreadBytes = end - at
    } else {
      this.#unread = EMPTY
      this.#unreadBytes = 0
      freeBuffer(buffer)
    }
  }

  #deliver(bytes: Uint8Array): void {
    try {
      this.#events?.onData(bytes)
    } catch (error) {
      throwLater(error)
    }
  }

  #end(): void {
    this.#readState = 'closed'
    try {
      this.#events?.onEnd()
    } catch (error) {
      throwLater(error)
    }
    this.#finishWhenEnded()
  }

  #finishWhenEnded(): void {
    if (this.#readState === 'closed' && this.#writeState === 'closed') this.finish(undefined)
  }
}

/**
 * Throws an exception of a stream's reader in a later turn of the event loop. It must not unwind
 * the session, because other streams would lose bytes.
 */
function throwLater(error: unknown): void {
  process.nextTick(() => {
    throw error
  })
}
