import type { Clock } from '@quorumlite/runtime'
import type { SqlCommand } from '../protocol/messages.ts'

/** Shorter work causes no pause. */
const SLOW_MS = 50
/** Half of the driver's default timeout, so that the write after a long migration succeeds. */
const PAUSE_MS_MAX = 5_000
/** For so long after requests of different principals, the thread counts as shared. */
const SHARED_MS = 60_000

/**
 * All databases share one thread for writes. After a slow write, the writes of its principal wait
 * for the same time, so that the others get half of the thread. Holders of the cluster secret (0)
 * are not paused, nor is a principal that has the node to itself.
 */
export class PausedPrincipals {
  readonly #clock: Clock
  readonly #endsAtMs = new Map<number, number>()
  #lastPrincipal: number | undefined
  #sharedUntilMs = -Infinity

  constructor(clock: Clock) {
    this.#clock = clock
  }

  onCommand(command: SqlCommand): void {
    if (command.kind !== 'execute' && command.kind !== 'query' && command.kind !== 'begin') return
    const { principal = 0 } = command
    if (principal !== (this.#lastPrincipal ?? principal))
      this.#sharedUntilMs = this.#clock.nowMs() + SHARED_MS
    this.#lastPrincipal = principal
  }

  /** The thread has worked for the principal since `startedMs`. */
  charge(principal: number | undefined, startedMs: number): void {
    if (!principal || startedMs > this.#sharedUntilMs) return
    const nowMs = this.#clock.nowMs()
    const tookMs = nowMs - startedMs
    if (tookMs < SLOW_MS) return
    // The statements of an open transaction run during a pause, and extend it.
    const leftMs = Math.max((this.#endsAtMs.get(principal) ?? startedMs) - startedMs, 0)
    this.#endsAtMs.set(principal, nowMs + Math.min(leftMs + tookMs, PAUSE_MS_MAX))
  }

  forEach(visit: (principal: number, leftMs: number) => void): void {
    for (const [principal, endsAtMs] of this.#endsAtMs) {
      const leftMs = endsAtMs - this.#clock.nowMs()
      if (leftMs > 0) visit(principal, leftMs)
      else this.#endsAtMs.delete(principal)
    }
  }
}
