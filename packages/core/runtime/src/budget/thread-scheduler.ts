// Divides the time of a server's thread among its clients.
//
// Code that works for a client calls `isDue` between its steps, and awaits `nextQuantum` if that
// returns true. The time from one such call until the next one, or until no microtask is left, is
// charged to that client. So the event loop runs again after about `SLICE_MS`, however many
// requests have work to do.

import { nextTick } from 'node:process'
import { type Clock, queueMicrotask, type Timer } from '../clock.ts'
import { FairQueue, QUANTUM_MS } from '../fair-queue.ts'
import type { Account } from './account.ts'

/** The work for all clients together may take this long in one turn of the event loop. */
const SLICE_MS = 5
/**
 * An account's credit falls at most this far below zero, because a measured time can include pauses
 * of the garbage collector and of the operating system.
 */
const DEBT_MS_MAX = 50
/**
 * Some steps cannot be divided, such as the driver's inspection of one long statement. After a step
 * that took longer than this, its principal gets no quantum for the duration of that step, so that
 * the requests of others can complete.
 */
const LONG_STEP_MS = 30
/**
 * Clients without a valid token get at most half of the thread's time. After a quiet period, they
 * may use this much at once.
 */
const UNAUTHENTICATED_BURST_MS = 20

interface Waiter {
  readonly account: Account
  readonly resume: () => void
}

export class ThreadScheduler {
  readonly #isUnauthenticated: (account: Account) => boolean
  readonly #clock: Clock
  readonly #queue = new FairQueue<Waiter, Account>(true)
  /** The account for which the thread works now. */
  #current: Account | undefined
  #startMs = 0
  /** The time spent for clients in the current turn of the event loop. */
  #spentMs = 0
  #sliceStartMs = 0
  #hasAccepted = false
  #isServing = false
  #isEndAwaited = false
  #isTurnAwaited = false
  #wakeUp: Timer | undefined

  constructor(isUnauthenticated: (account: Account) => boolean, clock: Clock) {
    this.#clock = clock
    this.#isUnauthenticated = isUnauthenticated
  }

  /** Whether work for this account has to wait for `nextQuantum` before it goes on. */
  isDue(account: Account): boolean {
    const nowMs = this.#clock.nowMs()
    const party = account.path[0]!
    if (this.#current?.path[0] === party && nowMs - this.#startMs < QUANTUM_MS) {
      this.#current = account
      return false
    }
    this.#settle(nowMs)
    if (this.#spentMs >= SLICE_MS || party.restsUntilMs > nowMs || this.#queue.size > 0) return true
    this.#begin(account, nowMs)
    return false
  }

  nextQuantum(account: Account): Promise<void> {
    this.#awaitTurn()
    return new Promise((resume) => this.#queue.add(account.path, { account, resume }))
  }

  /**
   * The server has accepted a connection. libuv accepts only one in each turn of the event loop, so
   * with a slice of work in every turn, a thousand new connections would wait for five seconds.
   * While connections keep coming, the loop therefore turns without work for half of the time.
   */
  onAccepted(): void {
    this.#hasAccepted = true
  }

  #begin(account: Account, nowMs: number): void {
    this.#current = account
    this.#startMs = nowMs
    this.#awaitTurn()
    if (this.#isEndAwaited) return
    this.#isEndAwaited = true
    queueMicrotask(this.#awaitEnd)
  }

  /**
   * Calls `#onEnd` when no microtask is left: a `nextTick` callback that is queued from a microtask
   * runs after all microtasks.
   */
  readonly #awaitEnd = (): void => nextTick(this.#onEnd)

  readonly #onEnd = (): void => {
    this.#isEndAwaited = false
    this.#settle(this.#clock.nowMs())
    if (this.#isServing) this.#serveNext()
  }

  #settle(nowMs: number): void {
    const account = this.#current
    if (!account) return
    this.#current = undefined
    const ms = nowMs - this.#startMs
    this.#spentMs += ms
    // A short step costs no credit if no other account was waiting.
    if (this.#queue.size > 0 || ms > QUANTUM_MS)
      for (const each of account.path) each.creditMs = Math.max(each.creditMs - ms, -DEBT_MS_MAX)
    const party = account.path[0]!
    if (this.#isUnauthenticated(account))
      party.restsUntilMs =
        Math.max(party.restsUntilMs, this.#startMs - UNAUTHENTICATED_BURST_MS) + 2 * ms
    else if (ms > LONG_STEP_MS) party.restsUntilMs = nowMs + ms
  }

  #awaitTurn(): void {
    if (this.#isTurnAwaited) return
    this.#isTurnAwaited = true
    this.#clock.setImmediate(this.#onTurn)
  }

  readonly #onTurn = (): void => {
    this.#isTurnAwaited = false
    const nowMs = this.#clock.nowMs()
    const isAccepting = this.#hasAccepted && nowMs - this.#sliceStartMs < 2 * this.#spentMs
    this.#hasAccepted = false
    if (isAccepting) this.#awaitTurn()
    else [this.#sliceStartMs, this.#spentMs] = [nowMs, 0]
    this.#serveNext()
  }

  #serveNext(): void {
    this.#isServing = false
    if (this.#queue.size === 0 || this.#spentMs >= SLICE_MS) return
    const nowMs = this.#clock.nowMs()
    let restEndMs = Infinity
    const waiter = this.#queue.take(({ restsUntilMs }) => {
      restEndMs = Math.min(restEndMs, restsUntilMs)
      return restsUntilMs <= nowMs
    })
    this.#wakeUp?.cancel()
    if (!waiter) {
      this.#wakeUp = this.#clock.setTimer(restEndMs - nowMs, () => this.#awaitTurn())
      return
    }
    this.#isServing = true
    waiter.resume()
    this.#begin(waiter.account, nowMs)
  }
}
