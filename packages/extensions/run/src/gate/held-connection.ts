// The only place where output of the program is read. Each chunk, and the end, is held until a
// snapshot that began after its arrival is committed.

import { systemClock } from '@quorumlite/runtime'
import { Connection } from './connection.ts'
import type { ProgramSocket } from './program-socket.ts'

/** The socket is not read while this much is held, so a download gains this much in each commit. */
const HELD_BYTES_MAX = 2 * 1024 * 1024
/** While all connections together buffer this much, the small limit applies instead. */
const SHARED_BYTES_MAX = 16 * 1024 * 1024
const SMALL_HELD_BYTES_MAX = 32 * 1024
/**
 * After this much input, a connection waits for a snapshot. The program could otherwise store an
 * upload much faster than it is replicated, and all answers would wait for that backlog.
 */
const INPUT_STEP_BYTES = 1024 * 1024
/** Each snapshot compares all of an upload so far, so the steps are at least this share of it. */
const INPUT_STEP_SHARE = 1 / 200
/** The memory of a held chunk besides its bytes, roughly. */
const CHUNK_OVERHEAD_BYTES = 512
/** Input for a program that has closed is discarded for this long, while its last output travels. */
const LINGER_MS = 5000

/** What a held connection needs of the machine that serves. */
export interface ConnectionOwner {
  /** The sum of `bufferedBytes` of its connections, which they keep up to date. */
  bufferedBytes: number
  confirm(): Promise<void>
  markEndless(connection: Connection): void
  keepIdle(socket: ProgramSocket, idleSinceMs: number): void
}

export class HeldConnection extends Connection {
  readonly #socket: ProgramSocket
  readonly #owner: ConnectionOwner
  /** Resolves when all that has arrived so far is released or dropped. */
  #released = Promise.resolve()
  #heldBytes = 0
  /** This connection's share of the owner's `bufferedBytes`. */
  #countedBytes = 0
  #inputBytes = 0
  #inputStepEnd = INPUT_STEP_BYTES
  #isReaderReady = true
  #hasProgramEnded = false
  #wasPaused = false
  #lastOutputMs = -Infinity
  #lingerUntilMs = Infinity

  constructor(socket: ProgramSocket, owner: ConnectionOwner) {
    super()
    this.#socket = socket
    this.#owner = owner
    socket.on('data', this.#hold).on('end', this.#holdEnd).on('close', this.#holdEnd)
    this.once('end', () => (this.#lingerUntilMs = systemClock.nowMs() + LINGER_MS))
    if (socket.destroyed || socket.readableEnded) this.#holdEnd()
  }

  get bufferedBytes(): number {
    return this.destroyed ? 0 : this.#heldBytes + this.readableLength
  }

  markEndless(): void {
    this.#owner.markEndless(this)
  }

  override _read(): void {
    this.#isReaderReady = true
    this.#adjustFlow()
  }

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    const socket = this.#socket
    if (socket.writable && !socket.hasWriteFailed) {
      const input = Buffer.concat(chunks.map(({ chunk }) => chunk))
      socket.write(input, () => this.#paceInput(input.length, done))
      return
    }
    if (systemClock.nowMs() > this.#lingerUntilMs) this.cut('the program has closed the connection')
    done()
  }

  override _final(done: () => void): void {
    this.#socket.end()
    done()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    const socket = this.#socket
    socket.off('data', this.#hold).off('end', this.#holdEnd).off('close', this.#holdEnd)
    const isOpen = socket.writable && !socket.hasWriteFailed && !this.#hasProgramEnded
    const isEmpty = this.#heldBytes + this.readableLength + this.writableLength === 0
    // After a pause it is unknown since when the program has counted the socket as idle.
    if (this.isReusable && isOpen && isEmpty && !this.#wasPaused)
      this.#owner.keepIdle(socket, this.#lastOutputMs)
    else socket.destroy()
    this.#adjustFlow()
    done(error)
  }

  /** Holds a chunk, or with null the end of the output. */
  readonly #hold = (chunk: Buffer | null): void => {
    const bytes = CHUNK_OVERHEAD_BYTES + (chunk?.length ?? 0)
    this.#heldBytes += bytes
    this.#lastOutputMs = systemClock.nowMs()
    this.#adjustFlow()
    const confirmed = this.#owner.confirm().catch(this.#onUnconfirmed)
    this.#released = Promise.all([this.#released, confirmed]).then(() => {
      if (this.destroyed) return
      this.#heldBytes -= bytes
      this.#isReaderReady = this.push(chunk)
      this.#adjustFlow()
    })
  }

  /** A reset is passed on as an ordinary end, because it must not overtake the answer before it. */
  readonly #holdEnd = (): void => {
    if (this.#hasProgramEnded) return
    this.#hasProgramEnded = true
    // A socket that is reset while it is paused does not emit what it has buffered.
    const socket = this.#socket.off('data', this.#hold)
    for (let rest = socket.read(); rest !== null; rest = socket.read()) this.#hold(rest as Buffer)
    this.#hold(null)
  }

  #paceInput(bytes: number, proceed: () => void): void {
    this.#inputBytes += bytes
    if (this.#inputBytes < this.#inputStepEnd || this.destroyed) return proceed()
    this.#inputStepEnd += Math.max(INPUT_STEP_BYTES, this.#inputBytes * INPUT_STEP_SHARE)
    this.#owner.confirm().then(proceed, this.#onUnconfirmed)
  }

  readonly #onUnconfirmed = (cause: unknown): void => {
    const reason = cause instanceof Error ? cause.message : String(cause)
    this.cut(`the program's writes could not be replicated: ${reason}`)
  }

  #adjustFlow(): void {
    const owner = this.#owner
    owner.bufferedBytes += this.bufferedBytes - this.#countedBytes
    this.#countedBytes = this.bufferedBytes
    if (this.destroyed) return
    const bytesMax = owner.bufferedBytes < SHARED_BYTES_MAX ? HELD_BYTES_MAX : SMALL_HELD_BYTES_MAX
    if (this.#isReaderReady && this.#heldBytes < bytesMax) {
      this.#socket.resume()
    } else {
      this.#wasPaused = true
      this.#socket.pause()
    }
  }
}
