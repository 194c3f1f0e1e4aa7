// Connects to one address, with or without TLS.

import { connect as connectPlain, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { adoptSession, type PostgresClient } from '@quorumlite/load/vendor/postgres'
import { onAbort } from '@quorumlite/runtime'
import { authenticate } from './authenticate.ts'
import { int32, nextEvent, receive, Rejection, send } from './messages.ts'
import { type Host, isTlsOptional, type Settings } from './settings.ts'
import { ALPN_PROTOCOL, tlsOptions } from './tls-options.ts'

const SSL_REQUEST = 80_877_103
const CANNOT_CONNECT_NOW = '57P03'
const KEEPALIVE_SECONDS = 30

/** A failure after which libpq goes on. After any other one, it tries no further host. */
export class Setback extends Error {
  readonly next: 'encryption' | 'address' | 'host'

  constructor(next: Setback['next'], cause: unknown) {
    super((cause as Error).message, { cause })
    this.next = next
  }
}

export interface Attempt {
  readonly host: Host
  /** An IP address, or the directory of a socket. */
  readonly address: string
  /** With `offered`, the session continues without TLS if the server has none. */
  readonly tls: 'off' | 'offered' | 'required'
}

/** Returns the ways to connect to a host, in the order in which they are tried. */
export function encryptionsOf({ sslmode }: Settings, { isSocket }: Host): Attempt['tls'][] {
  if (isSocket || sslmode === 'disable') return ['off']
  if (!isTlsOptional(sslmode)) return ['required']
  return sslmode === 'allow' ? ['off', 'required'] : ['offered', 'off']
}

/** The signal ends the connection at any time. @throws Setback, Error */
export async function openSession(
  settings: Settings,
  attempt: Attempt,
  signal: AbortSignal,
): Promise<PostgresClient> {
  const plain = openSocket(settings, attempt)
  let socket = plain
  // The step that is waiting, or else the next one, fails with the same error.
  plain.on('error', () => {})
  const listener = onAbort(signal, () => void socket.destroy())
  plain.once('close', () => listener[Symbol.dispose]())
  try {
    await nextEvent(plain, 'connect').catch((error: unknown) => {
      throw new Setback('address', error)
    })
    const isDirect = settings.parameters.sslnegotiation === 'direct'
    if (attempt.tls !== 'off' && (isDirect || (await requestTls(plain, attempt)))) {
      const secure = connectTls({ ...tlsOptions(settings, attempt.host), socket: plain })
      socket = secure.on('error', () => {})
      await nextEvent(secure, 'secureConnect').catch((error: unknown) => {
        throw new Setback('encryption', error)
      })
      if (isDirect && secure.alpnProtocol !== ALPN_PROTOCOL)
        throw new Error('the server does not support sslnegotiation=direct')
    }
    await authenticate(socket, settings, attempt.host).catch((error: unknown) => {
      if (!(error instanceof Rejection)) throw error
      if (error.code === CANNOT_CONNECT_NOW) throw new Setback('host', error)
      // A server without TLS has just rejected the only other way.
      throw attempt.tls === 'offered' && socket === plain ? error : new Setback('encryption', error)
    })
    return await adoptSession(socket)
  } catch (error) {
    socket.destroy()
    throw error
  }
}

function openSocket({ parameters }: Settings, { host, address }: Attempt): Socket {
  if (host.isSocket)
    return connectPlain({ path: `${address.replace(/^@/, '\0')}/.s.PGSQL.${host.port}` })
  return connectPlain({
    host: address,
    port: host.port,
    noDelay: true,
    keepAlive: Number(parameters.keepalives ?? 1) !== 0,
    keepAliveInitialDelay:
      Math.max(Number(parameters.keepalives_idle ?? KEEPALIVE_SECONDS), 0) * 1000,
  })
}

async function requestTls(socket: Socket, { tls }: Attempt): Promise<boolean> {
  send(socket, '', int32(SSL_REQUEST))
  const answer = String(await receive(socket, 1))
  if (answer === 'N' && tls === 'offered') return false
  if (answer === 'N') throw new Error('the server does not support SSL')
  // Bytes that follow the answer were not encrypted, so anyone on the way may have sent them.
  if (answer !== 'S' || socket.readableLength > 0)
    throw new Error('the server sent an invalid answer to the request for SSL')
  return true
}
