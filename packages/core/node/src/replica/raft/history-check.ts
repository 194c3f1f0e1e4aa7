// Raft takes two entries with the same index and term for the same entry (Log Matching, §5.3 of the
// paper). A node that is started from an older copy of its disk breaks that rule, because it can
// vote or lead in one term twice. A follower from the first time would then reject every commit of
// its leader for a wrong base, and serve stale data. So it compares the starts of their terms.

import { haveDiverged, type TermStart } from '@quorumlite/wire'

type History = readonly TermStart[]

export class HistoryCheck {
  /** The state machine replaces its list at each change, so lists are compared by identity. */
  readonly #state: { readonly termStarts: History }
  readonly #sent = new Map<number, History>()
  #leaderHistory: History = []
  /** This node's list when it last agreed with that of the leader. */
  #agreed: History | undefined

  constructor(state: { readonly termStarts: History }) {
    this.#state = state
  }

  /** Returns the history for the leader's next frame to a member, unless that member has it. */
  takeUnsent(nodeId: number): History | undefined {
    const { termStarts } = this.#state
    if (this.#sent.get(nodeId) === termStarts) return undefined
    this.#sent.set(nodeId, termStarts)
    return termStarts
  }

  /** Frames may have been lost before a new connection, or the member may have restarted. */
  onConnected(nodeId: number): void {
    this.#sent.delete(nodeId)
  }

  /**
   * Whether this node has applied other entries than a leader. It has to be asked for each frame,
   * because the difference may show only when this node has applied more of its log.
   */
  hasDiverged(received: History | undefined): boolean {
    const { termStarts } = this.#state
    if (received) this.#leaderHistory = received
    else if (this.#agreed === termStarts) return false
    this.#agreed = haveDiverged(termStarts, this.#leaderHistory) ? undefined : termStarts
    return this.#agreed === undefined
  }
}
