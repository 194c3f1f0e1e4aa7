// A Ready: everything that the caller has to do next. README.md describes the duties for each
// field.

import type { Entry, HardState, Index, NodeId, Snapshot } from './log/entry.ts'
import type { Message } from './message.ts'

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader'

/** Volatile state, for routing and metrics. */
export interface SoftState {
  readonly leader: NodeId
  readonly role: Role
}

/** The response to `readIndex(context)`: the read may run when `index` is applied. */
export interface ReadState {
  readonly index: Index
  readonly context: number
}

export interface Ready {
  /** The leader and the role of this node, if either changed since the last Ready. */
  readonly softState: SoftState | undefined
  /** Write it. Undefined if it did not change. */
  readonly hardState: HardState | undefined
  /** Write them. They replace the log from the index of the first one on. */
  readonly entries: readonly Entry[]
  /** Install it durably, before the entries. It replaces the state machine and the whole log. */
  readonly snapshot: Snapshot | undefined
  /** Sync the write before acknowledging it. False if it only advances the commit index, or is empty. */
  readonly mustSync: boolean
  /**
   * The number of this write, for `acknowledgeAppend()`; 0 if there is none. A write may consist
   * only of `messagesAfterAppend`: then it is acknowledged when they are sent.
   */
  readonly appendSequence: number
  /** Send them immediately, in parallel to the write. */
  readonly messages: readonly Message[]
  /** Send them when this write and all earlier ones are durable: votes, and acknowledgements of appends. */
  readonly messagesAfterAppend: readonly Message[]
  /** Apply them in order, then call `acknowledgeApply()`. */
  readonly committedEntries: readonly Entry[]
  readonly readStates: readonly ReadState[]
  /** Contexts of reads that are not answered, because the leader changed. Request them again. */
  readonly droppedReads: readonly number[]
}
