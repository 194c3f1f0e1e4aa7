import { type DatabaseOrigin, Deadline } from '@quorumlite/client'
import type { Clock } from '@quorumlite/runtime'
import { type LogPosition, QuorumliteError } from '@quorumlite/wire'

/** All writes that were acknowledged before `atMs` are at or before `position`. */
export interface Probe {
  /** From 1, in the order in which they have begun. */
  readonly number: number
  /** On the monotonic clock of the client. */
  readonly atMs: number
  readonly position: LogPosition
}

export interface ProbeListener {
  /** From the beginning of one probe to that of the next, at most. */
  readonly intervalMs: number
  onProbe(probe: Probe): void
}

/**
 * Asks the cluster again and again how far a linearizable read would see, for all replicas of a client.
 * The stream of commits cannot tell that: its node may be behind, and its events may have waited in
 * buffers.
 */
export class LeaderProbe {
  /** Why the last probe has failed, until one succeeds. */
  error: unknown
  readonly #reads: DatabaseOrigin['background']
  readonly #clock: Clock
  readonly #listeners = new Set<ProbeListener>()
  #begun = 0
  #requested = 0
  /** Ends the wait for the next probe. */
  #pause: Deadline | undefined
  /** Set while there are listeners. */
  #running: AbortController | undefined

  constructor({ background, clock }: DatabaseOrigin) {
    this.#reads = background
    this.#clock = clock
  }

  /** Returns a function that removes the listener. */
  subscribe(listener: ProbeListener): () => void {
    this.#listeners.add(listener)
    if (!this.#running) void this.#run((this.#running = new AbortController()).signal)
    return () => {
      this.#listeners.delete(listener)
      if (this.#listeners.size > 0) return
      this.#running?.abort()
      this.#running = undefined
    }
  }

  /** Returns the number of the first probe that begins after this call, as soon as possible. */
  request(): number {
    this.#requested = this.#begun + 1
    this.#pause?.end(new QuorumliteError('ABORTED', 'a probe is requested'))
    return this.#requested
  }

  async #run(signal: AbortSignal): Promise<void> {
    const clock = this.#clock
    while (!signal.aborted) {
      const [number, atMs] = [++this.#begun, clock.nowMs()]
      const position = await this.#ask(signal)
      if (signal.aborted) return
      let intervalMs = Infinity
      for (const listener of this.#listeners) {
        intervalMs = Math.min(intervalMs, listener.intervalMs)
        if (position) listener.onProbe({ number, atMs, position })
      }
      if (position && this.#requested > number) continue
      using pause = new Deadline({ clock, signal })
      this.#pause = pause
      await pause.sleep(Math.max(0, atMs + intervalMs - clock.nowMs())).catch(() => undefined)
    }
  }

  /** A stream of notices begins where a linearizable read would. Unlike a query, it needs no database and no right. */
  async #ask(signal: AbortSignal): Promise<LogPosition | undefined> {
    try {
      for await (const { position } of this.#reads.notices({ signal })) {
        this.error = undefined
        return position
      }
    } catch (error) {
      this.error = error
    }
    return undefined
  }
}
