// Linearizable reads (Ongaro's dissertation, 6.4). A read may run at the leader's commit index once
// a quorum has answered a heartbeat that was sent after the read came in.
//
// Heartbeats are numbered in rounds. All reads that wait when a Ready is taken share one round. The
// acknowledgement of a quorum confirms its round and all earlier ones. Round numbers are unique in
// a term, and responses of older terms are ignored, so that a delayed response cannot confirm a
// later read.

import type { Index, NodeId } from './entry.ts'

/** A pending read: the node that requested it, and the context that the caller gave it. */
export interface ReadRequest {
  readonly from: NodeId
  readonly context: number
}

interface ReadBatch {
  readonly round: number
  readonly index: Index
  readonly requests: readonly ReadRequest[]
}

/** The pending reads at the leader. */
export class LeaderReads {
  /** Reads that are not assigned to a round yet. */
  #waiting: ReadRequest[] = []
  #batches: ReadBatch[] = []
  #round = 0

  get round(): number {
    return this.#round
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0
  }

  /** Whether reads wait for responses to a round. */
  get hasPending(): boolean {
    return this.#batches.length > 0
  }

  add(request: ReadRequest): void {
    this.#waiting.push(request)
  }

  takeWaiting(): readonly ReadRequest[] {
    const requests = this.#waiting
    this.#waiting = []
    return requests
  }

  /** Starts a heartbeat round and returns its number. */
  startRound(): number {
    return ++this.#round
  }

  /** Assigns reads at `index` to the last round that was started. */
  waitForRound(index: Index, requests: readonly ReadRequest[]): void {
    this.#batches.push({ round: this.#round, index, requests })
  }

  /** Removes and returns the reads that are confirmed when a quorum has acknowledged `round`. */
  confirm(round: number): readonly ReadBatch[] {
    let confirmed = 0
    while (confirmed < this.#batches.length && this.#batches[confirmed]!.round <= round) {
      confirmed++
    }
    return this.#batches.splice(0, confirmed)
  }

  /**
   * Removes all reads when the leadership ends. Returns the contexts of the reads that this node
   * requested itself. Other nodes repeat their requests on their own.
   */
  clear(self: NodeId): readonly number[] {
    const requests = [...this.#batches.flatMap((batch) => batch.requests), ...this.#waiting]
    this.#waiting = []
    this.#batches = []
    return requests.filter(({ from }) => from === self).map(({ context }) => context)
  }
}

/** The responses to a `termCheck`. */
export interface TermCheck {
  /** The leader's commit index; 0 until the leader has responded. */
  index: Index
  /** The nodes that were in the current term after the reads began. */
  readonly witnesses: NodeId[]
}

/**
 * The reads that a follower forwards. All reads that wait when a Ready is taken are sent as one
 * request, with the context of the last one. A response also answers all earlier requests, because
 * its index is more recent.
 */
export class ForwardedReads {
  /** By the context of their request, until that is answered. */
  readonly termChecks: Map<number, TermCheck> = new Map()
  #waiting: number[] = []
  #sent: (readonly number[])[] = []
  #ticksSinceSent = 0

  get hasWaiting(): boolean {
    return this.#waiting.length > 0
  }

  add(context: number): void {
    this.#waiting.push(context)
  }

  /** Marks all waiting reads as sent. Returns the context for the request. */
  send(): number {
    const batch = this.#waiting
    this.#waiting = []
    this.#sent.push(batch)
    this.#ticksSinceSent = 0
    return batch.at(-1)!
  }

  /**
   * Called for each tick. Returns the context to send again after `ticks` without a response,
   * otherwise undefined.
   */
  retryAfter(ticks: number): number | undefined {
    if (this.#sent.length === 0 || ++this.#ticksSinceSent < ticks) {
      return undefined
    }
    this.#ticksSinceSent = 0
    return this.#sent.at(-1)!.at(-1)
  }

  /** Removes and returns the contexts that a response answers; none for a repeated response. */
  answered(context: number): readonly number[] {
    const at = this.#sent.findIndex((batch) => batch.at(-1) === context)
    const contexts = this.#sent.splice(0, at + 1).flat()
    for (const each of contexts) {
      this.termChecks.delete(each)
    }
    return contexts
  }

  /** Removes and returns all contexts, when the leader changes. */
  clear(): readonly number[] {
    const contexts = [...this.#sent.flat(), ...this.#waiting]
    this.#waiting = []
    this.#sent = []
    this.termChecks.clear()
    return contexts
  }
}
