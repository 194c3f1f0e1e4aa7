import type { Clock } from '@quorumlite/runtime'
import type { QuorumliteError, Statement, StatementResult } from '@quorumlite/wire'
import { COMMIT } from '../api/calls.ts'
import type { OpenTransaction } from '../api/transaction.ts'
import { rolledBack } from '../api/write-error.ts'
import type { CallSpan } from '../tracing/open-telemetry-tracer.ts'
import { InteractiveTransaction, type TransactionContext } from './interactive-transaction.ts'
import { LockYielding } from './lock-yielding.ts'
import { closed } from './statement-queue.ts'
import { TransactionGuard } from './transaction-guard.ts'
import type { StatementLimits } from './transaction-level.ts'

/** A transaction that the caller commits or rolls back. It disposes its scope at the end. */
export class ExplicitTransaction extends InteractiveTransaction implements OpenTransaction {
  readonly #context: TransactionContext
  /**
   * The transaction has no function, so the code that uses it counts as its code in the search for
   * deadlocks. The call of `begin()` cannot be marked: that would also mark the caller's caller.
   */
  readonly #guard: TransactionGuard | undefined
  #isCommitted = false
  #committing: Promise<void> | undefined
  /** Set for a plain BEGIN until its first write. */
  #yielding: LockYielding | undefined
  /** Set while a plain BEGIN gives up the write lock, or takes it again. */
  #moving: Promise<void> | undefined

  /** `marksUser` is false for adapters and sessions, whose calls come from contexts of their own. */
  constructor(context: TransactionContext, marksUser: boolean) {
    super(context)
    const { scope, readOnly, concurrent } = context
    this.#context = context
    this.queue.onEnd(() => context.admission.end(this.ended))
    scope.onEnd(() => this.abandon(rolledBack(scope.reason as QuorumliteError)))
    if (!marksUser || readOnly || concurrent) return
    const guard = new TransactionGuard('wait')
    guard.watch(this)
    this.#guard = guard
    this.queue.onEnd(() => guard.release())
  }

  /** False while a plain BEGIN is on a snapshot. */
  get holdsWriteLock(): boolean {
    return !this.begun.state.isReadOnly && !this.begun.failure
  }

  /** Lets the transaction give up the write lock, until `keepWriteLock` is called. */
  yieldWhileReading(clock: Clock): void {
    const yieldLock = async (): Promise<void> => {
      if (yielding.controls) await this.begun.yieldWriteLock(yielding.controls)
    }
    // The queue refuses the call once the transaction is ending.
    const enqueue = (): Promise<void> => this.#move(yieldLock).catch(() => undefined)
    const yielding = (this.#yielding = new LockYielding(clock, this.ticket!, enqueue))
    this.queue.onEnd(() => yielding.stop())
  }

  /** Resolves when `holdsWriteLock` no longer changes, so that the caller can end the transaction. */
  async settle(): Promise<void> {
    this.#yielding?.stop()
    await this.#moving?.catch(() => undefined)
  }

  /**
   * Makes the transaction hold the write lock until its end.
   *
   * @throws QuorumliteError TRANSACTION_CONFLICT, or the error of BEGIN. Both end the transaction.
   */
  keepWriteLock(): Promise<void> | undefined {
    if (!this.#yielding) return undefined
    this.#yielding.stop()
    this.#yielding = undefined
    return this.#move(async () => {
      if (!this.begun.state.isReadOnly) return
      await this.begun.takeWriteLock()
      if (this.begun.failure) this.abandon(this.begun.failure)
      if (this.ended) throw this.ended
    })
  }

  override send(
    statement: Statement,
    span?: CallSpan,
    limits?: StatementLimits,
  ): Promise<StatementResult> {
    const sent = super.send(statement, span, limits)
    const yielding = this.#yielding
    if (!yielding) return sent
    return sent.then((result) => {
      yielding.onResult(statement, result)
      return result
    })
  }

  /**
   * Commits the transaction. Repeated calls share one COMMIT and its error, because the outcome may
   * be unknown even though the transaction has ended in the driver.
   */
  override async commit(surplus?: unknown): Promise<void> {
    COMMIT.checkSurplus('commit()', surplus)
    if (!this.#committing || this.#isCommitted) {
      if (this.ended) throw await this.fail(this.ended)
      this.#committing = this.#commit()
    }
    await this.#committing
  }

  override async rollback(): Promise<void> {
    if (this.#isCommitted) throw this.ended
    using _scope = this.#context.scope
    if (this.#moving) this.abandon(closed('it was rolled back'))
    if (!this.ended) await super.rollback()
    else if (this.#mayActOnReads(this.ended)) await this.confirm()
  }

  /** `await using` reads this property in the function that owns the transaction. */
  get [Symbol.asyncDispose](): () => Promise<void> {
    this.#markUser()
    return async () => {
      // A lost transaction is not rolled back again: its error is already leaving the `using` block,
      // and a second error would hide it.
      if (!this.ended || this.ended.code === 'TRANSACTION_ROLLED_BACK') await this.rollback()
      this.#context.scope[Symbol.dispose]()
    }
  }

  protected override enqueue<T>(run: () => Promise<T>): Promise<T> {
    this.#markUser()
    return super.enqueue(run)
  }

  #move(work: () => Promise<void>): Promise<void> {
    const moving = this.queue.add(work).finally(() => {
      if (this.#moving === moving) this.#moving = undefined
    })
    return (this.#moving = moving)
  }

  #markUser(): void {
    if (!this.ended) this.#guard?.enter()
  }

  /**
   * Whether the caller may still rely on what the ended transaction has read, so that `rollback`
   * has to confirm it. In the other cases the caller knows of the failure, and a second error would
   * hide it.
   */
  #mayActOnReads({ code }: QuorumliteError): boolean {
    if (code === 'TRANSACTION_ROLLED_BACK') return true
    return this.#context.concurrent && code !== 'INVALID_ARGUMENT'
  }

  async #commit(): Promise<void> {
    using _scope = this.#context.scope
    await super.commit()
    this.#isCommitted = true
  }
}
