// Where a transaction runs at present, and what it holds: a ticket, a grant, timers and keep-alives.

import type { Clock, Timer } from '@quorumlite/runtime'
import {
  CONCURRENT_LOG_BYTES_MAX,
  QuorumliteError,
  type SlowPath,
  StatementLog,
} from '@quorumlite/wire'
import assert from 'node:assert'
import { LOCAL_TRANSACTION_MS } from '../limits.ts'
import type { Deadline } from '../timing/deadline.ts'
import { timedOut } from './transaction-errors.ts'
import {
  type FirstSite,
  isOnNode,
  type LocalTransaction,
  type NodeTransaction,
  rollBack,
  type TransactionStart,
} from './transaction-sites.ts'
import { UnlockedTransaction } from './unlocked-transaction.ts'
import { GrantTransaction, type WriteLockGrant } from './write-lock-grant.ts'
import type { WriteLockHolder, WriteLockTicket } from './write-lock-ticket.ts'

export interface MovingContext {
  readonly readOnly: boolean
  readonly concurrent: boolean
  /** False if the transaction is never replayed, so its statements need not be recorded. */
  readonly keepsLog: boolean
  /** The timeout for BEGIN, for each statement, and for COMMIT. */
  readonly timeoutMs: number
  /** For how long the transaction may stay open. The node may have granted less. */
  readonly durationMs: number
  /** The deadline of the whole transaction. */
  readonly scope: Deadline
  readonly clock: Clock
  /** Counts where the transaction has run, for the metrics. */
  readonly countPath: (path: SlowPath | 'local') => void
  /** Sends BEGIN to the present leader, for a transaction that has this much time left. */
  readonly beginAgain: (
    deadline: Deadline,
    durationMs: number,
    concurrent: boolean,
  ) => Promise<NodeTransaction>
  /** Acquires the write lock for a transaction without it. A plain BEGIN still has its ticket. */
  readonly beginLocked: (deadline: Deadline, yielded?: WriteLockTicket) => Promise<Beginning>
  /** Opens the snapshot on which a plain BEGIN continues. */
  readonly beginSnapshot: (deadline: Deadline) => Promise<Beginning>
}

/** Where a transaction has begun. It has a ticket if it holds the write lock. */
export interface Beginning extends FirstSite {
  readonly ticket?: WriteLockTicket
}

export type State =
  /** Statements run on the machine of the caller. */
  | { readonly name: 'local'; readonly site: LocalTransaction }
  /** The transaction has ended in its grant, and the leader has yet to verify its log. */
  | { readonly name: 'verifying' }
  /**
   * It waits for the place where it goes on, or replays its log on `node`. With `isLost`, it has lost
   * its earlier place, and with that the write lock.
   */
  | { readonly name: 'acquiring'; readonly isLost: boolean; readonly node?: NodeTransaction }
  /** Statements run on a node. */
  | { readonly name: 'onNode'; readonly node: NodeTransaction; readonly hold?: Disposable }
  /** The node has ended it, and can still be asked to confirm what it has read. */
  | { readonly name: 'rolledBack'; readonly node: NodeTransaction }
  | { readonly name: 'ended'; readonly reason: QuorumliteError }

const TRANSITIONS: Readonly<Record<State['name'], readonly State['name'][]>> = {
  local: ['verifying', 'acquiring', 'ended'],
  verifying: ['acquiring', 'ended'],
  acquiring: ['local', 'acquiring', 'onNode', 'ended'],
  onNode: ['acquiring', 'rolledBack', 'ended'],
  rolledBack: ['ended'],
  ended: [],
}

export const ACQUIRING: State = { name: 'acquiring', isLost: false }
/** A transaction that may stay open for longer gets no timer in the driver. */
const TIMER_MS_MAX = 24 * 3_600_000

/** The transaction whose state this is. */
export interface StateOwner extends WriteLockHolder {
  /** Called when the transaction has been open in the calling thread for too long. */
  moveInPause(): Promise<void>
}

export class TransactionState {
  readonly context: MovingContext
  /** Where a concurrent transaction has begun, if that is the calling thread. */
  readonly unlocked: UnlockedTransaction | undefined
  log: StatementLog
  start: TransactionStart
  /** Why the transaction has not begun in the calling thread, or has to leave it. */
  slowPath: SlowPath | undefined
  ticket: WriteLockTicket | undefined
  grant: WriteLockGrant | undefined
  /** The BEGIN under which the transaction or its grant could last write. */
  origin: NodeTransaction | undefined
  /** Also true while a plain BEGIN is on a snapshot. */
  isReadOnly: boolean
  durationMs = 0
  #endsAtMs = 0
  readonly #owner: StateOwner
  #current: State = ACQUIRING
  #isCounted = false
  /** Limits the time spent in the `local` state, and afterwards the ticket's lifetime. */
  #timer: Timer | undefined

  constructor(context: MovingContext, owner: StateOwner, beginning: Beginning) {
    const { readOnly, concurrent } = context
    const { site, slowPath, ticket } = beginning
    assert.equal(ticket === undefined, readOnly || concurrent)
    this.context = context
    this.#owner = owner
    this.log = new StatementLog(concurrent ? CONCURRENT_LOG_BYTES_MAX : undefined)
    if (!context.keepsLog) this.log.discard()
    this.unlocked = site instanceof UnlockedTransaction ? site : undefined
    this.start = site
    this.slowPath = slowPath
    this.isReadOnly = readOnly
    if (slowPath) this.#countPath()
    if (ticket) this.hold(ticket, site)
    else if (isOnNode(site) && concurrent) this.origin = site
    this.restartDuration()
    this.runOn(site)
  }

  get current(): State {
    return this.#current
  }

  get failure(): QuorumliteError | undefined {
    return this.#current.name === 'ended' ? this.#current.reason : undefined
  }

  get leftMs(): number {
    return Math.max(0, this.#endsAtMs - this.context.clock.nowMs())
  }

  /** Whether this is a concurrent transaction that has not asked for the write lock. */
  get isWithoutLock(): boolean {
    return this.context.concurrent && !this.ticket
  }

  get mayRunAgain(): boolean {
    const { name } = this.#current
    if (name === 'ended' || name === 'rolledBack' || this.isReadOnly) return false
    return this.log.statements !== undefined && this.origin?.begun.grant !== undefined
  }

  /** Records that the transaction has got the write lock at `site`. */
  hold(ticket: WriteLockTicket, site: FirstSite['site']): void {
    this.ticket = ticket
    ticket.holder = this.#owner
    this.isReadOnly = false
    this.grant = site instanceof GrantTransaction ? site.grant : undefined
    this.origin = isOnNode(site) ? site : this.grant?.node
  }

  restartDuration(): void {
    this.durationMs = this.origin?.begun.grant?.durationMs ?? this.context.durationMs
    this.#endsAtMs = this.context.clock.nowMs() + this.durationMs
  }

  /** Lets the next statements run at `site`. */
  runOn(site: FirstSite['site']): void {
    if (isOnNode(site)) {
      const { connection, begun } = site
      const onEnded = (error: QuorumliteError): void => this.#onUnnoticedEnd(error)
      const hold = this.isReadOnly ? undefined : connection.keepAlive(begun.transaction, onEnded)
      this.become(hold ? { name: 'onNode', node: site, hold } : { name: 'onNode', node: site })
      return this.limitTicket()
    }
    this.become({ name: 'local', site })
    const { unlocked } = this
    if (site !== unlocked) return this.#after(LOCAL_TRANSACTION_MS, () => this.#owner.moveInPause())
    const timeOut = (): unknown => this.fail(timedOut(this.durationMs))
    if (this.durationMs <= LOCAL_TRANSACTION_MS) return this.#after(this.durationMs, timeOut)
    this.#after(LOCAL_TRANSACTION_MS, () => {
      unlocked.register((cancellation) => this.fail(cancellation))
      this.#after(this.leftMs, timeOut)
    })
  }

  /** Changes the state, and returns the previous one. */
  become(next: State): State {
    const previous = this.#current
    if (!TRANSITIONS[previous.name].includes(next.name))
      assert.fail(`a transaction cannot go from ${previous.name} to ${next.name}`)
    if (previous.name === 'local') {
      this.#timer?.cancel()
      this.#countPath()
    }
    if (previous.name === 'onNode') previous.hold?.[Symbol.dispose]()
    if (next.name === 'ended') this.unlocked?.releaseKeys()
    this.#current = next
    return previous
  }

  /** Changes the state, and rolls back in the previous place. Returns the previous state. */
  leave(next: State, isMismatch = false): State {
    const previous = this.become(next)
    if (previous.name === 'local') previous.site.abandon()
    else if ('node' in previous && previous.node) rollBack(previous.node, isMismatch)
    return previous
  }

  /** Ends the transaction unless it has ended, and returns the reason of its end. */
  fail(reason: QuorumliteError, isMismatch = false): QuorumliteError {
    if (this.failure) return this.failure
    this.leave({ name: 'ended', reason }, isMismatch)
    this.#onUnnoticedEnd(reason)
    return reason
  }

  /** Ends the ticket when the transaction times out on the leader, even if that is unreachable. */
  limitTicket(): void {
    const { ticket } = this
    if (!ticket || this.isReadOnly) return this.#timer?.cancel()
    this.#after(this.leftMs, () => {
      ticket.queue.failCallsDuring(ticket, 'the open transaction timed out')
      this.endTicket()
    })
  }

  endTicket(): void {
    this.#timer?.cancel()
    this.ticket?.become('ended')
  }

  /**
   * The code of an explicit transaction may be waiting for a write of its client, which must not be
   * committed alone. So its ticket lasts until that code learns of the end, or an operator has
   * decided.
   */
  #onUnnoticedEnd({ code }: QuorumliteError): void {
    if (this.ticket?.state !== 'active') return
    const { kind } = this.ticket
    if (kind === 'function' || kind === 'commit' || code === 'CANCELLED') this.endTicket()
  }

  #after(delayMs: number, work: () => unknown): void {
    this.#timer?.cancel()
    if (delayMs <= TIMER_MS_MAX) this.#timer = this.context.clock.setTimer(delayMs, work)
  }

  #countPath(): void {
    if (!this.#isCounted) this.context.countPath(this.slowPath ?? 'local')
    this.#isCounted = true
  }
}
