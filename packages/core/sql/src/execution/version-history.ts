// Tells a read in any thread which log index its snapshot has. The page store knows only its own
// version numbers, and the SQL worker publishes further commits while other threads read.

/** A store as one read has seen it. */
export interface SeenStore {
  /** The id in the address of the store. */
  readonly id: number
  /** The version that the read has pinned. */
  readonly version: number
}

/**
 * The size of the ring, a power of two. If the SQL worker records this many steps while a read
 * determines its log index, the read has to pin its snapshot again.
 */
const SLOTS = 8192
/**
 * The fields of a slot: the log index after its step, and the store id and the version that the
 * step has replaced.
 */
const FIELDS = 3
const COUNTER_BYTES = 8
const NO_STORE = -1

/**
 * The last steps by which the SQL worker has followed the log, as a ring in shared memory. The SQL
 * worker records a step before it changes a store. So a version that a reader has pinned is never
 * newer than the last step, and it is the current one up to the step that has replaced it.
 */
export class VersionHistory {
  /** The shared memory of the ring, which other threads pass to the constructor. */
  readonly memory: SharedArrayBuffer
  /** The number of the last step. It wraps around. */
  readonly #counter: Int32Array
  readonly #slots: Float64Array

  constructor(
    memory: SharedArrayBuffer = new SharedArrayBuffer(COUNTER_BYTES + SLOTS * FIELDS * 8),
  ) {
    this.memory = memory
    this.#counter = new Int32Array(memory, 0, 1)
    this.#slots = new Float64Array(memory, COUNTER_BYTES)
  }

  /**
   * The log index that all databases are at. Only valid in the SQL worker, between two commands.
   */
  get index(): number {
    return this.#slots[offsetOf(this.mark())]!
  }

  /**
   * Records that the databases are about to reach this log index. Only the SQL worker calls it.
   * `replaced` is the version of a store that this step replaces.
   */
  record(index: number, replaced?: SeenStore): void {
    const step = (this.mark() + 1) | 0
    const at = offsetOf(step)
    this.#slots[at] = index
    this.#slots[at + 1] = replaced?.id ?? NO_STORE
    this.#slots[at + 2] = replaced?.version ?? 0
    Atomics.store(this.#counter, 0, step)
  }

  /**
   * Returns the number of the last step. A read calls this before it pins its snapshot, and passes
   * the result to `indexOf`.
   */
  mark(): number {
    return Atomics.load(this.#counter, 0)
  }

  /**
   * Returns the highest known log index at which the stores had the versions that a read has pinned
   * since `mark`. It is at least the index that was published at the time of `mark`. Returns
   * undefined if the ring has been overwritten since.
   */
  indexOf(mark: number, stores: readonly SeenStore[]): number | undefined {
    const slots = this.#slots
    const last = this.mark()
    if (!this.#has(mark)) return undefined
    // The step at the mark may not have been complete, so the read may have the version before it.
    let step = mark
    for (const end = (last + 1) | 0; step !== end; step = (step + 1) | 0) {
      const at = offsetOf(step)
      if (stores.some(({ id, version }) => slots[at + 1] === id && slots[at + 2] === version)) break
    }
    const index = slots[offsetOf(step - 1)]
    return this.#has(mark) ? index : undefined
  }

  /**
   * Whether this step and the one before it are intact. The SQL worker may be writing the slot
   * after the last one.
   */
  #has(step: number): boolean {
    return (this.mark() - step) >>> 0 < SLOTS - 2
  }
}

function offsetOf(step: number): number {
  return (step & (SLOTS - 1)) * FIELDS
}
