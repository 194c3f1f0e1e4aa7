// Statements and their results.

import type * as pb from '../../generated/messages.js'

export type {
  BatchResult,
  ExecuteBatch,
  KeyRange,
  KeyRequest,
  LoggedStatement,
  Statement,
  StatementDescription,
  StatementResult,
  TransactionLog,
} from '../../generated/messages.js'

/** One transaction: all statements or none. */
export type StatementBatch = Omit<pb.ExecuteBatch, 'database'> & {
  /**
   * A request about the change feed, which runs instead of statements. Encoded batches never have
   * it.
   */
  readonly capture?: CaptureRequest
}

/**
 * A write that configures the change feed or stores a cursor. The SQL worker knows no access roles,
 * so only the node can hand it such a request; a client cannot put one into a batch.
 */
export type CaptureRequest = (
  | { readonly kind: 'configureChanges'; readonly value: pb.ConfigureChangesRequest }
  | { readonly kind: 'trimChanges'; readonly value: pb.TrimChangesRequest }
  | { readonly kind: 'storeCursor'; readonly value: pb.StoreCursorRequest }
) & {
  /**
   * The timeline and the id of the database, set by the leader. A copy, a restore and a recovery
   * each result in a different identity.
   */
  readonly identity?: string
}

/** One write or several coalesced ones, encoded for the SQL worker. */
export interface EncodedWrites {
  readonly database: string
  /**
   * The number of writes. If it is 1, all statements form one transaction. Otherwise each statement
   * is a transaction.
   */
  readonly count: number
  readonly statements: Uint8Array
}

/** The stored result of a write. */
export type RecordedResult =
  | { readonly kind: 'ok'; readonly value: pb.BatchResult }
  | { readonly kind: 'failure'; readonly value: pb.Failure }
  /** With `isNumberReused`, the reason is that a different write has taken the sequence number. */
  | { readonly kind: 'notExecuted'; readonly isNumberReused?: true }
  /**
   * The write was committed, but its result was not stored. `limit` names the limit that prevented
   * it.
   */
  | { readonly kind: 'resultNotKept'; readonly limit: string }
