// Limits how many transactions without the write lock make progress at once. The others wait before
// they begin, when they have cost nothing and can still be refused.
//
// Unlike the permit of a `Semaphore`, a slot is held while the application's code runs, and that code
// may wait for anything, including a transaction that has no slot yet. So a slot counts only while its
// holder uses it, and a holder never waits for one again. The timing affects speed, never a result.

import { type Clock, FairQueue, type Timer } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { type Deadline, withCause } from './deadline.ts'

/** A slot stops counting after a pause of this length. It is also the interval of the checks. */
const PAUSE_MS = 20
/**
 * All slots stop counting if no holder makes progress during this many checks. The holders may be
 * waiting for a write lock whose owner waits for a transaction in the queue.
 */
const STALLED_CHECKS_MAX = 10

export interface Slot {
  /** The holder has made progress, and now waits for something other than the limited resource. */
  pause(): void
  /** The holder waits for the resource. The slot counts again, even beyond the limit. */
  resume(): void
  /** Later calls of any method do nothing. */
  release(): void
}

interface Holder {
  pausedAtMs: number | undefined
}

interface Pool {
  readonly counted: Set<Holder>
  readonly waiters: FairQueue<() => void>
  stalledChecks: number
  /** Set while the pool has waiters. */
  timer: Timer | undefined
}

/** Keeps a pool of slots for each key, such as a database. */
export class Slots {
  readonly #clock: Clock
  readonly #countMax: number
  readonly #pools = new Map<string, Pool>()

  constructor(clock: Clock, countMax: number) {
    this.#clock = clock
    this.#countMax = countMax
  }

  /**
   * Waiters are served round-robin by account, and in order within one.
   *
   * @throws the deadline's reason
   */
  take(key: string, deadline: Deadline, account?: string): Slot | Promise<Slot> {
    const pool = this.#poolOf(key)
    if (!pool.timer && pool.counted.size >= this.#countMax) this.#dropPaused(pool)
    if (!pool.timer && pool.counted.size < this.#countMax) return this.takeNow(key)
    return new Promise((resolve, reject) => {
      deadline.throwIfEnded()
      const place = pool.waiters.add(account === undefined ? [] : [account], () => {
        unsubscribe()
        resolve(this.takeNow(key))
      })
      const unsubscribe = deadline.onEnd(() => {
        pool.waiters.remove(place)
        this.#advance(key, pool)
        const reason = deadline.reason!
        reject(reason.code === 'TIMEOUT' ? withCause(reason, NOT_BEGUN) : reason)
      })
      this.#advance(key, pool)
    })
  }

  /** Takes a slot even beyond the limit. */
  takeNow(key: string): Slot {
    const holder: Holder = { pausedAtMs: undefined }
    let pool = this.#poolOf(key)
    let isReleased = false
    pool.counted.add(holder)
    const count = (pausedAtMs: number | undefined): void => {
      holder.pausedAtMs = pausedAtMs
      if (!isReleased && !pool.counted.has(holder)) (pool = this.#poolOf(key)).counted.add(holder)
    }
    return {
      pause: () => {
        count(this.#clock.nowMs())
        pool.stalledChecks = 0
      },
      resume: () => count(undefined),
      release: () => {
        isReleased = true
        if (pool.counted.delete(holder)) this.#advance(key, pool)
      },
    }
  }

  #poolOf(key: string): Pool {
    let pool = this.#pools.get(key)
    if (pool) return pool
    pool = { counted: new Set(), waiters: new FairQueue(false), stalledChecks: 0, timer: undefined }
    this.#pools.set(key, pool)
    return pool
  }

  #advance(key: string, pool: Pool): void {
    const { counted, waiters } = pool
    while (waiters.size > 0 && counted.size < this.#countMax) {
      pool.stalledChecks = 0
      waiters.take()!()
    }
    if (waiters.size > 0) {
      pool.timer ??= this.#clock.setTimer(PAUSE_MS, () => this.#check(key, pool))
      return
    }
    pool.timer?.cancel()
    pool.timer = undefined
    if (counted.size === 0) this.#pools.delete(key)
  }

  #check(key: string, pool: Pool): void {
    pool.timer = undefined
    if (++pool.stalledChecks > STALLED_CHECKS_MAX) pool.counted.clear()
    else this.#dropPaused(pool)
    this.#advance(key, pool)
  }

  #dropPaused({ counted }: Pool): void {
    const nowMs = this.#clock.nowMs()
    for (const holder of counted)
      if (nowMs - (holder.pausedAtMs ?? nowMs) >= PAUSE_MS) counted.delete(holder)
  }
}

const NOT_BEGUN = new QuorumliteError(
  'TIMEOUT',
  'the transaction did not begin because it was still waiting for earlier transactions on this client',
)
