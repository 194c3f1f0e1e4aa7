import type { Clock } from '@quorumlite/runtime'
import type { FromStream } from '../protocol/request-messages.ts'

/** Requests that take their turns together. */
export type Account = `${'principal' | 'stream' | 'large writes of'} ${number}` | 'slow queries'

/** Work in a row that causes no deficit, so that a slow request now and then has no consequence. */
const BURST_MS = 500
/** Well below the driver's default timeout, so that a write that waits for a deficit succeeds. */
const DEFICIT_MS_MAX = 2_000
/** Shorter writes only end a turn: a flood of small ones may use the whole thread. */
const SLOW_WRITE_MS = 50
/** A write counts as having delayed the others that sent a request so long before it began. */
const CONTENDED_MS = 1_000

/**
 * The deficits of a round robin over the time of the SQL worker. An account earns half of the time
 * that passes, and gets no turn while it has used more. That holds also if nothing else waits at
 * the moment: a client that waits for each answer would otherwise get one request per slow one.
 */
export class Deficits {
  readonly #clock: Clock
  /** When each account has earned what it has used. */
  readonly #endsAtMs = new Map<Account, number>()
  readonly #streams = new LastRequests()
  readonly #principals = new LastRequests()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  has(account: Account): boolean {
    const endsAtMs = this.#endsAtMs.get(account)
    return endsAtMs !== undefined && endsAtMs >= this.#clock.nowMs()
  }

  /** Visits the accounts that have a deficit, and forgets those that have their whole burst. */
  forEach(visit?: (account: Account, leftMs: number) => void): void {
    for (const [account, endsAtMs] of this.#endsAtMs) {
      const leftMs = endsAtMs - this.#clock.nowMs()
      if (leftMs > 0) visit?.(account, leftMs)
      else if (leftMs < -BURST_MS) this.#endsAtMs.delete(account)
    }
  }

  /** For work that has just ended. `tookMs` is Infinity after a trap, which costs a verification of all pages. */
  charge(account: Account, tookMs: number, burstMs: number = BURST_MS): void {
    const nowMs = this.#clock.nowMs()
    const before = this.#endsAtMs.get(account)
    if (before === undefined) this.forEach()
    // The account has earned half of `tookMs` meanwhile, and needs as long again for the rest.
    const fromMs = Math.max(before === undefined ? -Infinity : before + tookMs, nowMs - burstMs)
    this.#endsAtMs.set(account, Math.min(fromMs + tookMs, nowMs + DEFICIT_MS_MAX))
  }

  /** Requests of the node itself have no stream: it explains each slow statement, for example. */
  onRequest({ principal = 0, stream }: FromStream): void {
    if (stream === undefined) return
    const nowMs = this.#clock.nowMs()
    this.#streams.add(stream, nowMs)
    this.#principals.add(principal, nowMs)
  }

  /**
   * Charges the stream if it has delayed others, and the principal likewise. The holders of the
   * cluster secret (0) are charged only by stream: one of them may have to act in an emergency.
   */
  chargeWrite({ principal, stream = 0 }: FromStream, startedMs: number, hasTrapped = false): void {
    const tookMs = hasTrapped ? Infinity : this.#clock.nowMs() - startedMs
    if (tookMs < SLOW_WRITE_MS) return
    const sinceMs = startedMs - CONTENDED_MS
    if (this.#streams.ofOthersMs(stream) >= sinceMs) this.charge(`stream ${stream}`, tookMs)
    if (principal && this.#principals.ofOthersMs(principal) >= sinceMs)
      this.charge(`principal ${principal}`, tookMs)
  }

  /** The large writes of a database have one account, without a burst: any number of clients may send them. */
  chargeLargeWrite(database: number, startedMs: number): void {
    const tookMs = this.#clock.nowMs() - startedMs
    if (tookMs >= SLOW_WRITE_MS) this.charge(`large writes of ${database}`, tookMs, 0)
  }
}

/** The time of the last request, and of the last one of another sender. */
class LastRequests {
  #sender: number | undefined
  #lastMs = -Infinity
  #otherMs = -Infinity

  add(sender: number, nowMs: number): void {
    if (sender !== this.#sender) this.#otherMs = this.#lastMs
    this.#sender = sender
    this.#lastMs = nowMs
  }

  ofOthersMs(sender: number): number {
    return sender === this.#sender ? this.#otherMs : this.#lastMs
  }
}
