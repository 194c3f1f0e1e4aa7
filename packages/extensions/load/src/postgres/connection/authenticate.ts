// Starts a session. This is the only place that sends a password, because node-postgres would answer
// any request for one, whatever `require_auth` and `channel_binding` say.

import { hash } from 'node:crypto'
import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { scram } from '@quorumlite/load/vendor/postgres'
import { int32, receiveAuthentication, send } from './messages.ts'
import { inHome } from './parameters.ts'
import { readPassword } from './password-file.ts'
import type { Host, Settings } from './settings.ts'

const PROTOCOL_VERSION = 3 << 16
const [OK, SASL_CONTINUE, SASL_FINAL] = [0, 11, 12]
const METHODS: Readonly<Record<number, string>> = {
  [OK]: 'none',
  3: 'password',
  5: 'md5',
  10: 'scram-sha-256',
}
const BOUND_MECHANISM = 'SCRAM-SHA-256-PLUS'

/** Resolves when the server has accepted the user. @throws Rejection, Error */
export async function authenticate(socket: Socket, settings: Settings, host: Host): Promise<void> {
  const { parameters, user, database, env } = settings
  send(socket, '', int32(PROTOCOL_VERSION), ...startupParameters(settings), '\0')
  const { request, data } = await receiveAuthentication(socket)
  const method = METHODS[request]
  if (method === undefined)
    throw new Error('the server requires GSSAPI, SSPI or another method that is not supported')
  if (!settings.methods.includes(method))
    throw new Error(`the server's authentication method is ${method}, which require_auth excludes`)
  const mechanisms = method === 'scram-sha-256' ? String(data).split('\0') : []
  const isEncrypted = socket instanceof TLSSocket
  if (mechanisms.includes(BOUND_MECHANISM) && !isEncrypted)
    throw new Error(`the server offers ${BOUND_MECHANISM} without TLS`)
  if (parameters.channel_binding === 'require' && !mechanisms.includes(BOUND_MECHANISM))
    throw new Error('channel_binding is required, but the server does not offer SCRAM over TLS')
  if (method === 'none') return

  const passwordFile = parameters.passfile || inHome(env, '.pgpass', 'pgpass.conf')
  const password =
    parameters.password || readPassword(passwordFile, [...host.passwordKey, database, user])
  if (method === 'password') send(socket, 'p', `${password}\0`)
  else if (method === 'md5') {
    const salted = Buffer.concat([Buffer.from(hash('md5', password + user)), data])
    send(socket, 'p', `md5${hash('md5', salted)}\0`)
  } else {
    const channel = isEncrypted && parameters.channel_binding !== 'disable' && socket
    const session = scram.startSession(mechanisms, channel)
    send(socket, 'p', `${session.mechanism}\0`, int32(session.response.length), session.response)
    await scram.continueSession(session, password, await expect(socket, SASL_CONTINUE), channel)
    send(socket, 'p', session.response)
    // This verifies that the server knows the password too.
    scram.finalizeSession(session, await expect(socket, SASL_FINAL))
  }
  await expect(socket, OK)
}

async function expect(socket: Socket, expected: number): Promise<string> {
  const { request, data } = await receiveAuthentication(socket)
  if (request !== expected) throw new Error('the server did not complete the authentication')
  return String(data)
}

function startupParameters({ parameters, user, database, env }: Settings): string[] {
  const { application_name, fallback_application_name, client_encoding, options } = parameters
  const unlessDefault = (value = ''): string => (value.toLowerCase() === 'default' ? '' : value)
  return Object.entries({
    user,
    database,
    options,
    application_name: application_name ?? fallback_application_name ?? 'quorumlite load',
    // The snapshot switches to UTF-8 in any case.
    client_encoding: client_encoding && client_encoding !== 'auto' ? client_encoding : 'UTF8',
    datestyle: unlessDefault(env['PGDATESTYLE']),
    timezone: unlessDefault(env['PGTZ']),
    geqo: unlessDefault(env['PGGEQO']),
  }).flatMap(([name, value]) => (value ? [`${name}\0${value}\0`] : []))
}
