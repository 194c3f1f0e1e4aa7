/** The maximum number of readers that the page store supports. */
const READERS_MAX = 32
/**
 * The least memory that is guaranteed to a thread. It is enough for the page cache of a connection,
 * which any scan fills.
 */
const GUARANTEED_BYTES_MIN = 20 << 20
const GUARANTEED_RATIO = 1 / 8

/** Returns the memory that each thread may have, if all of them share `bytesMax`. */
export function guaranteedBytes(bytesMax: number): number {
  return Math.max(GUARANTEED_BYTES_MIN, GUARANTEED_RATIO * bytesMax)
}

/**
 * Counts by how much the memory of each reader thread has grown. All threads share one limit, but
 * each is guaranteed a small part of it: the queries of one client must not make all others fail.
 */
export class ReaderMemory {
  readonly buffer: SharedArrayBuffer
  readonly #bytesMax: number
  /** The growth of each thread's memory, indexed by reader number. */
  readonly #bytes: Uint32Array

  constructor(
    bytesMax: number,
    buffer: SharedArrayBuffer = new SharedArrayBuffer(4 * READERS_MAX),
  ) {
    this.buffer = buffer
    this.#bytesMax = bytesMax
    this.#bytes = new Uint32Array(buffer)
  }

  isAboveGuarantee(reader: number): boolean {
    return Atomics.load(this.#bytes, reader) > guaranteedBytes(this.#bytesMax)
  }

  /**
   * Returns whether the memory of the calling thread may grow. The bytes are added before the total
   * is checked, so that two threads cannot both take the rest.
   */
  tryGrow(reader: number, bytes: number): boolean {
    const before = Atomics.add(this.#bytes, reader, bytes)
    let total = 0
    for (let each = 0; each < READERS_MAX; each++) total += Atomics.load(this.#bytes, each)
    if (total <= this.#bytesMax || !this.isAboveGuarantee(reader)) return true
    Atomics.store(this.#bytes, reader, before)
    return false
  }

  release(reader: number): void {
    Atomics.store(this.#bytes, reader, 0)
  }
}
