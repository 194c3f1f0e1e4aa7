// The types that describe what the clients of a node are doing. A later release may add values to
// the unions below.

export type {
  ActivityList,
  ActivityRecord,
  BlockedWrites,
  MigrationLabel,
} from '../../generated/messages.js'

/**
 * The type of an activity. A statement in a transaction is reported as a `write`, or as a `query`
 * if the transaction is read-only.
 */
export type ActivityKind =
  | 'client'
  | 'transaction'
  | 'write'
  | 'query'
  | 'import'
  | 'export'
  | 'pages'
  | 'commits'

/** A client or transaction is `running` while a statement is in progress, and `idle` otherwise. */
export type ActivityState = 'running' | 'waiting' | 'idle'

/**
 * What an activity is waiting for:
 * - `writer`: the database's write lock, which a transaction may be holding.
 * - `thread`: the SQL worker or a reader thread, which is busy with another statement.
 * - `leader`: this node to catch up enough to serve the read, or the leader to accept writes. A
 *   commit stream also reports this while it waits for the next commit.
 * - `majority`: a majority of the voters to store a write that has already executed.
 * - `client`: the client to send the transaction's next statement, or to read rows.
 */
export type ActivityWait = 'writer' | 'thread' | 'leader' | 'majority' | 'client'

/**
 * What a long write is doing:
 * - `executing`: running its statements.
 * - `checking`: checking the foreign keys of a migration.
 * - `replicating`: sending its pages to the other nodes.
 * - `catching up`: applying the rows that other writes have changed meanwhile.
 * - `committing`: making its result visible.
 */
export type WritePhase = 'executing' | 'checking' | 'replicating' | 'catching up' | 'committing'

/**
 * The result of canceling an activity:
 * - `cancelled`: the activity was stopped, and made no changes.
 * - `finished`: it completed before it could be stopped. A write may have been committed.
 * - `pending`: it did not stop within one second. A write that is waiting for a `thread` stops when
 *   the thread becomes free. A write that is waiting for the `majority` cannot be stopped, unless
 *   it is large and still has pages to replicate.
 */
export type CancelOutcome = 'cancelled' | 'finished' | 'pending'
