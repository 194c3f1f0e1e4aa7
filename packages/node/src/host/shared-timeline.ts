const STATE_BYTES = 4
const TIMELINE_ID_BYTES = 16
const UNKNOWN = 0
const KNOWN = 1
/** The timeline has changed since the node started. Readers then ask the node for their results. */
const CHANGED = 2

/**
 * The timeline of this node, in memory that the host thread shares: reads in that thread need it for
 * their log positions. It is updated before anything of a timeline is published.
 */
export class SharedTimeline {
  /** Passed to the other thread. */
  readonly memory: SharedArrayBuffer
  readonly #state: Int32Array
  readonly #id: Uint8Array

  constructor(memory: SharedArrayBuffer = new SharedArrayBuffer(STATE_BYTES + TIMELINE_ID_BYTES)) {
    this.memory = memory
    this.#state = new Int32Array(memory, 0, 1)
    this.#id = new Uint8Array(memory, STATE_BYTES, TIMELINE_ID_BYTES)
  }

  /** Called by the thread that applies the log. */
  update(timelineId: Uint8Array): void {
    const state = Atomics.load(this.#state, 0)
    if (state === CHANGED || timelineId.length !== TIMELINE_ID_BYTES) return
    // Written only once, because other threads may be reading it.
    if (state === UNKNOWN) this.#id.set(timelineId)
    const isSame = this.#id.every((byte, i) => byte === timelineId[i])
    Atomics.store(this.#state, 0, isSame ? KNOWN : CHANGED)
  }

  /** Undefined if this node has no state yet, or if its timeline has changed. */
  get id(): Uint8Array | undefined {
    return Atomics.load(this.#state, 0) === KNOWN ? this.#id : undefined
  }
}
