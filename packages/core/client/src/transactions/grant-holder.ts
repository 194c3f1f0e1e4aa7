import type { Clock } from '@quorumlite/runtime'
import { isSlowPath } from '@quorumlite/wire'
import { FAILED_GRANT_PAUSE_MS } from '../limits.ts'
import type { Deadline } from '../timing/deadline.ts'
import type { BeginWriting } from './local-writers.ts'
import { WriteLockGrant } from './write-lock-grant.ts'
import { type FirstSite, type NodeTransaction, rollBack } from './transaction-sites.ts'

export interface GrantTerms {
  /** The leader enforces one duration for all transactions of a grant. */
  readonly durationMs: number | undefined
  readonly isDefaultDuration: boolean | undefined
  /** Whether the transaction may begin on top of others that are not committed yet. */
  readonly pipelined: boolean
  /** Whether this is the commit of a concurrent transaction, which runs none of the caller's code. */
  readonly mayConflict: boolean
}

/** The databases of a client whose last grant has failed a moment ago. */
export class FailedGrants {
  readonly #clock: Clock
  readonly #untilMs = new Map<string, number>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  add(database: string): void {
    for (const name of this.#untilMs.keys()) if (!this.has(name)) this.#untilMs.delete(name)
    this.#untilMs.set(database, this.#clock.nowMs() + FAILED_GRANT_PAUSE_MS)
  }

  has(database: string): boolean {
    const untilMs = this.#untilMs.get(database)
    return untilMs !== undefined && this.#clock.nowMs() < untilMs
  }
}

/**
 * Decides where the transaction runs whose ticket is active: in the grant of the one before it, in a
 * new grant, or on the leader.
 */
export class GrantHolder {
  readonly #database: string
  readonly #clock: Clock
  readonly #failed: FailedGrants
  #current: { readonly grant: WriteLockGrant; readonly terms: GrantTerms } | undefined

  constructor(database: string, clock: Clock, failed: FailedGrants) {
    this.#database = database
    this.#clock = clock
    this.#failed = failed
  }

  get hasGrant(): boolean {
    return this.#current?.grant.isOpen ?? false
  }

  /**
   * Begins a transaction in the calling thread. Without `beginWriting`, or if that fails,
   * it returns the transaction of `beginOnLeader` instead.
   *
   * @throws the errors of `beginOnLeader`; the deadline's reason
   */
  async begin(
    terms: GrantTerms,
    beginWriting: BeginWriting | undefined,
    deadline: Deadline,
    beginOnLeader: () => Promise<NodeTransaction>,
  ): Promise<FirstSite> {
    const [database, clock] = [this.#database, this.#clock]
    const shared = beginWriting && this.#grantFor(terms)
    if (shared && (!terms.pipelined || this.#failed.has(database)))
      await deadline.race(shared.whenAnswered())
    if (shared && this.#grantFor(terms)) return { site: shared.begin() }
    this.giveBack()
    const node = await beginOnLeader()
    if (!beginWriting) return { site: node }
    const leaderOffsetMs = (node.begun.grant?.timeMs ?? 0) - clock.nowMs()
    let writing: Awaited<ReturnType<BeginWriting>>
    try {
      const begun = beginWriting(database, node)
      writing = await deadline.acquire(begun, (late) => isSlowPath(late) || late.writer.release())
    } catch (error) {
      rollBack(node)
      throw error
    }
    if (isSlowPath(writing)) return { site: node, slowPath: writing }
    const { thread, writer } = writing
    const onFailure = (): void => this.#failed.add(database)
    const grant = new WriteLockGrant({
      database,
      node,
      leaderOffsetMs,
      thread,
      writer,
      clock,
      onFailure,
    })
    this.#current = { grant, terms }
    return { site: grant.begin() }
  }

  /** Ends the grant, if there is one. No transaction may be running in it. */
  giveBack(): void {
    if (this.#current?.grant.isOpen) this.#current.grant.giveBack()
    this.#current = undefined
  }

  /** The present grant, if it takes a further transaction with these terms. */
  #grantFor(wanted: GrantTerms): WriteLockGrant | undefined {
    if (!this.#current) return undefined
    const { grant, terms } = this.#current
    if (grant.mayConflict && !wanted.mayConflict) return undefined
    return grant.isOpen && grant.hasTimeLeft && hasSameDuration(terms, wanted) ? grant : undefined
  }
}

function hasSameDuration(a: GrantTerms, b: GrantTerms): boolean {
  return a.durationMs === b.durationMs && a.isDefaultDuration === b.isDefaultDuration
}
