import { QuorumliteError, failureToError, type Failure, errorToFailure } from '@quorumlite/wire'
import type { RequestMetrics } from '../monitoring/request-metrics.ts'
import type { Replica } from '../replica/replica.ts'
import type { ReadBasis } from '../replica/writes/writer-epochs.ts'
import { sqlOfStep } from './activity-sql.ts'
import type { ClientQuotas } from './quotas/client-quotas.ts'
import type { Responder, ResponseStream } from './responder.ts'
import type { Reader } from './access/feed-access.ts'
import type { TransactionRegistry } from './transaction-registry.ts'

export interface OpenTransaction {
  readonly database: number
  readonly name: string
  readonly readOnly: boolean
  readonly concurrent: boolean
  /** What has to precede its SQL. Table grants that are added later do not apply to it. */
  readonly restriction: string
  /** The principal as it was at BEGIN, because the snapshot is older than any later grant. */
  readonly reader: Reader
  /**
   * The term in which the transaction began. A rollback uses it to confirm that what the transaction
   * has read was current. Undefined if the transaction is read-only.
   */
  readonly basis: ReadBasis | undefined
  /** Whether the transaction is concurrent, and has not taken the write lock. */
  isUnlocked: boolean
  /** Fails the BEGIN and rolls the transaction back. Set only until BEGIN is answered. */
  refuseBegin?: ((error: QuorumliteError) => void) | undefined
  readonly startedMs: number
  /** The request id of its BEGIN at the SQL worker; 0 when that is answered. */
  beginning: number
  /** The statements of the transaction that are not answered yet. */
  readonly steps: Set<Responder>
  lastStep: Responder | undefined
  /** Whether its driver may run it again on the next leader. */
  readonly keepsLog: boolean
  /** How often the client has committed and kept the write lock, which it was granted. */
  grantCommits: number
  /** The size of the logs that it has sent ahead of its next commit. */
  aheadBytes: number
  /** Whether the client may commit statement logs, in which it chooses timestamps and random values. */
  readonly mayCommitLogs: boolean
  /** When it acquired the write lock. Set only if a page cache would shorten the transaction. */
  uncachedSinceMs: number | undefined
  readonly isLong: boolean
  /** Since when it has held the write lock without a request. Unset if it is long. */
  idleSinceMs: number | undefined
}

/**
 * For each stream, the errors of at most this many ended transactions are kept until the client
 * asks for them.
 */
const ENDED_MAX = 256

/** The transactions that are open on one client stream, and the reasons why others have ended. */
export class StreamTransactions {
  readonly #replica: Replica
  readonly #registry: TransactionRegistry
  readonly #quotas: ClientQuotas
  readonly #stream: ResponseStream
  readonly #metrics: RequestMetrics | undefined
  readonly #open = new Map<number, OpenTransaction>()
  /**
   * The transactions that have ended without their client asking for it, each with the error that
   * the next request about it gets.
   */
  readonly #ended = new Map<number, { error: QuorumliteError; basis: ReadBasis | undefined }>()
  #closed = false

  constructor(
    replica: Replica,
    registry: TransactionRegistry,
    quotas: ClientQuotas,
    stream: ResponseStream,
    metrics: RequestMetrics | undefined,
  ) {
    this.#replica = replica
    this.#registry = registry
    this.#quotas = quotas
    this.#stream = stream
    this.#metrics = metrics
  }

  /** The open transactions by id, including those that still wait for the write lock. */
  get open(): ReadonlyMap<number, OpenTransaction> {
    return this.#open
  }

  get isClosed(): boolean {
    return this.#closed
  }

  /** Returns the id of the new transaction. */
  add(open: OpenTransaction): number {
    const transaction = this.#registry.open((error) =>
      this.#onEnded(transaction, error, open.basis),
    )
    this.#open.set(transaction, open)
    if (!open.readOnly) this.#replica.writes.openTransactions.set(transaction, open.name)
    return transaction
  }

  /** Whether a statement of this transaction has to get the write lock first. */
  waitsForWriteLock(transaction: number): boolean {
    const open = this.#open.get(transaction)
    return open !== undefined && !open.readOnly && (open.isUnlocked || open.beginning > 0)
  }

  /** Returns the error of a transaction that has ended without its client asking for it. */
  endOf(transaction: number): QuorumliteError | undefined {
    return this.#ended.get(transaction)?.error
  }

  /** Returns the basis of an open or ended transaction, and forgets why it has ended. */
  takeBasis(transaction: number): ReadBasis | undefined {
    const basis = (this.#open.get(transaction) ?? this.#ended.get(transaction))?.basis
    this.#ended.delete(transaction)
    return basis
  }

  /**
   * Interrupts the statements of a transaction, and rolls it back. They and all later ones fail
   * with `error`.
   */
  interrupt(transaction: number, error: QuorumliteError): void {
    const open = this.#open.get(transaction)
    if (!open) return
    for (const { stepId } of open.steps) this.#replica.sql.interrupt(stepId)
    if (open.refuseBegin) return open.refuseBegin(error)
    this.#announceEnd(transaction, error)
    this.abandon(transaction)
    this.#onEnded(transaction, error, open.basis)
  }

  close(): void {
    this.#closed = true
    for (const transaction of this.#open.keys()) this.abandon(transaction)
  }

  /** Rolls a transaction back without a response, if it is open on this stream. */
  abandon(transaction: number): void {
    if (!this.#open.has(transaction)) return
    this.forget(transaction)
    this.#replica.sql.ask({ kind: 'rollback', transaction }, () => undefined)
  }

  /**
   * Returns the error for a statement that the SQL worker has refused. If the transaction was ended
   * before or during the statement, the recorded reason is used, which the SQL worker does not
   * know.
   */
  reasonOf(transaction: number, failure: Failure): QuorumliteError {
    const ended = this.#ended.get(transaction)?.error
    const isReason = failure.code === 'TRANSACTION_LOST' || ended?.code === 'CANCELLED'
    return ended && isReason ? ended : failureToError(failure)
  }

  becomeIdle(open: OpenTransaction): void {
    if (open.readOnly || open.isUnlocked || open.isLong || open.steps.size > 0) return
    open.idleSinceMs = this.#replica.clock.nowMs()
  }

  /** `next` returns the SQL that has just arrived. It is shown if none has come before it. */
  endIdleTime(open: OpenTransaction, next: () => readonly string[]): void {
    const { idleSinceMs, lastStep, name } = open
    if (idleSinceMs === undefined) return
    open.idleSinceMs = undefined
    const idleMs = this.#replica.clock.nowMs() - idleSinceMs
    this.#metrics?.idleLocks.add(name, idleMs, () => (lastStep ? sqlOfStep(lastStep) : next())[0])
  }

  requireOpen(transaction: number): OpenTransaction {
    const open = this.#open.get(transaction)
    if (open) return open
    const error = this.#ended.get(transaction)?.error
    throw error ?? new QuorumliteError('TRANSACTION_LOST', `transaction ${transaction} is not open`)
  }

  forget(transaction: number): void {
    const open = this.#open.get(transaction)
    if (open?.readOnly) this.#quotas.openReads.release(this.#stream, 1, open.database)
    else if (open) this.#quotas.transactions.release(this.#stream)
    if (open) this.endIdleTime(open, () => [])
    if (open?.uncachedSinceMs !== undefined)
      this.#metrics?.remoteLocks.add(open.name, this.#replica.clock.nowMs() - open.uncachedSinceMs)
    this.#open.delete(transaction)
    this.#replica.writes.openTransactions.delete(transaction)
    this.#registry.close(transaction)
  }

  #onEnded(transaction: number, error: QuorumliteError, basis: ReadBasis | undefined): void {
    this.#announceEnd(transaction, error)
    this.forget(transaction)
    this.#ended.set(transaction, { error, basis })
    if (this.#ended.size <= ENDED_MAX) return
    const [oldest] = this.#ended.keys()
    if (oldest !== undefined) this.#ended.delete(oldest)
  }

  /**
   * Tells a driver at once that a transaction was cancelled or has timed out. If this node failed
   * before the next statement, the driver would otherwise run the transaction on the next leader.
   */
  #announceEnd(transaction: number, error: QuorumliteError): void {
    const isFinal = error.code === 'CANCELLED' || error.code === 'TRANSACTION_TIMEOUT'
    if (!isFinal || !this.#open.get(transaction)?.keepsLog) return
    const value = { transaction, failure: errorToFailure(error) }
    this.#stream.sendUnasked({ kind: 'transactionEnded', value })
  }
}
