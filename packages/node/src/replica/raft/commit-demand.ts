import type { Clock } from '@quorumlite/runtime'

/** Several heartbeats, each of which a follower answers. */
const DEMAND_MS = 1_000

/**
 * Whether clients wait for commits on followers. The leader then does not defer the commit index,
 * which costs two messages for each follower when writes come one at a time.
 */
export class CommitDemand {
  readonly #clock: Clock
  #holders = 0
  #peersUntilMs = -Infinity

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** This node says so in its Raft frames. */
  get isOwn(): boolean {
    return this.#holders > 0
  }

  get isOfPeers(): boolean {
    return this.#peersUntilMs > -Infinity && this.#clock.nowMs() < this.#peersUntilMs
  }

  /** A client of this node waits for commits, until the result is disposed. */
  hold(): Disposable {
    this.#holders++
    return { [Symbol.dispose]: () => void this.#holders-- }
  }

  notePeer(): void {
    this.#peersUntilMs = this.#clock.nowMs() + DEMAND_MS
  }
}
