// Connects to PostgreSQL with the URL, the PG* environment variables and the password file, which
// all mean the same as in psql. No error contains the URL, because that may contain a password.

import {
  parseConnectionString,
  PostgresClient,
  readPasswordFile,
} from '@quorumlite/load/vendor/postgres'
import { onAbort } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import type { ClientConfig } from 'pg'

const SSL_MODES = ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full']
const CONNECT_TIMEOUT_SECONDS = 30

const VARIABLES = {
  sslmode: 'PGSSLMODE',
  sslrootcert: 'PGSSLROOTCERT',
  sslcert: 'PGSSLCERT',
  sslkey: 'PGSSLKEY',
  connect_timeout: 'PGCONNECT_TIMEOUT',
}

/** @throws QuorumliteError INVALID_ARGUMENT, POSTGRES_FAILED */
export async function connect(url: string, signal?: AbortSignal): Promise<PostgresClient> {
  const { config, isTlsOptional } = readUrl(url)
  try {
    return await connectWith(config, signal).catch((error: unknown) => {
      if (!isTlsOptional || !/does not support SSL|no pg_hba.conf entry/.test(String(error)))
        throw error
      return connectWith({ ...config, ssl: false }, signal).catch((second: unknown) => {
        throw /pg_hba/.test(String(error)) ? error : second
      })
    })
  } catch (cause) {
    // An AggregateError, for a host with several addresses, has no message of its own.
    const { message } = (cause instanceof AggregateError ? cause.errors[0] : cause) as Error
    throw new QuorumliteError('POSTGRES_FAILED', `cannot connect to PostgreSQL: ${message}`, {
      cause,
      hint: 'Check that psql can connect with the same URL. The password can be in the URL, in PGPASSWORD or in ~/.pgpass.',
    })
  }
}

async function connectWith(config: ClientConfig, signal?: AbortSignal): Promise<PostgresClient> {
  signal?.throwIfAborted()
  const client: PostgresClient = new PostgresClient({
    ...config,
    password: config.password || process.env['PGPASSWORD'] || (() => findPassword(client)),
  })
  // The running query, or the next one, fails with the same error.
  client.on('error', () => {})
  const disconnect = (): void => void client.connection.stream.destroy()
  const listener = onAbort(signal, disconnect)
  client.once('end', () => listener[Symbol.dispose]())
  try {
    await client.connect()
    return client
  } catch (error) {
    disconnect()
    throw error
  }
}

async function findPassword({ host, port, database, user }: PostgresClient): Promise<string> {
  const password = await new Promise<string | undefined>((resolve) => {
    readPasswordFile({ host, port, database, user }, resolve)
  })
  if (password === undefined) throw new Error('the server requires a password, but none was given')
  return password
}

function readUrl(url: string): { config: ClientConfig; isTlsOptional: boolean } {
  const [, location, path = '', query] =
    /^(postgres(?:ql)?:\/\/[^/?#]*([^?#]*))(?:\?([^#]*))?$/i.exec(url.trim()) ?? []
  const parameters = new URLSearchParams(query)
  // An @ in these places ends a password, parts of which would be taken for the host or database.
  if (location === undefined || [path, ...parameters.keys()].some((part) => part.includes('@')))
    throw invalidUrl('expected postgres://USER:PASSWORD@HOST:PORT/DATABASE')
  for (const [name, variable] of Object.entries(VARIABLES)) {
    const value = process.env[variable]
    if (value && !parameters.has(name)) parameters.set(name, value)
  }
  const usesSystemRoots = parameters.get('sslrootcert') === 'system'
  if (usesSystemRoots) parameters.delete('sslrootcert')
  const isRequired = parameters.get('ssl') === 'true'
  const mode =
    parameters.get('sslmode') ?? (usesSystemRoots || isRequired ? 'verify-full' : 'prefer')
  if (!SSL_MODES.includes(mode)) throw invalidUrl(`sslmode must be one of ${SSL_MODES.join(', ')}`)
  parameters.set('sslmode', mode === 'allow' ? 'prefer' : mode)
  parameters.set('uselibpqcompat', 'true')
  const timeoutSeconds = Number(parameters.get('connect_timeout') ?? CONNECT_TIMEOUT_SECONDS)
  try {
    const config = {
      fallback_application_name: 'quorumlite load',
      ...(parseConnectionString(`${location}?${parameters.toString()}`) as object),
      connectionTimeoutMillis: timeoutSeconds * 1000,
      keepAlive: true,
      keepAliveInitialDelayMillis: 30_000,
    }
    return { config, isTlsOptional: mode === 'allow' || mode === 'prefer' }
  } catch (error) {
    throw invalidUrl((error as Error).message)
  }
}

function invalidUrl(problem: string): QuorumliteError {
  return new QuorumliteError('INVALID_ARGUMENT', `invalid PostgreSQL URL: ${problem}`, {
    hint: 'Percent-encode characters such as / ? # and @ in the password, or pass it in PGPASSWORD.',
  })
}
