import type { QuorumliteError } from '@quorumlite/wire'
import assert from 'node:assert'
import type { NodeConnection } from '../connections/node-connection.ts'

/** What the queue needs from a transaction that has got the write lock. */
export interface WriteLockHolder {
  /** Why the transaction cannot go on. Its caller may not know that yet. */
  readonly failure: QuorumliteError | undefined
  /** Whether it has lost the write lock. With `leader`, also whether it has got it from another node. */
  mayHaveLostWriteLock(leader?: NodeConnection): boolean
  /** Resolves when it has the write lock again, if it had lost it, or has ended. It never rejects. */
  recover(): Promise<void>
  /** As `WriteLockGrant.awaitEarlier`. */
  awaitEarlier(sql: string | undefined): Promise<unknown> | undefined
}

/** What the users of a ticket need from its `WriteLockQueue`, which describes these members. */
export interface TicketQueue {
  readonly database: string
  readonly active: WriteLockTicket | undefined
  readonly isWriteLockWanted: boolean
  afterEarlier(ticket: WriteLockTicket): Promise<void>
  failCallsDuring(ticket: WriteLockTicket, why: string): void
  endReading(ticket: WriteLockTicket): void
  onTicketChanged(ticket: WriteLockTicket): void
}

/**
 * - `function`: a transaction of `transaction()`. The driver knows which calls its function makes.
 * - `explicit`: one of `begin()`. Its code may be waiting for any call that was made during it.
 * - `deferred`: an explicit one that may give up the write lock while it only reads.
 * - `commit`: a concurrent one. It takes the lock only to commit, when its code has finished.
 */
export type TicketKind = 'function' | 'explicit' | 'deferred' | 'commit'

/**
 * - `waiting` for earlier transactions of the client.
 * - `active`: it holds the write lock, or has asked the leader for it. A queue has at most one such
 *   ticket.
 * - `yielded`: it has given up the write lock, and may ask for it again.
 * - `ending`: it waits for the outcome of its COMMIT or ROLLBACK, and may still have to run again.
 */
type TicketState = 'waiting' | 'active' | 'yielded' | 'ending' | 'ended'

const TRANSITIONS: Readonly<Record<TicketState, readonly TicketState[]>> = {
  waiting: ['active', 'ended'],
  active: ['yielded', 'ending', 'ended'],
  yielded: ['waiting', 'ended'],
  ending: ['ended'],
  ended: [],
}

/** The place of one transaction in a `WriteLockQueue`. */
export class WriteLockTicket {
  readonly queue: TicketQueue
  readonly kind: TicketKind
  /** Set when the transaction has got the write lock, and until it gives that up. */
  holder: WriteLockHolder | undefined
  /** Whether the client has read the database outside of the transaction since that began. */
  hasReadOutside = false
  /** The queues of other databases in which calls from the code of the transaction wait. */
  readonly awaited: TicketQueue[] = []
  #state: TicketState = 'waiting'

  constructor(queue: TicketQueue, kind: TicketKind) {
    this.queue = queue
    this.kind = kind
  }

  get state(): TicketState {
    return this.#state
  }

  /** Does nothing after the end of the ticket, which a timeout can cause at any moment. */
  become(next: TicketState): void {
    if (this.#state === 'ended') return
    assert(TRANSITIONS[this.#state].includes(next), 'the ticket may change to this state')
    this.#state = next
    if (next === 'yielded') this.holder = undefined
    this.queue.onTicketChanged(this)
  }
}
