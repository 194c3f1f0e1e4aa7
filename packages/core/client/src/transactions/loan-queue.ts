import type { Clock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { FAILED_LOAN_PAUSE_MS } from '../limits.ts'
import type { EmbeddedReads } from '../reads/embedded-reads.ts'
import { type Deadline, withCause } from '../timing/deadline.ts'
import { Loan, type LoanTransaction } from './loan.ts'
import type { NodeTransaction } from './transaction-sites.ts'

export interface LoanTerms {
  /** The leader enforces one duration for all transactions of a loan. */
  readonly durationMs: number
  readonly isDefaultDuration: boolean
  /** Whether the transaction may begin on top of others that are not committed yet. */
  readonly pipelined: boolean
}

interface Waiter {
  readonly terms: LoanTerms
  /** Undefined means that the waiter has to borrow the writer itself. */
  readonly resolve: (transaction: LoanTransaction | undefined) => void
}

/** The databases of a client whose last loan has failed a moment ago. */
export class FailedLoans {
  readonly #clock: Clock
  readonly #untilMs = new Map<string, number>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  add(database: string): void {
    for (const name of this.#untilMs.keys()) if (!this.has(name)) this.#untilMs.delete(name)
    this.#untilMs.set(database, this.#clock.nowMs() + FAILED_LOAN_PAUSE_MS)
  }

  has(database: string): boolean {
    const untilMs = this.#untilMs.get(database)
    return untilMs !== undefined && this.#clock.nowMs() < untilMs
  }
}

/**
 * The transactions of one client that wait for the writer of one database. The first one sends BEGIN,
 * and the others run in the loan that it gets.
 */
export class LoanQueue {
  readonly #database: string
  readonly #clock: Clock
  readonly #failed: FailedLoans
  readonly #onIdle: () => void
  readonly #waiters = new Set<Waiter>()
  #current: { readonly loan: Loan; readonly terms: LoanTerms } | undefined
  #isBorrowing = false
  #isReturnDue = false

  constructor(database: string, clock: Clock, failed: FailedLoans, onIdle: () => void) {
    this.#failed = failed
    this.#database = database
    this.#clock = clock
    this.#onIdle = onIdle
  }

  /**
   * Begins a transaction in the calling thread. If the node in this process lacks the leader's state,
   * it returns the transaction of `beginOnLeader` instead.
   *
   * @throws the errors of `beginOnLeader`; the deadline's reason
   */
  async begin(
    terms: LoanTerms,
    embedded: EmbeddedReads,
    deadline: Deadline,
    beginOnLeader: () => Promise<NodeTransaction>,
  ): Promise<LoanTransaction | NodeTransaction> {
    const joined = await this.#wait(terms, deadline)
    if (joined) return joined
    try {
      const node = await beginOnLeader()
      const [database, clock] = [this.#database, this.#clock]
      const grantedAtMs = clock.nowMs()
      const { grant, position } = node.begun
      const thread = embedded.transactions
      const writer = grant && thread && (await embedded.beginWriting(database, position!, grant))
      if (!writer) return node
      const onChange = (): void => void (this.#current?.loan === loan && this.#advance())
      const onFailure = (): void => this.#failed.add(database)
      const loan: Loan = new Loan({
        database,
        node,
        grantedAtMs,
        thread,
        writer,
        clock,
        onChange,
        onFailure,
      })
      this.#current = { loan, terms }
      return loan.begin()
    } finally {
      this.#isBorrowing = false
      this.#advance()
    }
  }

  #wait(terms: LoanTerms, deadline: Deadline): Promise<LoanTransaction | undefined> {
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        this.#waiters.delete(waiter)
        reject(withCause(deadline.reason!, waitedForOthers()))
        this.#advance()
      }
      const unsubscribe = deadline.onEnd(leave)
      const waiter: Waiter = {
        terms,
        resolve: (transaction) => {
          this.#waiters.delete(waiter)
          unsubscribe()
          resolve(transaction)
        },
      }
      this.#waiters.add(waiter)
      if (deadline.reason) leave()
      else this.#advance()
    })
  }

  #advance(): void {
    if (this.#isBorrowing || this.#current?.loan.isInUse) return
    const [next] = this.#waiters
    if (this.#current?.loan.isOpen) {
      const { loan, terms } = this.#current
      if (!next) return this.#returnIfUnused(loan)
      const isPipelined = next.terms.pipelined && !this.#failed.has(this.#database)
      if (loan.hasTimeLeft && hasSameDuration(terms, next.terms))
        return isPipelined || loan.isCommitted ? next.resolve(loan.begin()) : loan.flush()
    }
    const ended = this.#current?.loan
    this.#current = undefined
    if (ended?.isOpen) ended.giveBack()
    if (!next) return this.#onIdle()
    this.#isBorrowing = true
    next.resolve(undefined)
  }

  /**
   * Gives the writer back at the end of this turn of the event loop. Until then, the transactions
   * that have waited elsewhere for the end of the last one can still arrive.
   */
  #returnIfUnused(loan: Loan): void {
    if (this.#isReturnDue) return
    this.#isReturnDue = true
    this.#clock.setImmediate(() => {
      this.#isReturnDue = false
      if (loan.isOpen && !loan.isInUse && this.#waiters.size === 0) loan.giveBack()
      this.#advance()
    })
  }
}

function hasSameDuration(a: LoanTerms, b: LoanTerms): boolean {
  return a.durationMs === b.durationMs && a.isDefaultDuration === b.isDefaultDuration
}

function waitedForOthers(): QuorumliteError {
  const message = 'earlier transactions of this client held or waited for the writer'
  return new QuorumliteError('TIMEOUT', message)
}
