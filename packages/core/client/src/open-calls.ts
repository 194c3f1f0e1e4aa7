import { nextTurn, settlesWithin } from '@quorumlite/runtime'
import type { QuorumliteError } from '@quorumlite/wire'
import type { MajorityWatch } from './connections/majority-watch.ts'
import { Deadline } from './timing/deadline.ts'

/**
 * Tracks the open calls of a client, so that `close` can wait for them or abort them. The deadline
 * of every call is a child of one of the deadlines here, and the call counts as open until its
 * deadline ends or is disposed.
 */
export class OpenCalls {
  readonly #operations: Deadline
  readonly #majority: Pick<MajorityWatch, 'calls'>
  readonly #withoutMajority: Deadline
  #scopes: Deadline
  /**
   * Set when the client refuses new calls. This deadline has ended, so a call that takes it as its
   * parent fails at once.
   */
  #refusal: Deadline | undefined

  constructor(operations: Deadline, majority: Pick<MajorityWatch, 'calls'>) {
    const { clock } = operations
    this.#operations = operations
    this.#majority = majority
    this.#withoutMajority = new Deadline({ clock, parent: operations })
    this.#scopes = new Deadline({ clock, parent: operations })
  }

  /** The parent deadline for transactions, streams and `executeMany`. */
  get scopeParent(): Deadline {
    return this.#scopes
  }

  callParent(needsMajority: boolean): Deadline {
    return this.#refusal ?? (needsMajority ? this.#majority.calls : this.#withoutMajority)
  }

  /** Refuses new calls, and aborts those that are still open after `drainMs`. */
  async close(reason: QuorumliteError, drainMs: number): Promise<void> {
    const { clock } = this.#operations
    const endMs = clock.nowMs() + drainMs
    const refusal = new Deadline({ clock })
    refusal.end(reason)
    const scopes = this.#scopes
    this.#scopes = refusal
    // While transactions and streams drain, single calls are still accepted, because the code
    // within a transaction or a stream may depend on them.
    if (drainMs > 0 && !scopes.isUnused) await this.#drain(scopes, endMs)
    this.#refusal = refusal
    for (const calls of [this.#majority.calls, this.#withoutMajority]) {
      if (drainMs > 0 && !calls.isUnused) await this.#drain(calls, endMs)
    }
    this.#operations.end(reason)
  }

  /**
   * Waits until the calls of `parent` have ended and returned to their callers, or until `endMs`.
   */
  async #drain(parent: Deadline, endMs: number): Promise<void> {
    const { clock } = parent
    if (await settlesWithin(clock, endMs - clock.nowMs(), parent.whenUnused()))
      await nextTurn(clock)
  }
}
