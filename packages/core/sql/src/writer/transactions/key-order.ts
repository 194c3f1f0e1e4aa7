import type { Connection, Footprint } from '@quorumlite/sqlite'
import {
  type Failure,
  KEY_CONFLICT_MESSAGE,
  type KeyRange,
  type KeyRequest,
} from '@quorumlite/wire'
import { failure } from '../../execution/errors.ts'
import { TransactionFootprint, UNKNOWN_FOOTPRINT } from '../../execution/transaction-footprint.ts'
import type { WriterServices } from '../writer-services.ts'
import { type Reservation, ReservedKeys } from './reserved-keys.ts'
import { SerialOrder } from './serial-order.ts'

const KEY_CONFLICT = failure('TRANSACTION_CONFLICT', KEY_CONFLICT_MESSAGE)

/**
 * Keeps the transactions of one database serializable while keys are reserved. It records what the
 * holder of the write lock reads and writes, and applies the rule of `SerialOrder` before each commit.
 * Without reservations, it records nothing.
 */
export class KeyOrder {
  readonly reserved: ReservedKeys = new ReservedKeys()
  readonly #services: Pick<WriterServices, 'engine' | 'leadership' | 'scheduler'>
  readonly #order = new SerialOrder()
  /** The term of the reservations. The commits of other leaders are not recorded. */
  #term = 0
  /** The transactions from this number on are ordered, but not committed yet. */
  #committed = 0
  #changesSchema = false
  /** The running transaction, if it is recorded, and the reserved keys that it was given. */
  #running: { readonly footprint: TransactionFootprint; readonly keys: KeyRange[] } | undefined

  constructor(services: Pick<WriterServices, 'engine' | 'leadership' | 'scheduler'>) {
    this.#services = services
  }

  /** As `ReservedKeys.reserve`. The write lock must be free. */
  reserve(writer: Connection, requests: readonly KeyRequest[], endsAtMs: number): Reservation {
    return this.reserved.reserve(writer, requests, endsAtMs, this.#order.next)
  }

  release(reservation: number): void {
    this.reserved.release(reservation)
    if (this.reserved.isEmpty) this.#order.forgetBefore(Infinity)
  }

  /** Called before each use of the write lock. It discards what the previous one has not committed. */
  begin(): void {
    const { leadership, scheduler } = this.#services
    this.#running = undefined
    this.#changesSchema = false
    this.#order.undoFrom(this.#committed)
    this.#committed = this.#order.next
    if (leadership.term !== this.#term) this.reserved.clear()
    this.#term = leadership.term
    if (!this.reserved.isEmpty) this.reserved.expire(scheduler.clock.nowMs())
    this.#order.forgetBefore(this.reserved.oldest)
  }

  /** Calls `run`, which runs statements of the present transaction with these keys. */
  record<T>(run: () => T, given?: readonly KeyRange[]): T {
    const keys = given?.filter(({ count }) => count > 0)
    if (this.reserved.isEmpty && !this.#running && !keys?.length) return run()
    const running = (this.#running ??= { footprint: new TransactionFootprint(), keys: [] })
    for (const range of keys ?? []) running.keys.push(range)
    return running.footprint.record(this.#services.engine, run)
  }

  /** Ends a transaction that is rolled back to its savepoint. */
  discardTransaction(): void {
    this.#running = undefined
  }

  /** Ends a transaction. Returns a conflict if it has no place in the serial order. */
  endTransaction(): Failure | undefined {
    const running = this.#running
    this.#running = undefined
    if (!running) return undefined
    const footprint = running.footprint.join()
    if (!footprint.isOvertaken) return this.#append(footprint)
    const since = this.reserved.since(running.keys)
    const isOrdered = since !== undefined && this.#order.insertEarlier(footprint, since)
    return isOrdered ? undefined : KEY_CONFLICT
  }

  /**
   * Called after each commit. `inThread` is set if a write thread has run it. A reservation is only
   * valid for the schema in which it was made.
   */
  onCommitted(inThread: { readonly footprint?: Footprint | undefined } | undefined): void {
    if (!inThread) this.endTransaction()
    else if (!this.reserved.isEmpty) this.#append(inThread.footprint ?? UNKNOWN_FOOTPRINT)
    this.#committed = this.#order.next
    if (this.#changesSchema) this.reserved.clear()
  }

  #append(footprint: Footprint): undefined {
    this.#changesSchema ||= footprint.changesSchema
    this.#order.append(footprint)
  }
}
