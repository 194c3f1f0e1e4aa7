import { isIP } from 'node:net'

/** Where a request comes from. */
export interface ClientAddress {
  /** For audit events. Empty if it is not known, as in `gateway.fetch()`. */
  readonly ip: string
  /** The names of its accounts, the widest network first. */
  readonly networks: readonly string[]
}

const MAPPED_IPV4 = /^::ffff:(?=\d+\.)/i
/** Some proxies append a port. */
const WITH_PORT = /^(?:\[(.*)\]|([\d.]+))(?::\d+)?$/

/** One machine commonly has a /64 of IPv6 addresses, and one site a /48, so each of these is one account. */
export function toClientAddress(text: string = ''): ClientAddress {
  const ip = text.replace(MAPPED_IPV4, '').split('%')[0]!
  if (isIP(ip) !== 6) return { ip, networks: [ip] }
  const [head = [], tail = []] = ip.split('::').map((part) => (part ? part.split(':') : []))
  const tailGroups = tail.length + Number(ip.includes('.'))
  const zeroes = Array<string>(Math.max(0, 8 - head.length - tailGroups)).fill('0')
  const groups = [...head, ...zeroes, ...tail].map((group) => Number.parseInt(group, 16))
  return { ip, networks: [groups.slice(0, 3).join(':'), groups.slice(0, 4).join(':')] }
}

/** The address that a proxy has appended to `X-Forwarded-For`. Earlier entries are from its client. */
export function lastForwarded(header: string | null | undefined): ClientAddress | undefined {
  if (!header) return undefined
  const entry = header.slice(header.lastIndexOf(',') + 1).trim()
  const [, ip6, ip4] = WITH_PORT.exec(entry) ?? []
  const ip = ip6 ?? ip4 ?? entry
  return isIP(ip) === 0 ? undefined : toClientAddress(ip)
}
