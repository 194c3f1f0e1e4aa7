import type { NodeLimits } from '../../api/resolve-limits.ts'
import type { RaftTiming } from '../../api/options.ts'
import type { StateMachine } from '../state-machine/state-machine.ts'
import type { MemberObserver } from './member-observer.ts'
import type { MembershipChanges } from './membership-changes.ts'
import { planMembership, type MembershipStep } from './role-assignment.ts'
import { CONTACT_TIMEOUTS, roleSettingsOf } from './role-settings.ts'

export interface MembershipReconcilerOptions {
  readonly state: StateMachine
  readonly observer: MemberObserver
  readonly changes: MembershipChanges
  /** The number of nodes in the cluster, according to this node's option `size`. */
  readonly size: number
  readonly timing: RaftTiming
  readonly limits: Pick<NodeLimits, 'joinExpiryMs'>
}

/** On the leader: makes the changes that `planMembership` decides. */
export class MembershipReconciler {
  readonly #options: MembershipReconcilerOptions
  #isChanging = false

  constructor(options: MembershipReconcilerOptions) {
    this.#options = options
  }

  tick(): void {
    if (!this.#plan() || this.#isChanging) return
    this.#isChanging = true
    void this.#options.changes
      .execute(() => this.#plan())
      // A failed step is ignored: the next tick, or the next leader, plans again.
      .catch(() => undefined)
      .finally(() => {
        this.#isChanging = false
      })
  }

  #plan(): MembershipStep | undefined {
    const { state, observer, size, timing, limits } = this.#options
    const members = observer.observe()
    if (members.length === 0 || state.confState.votersOutgoing.length > 0) return undefined
    return planMembership(members, {
      ...roleSettingsOf(state.members, timing),
      voters: state.members.voterTarget,
      size,
      supersededMs: CONTACT_TIMEOUTS * timing.electionTimeoutMs,
      provisionalMs: limits.joinExpiryMs,
    })
  }
}
