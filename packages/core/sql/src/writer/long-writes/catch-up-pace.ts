/** The last round replays at most this many keys under the write lock, if braking can achieve that. */
const LAST_KEYS_MAX = 300
/** The first round is slow, because its code is cold. */
const ROUNDS_MIN = 2
const ROUNDS_MAX = 32
const PAUSE_MS = { min: 5, max: 40 } as const
/** A backlog of this many keys starts the brake even during the write. At twice as many, writes stop. */
const BACKLOG_KEYS_MAX = 1_000_000

/** Decides when a long write has caught up, and how much other writes are slowed down until then. */
export class CatchUpPace {
  /** How long the writer pauses after each commit. */
  pauseMs = 0
  /** Set if other writes have to wait until the end. */
  isOverrun = false
  #rounds = 0
  #lastBacklog = Infinity

  /** Called after each commit. */
  onBacklog(keys: number): void {
    if (keys > BACKLOG_KEYS_MAX) this.pauseMs = PAUSE_MS.max
    if (keys > 2 * BACKLOG_KEYS_MAX) this.isOverrun = true
  }

  /** Whether a round with this many keys should be the last one. */
  mayEnd(keys: number): boolean {
    if (keys === 0 || this.isOverrun || this.#rounds >= ROUNDS_MAX) return true
    return this.#rounds >= ROUNDS_MIN && keys <= LAST_KEYS_MAX
  }

  /** Called before each round but the last. The pauses grow unless a round halves the backlog. */
  onRound(keys: number): void {
    const isSlow = keys > Math.max(LAST_KEYS_MAX, this.#lastBacklog / 2)
    // If the longest pauses do not help, further rounds would not shorten the last one.
    const isStuck = isSlow && this.pauseMs === PAUSE_MS.max && keys > this.#lastBacklog * 0.9
    if (isSlow) this.pauseMs = Math.min(PAUSE_MS.max, 2 * this.pauseMs || PAUSE_MS.min)
    this.#rounds = isStuck ? ROUNDS_MAX : this.#rounds + 1
    this.#lastBacklog = keys
  }
}
