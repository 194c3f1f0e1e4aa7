import type { Timer } from '@quorumlite/runtime'
import {
  QuorumliteError,
  decodeStatement,
  errorToFailure,
  type Failure,
  type Statement,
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

/** Ends an interactive transaction that is idle or open for too long. */
export class TransactionDeadline {
  readonly #scheduler: Scheduler
  readonly #limits: SqlLimits
  readonly #onTimeout: (error: QuorumliteError) => void
  readonly #endsAtMs: number
  #idleSinceMs: number
  #timer: Timer

  constructor(
    scheduler: Scheduler,
    limits: SqlLimits,
    onTimeout: (error: QuorumliteError) => void,
  ) {
    this.#scheduler = scheduler
    this.#limits = limits
    this.#onTimeout = onTimeout
    this.#idleSinceMs = scheduler.clock.nowMs()
    this.#endsAtMs = this.#idleSinceMs + limits.transactionTotalMs
    this.#timer = scheduler.setTimer(limits.transactionIdleMs, () => this.#check())
  }

  /** The transaction was used: its idle time starts again. */
  touch(): void {
    this.#idleSinceMs = this.#scheduler.clock.nowMs()
  }

  cancel(): void {
    this.#timer.cancel()
  }

  #check(): void {
    const { transactionIdleMs, transactionTotalMs } = this.#limits
    const nowMs = this.#scheduler.clock.nowMs()
    const nextMs = Math.min(this.#idleSinceMs + transactionIdleMs, this.#endsAtMs)
    if (nowMs < nextMs) {
      this.#timer = this.#scheduler.setTimer(nextMs - nowMs, () => this.#check())
    } else if (nowMs >= this.#endsAtMs) {
      this.#onTimeout(timeout(`it was open for ${transactionTotalMs} ms`))
    } else {
      this.#onTimeout(timeout(`it was idle for ${transactionIdleMs} ms`))
    }
  }
}

function timeout(why: string): QuorumliteError {
  return new QuorumliteError('TRANSACTION_TIMEOUT', `the transaction was rolled back: ${why}`)
}
