import type { Gate } from '../gate/gate.ts'
import type { StoreState } from '../store/store.ts'

/** A primary that reaches a majority answers a challenge within this time. */
const CHALLENGE_MS = 1_500
/**
 * A primary whose gate answers, but does not serve, is challenged this often, and gets this long to
 * answer. Its program may be booting, or its node may be cut off, so that it cannot release its claim.
 */
const NOT_SERVING_MS = 4_000
/** The leader's machine gets this head start, because its commits are faster. */
const LEADER_START_MS = 100
/** A machine waits this long if the program is meant to go to another one. */
const YIELD_MS = 3_000

export interface Situation {
  readonly state: StoreState
  readonly contact: Gate['primaryContact']
  readonly isServing: boolean
  readonly isLeader: boolean
  /** Whether this machine made the last claim, and has since stepped down, or has a full disk. */
  readonly hasGivenUp: boolean
  readonly nowMs: number
}

export type Step =
  | { readonly kind: 'wait' | 'challenge' }
  | { readonly kind: 'claim'; readonly reason: string; readonly challenge?: string }

/**
 * Decides when a secondary claims the primary role. A claim is safe at any time, so the timeouts
 * only trade failover speed against unnecessary restarts.
 *
 * A lease, as in `runExclusively`, would have to outlast a leader election, which would delay every
 * failover. Instead, a dead primary is replaced immediately, and an unresponsive one is first
 * challenged through the database. A primary therefore keeps its role as long as it can reach a
 * majority, and writes nothing while idle.
 */
export class PrimaryElection {
  readonly #nodeId: number
  #condition = ''
  #sinceMs = 0

  constructor(nodeId: number) {
    this.#nodeId = nodeId
  }

  next({ state, contact, isServing, isLeader, hasGivenUp, nowMs }: Situation): Step {
    const { token, nodeId, successor, challenge } = state
    const condition = JSON.stringify([token, nodeId, challenge, nodeId && [contact, isServing]])
    if (condition !== this.#condition) this.#sinceMs = nowMs
    this.#condition = condition
    const isPreferred = successor === null ? isLeader : successor === this.#nodeId
    const lastedMs = nowMs - this.#sinceMs - (isPreferred ? 0 : LEADER_START_MS)
    const after = (durationMs: number, step: Step): Step =>
      lastedMs >= durationMs ? step : { kind: 'wait' }

    if (nodeId === null) {
      const yields = hasGivenUp || (successor !== null && !isPreferred)
      return after(yields ? YIELD_MS : 0, {
        kind: 'claim',
        reason: 'no machine is running the program',
      })
    }
    if (isServing) return { kind: 'wait' }
    if (contact === 'gone') return after(0, { kind: 'claim', reason: `node ${nodeId} has exited` })
    const isSilent = contact === 'silent'
    if (challenge === null)
      return isSilent ? { kind: 'challenge' } : after(NOT_SERVING_MS, { kind: 'challenge' })
    const reason = `node ${nodeId} is not responding`
    return after(isSilent ? CHALLENGE_MS : NOT_SERVING_MS, { kind: 'claim', reason, challenge })
  }

  /** Restarts all waits. A primary cannot answer a challenge during an outage. */
  reset(): void {
    this.#condition = ''
  }
}
