// Committed entries are applied, in log order. On the leader the SQL worker has executed them before,
// as speculative commits.

export type ReplicationCommand =
  | PublishCommitCommand
  | ApplyCommitCommand
  | StageFragmentCommand
  | ApplyStagedCommitCommand
  | DiscardStagedCommitCommand
  | EncodeFragmentCommand
  | MarkAppliedCommand
  | AbortSpeculationCommand
  | SetLeadershipCommand

export type ReplicationReport = Applied | EncodedFragment

/** Publishes the oldest speculative commit of the database, which must be this one. */
export interface PublishCommitCommand {
  readonly kind: 'publishCommit'
  readonly database: number
  readonly speculation: number
}
/** Applies and publishes the commit of another node. */
export interface ApplyCommitCommand {
  readonly kind: 'applyCommit'
  readonly database: number
  /** Encoded page records. */
  readonly pages: Uint8Array
  /** False during recovery, when pages may be ahead of the log. */
  readonly verify: boolean
}
/**
 * Stages a fragment of a commit of another node. Readers do not see it. No other commit of the database
 * is applied before `applyStagedCommit` or `discardStagedCommit`.
 */
export interface StageFragmentCommand {
  readonly kind: 'stageFragment'
  readonly database: number
  /** Discards the fragments of an earlier commit. */
  readonly first: boolean
  readonly pages: Uint8Array
}
/** All fragments are staged: publishes the commit. `header` has their number. */
export interface ApplyStagedCommitCommand {
  readonly kind: 'applyStagedCommit'
  readonly database: number
  readonly header: Uint8Array
  readonly verify: boolean
}
/** The other fragments will not come, because the leader has changed. */
export interface DiscardStagedCommitCommand {
  readonly kind: 'discardStagedCommit'
  readonly database: number
}
/** Answer: `encodedFragment` with the next fragment of a speculative commit; `refused` if it was aborted. */
export interface EncodeFragmentCommand {
  readonly kind: 'encodeFragment'
  readonly requestId: number
  readonly database: number
  readonly speculation: number
}
/** All entries up to `index` were sent before. Answer: `applied`. */
export interface MarkAppliedCommand {
  readonly kind: 'markApplied'
  readonly index: number
}
/**
 * Aborts the speculative commits and the open write transaction of a database. Queued requests run in
 * the new epoch. The replica ignores results of older epochs.
 */
export interface AbortSpeculationCommand {
  readonly kind: 'abortSpeculation'
  readonly database: number
  readonly epoch: number
}
/**
 * With `term` > 0 this node leads, and writer queues run. With 0 it does not: queued requests fail with
 * NOT_LEADER, open write transactions with TRANSACTION_LOST, and all speculative commits are aborted.
 */
export interface SetLeadershipCommand {
  readonly kind: 'setLeadership'
  readonly term: number
  /** New epochs of the databases with speculative commits. */
  readonly epochs: readonly { readonly database: number; readonly epoch: number }[]
}

export interface Applied {
  readonly kind: 'applied'
  readonly index: number
}
export interface EncodedFragment {
  readonly kind: 'encodedFragment'
  readonly requestId: number
  /** Undefined after the last one. */
  readonly fragment: Uint8Array | undefined
  /** For `applyStagedCommit`; only after the last fragment. */
  readonly header: Uint8Array | undefined
}
