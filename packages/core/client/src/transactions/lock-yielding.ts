// Programs written for SQLite wrap long reads in a plain BEGIN, which does not block writers in
// SQLite. In the gateway and in `createSqlite3`, a plain BEGIN that has only been reading for a while
// therefore trades the write lock for a snapshot of the same state
// (docs/reference/pragmas.md#plain-begin-and-begin-immediate).

import type { Clock, Timer } from '@quorumlite/runtime'
import {
  encodeStatement,
  isSlowPath,
  QuorumliteError,
  type Statement,
  type StatementResult,
} from '@quorumlite/wire'
import type { Deadline } from '../timing/deadline.ts'
import { sendStep } from './node-requests.ts'
import { type FirstSite, isOnNode, release } from './transaction-sites.ts'
import type { TransactionState } from './transaction-state.ts'
import type { WriteLockTicket } from './write-lock-ticket.ts'

/** A transaction that has not written releases the write lock this long after acquiring it. */
export const READING_HOLD_MS = 500
/** How often to check for a waiting write from the same client, which releases the lock early. */
export const WRITE_CHECK_MS = 50
/** A transaction with more savepoints and settings keeps the write lock, since a snapshot needs them all. */
const CONTROLS_MAX = 256

/** Decides when a plain BEGIN gives up the write lock. */
export class LockYielding {
  /** The savepoints and settings so far. Undefined once the transaction keeps the lock. */
  controls: Statement[] | undefined = []
  readonly #clock: Clock
  readonly #ticket: WriteLockTicket
  readonly #yieldLock: () => Promise<void>
  #timer: Timer

  constructor(clock: Clock, ticket: WriteLockTicket, yieldLock: () => Promise<void>) {
    this.#clock = clock
    this.#ticket = ticket
    this.#yieldLock = yieldLock
    this.#timer = this.#checkLater(WRITE_CHECK_MS)
  }

  onResult(statement: Statement, { columns }: StatementResult): void {
    const count = columns.length === 0 ? this.controls?.push(statement) : undefined
    if (count !== undefined && count > CONTROLS_MAX) this.controls = undefined
  }

  stop(): void {
    this.controls = undefined
    this.#timer.cancel()
  }

  /**
   * The next plain BEGIN waits for all of READING_HOLD_MS even if the write lock is given up
   * earlier. So it cannot change a row that this one has read, and is about to write.
   */
  #checkLater(heldMs: number): Timer {
    return this.#clock.setTimer(WRITE_CHECK_MS, () => {
      const { queue } = this.#ticket
      const isOver = heldMs >= READING_HOLD_MS
      const yielded = isOver || queue.isWriteLockWanted ? this.#yieldLock() : undefined
      if (isOver) void yielded?.then(() => queue.endReading(this.#ticket))
      else this.#timer = this.#checkLater(heldMs + WRITE_CHECK_MS)
    })
  }
}

/** Opens a snapshot with the savepoints and settings of a transaction. Undefined if that fails. */
export async function openSnapshot(
  { grant, context }: TransactionState,
  controls: readonly Statement[],
  deadline: Deadline,
): Promise<FirstSite['site'] | undefined> {
  let site: FirstSite['site'] | undefined
  try {
    const earlier = grant?.awaitEarlier(undefined)
    if (earlier) await deadline.race(earlier)
    site = (await context.beginSnapshot(deadline)).site
    for (const control of controls) {
      if (!isOnNode(site) && isSlowPath(await site.run(control, []))) {
        const handedOver: ReturnType<typeof site.handOver> = site.handOver(deadline)
        site = undefined
        site = await handedOver
      }
      if (isOnNode(site)) await sendStep(site, encodeStatement(control), deadline)
    }
    return site
  } catch (error) {
    if (site) release(site)
    if (error instanceof QuorumliteError) return undefined
    throw error
  }
}
