import type { QuorumliteError } from '@quorumlite/wire'
import type { OpenTransaction } from '../api/transaction.ts'
import { rolledBack } from '../api/write-error.ts'
import type { Deadline } from '../timing/deadline.ts'
import { InteractiveTransaction, type TransactionContext } from './interactive-transaction.ts'

/** A transaction that the caller commits or rolls back. It disposes its scope at the end. */
export class ExplicitTransaction extends InteractiveTransaction implements OpenTransaction {
  readonly #scope: Deadline
  #isCommitted = false
  #committing: Promise<void> | undefined

  constructor(context: TransactionContext) {
    super(context)
    const { scope } = context
    this.#scope = scope
    const abandon = (): void => this.abandon(rolledBack(scope.reason as QuorumliteError))
    scope.onEnd(abandon)
    // The scope may have ended while BEGIN was being answered.
    if (scope.reason) abandon()
  }

  /** Repeated calls share one COMMIT, and its error: the outcome may be unknown, although the transaction has ended here. */
  override async commit(): Promise<void> {
    if (!this.#committing || this.#isCommitted) {
      if (this.ended) throw this.ended
      this.#committing = this.#commit()
    }
    await this.#committing
  }

  override async rollback(): Promise<void> {
    if (this.#isCommitted) throw this.ended
    // Any other end was a rollback.
    if (this.ended) return
    try {
      await super.rollback()
    } finally {
      this.#scope[Symbol.dispose]()
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.ended) await this.rollback()
    this.#scope[Symbol.dispose]()
  }

  async #commit(): Promise<void> {
    try {
      await super.commit()
      this.#isCommitted = true
    } finally {
      this.#scope[Symbol.dispose]()
    }
  }
}
