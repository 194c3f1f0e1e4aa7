// A browser opens at most six HTTP/1.1 connections to a host, for all its tabs together. If each of
// six databases kept a pull open, their pushes and the application's own requests would never start.

import type { ReserveStream } from '../../device/server-link.ts'
import { platform } from '../platform.ts'

const STREAMS_MAX = 4

/** Lets only a few databases keep a pull open to the host of `url`. Each holds a Web Lock meanwhile. */
export function streamSlotsOf(url: string): ReserveStream {
  const { origin } = new URL(url)
  return async () => {
    if (isMultiplexed(origin)) return () => undefined
    for (let slot = 0; slot < STREAMS_MAX; slot++) {
      const release = await tryLock(`quorumlite-sync-stream/${origin}/${slot}`)
      if (release) return release
    }
    return undefined
  }
}

/** Whether a request of this worker has used HTTP/2 or HTTP/3, where streams share one connection. */
function isMultiplexed(origin: string): boolean {
  return platform.performance
    .getEntriesByType('resource')
    .some((it) => it.name.startsWith(`${origin}/`) && /^h[23]/.test(it.nextHopProtocol))
}

/** Resolves with a function that releases the lock, or with undefined if the lock is taken. */
function tryLock(name: string): Promise<(() => void) | undefined> {
  return new Promise((resolve, reject) => {
    const held = (lock: unknown): Promise<void> | void =>
      lock ? new Promise((release) => resolve(release)) : resolve(undefined)
    platform.navigator.locks.request(name, { ifAvailable: true }, held).catch(reject)
  })
}
