// Users write addresses as `host:port` or as multiaddrs. Transports and stored state have only multiaddrs.

import { isIP } from 'node:net'
import { QuorumliteError } from '@quorumlite/wire'

const PORT_MAX = 65_535

export interface HostPort {
  readonly host: string
  readonly port: number
}

/**
 * Converts `db-1:4100`, `10.0.0.1:4100` or `[::1]:4100`. A multiaddr is returned unchanged.
 *
 * @throws QuorumliteError INVALID_ARGUMENT
 */
export function toMultiaddr(address: string): string {
  if (typeof address === 'string' && address.startsWith('/')) return address
  const [, ip6, name, port] = /^(?:\[(.+)\]|([\w.-]+)):(\d+)$/.exec(address) ?? []
  const host = ip6 !== undefined && isIP(ip6) === 6 ? ip6 : name
  if (host === undefined || Number(port) > PORT_MAX) {
    throw new QuorumliteError('INVALID_ARGUMENT', `'${address}' is not an address`, {
      hint: 'Addresses look like db-1:4100, 10.0.0.1:4100, [::1]:4100 or /ip4/10.0.0.1/tcp/4100.',
    })
  }
  return fromHostPort({ host, port: Number(port) })
}

export function fromHostPort({ host, port }: HostPort): string {
  const version = isIP(host)
  return `/${version === 0 ? 'dns' : `ip${version}`}/${host}/tcp/${port}`
}

/** Undefined if the multiaddr is not one of TCP. */
export function toHostPort(address: string): HostPort | undefined {
  const [, host, port] = /^\/(?:ip[46]|dns[46]?)\/([^/]+)\/tcp\/(\d+)/.exec(address) ?? []
  return host === undefined ? undefined : { host, port: Number(port) }
}

/** A multiaddr for messages: as `host:port` if it is one of TCP. */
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
