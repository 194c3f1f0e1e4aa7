// Limits how many transactions without the write lock make progress at once. The others wait before
// they begin, when they have cost nothing and can still be refused.
//
// Unlike the permit of a `Semaphore`, a slot is held while the application's code runs, and that code
// may wait for anything, including a transaction that has no slot yet. So a slot counts only while its
// holder uses it, and a holder never waits for one again. The timing affects speed, never a result.
//
// The number of slots adapts as a congestion window does. Fast transactions need many to hide the
// network's latency, while as many slow ones would all time out together.

import { type Clock, FairQueue, type Timer } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { type Deadline, withCause } from './deadline.ts'

/** A slot stops counting after a pause of this length. It is also the interval of the checks. */
const PAUSE_MS = 20
/** The same for a pool that can still grow. */
const SHORT_PAUSE_MS = 2
/** After pauses of this total length, a slot counts in no pause. Its holder may be polling. */
const PAUSES_MS = 200
/**
 * If no waiter gets a slot for this long, the pool grows by `GROWTH_RATIO`, because its
 * holders may be long. If they have not made progress either, their slots stop counting: they may be
 * waiting for a write lock whose owner waits for a transaction in the queue.
 */
const STALLED_MS = 200
const GROWTH_RATIO = 1.5
/**
 * A holder was delayed by the others if it has waited this long in total, and its average wait exceeds
 * the shortest average by this factor.
 */
const DELAYED_MS = 200
const DELAYED_RATIO = 2
/** Beyond this many pools, an idle one is forgotten with its size. */
const POOLS_KEPT_MAX = 256

export interface Slot {
  /** The holder has made progress, and now waits for something other than the limited resource. */
  pause(): void
  /** The holder waits for the resource. The slot counts again, even beyond the limit. */
  resume(): void
  /** Later calls of any method do nothing. */
  release(): void
}

interface Holder {
  isPaused: boolean
  /** When the present pause or wait began. */
  sinceMs: number
  waitCount: number
  waitedMs: number
  pausedMs: number
}

interface Pool {
  readonly counted: Set<Holder>
  readonly waiters: FairQueue<() => void>
  size: number
  shortestWaitMs: number
  /** The intervals of the checks since a waiter got a slot, which exclude a blocked event loop. */
  checkedMs: number
  /** Whether a holder has made progress in that time. */
  hasProgress: boolean
  /** Set while the pool has waiters. */
  timer: Timer | undefined
}

/** Keeps a pool of slots for each key, such as a database. */
export class Slots {
  readonly #clock: Clock
  readonly #sizeMin: number
  readonly #sizeMax: number
  readonly #pools = new Map<string, Pool>()

  constructor(clock: Clock, sizeMax: number, sizeMin: number = sizeMax) {
    this.#clock = clock
    this.#sizeMax = sizeMax
    this.#sizeMin = sizeMin
  }

  /**
   * Waiters are served round-robin by account, and in order within one.
   *
   * @throws the deadline's reason
   */
  take(key: string, deadline: Deadline, account?: string): Slot | Promise<Slot> {
    const pool = this.#poolOf(key)
    if (!pool.timer && pool.counted.size >= pool.size) this.#dropPaused(pool)
    if (!pool.timer && pool.counted.size < pool.size) return this.#hold(key, pool)
    return new Promise((resolve, reject) => {
      deadline.throwIfEnded()
      const place = pool.waiters.add(account === undefined ? [] : [account], () => {
        unsubscribe()
        resolve(this.#hold(key, pool))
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

  #hold(key: string, pool: Pool): Slot {
    const holder = {
      isPaused: false,
      sinceMs: this.#clock.nowMs(),
      waitCount: 0,
      waitedMs: 0,
      pausedMs: 0,
    }
    let isReleased = false
    pool.counted.add(holder)
    pool.checkedMs = 0
    pool.hasProgress = false
    const become = (isPaused: boolean): void => {
      if (isReleased) return
      const nowMs = this.#clock.nowMs()
      if (holder.isPaused) holder.pausedMs += nowMs - holder.sinceMs
      else {
        holder.waitCount++
        holder.waitedMs += nowMs - holder.sinceMs
      }
      holder.isPaused = isPaused
      holder.sinceMs = nowMs
      if (!pool.counted.has(holder)) (pool = this.#poolOf(key)).counted.add(holder)
      if (isPaused) pool.hasProgress = true
    }
    return {
      pause: () => become(true),
      resume: () => become(false),
      release: () => {
        isReleased = true
        if (!pool.counted.delete(holder)) return
        this.#resize(pool, holder)
        this.#advance(key, pool)
      },
    }
  }

  #poolOf(key: string): Pool {
    const known = this.#pools.get(key)
    if (known) return known
    const pool = {
      counted: new Set<Holder>(),
      waiters: new FairQueue<() => void>(false),
      size: this.#sizeMin,
      shortestWaitMs: Infinity,
      checkedMs: 0,
      hasProgress: false,
      timer: undefined,
    }
    this.#pools.set(key, pool)
    return pool
  }

  #resize(pool: Pool, { waitCount, waitedMs }: Holder): void {
    // A holder that has only begun says nothing about the time of a statement.
    if (waitCount > 1) pool.shortestWaitMs = Math.min(pool.shortestWaitMs, waitedMs / waitCount)
    const usualMs = DELAYED_RATIO * pool.shortestWaitMs * waitCount
    if (waitedMs > Math.max(DELAYED_MS, usualMs)) pool.size = Math.max(this.#sizeMin, pool.size - 1)
    else if (pool.waiters.size > 0) pool.size = Math.min(this.#sizeMax, pool.size + 1)
  }

  #advance(key: string, pool: Pool): void {
    const { counted, waiters } = pool
    while (waiters.size > 0 && counted.size < pool.size) waiters.take()!()
    if (waiters.size > 0) {
      const intervalMs = this.#pauseMsOf(pool)
      pool.timer ??= this.#clock.setTimer(intervalMs, () => this.#check(key, pool, intervalMs))
      return
    }
    pool.timer?.cancel()
    pool.timer = undefined
    if (counted.size === 0 && this.#pools.size > POOLS_KEPT_MAX) this.#pools.delete(key)
  }

  #check(key: string, pool: Pool, intervalMs: number): void {
    pool.timer = undefined
    this.#dropPaused(pool)
    pool.checkedMs += intervalMs
    if (pool.checkedMs >= STALLED_MS) {
      if (!pool.hasProgress) pool.counted.clear()
      pool.size = Math.min(this.#sizeMax, Math.ceil(GROWTH_RATIO * pool.size))
      pool.checkedMs = 0
      pool.hasProgress = false
    }
    this.#advance(key, pool)
  }

  #pauseMsOf({ size }: Pool): number {
    return size < this.#sizeMax ? SHORT_PAUSE_MS : PAUSE_MS
  }

  #dropPaused(pool: Pool): void {
    const [nowMs, pauseMs] = [this.#clock.nowMs(), this.#pauseMsOf(pool)]
    for (const holder of pool.counted) {
      const { isPaused, sinceMs, pausedMs } = holder
      if (!isPaused || (nowMs - sinceMs < pauseMs && pausedMs < PAUSES_MS)) continue
      pool.counted.delete(holder)
      pool.size = Math.min(this.#sizeMax, pool.size + 1)
    }
  }
}

const NOT_BEGUN = new QuorumliteError(
  'TIMEOUT',
  'the transaction did not begin because it was still waiting for earlier transactions on this client',
)
