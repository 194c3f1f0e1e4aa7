import { lookup } from 'node:dns/promises'
import { QuorumliteError } from '@quorumlite/wire'
import { hasHostName } from './address.ts'

/**
 * Returns a multiaddr for each IP address of the host name in `address`. IPv6 addresses count only
 * if there is none of IPv4, so that a machine with both is returned once.
 *
 * @throws QuorumliteError UNAVAILABLE if the name has no address
 */
export async function resolveAddress(address: string): Promise<string[]> {
  if (!hasHostName(address)) return [address]
  const [, protocol = '', host = '', ...rest] = address.split('/')
  const options = { all: true, family: Number(protocol.slice('dns'.length)) } as const
  const all = await lookup(host, options).catch((cause: unknown) => {
    throw new QuorumliteError('UNAVAILABLE', `the name ${host} cannot be resolved`, { cause })
  })
  const family = all.some((ip) => ip.family === 4) ? 4 : 6
  const ips = new Set(all.filter((ip) => ip.family === family).map((ip) => ip.address))
  return [...ips].toSorted().map((ip) => `/ip${family}/${ip}/${rest.join('/')}`)
}
