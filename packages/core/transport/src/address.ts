// Converts between the two forms of an address. Users write `host:port` or a libp2p multiaddr.
// Transports and stored state have only multiaddrs.

import { isIP } from 'node:net'
import { QuorumliteError, type OptionRule, rule } from '@quorumlite/wire'

const PORT_MAX = 65_535

export interface HostPort {
  readonly host: string
  readonly port: number
}

/**
 * Converts `db-1:4100`, `10.0.0.1:4100` or `[::1]:4100`, and `:4100` for all interfaces. A multiaddr
 * is returned unchanged.
 *
 * @throws QuorumliteError INVALID_ARGUMENT
 */
export function toMultiaddr(address: string): string {
  const multiaddr = parseAddress(withHost(address))
  if (multiaddr !== undefined) return multiaddr
  throw new QuorumliteError('INVALID_ARGUMENT', `'${address}' is not a valid address`, {
    hint: 'Addresses look like db-1:4100, 10.0.0.1:4100, [::1]:4100 or /ip4/10.0.0.1/tcp/4100.',
  })
}

/**
 * Validates an address in an option. A multiaddr without a host, such as one of a simulated
 * network, is accepted here, and left to its transport to check.
 */
export const ADDRESS_RULE: OptionRule = rule.where('host:port or a TCP multiaddr', (value) => {
  const address = parseAddress(value)
  if (!address || !/^\/(ip|dns)[46]?\//.test(address)) return address !== undefined
  const tcp = toHostPort(address)
  if (!tcp || tcp.port > PORT_MAX) return false
  return hasHostName(address) || address.startsWith(fromHostPort(tcp))
})

/** Validates an address to listen on, which may omit the host. */
export const LISTEN_ADDRESS_RULE: OptionRule = rule.where(
  'host:port, :port or a TCP multiaddr',
  (value) => ADDRESS_RULE.accepts(withHost(value)),
)

function withHost(address: unknown): unknown {
  return typeof address === 'string' && /^:\d+$/.test(address) ? `0.0.0.0${address}` : address
}

function parseAddress(address: unknown): string | undefined {
  if (typeof address !== 'string') return undefined
  if (address.startsWith('/')) return address
  const [, ip6, name, port] = /^(?:\[(.+)\]|([\w.-]+)):(\d+)$/.exec(address) ?? []
  const host = ip6 !== undefined && isIP(ip6) === 6 ? ip6 : name
  if (host === undefined || Number(port) > PORT_MAX) return undefined
  return fromHostPort({ host, port: Number(port) })
}

function fromHostPort({ host, port }: HostPort): string {
  const version = isIP(host)
  return `/${version === 0 ? 'dns' : `ip${version}`}/${host}/tcp/${port}`
}

/** Returns the host and port of a multiaddr, or undefined if it is not a TCP address. */
export function toHostPort(address: string): HostPort | undefined {
  const [, host, port] = /^\/(?:ip[46]|dns[46]?)\/([^/]+)\/tcp\/(\d+)/.exec(address) ?? []
  return host === undefined ? undefined : { host, port: Number(port) }
}

/** Formats a multiaddr for messages and results: a TCP address as `host:port`, any other unchanged. */
export function formatAddress(address: string): string {
  const tcp = toHostPort(address)
  if (!tcp) return address
  return isIP(tcp.host) === 6 ? `[${tcp.host}]:${tcp.port}` : `${tcp.host}:${tcp.port}`
}

export function hasHostName(address: string): boolean {
  return /^\/dns[46]?\//.test(address)
}

export function hasPeer(address: string): boolean {
  return address.includes('/p2p/')
}

export function withPeer(address: string, peerId: string): string {
  return hasPeer(address) ? address : `${address}/p2p/${peerId}`
}

export function withoutPeer(address: string): string {
  return address.replace(/\/p2p\/.*/, '')
}
