import type { Clock } from '@quorumlite/runtime'
import type { ObjectStore } from '../stores/object-store.ts'

/** The archiver is behind when a commit has waited this long for its upload. */
const BEHIND_MS = 2_000
/** The duration of a shorter upload is mostly latency, and says nothing about the bandwidth. */
const MEASURED_BYTES_MIN = 1 << 20

/**
 * Decides whether commits are compressed. They are, unless the archiver is behind and the store
 * takes their bytes faster than this thread can compress them, as on a busy machine.
 */
export class CompressionPolicy {
  readonly #clock: Clock
  readonly #lagMs: () => number
  #uploadMsPerByte: number
  /** Recent compressions. Each new one halves the weight of the others. */
  #compressed = { bytes: 0, ms: 0 }

  constructor(clock: Clock, { kind }: Pick<ObjectStore, 'kind'>, lagMs: () => number) {
    this.#clock = clock
    this.#lagMs = lagMs
    this.#uploadMsPerByte = kind === 's3' ? Infinity : 0
  }

  /** Calls `encode` for a piece of this size, and tells it whether to compress. */
  apply(bytes: number, encode: (compresses: boolean) => Buffer): Buffer {
    const known = this.#compressed
    const isSlower = known.ms > known.bytes * this.#uploadMsPerByte
    if (isSlower && this.#lagMs() >= BEHIND_MS) return encode(false)
    const startMs = this.#clock.nowMs()
    const encoded = encode(true)
    const ms = this.#clock.nowMs() - startMs
    this.#compressed = { bytes: known.bytes / 2 + bytes, ms: known.ms / 2 + ms }
    return encoded
  }

  onUploaded(bytes: number, durationMs: number): void {
    if (bytes >= MEASURED_BYTES_MIN) this.#uploadMsPerByte = durationMs / bytes
  }
}
