import { type Clock, onAbort, type Timer } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import type { NodeHealth } from '../api/node.ts'

/**
 * A node that is not ready is reported after this time. Shorter waits are part of every start and
 * election.
 */
const REPORT_DELAY_MS = 2_000
/**
 * Without an `onWaiting` listener, a wait of this length causes a process warning. Otherwise `open`
 * would seem to hang for no reason.
 */
const WARNING_DELAY_MS = 30_000

/** Keeps the health of a node in the host thread, from before its start until it has ended. */
export class HealthMonitor {
  readonly #clock: Clock
  readonly #onWaiting: ((reason: string) => void) | undefined
  readonly #waiters = new Set<() => void>()
  #health: NodeHealth = { live: true, ready: false, leader: false, reason: 'the node is starting' }
  /** The health as the node itself has reported it. */
  #reported: NodeHealth = this.#health
  #holdReason: string | undefined
  #ended: Error | undefined
  #isStopping = false
  #reportTimer: Timer | undefined

  constructor(clock: Clock, onWaiting: ((reason: string) => void) | undefined) {
    this.#clock = clock
    this.#onWaiting = onWaiting
  }

  get health(): NodeHealth {
    return this.#health
  }

  update(health: NodeHealth): void {
    if (this.#ended) return
    this.#reported = health
    const reason = this.#isStopping ? 'the node is shutting down' : health.ready && this.#holdReason
    this.#set(reason ? { ...health, ready: false, reason } : health)
  }

  /** Implements `NodeWithMonitoring.holdReadiness`. */
  holdReadiness(reason: string): Disposable {
    const hold = (next: string | undefined): void => {
      this.#holdReason = next
      this.update(this.#reported)
    }
    hold(reason)
    return { [Symbol.dispose]: () => hold(undefined) }
  }

  /**
   * Reports the node as not ready from now on, so that load balancers send no more requests while
   * it drains.
   */
  beginStop(): void {
    this.#isStopping = true
    this.update(this.#reported)
  }

  /** Records that the node has failed or stopped. */
  end(cause: Error): void {
    this.#ended ??= cause
    this.#set({ live: false, ready: false, leader: false, reason: this.#ended.message })
  }

  /** Implements `NodeWithMonitoring.watchHealth`. */
  watch(listener: () => void): Disposable {
    this.#waiters.add(listener)
    return { [Symbol.dispose]: () => void this.#waiters.delete(listener) }
  }

  whenReady(signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      let listener: Disposable | undefined
      const check = (): void => {
        const { ready, reason } = this.#health
        if (ready) resolve()
        else if (this.#ended) reject(this.#ended)
        else if (signal?.aborted) reject(startAborted(reason))
        else return
        this.#waiters.delete(check)
        listener?.[Symbol.dispose]()
      }
      this.#waiters.add(check)
      listener = onAbort(signal, check)
      check()
    })
  }

  /**
   * Returns the result of `run()`, but rejects with the cause if the node has ended or ends first.
   */
  whileLive<T>(run: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#ended) return reject(this.#ended)
      const check = (): void => this.#ended && reject(this.#ended)
      this.#waiters.add(check)
      void run()
        .then(resolve, reject)
        .finally(() => this.#waiters.delete(check))
    })
  }

  #set(health: NodeHealth): void {
    this.#health = health
    for (const check of this.#waiters) check()
    if (health.live && !health.ready && !this.#isStopping) {
      const delayMs = this.#onWaiting ? REPORT_DELAY_MS : WARNING_DELAY_MS
      this.#reportTimer ??= this.#clock.setTimer(delayMs, () => {
        this.#reportTimer = undefined
        const { reason = '' } = this.#health
        if (this.#onWaiting) this.#onWaiting(reason)
        else process.emitWarning(`quorumlite is waiting: ${reason}`)
      })
      return
    }
    this.stopReporting()
  }

  /** Cancels the pending report that the node is waiting. */
  stopReporting(): void {
    this.#reportTimer?.cancel()
    this.#reportTimer = undefined
  }
}

/** The error for a start that was aborted. `reason` is what the node was waiting for. */
export function startAborted(reason: string | undefined): QuorumliteError {
  return new QuorumliteError('ABORTED', `startup was aborted${reason ? `: ${reason}` : ''}`)
}
