import type { Socket } from 'node:net'
import { Duplex } from 'node:stream'
import type { ThreadScheduler } from '@quorumlite/runtime'
import type { Connection } from './connection.ts'

/**
 * The URL and the headers of a request may have this size together. Node's default is 16 KiB, but
 * clients of rqlite send the whole text of a query in the URL.
 */
export const HEAD_BYTES_MAX: number = 256 * 1024
/** This much input holds at most 700 chunks of a body. */
const PIECE_BYTES = 4096
const HEAD_END = Buffer.from('\r\n\r\n')
/** A socket that is paused still completes one read. */
const READ_AHEAD_BYTES = 64 * 1024
/** The parser keeps incomplete headers as strings, with up to two bytes for each character. */
const HEADER_COPIES = 2

type Done = (error?: Error | null) => void

/**
 * A stream between a socket and Node's HTTP parser, which limits how long parsing can block the
 * thread. The parser would otherwise work through all input of all connections before the event
 * loop continues. This stream gives it small pieces, each in a quantum of the connection, and none
 * while a pipelined request waits.
 */
export class PacedSocket extends Duplex {
  readonly connection: Connection
  readonly #socket: Socket
  readonly #scheduler: ThreadScheduler
  /** The input that has been received, and not given to the parser yet. */
  #input: Buffer | undefined
  #heldBytes = 0
  /**
   * How many of the next bytes are certainly part of a body. They cost the parser little, so it
   * gets them in larger pieces.
   */
  #bodyBytes = 0
  /** The bytes that the parser has got since the last headers, and that may be the next ones. */
  #headerBytes = 0
  #isWanted = false
  #isFeeding = false
  #hasInputEnded = false

  constructor(
    socket: Socket,
    connection: Connection,
    scheduler: ThreadScheduler,
    firstInput: Buffer,
  ) {
    super({ decodeStrings: false, readableHighWaterMark: 1 })
    this.#socket = socket
    this.connection = connection
    this.#scheduler = scheduler
    connection.onCaughtUp = () => this.#feed()
    socket.on('data', (input: Buffer) => {
      this.#input = input
      this.#feed()
    })
    socket.on('end', () => {
      this.#hasInputEnded = true
      this.#feed()
    })
    socket.on('timeout', () => this.emit('timeout'))
    socket.on('error', () => this.destroy()).on('close', () => this.destroy())
    this.#input = firstInput
    this.#holdInput()
  }

  get encrypted(): boolean {
    return 'encrypted' in this.#socket
  }

  /** Called when the last piece has completed the headers of a request, with its Content-Length. */
  onHeaders(bodyBytes: number): void {
    this.#bodyBytes = bodyBytes > 2 * PIECE_BYTES ? bodyBytes - 2 * PIECE_BYTES : 0
    this.connection.holding.release(this.#headerBytes * HEADER_COPIES)
    this.#headerBytes = 0
  }

  setTimeout(timeoutMs: number): this {
    this.#socket.setTimeout(timeoutMs)
    return this
  }

  destroySoon(): void {
    this.end(() => this.destroy())
  }

  override _read(): void {
    this.#isWanted = true
    this.#feed()
  }

  override _write(chunk: string | Buffer, encoding: BufferEncoding, done: Done): void {
    this.#socket.write(chunk, encoding, done)
  }

  override _writev(
    chunks: { chunk: string | Buffer; encoding: BufferEncoding }[],
    done: Done,
  ): void {
    this.#socket.cork()
    for (const [i, { chunk, encoding }] of chunks.entries())
      this.#socket.write(chunk, encoding, i === chunks.length - 1 ? done : undefined)
    this.#socket.uncork()
  }

  override _final(done: Done): void {
    this.#socket.end(done)
  }

  override _destroy(error: Error | null, done: Done): void {
    this.#input = undefined
    this.connection.abort()
    done(error)
  }

  #feed(hasQuantum: boolean = false): void {
    if (this.#isFeeding || this.destroyed) return
    this.#isFeeding = true
    const { connection } = this
    let mustWait = false
    while (this.#input && !connection.hasWaitingRequests) {
      if (connection.signal.aborted) return
      if (!this.#isWanted) break
      mustWait = !hasQuantum && this.#scheduler.isDue(connection.holding)
      if (mustWait) break
      hasQuantum = false
      this.#isWanted = false
      if (this.push(this.#takePiece(this.#input))) this.#isWanted = true
    }
    this.#isFeeding = mustWait
    if (mustWait) void this.#scheduler.nextQuantum(connection.holding).then(() => this.#resume())
    this.#holdInput()
    if (!this.#input && this.#hasInputEnded) this.push(null)
  }

  #resume(): void {
    this.#isFeeding = false
    this.#feed(true)
  }

  #takePiece(input: Buffer): Buffer {
    const bytes =
      this.#bodyBytes > 0 ? Math.min(input.length, this.#bodyBytes) : pieceBytesOf(input)
    if (this.#bodyBytes === 0) this.#countAsHeaders(bytes)
    this.#bodyBytes = Math.max(0, this.#bodyBytes - bytes)
    this.#input = bytes < input.length ? input.subarray(bytes) : undefined
    return this.#input ? input.subarray(0, bytes) : input
  }

  /** Node refuses headers above `HEAD_BYTES_MAX`, so any further bytes are those of a body. */
  #countAsHeaders(pieceBytes: number): void {
    const bytes = Math.min(pieceBytes, HEAD_BYTES_MAX - this.#headerBytes)
    this.#headerBytes += bytes
    this.connection.holding.count(bytes * HEADER_COPIES)
  }

  /**
   * Pauses the socket and charges the input's memory while input waits, and undoes both afterwards.
   */
  #holdInput(): void {
    const { holding } = this.connection
    if (this.#input && this.#heldBytes === 0) {
      this.#socket.pause()
      const { byteLength } = this.#input.buffer
      this.#heldBytes = byteLength + (byteLength > PIECE_BYTES ? READ_AHEAD_BYTES : 0)
      holding.count(this.#heldBytes)
    } else if (!this.#input && this.#heldBytes > 0) {
      holding.release(this.#heldBytes)
      this.#heldBytes = 0
      this.#socket.resume()
    }
  }
}

/**
 * A piece ends with the headers of its second request at the latest, because the parser creates the
 * objects of all requests in a piece at once. A small request stays in one piece with its body.
 */
function pieceBytesOf(input: Buffer): number {
  const piece = input.length > PIECE_BYTES ? input.subarray(0, PIECE_BYTES) : input
  const first = piece.indexOf(HEAD_END)
  const second = first < 0 ? -1 : piece.indexOf(HEAD_END, first + HEAD_END.length)
  return second < 0 ? piece.length : second + HEAD_END.length
}
