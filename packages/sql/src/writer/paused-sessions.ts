import type { Clock } from '@quorumlite/runtime'
import { errorToFailure, limitExceeded, type Failure } from '@quorumlite/wire'

/**
 * Sessions whose last write has crashed SQLite. Their next writes are refused for a moment, and sent
 * again by the driver. So other clients wait for one verification of the pages, however many such
 * writes a session has queued.
 */
export class PausedSessions {
  readonly refusal: Failure
  readonly #clock: Clock
  readonly #pauseMs: number
  readonly #sessions = new Set<number>()
  /** One end for all: sessions that take turns must not use up each other's pauses. */
  #endsAtMs = 0

  constructor(clock: Clock, pauseMs: number) {
    this.#clock = clock
    this.#pauseMs = pauseMs
    const message = `a write of this client had to be stopped: other clients go first for ${pauseMs} ms`
    this.refusal = errorToFailure(limitExceeded('TOO_MANY_REQUESTS', 'sessionPauseMs', message))
  }

  get sessions(): ReadonlySet<number> {
    if (this.#sessions.size > 0 && this.#clock.nowMs() >= this.#endsAtMs) this.#sessions.clear()
    return this.#sessions
  }

  add(session: number): void {
    if (session === 0) return
    this.#sessions.add(session)
    this.#endsAtMs = this.#clock.nowMs() + this.#pauseMs
  }
}
