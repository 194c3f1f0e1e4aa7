// Statements and their results.

import type * as pb from '../../generated/messages.js'

export type {
  BatchResult,
  ExecuteBatch,
  Statement,
  StatementDescription,
  StatementResult,
} from '../../generated/messages.js'

/** One transaction: all statements or none. */
export type StatementBatch = Omit<pb.ExecuteBatch, 'database'> & {
  /** Instead of statements. No encoded batch has it. */
  readonly capture?: CaptureRequest
}

/** A write that only the node can hand to the SQL worker, which knows no roles. */
export type CaptureRequest = (
  | { readonly kind: 'configureChanges'; readonly value: pb.ConfigureChangesRequest }
  | { readonly kind: 'trimChanges'; readonly value: pb.TrimChangesRequest }
  | { readonly kind: 'storeCursor'; readonly value: pb.StoreCursorRequest }
) & {
  /** Set by the leader: its timeline and the id of the database. A copy, a restore and a recovery have another. */
  readonly identity?: string
}

/** One write or several coalesced ones, encoded for the SQL worker. */
export interface EncodedWrites {
  readonly database: string
  /** 1: one transaction of all statements. More: a transaction for each statement. */
  readonly count: number
  readonly statements: Uint8Array
}

/** The stored result of a write. */
export type RecordedResult =
  | { readonly kind: 'ok'; readonly value: pb.BatchResult }
  | { readonly kind: 'failure'; readonly value: pb.Failure }
  | { readonly kind: 'notExecuted' }
  /** The write was committed. `limit` names the limit because of which its result is not stored. */
  | { readonly kind: 'resultNotKept'; readonly limit: string }
