import { decodeStatement, errorToFailure, type Failure, type Statement } from '@quorumlite/wire'
import type { SendReaderReport } from '../protocol/messages.ts'
import type { GrantLogs, ReplayAheadCommand, StepCommand } from '../protocol/request-messages.ts'
import { failure, toStatementFailure } from './errors.ts'

/** An interactive transaction. It holds the write lock of its database, or a snapshot. */
export interface OpenTransaction {
  readonly transaction: number
  step(requestId: number, statement: Statement): void
  commit(requestId: number, grant?: GrantLogs): void
  replayAhead?(command: ReplayAheadCommand): void
  /** Restarts the idle timeout, if the transaction has one. */
  touch?(isKeepAlive: boolean): void
  /** Refuses the request if it waits for this transaction. Returns whether it did. */
  withdrawBlocked?(requestId: number): boolean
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

  touch(transaction: number, isKeepAlive: boolean): void {
    this.#open.get(transaction)?.touch?.(isKeepAlive)
  }

  replayAhead(command: ReplayAheadCommand): void {
    this.#open.get(command.transaction)?.replayAhead?.(command)
  }

  withdrawBlocked(requestId: number): void {
    for (const open of this.#open.values()) if (open.withdrawBlocked?.(requestId)) return
  }

  commit(requestId: number, transaction: number, grant?: GrantLogs): void {
    const open = this.#open.get(transaction)
    if (open) open.commit(requestId, grant)
    else this.#refuse(requestId, transaction)
  }

  /** Rolls back and reports `rolledBack`, even if the transaction is no longer open. */
  rollback(requestId: number, transaction: number): void {
    this.#open.get(transaction)?.rollback()
    this.#report({ kind: 'rolledBack', requestId })
  }

  #refuse(requestId: number, transaction: number): void {
    const why = failure('TRANSACTION_LOST', `transaction ${transaction} is no longer open`)
    this.#report({ kind: 'refused', requestId, failure: why })
  }
}
