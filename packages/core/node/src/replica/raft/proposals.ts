import { isUint8Array } from 'node:util/types'
import { NotLeaderError, ProposalDroppedError, type Entry, type RawNode } from '@quorumlite/raft'
import type { Execution } from '@quorumlite/sql'
import { SequentialIdMap } from '@quorumlite/wire'
import type { ApplyResult } from '../state-machine/apply-result.ts'

/** An entry that this leader wants in the log, or the entries of a fragmented commit. */
export interface Proposal {
  readonly payload: Uint8Array | FragmentSource
  /** Proposals with the same key keep their order. A proposal without a key may pass any other. */
  readonly orderingKey?: number | undefined
  /** The speculative commit that the entry makes durable. */
  readonly execution?: Execution | undefined
  /** Called when all entries of the proposal are in this node's log, before they are durable. */
  readonly onAppended?: (() => void) | undefined
  readonly onApplied: (entry: Entry, result: ApplyResult) => void
  /**
   * Called if the term ends before the proposal is applied. The entry may still be committed, but
   * this node no longer tracks it.
   */
  readonly onLost?: (() => void) | undefined
}

/** The entries of a fragmented commit, which are encoded one after the other. */
export interface FragmentSource {
  /**
   * Returns the next entry, or undefined while none is ready. The source wakes the Ready loop when
   * one becomes ready.
   */
  peek(): { readonly payload: Uint8Array; readonly last: boolean } | undefined
  /** Called when the entry that `peek` returned is in the log. */
  onProposed(): void
  /** Called when one of the entries, other than the last, is applied. */
  onFragmentApplied(): void
}

interface AppendedProposal extends Omit<Proposal, 'payload' | 'orderingKey'> {
  readonly term: number
}

/**
 * Keeps the proposals of this leader: in a queue until the Raft node accepts them, then by log
 * index until they are applied. All of them end with the term, because followers do not forward
 * proposals.
 *
 * Proposals for other databases may pass a fragmented commit. Only one fragmented commit is
 * proposed at a time, so that the log has positions at which none is incomplete. Checkpoints and
 * snapshots need such a position.
 */
export class Proposals {
  readonly #raft: RawNode
  readonly #wake: () => void
  #queue: Proposal[] = []
  /** The fragmented commit of which some fragments are in the log. */
  #fragmented: Proposal | undefined
  readonly #appended = new SequentialIdMap<AppendedProposal>()

  /** `wake` starts an iteration of the Ready loop, which calls `flush`. */
  constructor(raft: RawNode, wake: () => void) {
    this.#raft = raft
    this.#wake = wake
  }

  /** Whether all proposals have been applied. */
  get isEmpty(): boolean {
    return this.#queue.length === 0 && this.#appended.size === 0
  }

  /** The number of proposals that are not in the log yet. */
  get queued(): number {
    return this.#queue.length
  }

  enqueue(proposal: Proposal): void {
    this.#queue.push(proposal)
    this.#wake()
  }

  /** Tracks an entry of this term that is already in the log, until it is applied or lost. */
  follow(
    index: number,
    { execution, onAppended, onApplied, onLost }: Omit<Proposal, 'payload' | 'orderingKey'>,
  ): void {
    // The payload is not kept here, since the log has it.
    this.#appended.set(index, { term: this.#raft.term, execution, onApplied, onLost })
    onAppended?.()
  }

  /**
   * Passes queued proposals to the Raft node. Those that it does not accept stay in the queue,
   * which happens if too much is uncommitted or the leadership is being transferred.
   */
  flush(): void {
    if (this.#queue.length === 0) return
    const queue = this.#queue
    const left: Proposal[] = []
    const blocked = new Set<number>()
    let done = 0
    try {
      for (; done < queue.length; done++) {
        const proposal = queue[done]!
        const { orderingKey } = proposal
        const isBlocked = orderingKey !== undefined && blocked.has(orderingKey)
        if (!isBlocked && this.#propose(proposal)) continue
        left.push(proposal)
        if (orderingKey !== undefined) blocked.add(orderingKey)
      }
      this.#queue = left
    } catch (cause) {
      this.#queue = [...left, ...queue.slice(done)]
      if (cause instanceof NotLeaderError) this.#clearQueue()
      else if (!(cause instanceof ProposalDroppedError)) throw cause
    }
  }

  /**
   * Removes and returns the proposal that made this entry, if any. If the entry has another term,
   * it has replaced the proposed one, and the proposal is reported as lost.
   */
  take(entry: Entry): AppendedProposal | undefined {
    const proposal = this.#appended.get(entry.index)
    if (!proposal) return undefined
    this.#appended.delete(entry.index)
    if (proposal.term === entry.term) return proposal
    proposal.onLost?.()
    return undefined
  }

  /** Reports all proposals as lost. Called when the term has ended. */
  clear(): void {
    this.#clearQueue()
    const lost = this.#appended.entries()
    this.#appended.clear()
    for (const [, proposal] of lost) proposal.onLost?.()
  }

  #clearQueue(): void {
    const lost = this.#queue
    this.#queue = []
    this.#fragmented = undefined
    for (const proposal of lost) proposal.onLost?.()
  }

  /** Appends as much of the proposal as is ready. Returns whether all of it is in the log. */
  #propose(proposal: Proposal): boolean {
    const { payload } = proposal
    if (isUint8Array(payload)) {
      this.follow(this.#raft.propose(payload), proposal)
      return true
    }
    if (this.#fragmented && this.#fragmented !== proposal) return false
    for (let next = payload.peek(); next; next = payload.peek()) {
      this.#fragmented = proposal
      const index = this.#raft.propose(next.payload)
      payload.onProposed()
      if (next.last) {
        this.#fragmented = undefined
        this.follow(index, proposal)
        return true
      }
      const { execution } = proposal
      this.follow(index, { execution, onApplied: () => payload.onFragmentApplied() })
    }
    return false
  }
}
