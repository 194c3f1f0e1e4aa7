// Prevents a partial commit when the function of a transaction writes through the outer database
// object instead of `tx`, which is an easy mistake with an ORM. Such a write waits for the
// transaction, which waits for the write. If the write were sent, the node would run it as soon as
// the transaction has timed out, and commit it without the rest of the work.

import { RunningFunction } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import type { Transaction } from '../api/transaction.ts'
import { WriteError } from '../api/write-error.ts'
import type { Deadline } from '../timing/deadline.ts'

/** What a guard needs from the driver's transaction. */
export interface Guardable extends Transaction {
  readonly ended: QuorumliteError | undefined
  /** Whether the transaction blocks other writers: it has begun, and is not concurrent. */
  readonly holdsWriter: boolean
  abandon(reason: QuorumliteError): void
  /**
   * Makes the client pass its other writes to the database through `guard`. Returns a function that
   * ends this.
   */
  addGuard(guard: TransactionGuard): () => void
}

/**
 * Guards one transaction of an adapter or of `begin()` against other writes of the same client:
 * - A write from the async context of the transaction's function fails at once, and rolls the
 *   transaction back.
 * - Any other write may come from that function too, because not all tools pass their context on.
 *   While the transaction holds the writer, such a write is held back until `release` shows that
 *   the function is not waiting for it.
 */
export class TransactionGuard {
  readonly #function = new RunningFunction(this)
  readonly #end: Promise<'released' | 'expired'>
  #settle!: (end: 'released' | 'expired') => void
  #transaction: Guardable | undefined
  #remove: (() => void) | undefined
  #isProbing = false
  #isExpired = false

  constructor() {
    this.#end = new Promise((resolve) => (this.#settle = resolve))
  }

  /** Whether the caller is in the context of `call` or `enter`. */
  get isCurrent(): boolean {
    return RunningFunction.holds(this)
  }

  get delaysWrites(): boolean {
    return this.#transaction?.holdsWriter ?? false
  }

  /** Resolves when the guard delays no more writes. */
  get ended(): Promise<unknown> {
    return this.#end
  }

  call<T>(work: () => T): T {
    return this.#function.call(work)
  }

  /**
   * Marks the rest of the calling async function as the transaction's function. It replaces `call`
   * for tools that call that function themselves, and needs `trackAsyncContext`.
   */
  enter(): void {
    this.#function.enter()
  }

  /**
   * Begins to guard a transaction that can write. A wrapper around the driver's transaction is not
   * guarded.
   */
  watch(transaction: Transaction): void {
    if (!('addGuard' in transaction)) return
    this.#transaction = transaction as Guardable
    this.#remove = this.#transaction.addGuard(this)
  }

  /**
   * Lets the waiting writes be sent. Called when the transaction's function has returned or thrown.
   */
  release(): void {
    this.#function[Symbol.dispose]()
    this.#remove?.()
    this.#remove = undefined
    this.#settle('released')
  }

  /**
   * Fails the waiting writes, and lets later ones pass without waiting. Called when the transaction
   * has ended while its function still runs.
   */
  expire(): void {
    this.#isExpired = true
    this.#settle('expired')
  }

  /**
   * Called when the transaction has ended. Usually its owner knows that, and the waiting writes are
   * sent. If only `#probe` has found it out, the owner may still be waiting for them, so they fail.
   */
  onEnded(): void {
    if (this.#isProbing) this.expire()
    this.release()
  }

  /**
   * Refuses a write from within the transaction's function, and rolls the transaction back.
   *
   * @throws QuorumliteError INVALID_ARGUMENT if the caller is that function
   */
  checkOutside(database: string): void {
    if (!this.isCurrent) return
    const error = writeWithinTransaction(database)
    this.#transaction?.abandon(error)
    throw error
  }

  /** Resolves when a write may be sent. @throws WriteError NOT_EXECUTED, ABORTED, CLOSED */
  async admit(deadline: Deadline): Promise<void> {
    if (this.#isExpired) return
    const end = await deadline.race(this.#end).catch((reason: QuorumliteError) => {
      this.#probe()
      throw notSent(reason.message, reason)
    })
    if (end === 'expired') throw notSent('that transaction has timed out')
  }

  /**
   * Sends a query to find out whether the node has ended the transaction. Otherwise a transaction
   * that its owner never ends would delay this client's writes forever.
   */
  #probe(): void {
    const transaction = this.#transaction
    if (!transaction || this.#isProbing) return
    this.#isProbing = true
    const check = (): void => {
      this.#isProbing = false
      if (transaction.ended) this.expire()
    }
    transaction.query('select 1').then(check, check)
  }
}

export function writeWithinTransaction(database: string): QuorumliteError {
  return new QuorumliteError(
    'INVALID_ARGUMENT',
    `use \`tx\` inside transaction(): this write to database '${database}' would wait for the transaction that it is called from`,
    {
      hint: 'Write through the `tx` that the function receives. Start a write that is not part of the transaction after the transaction has ended.',
    },
  )
}

function notSent(why: string, cause?: QuorumliteError): WriteError {
  const isCancelled = cause?.code === 'ABORTED' || cause?.code === 'CLOSED'
  const message = `the write was not executed: it waited for an open transaction of this client, and ${why}`
  const hint =
    'Within a transaction, write through its `tx`. Otherwise send the write again: it had no effect.'
  return new WriteError(isCancelled ? cause.code : 'NOT_EXECUTED', 'not-executed', message, {
    cause,
    hint,
  })
}
