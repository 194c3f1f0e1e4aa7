// Frames of a stream: a little-endian u32 length, then the body.

import assert from 'node:assert'
import { QuorumliteError } from './errors.ts'
import { FRAME_BYTES_MAX, FRAME_HEADER_BYTES } from './limits.ts'

/** Encodes a frame. Copies the body; `frameParts` does not. */
export function encodeFrame(body: Uint8Array): Uint8Array {
  return encodeFrames([body])
}

/** Encodes several frames for one write to a stream. Throws FRAME_TOO_LARGE. */
export function encodeFrames(bodies: readonly Uint8Array[]): Uint8Array {
  let bytes = 0
  for (const body of bodies) bytes += FRAME_HEADER_BYTES + checkBody(body).length
  const frames = new Uint8Array(bytes)
  let at = 0
  for (const body of bodies) {
    writeHeader(frames, at, body.length)
    frames.set(body, at + FRAME_HEADER_BYTES)
    at += FRAME_HEADER_BYTES + body.length
  }
  return frames
}

/** The same bytes as a list of header, body, header, body, ... in which the bodies are not copied. */
export function frameParts(bodies: readonly Uint8Array[]): Uint8Array[] {
  const headers = new Uint8Array(bodies.length * FRAME_HEADER_BYTES)
  const parts: Uint8Array[] = []
  let at = 0
  for (const body of bodies) {
    writeHeader(headers, at, checkBody(body).length)
    parts.push(headers.subarray(at, at + FRAME_HEADER_BYTES), body)
    at += FRAME_HEADER_BYTES
  }
  return parts
}

/**
 * Splits a stream of chunks into the bodies of frames. A body within one chunk is a view of it;
 * only a body that spans chunks is copied. Memory use depends on the received bytes, not on the
 * length that a peer claims.
 */
export class FrameReader {
  readonly #bytesMax: number
  readonly #header = new Uint8Array(FRAME_HEADER_BYTES)
  #headerBytes = 0
  /** A body that spans chunks: its length, the received bytes, and their buffer. */
  #length = 0
  #received = 0
  #body: Uint8Array = EMPTY
  #failed = false

  constructor(options: { readonly bytesMax?: number } = {}) {
    this.#bytesMax = options.bytesMax ?? FRAME_BYTES_MAX
    assert(this.#bytesMax <= FRAME_BYTES_MAX, 'the limit of a reader exceeds that of frames')
  }

  /**
   * Returns the bodies that this chunk completes, in order. They may be views of `chunk`: copy them
   * if the chunk is reused. Throws FRAME_TOO_LARGE at the header of such a frame. Do not continue
   * the stream after that.
   */
  push(chunk: Uint8Array): Uint8Array[] {
    assert(!this.#failed, 'a stream was read after a frame that is too large')
    const bodies: Uint8Array[] = []
    let at = 0
    while (at < chunk.length) {
      if (this.#headerBytes < FRAME_HEADER_BYTES) {
        at = this.#readHeader(chunk, at)
        if (this.#headerBytes < FRAME_HEADER_BYTES) break
      }
      const missing = this.#length - this.#received
      if (this.#received === 0 && chunk.length - at >= missing) {
        bodies.push(view(chunk, at, missing))
        at += missing
        this.#reset()
      } else {
        const bytes = Math.min(missing, chunk.length - at)
        this.#collect(chunk, at, bytes)
        at += bytes
        if (this.#received === this.#length) {
          bodies.push(view(this.#body, 0, this.#length))
          this.#reset()
        }
      }
    }
    return bodies
  }

  /** True between frames. A stream that ends elsewhere is incomplete. */
  get atBoundary(): boolean {
    return this.#headerBytes === 0
  }

  #readHeader(chunk: Uint8Array, start: number): number {
    let at = start
    while (at < chunk.length && this.#headerBytes < FRAME_HEADER_BYTES) {
      this.#header[this.#headerBytes++] = chunk[at++] as number
    }
    if (this.#headerBytes === FRAME_HEADER_BYTES) {
      this.#length = new DataView(this.#header.buffer).getUint32(0, true)
      if (this.#length > this.#bytesMax) {
        this.#failed = true
        throw tooLarge(this.#length, this.#bytesMax)
      }
    }
    return at
  }

  #collect(chunk: Uint8Array, at: number, bytes: number): void {
    const needed = this.#received + bytes
    if (needed > this.#body.length) {
      const room = Math.min(this.#length, Math.max(needed, this.#body.length * 2))
      const body = new Uint8Array(room)
      body.set(this.#body.subarray(0, this.#received))
      this.#body = body
    }
    this.#body.set(chunk.subarray(at, at + bytes), this.#received)
    this.#received = needed
  }

  #reset(): void {
    this.#headerBytes = 0
    this.#length = 0
    this.#received = 0
    this.#body = EMPTY
  }
}

/**
 * Copies a frame that is kept after the call that delivered it, so that the whole receive buffer is
 * not retained. Copies of small frames share their memory.
 */
export function ownFrame(frame: Uint8Array): Uint8Array {
  const { buffer, byteOffset, length } = Buffer.from(frame)
  return new Uint8Array(buffer, byteOffset, length)
}

const EMPTY = new Uint8Array(0)

/** A plain Uint8Array even if the bytes are a Buffer, whose slice() would not copy. */
function view(bytes: Uint8Array, start: number, length: number): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset + start, length)
}

function writeHeader(target: Uint8Array, at: number, length: number): void {
  target[at] = length
  target[at + 1] = length >>> 8
  target[at + 2] = length >>> 16
  target[at + 3] = length >>> 24
}

function checkBody(body: Uint8Array): Uint8Array {
  if (body.length > FRAME_BYTES_MAX) throw tooLarge(body.length, FRAME_BYTES_MAX)
  return body
}

function tooLarge(bytes: number, bytesMax: number): QuorumliteError {
  return new QuorumliteError('FRAME_TOO_LARGE', `a frame of ${bytes} bytes exceeds ${bytesMax}`)
}
