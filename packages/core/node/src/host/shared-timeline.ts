const STATE_BYTES = 4
const TIMELINE_ID_BYTES = 16
const UNKNOWN = 0
const KNOWN = 1
/**
 * The timeline has changed since the node started. The host thread then sends all
 * its queries to the node.
 */
const CHANGED = 2

/**
 * The timeline id of this node, in memory that the replica worker shares with the host thread.
 * Reads in the host thread need the id for their log positions. It is updated before any commit of
 * a timeline is published.
 */
export class SharedTimeline {
  /** The shared memory, which the other thread passes to its own `SharedTimeline`. */
  readonly memory: SharedArrayBuffer
  readonly #state: Int32Array
  readonly #id: Uint8Array

  constructor(memory: SharedArrayBuffer = new SharedArrayBuffer(STATE_BYTES + TIMELINE_ID_BYTES)) {
    this.memory = memory
    this.#state = new Int32Array(memory, 0, 1)
    this.#id = new Uint8Array(memory, STATE_BYTES, TIMELINE_ID_BYTES)
  }

  /** Records the current timeline. The thread that applies the log calls this. */
  update(timelineId: Uint8Array): void {
    const state = Atomics.load(this.#state, 0)
    if (state === CHANGED || timelineId.length !== TIMELINE_ID_BYTES) return
    // The id is written only once, because other threads may be reading it.
    if (state === UNKNOWN) this.#id.set(timelineId)
    const isSame = this.#id.every((byte, i) => byte === timelineId[i])
    Atomics.store(this.#state, 0, isSame ? KNOWN : CHANGED)
  }

  /**
   * The timeline id. Undefined if this node has no state yet, or if its timeline has changed since
   * the start.
   */
  get id(): Uint8Array | undefined {
    return Atomics.load(this.#state, 0) === KNOWN ? this.#id : undefined
  }
}
