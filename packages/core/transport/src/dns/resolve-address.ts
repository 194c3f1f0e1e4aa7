import { lookup } from 'node:dns/promises'
import type { LookupFunction } from 'node:net'
import { systemClock } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { hasHostName } from '../address.ts'
import { LOOKUP_TIMEOUT_MS } from '../limits.ts'
import { NameLookup } from './name-lookup.ts'
import { PoolLease } from './pool-lease.ts'

/** All nodes and clients of this thread share these lookups and their cached answers. */
const names = new NameLookup({
  clock: systemClock,
  lease: new PoolLease(systemClock),
  inPool: async (host) => lookup(host, { all: true }),
})

/**
 * Returns a multiaddr for each machine that the host name in `address` stands for. IPv6 addresses
 * are returned only if the name has no IPv4 address, so that a machine with both appears once.
 *
 * @throws QuorumliteError UNAVAILABLE if the name has no address, or none within `timeoutMs`
 */
export async function resolveAddress(address: string, timeoutMs?: number): Promise<string[]> {
  const all = await resolveAllAddresses(address, timeoutMs)
  const ip4 = all.filter((each) => each.startsWith('/ip4/'))
  return ip4.length > 0 ? ip4 : all
}

/** Like `resolveAddress`, but returns both IPv4 and IPv6 addresses. */
export async function resolveAllAddresses(
  address: string,
  timeoutMs: number = LOOKUP_TIMEOUT_MS,
): Promise<string[]> {
  if (!hasHostName(address)) return [address]
  const [, protocol = '', host = '', ...rest] = address.split('/')
  const all = await names.addressesOf(host, timeoutMs).catch((cause: Error) => {
    throw new QuorumliteError('UNAVAILABLE', cause.message, { cause })
  })
  const resolved = all
    .filter(({ family }) => protocol === 'dns' || protocol === `dns${family}`)
    .map((ip) => `/ip${ip.family}/${ip.address}/${rest.join('/')}`)
  if (resolved.length > 0) return [...new Set(resolved)].toSorted()
  throw new QuorumliteError('UNAVAILABLE', `host name ${host} has no IPv${protocol[3]} address`)
}

/**
 * The `lookup` option for `net.connect`, which would otherwise start a lookup in the thread pool at
 * every dial.
 */
export const lookupForSocket: LookupFunction = (host, { all }, callback) => {
  names.addressesOf(host, LOOKUP_TIMEOUT_MS).then(
    (addresses) => {
      const { address, family } = addresses[0]!
      if (all) callback(null, [...addresses])
      else callback(null, address, family)
    },
    (error: Error) => callback(error, []),
  )
}
