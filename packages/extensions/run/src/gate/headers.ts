// The headers that the gate passes on, removes and adds.

import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'
import { isIPv6 } from 'node:net'

/** These describe one connection (RFC 9110, section 7.6.1), or trailers, which are dropped. */
const HOP_BY_HOP = ['connection', 'keep-alive', 'proxy-connection', 'te', 'trailer', 'upgrade']
/** A client that could remove these by naming them in `Connection` could smuggle a request. */
const ESSENTIAL = new Set(['host', 'content-length', 'transfer-encoding'])
/** With these headers, a proxy tells the program a client's address or authenticated identity. */
const PROXY_HEADERS = [
  '(x-)?forwarded(-.*)?',
  '(x-|true-|x-cluster-|fastly-)?client-ip',
  '(x-real|cf-connecting)-ip',
  '(x-)?remote-(addr|user|name|email|groups?)',
  'x-(webauth|auth-request)-.*',
]
/** CGI and WSGI do not tell a hyphen from an underscore, and PHP not from a dot either. */
const FORWARDING = new RegExp(`^(${PROXY_HEADERS.join('|').replaceAll('-', '[-_.]')})$`)

export function headersForProgram(
  request: IncomingMessage,
  trustProxy: boolean,
): IncomingHttpHeaders {
  const hopByHop = hopByHopNames(request)
  const isKept = (name: string): boolean => {
    // A proxy replaces only the usual spelling, so any other one comes from its client.
    if (FORWARDING.test(name)) return trustProxy && !/[_.]/.test(name)
    // The gate's own server has answered `Expect`.
    return name !== 'expect' && !hopByHop.includes(name)
  }
  const headers = Object.fromEntries(
    Object.entries(request.headers).filter(([name]) => isKept(name)),
  )
  const append = (name: string, value: string): void => {
    headers[name] = headers[name] ? `${String(headers[name])}, ${value}` : value
  }
  const address = request.socket.remoteAddress?.replace(/^::ffff:/, '') ?? 'unknown'
  append('x-forwarded-for', address)
  // Behind a proxy, a header that only the gate sets would contradict those of the proxy.
  if (!trustProxy || headers['forwarded'])
    append('forwarded', isIPv6(address) ? `for="[${address}]"` : `for=${address}`)
  if (!trustProxy) {
    headers['x-real-ip'] = address
    headers['x-forwarded-proto'] = 'http'
    if (request.headers.host) headers['x-forwarded-host'] = request.headers.host
  }
  return headers
}

/** Returns names and values in turn, as the program has spelled them. */
export function headersForClient(answer: IncomingMessage): string[] {
  const dropped = [...hopByHopNames(answer), 'transfer-encoding', 'content-length']
  const { rawHeaders } = answer
  const headers: string[] = []
  for (let at = 0; at < rawHeaders.length; at += 2) {
    const [name = '', value = ''] = rawHeaders.slice(at, at + 2)
    if (!dropped.includes(name.toLowerCase())) headers.push(name, value)
  }
  // The length comes last, because Node changes the encoding of a `Content-Disposition` after it.
  const length = answer.headers['content-length']
  if (length !== undefined) headers.push('Content-Length', length)
  return headers
}

export function connectionOptions({ headers }: IncomingMessage): string[] {
  return headers.connection?.split(',').map((name) => name.trim().toLowerCase()) ?? []
}

function hopByHopNames(message: IncomingMessage): string[] {
  return [...HOP_BY_HOP, ...connectionOptions(message).filter((name) => !ESSENTIAL.has(name))]
}
