import type { Clock } from '@quorumlite/runtime'
import { isSlowPath } from '@quorumlite/wire'
import { FAILED_LOAN_PAUSE_MS } from '../limits.ts'
import type { EmbeddedReads } from '../reads/embedded-reads.ts'
import type { Deadline } from '../timing/deadline.ts'
import { Loan } from './loan.ts'
import type { FirstSite, NodeTransaction } from './transaction-sites.ts'

export interface LoanTerms {
  /** The leader enforces one duration for all transactions of a loan. */
  readonly durationMs: number | undefined
  readonly isDefaultDuration: boolean | undefined
  /** Whether the transaction may begin on top of others that are not committed yet. */
  readonly pipelined: boolean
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
 * Decides where the transaction runs whose ticket is active: in the loan of the one before it, in a
 * new loan, or on the leader.
 */
export class Borrower {
  readonly #database: string
  readonly #clock: Clock
  readonly #failed: FailedLoans
  #current: { readonly loan: Loan; readonly terms: LoanTerms } | undefined

  constructor(database: string, clock: Clock, failed: FailedLoans) {
    this.#database = database
    this.#clock = clock
    this.#failed = failed
  }

  get hasLoan(): boolean {
    return this.#current?.loan.isOpen ?? false
  }

  /**
   * Begins a transaction on this machine. Without `embedded`, or if that node lacks the leader's
   * state, it returns the transaction of `beginOnLeader` instead.
   *
   * @throws the errors of `beginOnLeader`; the deadline's reason
   */
  async begin(
    terms: LoanTerms,
    embedded: EmbeddedReads | undefined,
    deadline: Deadline,
    beginOnLeader: () => Promise<NodeTransaction>,
  ): Promise<FirstSite> {
    const [database, clock] = [this.#database, this.#clock]
    const shared = embedded && this.#loanFor(terms)
    if (shared && (!terms.pipelined || this.#failed.has(database)))
      await deadline.race(shared.whenAnswered())
    if (shared && this.#loanFor(terms)) return { site: shared.begin() }
    this.giveBack()
    const node = await beginOnLeader()
    const { grant, position } = node.begun
    const thread = embedded?.transactions
    if (!embedded || !grant || !position)
      return { site: node, slowPath: embedded && 'node_unavailable' }
    const leaderOffsetMs = grant.timeMs - clock.nowMs()
    const writer = await embedded.beginWriting(database, position, grant)
    if (isSlowPath(writer)) return { site: node, slowPath: writer }
    const onFailure = (): void => this.#failed.add(database)
    const loan = new Loan({ database, node, leaderOffsetMs, thread, writer, clock, onFailure })
    this.#current = { loan, terms }
    return { site: loan.begin() }
  }

  /** Ends the loan, if there is one. No transaction may be running in it. */
  giveBack(): void {
    if (this.#current?.loan.isOpen) this.#current.loan.giveBack()
    this.#current = undefined
  }

  /** The present loan, if it takes a further transaction with these terms. */
  #loanFor(wanted: LoanTerms): Loan | undefined {
    if (!this.#current) return undefined
    const { loan, terms } = this.#current
    return loan.isOpen && loan.hasTimeLeft && hasSameDuration(terms, wanted) ? loan : undefined
  }
}

function hasSameDuration(a: LoanTerms, b: LoanTerms): boolean {
  return a.durationMs === b.durationMs && a.isDefaultDuration === b.isDefaultDuration
}
