// Limits quorumlite to one `dns.lookup` at a time in a process. A lookup blocks a thread of libuv's
// pool, which all threads of a process share. libuv gives lookups half of the pool, two threads by
// default. So all nodes and clients of a process together take one, and the service keeps the
// other.

import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads'
import type { Clock, Timer } from '@quorumlite/runtime'

const KEY = 'quorumlite.lookupLease'
/** A worker that is terminated cannot release the lease, so it expires unless it is renewed. */
const LEASE_MS = 30_000
const RENEWAL_MS = 5_000

/** The shared memory of the lease. Worker threads inherit it from the thread that starts them. */
const memoryOfProcess = (getEnvironmentData(KEY) ?? new SharedArrayBuffer(8)) as SharedArrayBuffer
setEnvironmentData(KEY, memoryOfProcess)

/** The right to run a lookup in the thread pool. One holder in the process has it at a time. */
export class PoolLease {
  readonly #clock: Clock
  /**
   * When the lease expires, in wall-clock time, which all threads share. 0 while the lease is free.
   */
  readonly #expiry: BigInt64Array

  constructor(clock: Clock, memory: SharedArrayBuffer = memoryOfProcess) {
    this.#clock = clock
    this.#expiry = new BigInt64Array(memory)
  }

  /**
   * Takes the lease, and returns the function that releases it. Returns undefined if the lease is
   * already held.
   */
  tryAcquire(): (() => void) | undefined {
    let expiry = Atomics.load(this.#expiry, 0)
    if (expiry > this.#clock.wallMs()) return undefined
    let timer: Timer | undefined
    const renew = (): boolean => {
      const next = BigInt(Math.ceil(this.#clock.wallMs()) + LEASE_MS)
      if (Atomics.compareExchange(this.#expiry, 0, expiry, next) !== expiry) return false
      expiry = next
      timer = this.#clock.setTimer(RENEWAL_MS, renew)
      return true
    }
    if (!renew()) return undefined
    return () => {
      timer?.cancel()
      Atomics.compareExchange(this.#expiry, 0, expiry, 0n)
    }
  }
}
