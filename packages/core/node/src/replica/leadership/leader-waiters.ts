import type { RawNode } from '@quorumlite/raft'
import type { Clock } from '@quorumlite/runtime'
import type { StatusRequest } from '@quorumlite/wire'

const WAIT_MAX_MS = 10_000

/**
 * Status requests that wait until a leader is known (long poll), so that clients need not repeat
 * them during an election.
 */
export class LeaderWaiters {
  readonly #raft: RawNode
  readonly #clock: Clock
  readonly #waiting = new Set<() => void>()

  constructor(raft: RawNode, clock: Clock) {
    this.#raft = raft
    this.#clock = clock
  }

  /**
   * Calls `respond` as soon as there is a leader other than `unreachableLeaderId`, at the latest
   * after `waitForLeaderMs`.
   */
  wait({ waitForLeaderMs = 0, unreachableLeaderId = 0 }: StatusRequest, respond: () => void): void {
    if (waitForLeaderMs === 0 || this.#hasLeader(unreachableLeaderId)) return respond()
    const finish = (): void => {
      timer.cancel()
      this.#waiting.delete(check)
      respond()
    }
    const check = (): void => {
      if (this.#hasLeader(unreachableLeaderId)) finish()
    }
    const timer = this.#clock.setTimer(Math.min(waitForLeaderMs, WAIT_MAX_MS), finish)
    this.#waiting.add(check)
  }

  /** Called when the leader may have changed. */
  refresh(): void {
    for (const check of this.#waiting) check()
  }

  /**
   * Whether a leader is known. `excluded` is a leader that the client cannot reach, which does not
   * count unless it is this node.
   */
  #hasLeader(excluded: number): boolean {
    const { id, leader } = this.#raft
    return leader !== 0 && (leader === id || leader !== excluded)
  }
}
