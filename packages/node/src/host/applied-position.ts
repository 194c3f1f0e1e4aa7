import type { LocalLogPosition } from '../api/node.ts'
import type { StateMachine } from '../replica/state-machine/state-machine.ts'

const INDEX_BYTES = 8
const TIMELINE_ID_BYTES = 16
/** The timeline has changed since the node started. Readers then ask the node for their positions. */
const CHANGED = -1n

/**
 * The log position that this node has applied, in memory that readers of other threads share. It is
 * updated before anything is published: a reader that reads pages first, and the position
 * afterwards, has seen nothing newer than the position.
 */
export class AppliedPosition {
  /** Passed to the other thread. */
  readonly memory: SharedArrayBuffer
  readonly #index: BigInt64Array
  readonly #timelineId: Uint8Array

  constructor(memory: SharedArrayBuffer = new SharedArrayBuffer(INDEX_BYTES + TIMELINE_ID_BYTES)) {
    this.memory = memory
    this.#index = new BigInt64Array(memory, 0, 1)
    this.#timelineId = new Uint8Array(memory, INDEX_BYTES, TIMELINE_ID_BYTES)
  }

  /** Called by the thread that applies the log. */
  update({ timelineId, appliedIndex }: Pick<StateMachine, 'timelineId' | 'appliedIndex'>): void {
    const index = Atomics.load(this.#index, 0)
    if (index === CHANGED || timelineId.length !== TIMELINE_ID_BYTES) return
    // Written only once, because other threads may be reading it.
    if (index === 0n) this.#timelineId.set(timelineId)
    const isSame = this.#timelineId.every((byte, i) => byte === timelineId[i])
    Atomics.store(this.#index, 0, isSame ? BigInt(appliedIndex) : CHANGED)
  }

  /** Undefined if this node has no state yet, or if its timeline has changed. */
  get position(): LocalLogPosition | undefined {
    const index = Number(Atomics.load(this.#index, 0))
    return index > 0 ? { timelineId: this.#timelineId, index } : undefined
  }
}
