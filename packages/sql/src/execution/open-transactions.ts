import type { Timer } from '@quorumlite/runtime'
import {
  decodeStatement,
  errorToFailure,
  limitExceeded,
  type Failure,
  type Statement,
  type QuorumliteError,
} from '@quorumlite/wire'
import type { StepCommand } from '../protocol/request-messages.ts'
import type { SendReaderReport } from '../protocol/reader-thread-messages.ts'
import { failure, toStatementFailure } from './errors.ts'
import type { Scheduler } from './scheduler.ts'
import type { SqlLimits } from './sql-limits.ts'

/** An interactive transaction. It holds the writer of its database, or a snapshot. */
export interface OpenTransaction {
  readonly transaction: number
  step(requestId: number, statement: Statement): void
  commit(requestId: number): void
  /** Starts the idle time again, if the transaction has a limit for it. */
  touch?(): void
  /** Rolls back without a report. */
  rollback(): void
}

/** The open interactive transactions of all databases, by the ids that the replica gave them. */
export class OpenTransactions {
  readonly #report: SendReaderReport
  readonly #open = new Map<number, OpenTransaction>()

  constructor(report: SendReaderReport) {
    this.#report = report
  }

  add(transaction: OpenTransaction): void {
    this.#open.set(transaction.transaction, transaction)
  }

  remove(transaction: OpenTransaction): void {
    this.#open.delete(transaction.transaction)
  }

  /** Rolls back a transaction whose owner did not ask for it, and reports why. */
  end(open: OpenTransaction, why: Failure | Error): void {
    open.rollback()
    const failure = why instanceof Error ? errorToFailure(why) : why
    this.#report({ kind: 'transactionEnded', transaction: open.transaction, failure })
  }

  step({ requestId, transaction, statement }: StepCommand): void {
    const open = this.#open.get(transaction)
    if (!open) return this.#refuse(requestId, transaction)
    let decoded: Statement
    try {
      decoded = decodeStatement(statement)
    } catch (error) {
      const failure = toStatementFailure(error, {})
      return this.#report({ kind: 'refused', requestId, failure })
    }
    open.step(requestId, decoded)
  }

  touch(transaction: number): void {
    this.#open.get(transaction)?.touch?.()
  }

  commit(requestId: number, transaction: number): void {
    const open = this.#open.get(transaction)
    if (open) open.commit(requestId)
    else this.#refuse(requestId, transaction)
  }

  /** Succeeds also if the transaction is not open. */
  rollback(requestId: number, transaction: number): void {
    this.#open.get(transaction)?.rollback()
    this.#report({ kind: 'rolledBack', requestId })
  }

  #refuse(requestId: number, transaction: number): void {
    const why = failure('TRANSACTION_LOST', `transaction ${transaction} is not open any more`)
    this.#report({ kind: 'refused', requestId, failure: why })
  }
}

/** How often an idle transaction checks whether another client waits. */
const CONTENTION_CHECK_MS = 100

/** Ends an interactive transaction that is idle or open for too long. */
export class TransactionDeadline {
  readonly #scheduler: Scheduler
  readonly #limits: SqlLimits
  readonly #isContended: () => boolean
  readonly #onTimeout: (error: QuorumliteError) => void
  readonly #endsAtMs: number
  #idleSinceMs: number
  #timer: Timer
  #isCancelled = false

  constructor(
    scheduler: Scheduler,
    limits: SqlLimits,
    isContended: () => boolean,
    onTimeout: (error: QuorumliteError) => void,
  ) {
    this.#scheduler = scheduler
    this.#limits = limits
    this.#isContended = isContended
    this.#onTimeout = onTimeout
    this.#idleSinceMs = scheduler.clock.nowMs()
    this.#endsAtMs = this.#idleSinceMs + limits.transactionTotalMs
    this.#timer = this.#schedule()
  }

  /** The transaction was used: its idle time starts again. */
  touch(): void {
    this.#idleSinceMs = this.#scheduler.clock.nowMs()
  }

  cancel(): void {
    this.#isCancelled = true
    this.#timer.cancel()
  }

  #schedule(): Timer {
    const scheduler = this.#scheduler
    const { transactionIdleMs, contendedTransactionIdleMs } = this.#limits
    const nowMs = scheduler.clock.nowMs()
    const contendedAtMs = Math.max(
      this.#idleSinceMs + contendedTransactionIdleMs,
      nowMs + CONTENTION_CHECK_MS,
    )
    const atMs = Math.min(contendedAtMs, this.#idleSinceMs + transactionIdleMs, this.#endsAtMs)
    // Messages are read first: the next statement may have arrived while this thread was busy.
    return scheduler.setTimer(atMs - nowMs, () => scheduler.defer(() => this.#check()))
  }

  #check(): void {
    if (this.#isCancelled) return
    const { transactionIdleMs, contendedTransactionIdleMs } = this.#limits
    const nowMs = this.#scheduler.clock.nowMs()
    if (nowMs >= this.#endsAtMs) {
      this.#timeOut('transactionTotalMs', 'it was open')
    } else if (nowMs >= this.#idleSinceMs + transactionIdleMs) {
      this.#timeOut('transactionIdleMs', 'it was idle')
    } else if (nowMs >= this.#idleSinceMs + contendedTransactionIdleMs && this.#isContended()) {
      this.#timeOut('contendedTransactionIdleMs', 'another client waits, and it was idle')
    } else {
      this.#timer = this.#schedule()
    }
  }

  #timeOut(limit: keyof SqlLimits, why: string): void {
    const message = `the transaction was rolled back: ${why} for ${this.#limits[limit]} ms`
    this.#onTimeout(limitExceeded('TRANSACTION_TIMEOUT', limit, message))
  }
}
