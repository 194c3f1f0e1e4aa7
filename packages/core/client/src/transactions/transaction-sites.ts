// The two places in which the statements of a transaction run: on a node, or in the calling thread
// of the application. A transaction can go from the calling thread to a node, and from one
// leader to the next.

import type {
  Begun,
  LocalOutcome,
  LoggedStatement,
  LogPosition,
  NowOrSoon,
  SlowPath,
  Statement,
} from '@quorumlite/wire'
import type { ConnectionPool } from '../connections/connection-pool.ts'
import type { MajorityWatch } from '../connections/majority-watch.ts'
import type { NodeConnection } from '../connections/node-connection.ts'
import type { Deadline } from '../timing/deadline.ts'
import type { ExactlyOnceRequests } from '../writes/exactly-once-requests.ts'

/** What the results of a transaction report of its beginning. */
export interface TransactionStart {
  readonly position: LogPosition
  readonly nodeId: number
}

/** A transaction that a node has begun. */
export interface NodeTransaction extends TransactionStart {
  readonly connection: NodeConnection
  readonly begun: Begun
  /**
   * The number of commits that have changed the database: at BEGIN, and since then by this client
   * alone. The transactions of a grant share it.
   */
  readonly ownSequence: { value: number }
  /** The last four belong to the cluster that has begun the transaction. */
  readonly pool: ConnectionPool
  readonly commits: ExactlyOnceRequests
  readonly majority: MajorityWatch
  readonly observe: (position: LogPosition | undefined) => void
}

/** A transaction that runs on the machine of its caller. */
export interface LocalTransaction extends TransactionStart {
  /**
   * Returns the reason if the statement does not fit. `handOver` or `abandon` has to follow then. The
   * outcome may come later, if it has to wait. Only `abandon` is called meanwhile.
   * `log` has the earlier statements, unless the transaction is read-only.
   */
  run(statement: Statement, log: readonly LoggedStatement[]): NowOrSoon<LocalOutcome | SlowPath>
  /** Ends the transaction in this thread, and resolves with one that can continue it on a node. */
  handOver(deadline: Deadline): Promise<NodeTransaction>
  abandon(): void
}

/** Where a transaction has begun. */
export interface FirstSite {
  readonly site: LocalTransaction | NodeTransaction
  /** Why that is on a node, although the process embeds one or has a page cache. */
  readonly slowPath?: SlowPath | undefined
}

/** Sends a rollback without waiting for it. It arrives before any later request on its connection. */
export function rollBack({ connection, begun }: NodeTransaction, isMismatch = false): void {
  connection.send({ kind: 'rollback', value: { transaction: begun.transaction, isMismatch } })
}

/** Releases the keys that a BEGIN has reserved, without waiting for the answer. */
export function releaseKeys(connection: NodeConnection, { reservation }: Begun): void {
  if (reservation) connection.send({ kind: 'rollback', value: { transaction: 0, reservation } })
}

export function isOnNode(site: FirstSite['site']): site is NodeTransaction {
  return 'connection' in site
}

/** Rolls back in a place that no transaction uses. */
export function release(site: FirstSite['site']): void {
  if (isOnNode(site)) rollBack(site)
  else site.abandon()
}
