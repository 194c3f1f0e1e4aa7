import { clockUncertaintyMs } from '@quorumlite/wire'
import type { ExpiryRule, FeedSummary } from './feed-queries.ts'
import type { TrustedClock } from './trusted-clock.ts'

/** The rows up to `number` existed at `seenMs`, by the monotonic clock. */
interface Sighting {
  readonly number: number
  readonly seenMs: number
  /** The wall clock had just been set back, so the rows may look older than they are. */
  readonly isDoubtful: boolean
}

/** A feed is read once in this share of its `keepMs`, which limits the number of sightings. */
const INTERVAL_SHARE = 1 / 100
const INTERVAL_MS_MIN = 250

/**
 * What a leader knows about the age of the rows in one change feed. A row is expired if the leader
 * saw it `keepMs` ago, which no jump of the wall clock can falsify. Rows from before its term or
 * from before a suspension are older than that, so their own times count too, as far as the wall
 * clock can be trusted.
 */
export class FeedAges {
  #summary: FeedSummary
  #sightings: Sighting[] = []
  readonly #clock: TrustedClock

  constructor(summary: FeedSummary, clock: TrustedClock) {
    this.#summary = summary
    this.#clock = clock
  }

  get intervalMs(): number {
    return Math.max(this.#summary.keepMs * INTERVAL_SHARE, INTERVAL_MS_MIN)
  }

  /** When the first sighting expires, by the monotonic clock. Infinity if the feed has no changes. */
  get sureAtMs(): number {
    return (this.#sightings[0]?.seenMs ?? Infinity) + this.#summary.keepMs
  }

  /** When the oldest change expires according to its own time, by the wall clock. */
  get datedAtWallMs(): number {
    return (this.#summary.oldestTimeMs ?? Infinity) + this.#summary.keepMs
  }

  /** Records the state of the feed, whose last commit was not after `seenMs`. */
  update(summary: FeedSummary, seenMs: number): void {
    const isEmpty = summary.oldestTimeMs === undefined
    if (isEmpty || summary.history !== this.#summary.history) this.#sightings = []
    this.#summary = summary
    if (isEmpty || summary.newest === this.#sightings.at(-1)?.number) return
    // The rows are from one interval, and a wrong clock is corrected within the uncertainty.
    const isDoubtful = seenMs - this.#clock.setBackAtMs < 3 * clockUncertaintyMs(summary.keepMs)
    this.#sightings.push({ number: summary.newest, seenMs, isDoubtful })
  }

  /** Returns which rows are expired. Undefined if none can be. */
  ruleAt(nowMs: number): ExpiryRule | undefined {
    const { keepMs } = this.#summary
    const uncertaintyMs = clockUncertaintyMs(keepMs)
    const passedMs = this.#clock.passedMs(uncertaintyMs)
    if (this.sureAtMs > nowMs && this.datedAtWallMs > passedMs) return undefined
    const lastBefore = (ends: (sighting: Sighting) => boolean): number => {
      const end = this.#sightings.findIndex(ends)
      return (end < 0 ? this.#sightings.at(-1) : this.#sightings[end - 1])?.number ?? 0
    }
    return {
      sureThrough: lastBefore(({ seenMs }) => seenMs + keepMs > nowMs),
      datedThrough: lastBefore(({ isDoubtful }) => isDoubtful),
      cutoffMs: passedMs - keepMs,
      uncertaintyMs,
    }
  }

  /** Records that no row up to this number has changes any more. */
  forgetThrough(number: number): void {
    this.#sightings = this.#sightings.filter((sighting) => sighting.number > number)
  }
}
