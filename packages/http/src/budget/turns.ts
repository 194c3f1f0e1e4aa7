// Divides the time of the gateway's thread.
//
// Work for a client asks `isDue` between its steps, and waits for a `turn` if the answer is yes. The
// time from one such call until the next one, or until no microtask is left, counts for that client.
// So the event loop turns after about `SLICE_MS`, however many requests have work to do.

import { nextTick } from 'node:process'
import { queueMicrotask, systemClock, type Timer } from '@quorumlite/runtime'
import type { Account } from './account.ts'
import { FairQueue, QUANTUM_MS } from './fair-queue.ts'

/** The work for all clients between two turns of the event loop. */
const SLICE_MS = 5
/** A debt is limited, since a measurement includes pauses of the garbage collector and of the system. */
const DEBT_MS_MAX = 50
/**
 * Some steps cannot be divided, such as the driver's look at one long statement. After a step of
 * this length, its principal rests for as long again, so that the requests of others complete.
 */
const LONG_STEP_MS = 30
/** Strangers get half of the time at most, but this much at once after a quiet period. */
const STRANGERS_BURST_MS = 20

interface Waiter {
  readonly account: Account
  readonly resume: () => void
}

export class Turns {
  readonly #isStranger: (account: Account) => boolean
  readonly #queue = new FairQueue<Waiter>(true)
  /** The account for which the thread works now. */
  #current: Account | undefined
  #startMs = 0
  /** Since the event loop has turned. */
  #spentMs = 0
  #isServing = false
  #isEndAwaited = false
  #isTickAwaited = false
  #wakeUp: Timer | undefined

  constructor(isStranger: (account: Account) => boolean) {
    this.#isStranger = isStranger
  }

  /** Whether work for this account has to wait for its `turn` before it goes on. */
  isDue(account: Account): boolean {
    const nowMs = systemClock.nowMs()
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

  turn(account: Account): Promise<void> {
    this.#awaitTick()
    return new Promise((resume) => this.#queue.add(account.path, { account, resume }))
  }

  #begin(account: Account, nowMs: number): void {
    this.#current = account
    this.#startMs = nowMs
    this.#awaitTick()
    if (this.#isEndAwaited) return
    this.#isEndAwaited = true
    queueMicrotask(this.#awaitEnd)
  }

  /** A tick that a microtask asks for comes after all microtasks. */
  readonly #awaitEnd = (): void => nextTick(this.#onEnd)

  readonly #onEnd = (): void => {
    this.#isEndAwaited = false
    this.#settle(systemClock.nowMs())
    if (this.#isServing) this.#serveNext()
  }

  #settle(nowMs: number): void {
    const account = this.#current
    if (!account) return
    this.#current = undefined
    const ms = nowMs - this.#startMs
    this.#spentMs += ms
    // Time that nobody else has waited for is free.
    if (this.#queue.size > 0 || ms > QUANTUM_MS)
      for (const each of account.path) each.creditMs = Math.max(each.creditMs - ms, -DEBT_MS_MAX)
    const party = account.path[0]!
    if (this.#isStranger(account))
      party.restsUntilMs = Math.max(party.restsUntilMs, this.#startMs - STRANGERS_BURST_MS) + 2 * ms
    else if (ms > LONG_STEP_MS) party.restsUntilMs = nowMs + ms
  }

  #awaitTick(): void {
    if (this.#isTickAwaited) return
    this.#isTickAwaited = true
    systemClock.setImmediate(this.#onTick)
  }

  readonly #onTick = (): void => {
    this.#isTickAwaited = false
    this.#spentMs = 0
    this.#serveNext()
  }

  #serveNext(): void {
    this.#isServing = false
    if (this.#queue.size === 0 || this.#spentMs >= SLICE_MS) return
    const nowMs = systemClock.nowMs()
    let restEndMs = Infinity
    const waiter = this.#queue.take(({ restsUntilMs }) => {
      restEndMs = Math.min(restEndMs, restsUntilMs)
      return restsUntilMs <= nowMs
    })
    this.#wakeUp?.cancel()
    if (!waiter) {
      this.#wakeUp = systemClock.setTimer(restEndMs - nowMs, () => this.#awaitTick())
      return
    }
    this.#isServing = true
    waiter.resume()
    this.#begin(waiter.account, nowMs)
  }
}
