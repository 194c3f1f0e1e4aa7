// Connects to PostgreSQL. The URL, the PG* environment variables and the files that they refer to
// mean the same as in psql, or are refused. No error contains the URL, which may contain a password.

import { lookup } from 'node:dns/promises'
import type { PostgresClient } from '@quorumlite/load/vendor/postgres'
import { QuorumliteError } from '@quorumlite/wire'
import { encryptionsOf, openSession, Setback } from './open-session.ts'
import type { Environment } from './parameters.ts'
import { type Host, readSettings, type Settings } from './settings.ts'

const CONNECT_TIMEOUT_SECONDS = 30
const TIMER_MS_MAX = 2 ** 31 - 1

/** The condition for each value of `target_session_attrs`. */
const SESSION_KINDS: Readonly<Record<string, string>> = {
  'read-write': "pg_catalog.current_setting('transaction_read_only') = 'off'",
  'read-only': "pg_catalog.current_setting('transaction_read_only') = 'on'",
  primary: 'NOT pg_catalog.pg_is_in_recovery()',
  standby: 'pg_catalog.pg_is_in_recovery()',
}

interface Search {
  readonly settings: Settings
  readonly signal: AbortSignal | undefined
  /** Why the attempts so far have failed. */
  readonly problems: Set<string>
}

/** The signal ends the connection. @throws QuorumliteError INVALID_ARGUMENT, POSTGRES_FAILED */
export async function connect(
  url: string,
  env: Environment,
  signal?: AbortSignal,
): Promise<PostgresClient> {
  const settings = readSettings(url, env)
  const search = { settings, signal, problems: new Set<string>() }
  const { target_session_attrs: wanted = 'any' } = settings.parameters
  const hosts = inOrderOfTrial(settings.hosts, settings)
  let cause: unknown
  try {
    for (const kind of wanted === 'prefer-standby' ? ['standby', 'any'] : [wanted]) {
      for (const host of hosts) {
        const client = await tryHost(search, host, kind)
        if (client) return client
      }
    }
  } catch (error) {
    cause = error
  }
  const message = `cannot connect to PostgreSQL: ${[...search.problems].join('; ')}`
  throw new QuorumliteError('POSTGRES_FAILED', message, {
    cause,
    hint: 'Check that psql can connect with the same URL. The password can be in the URL, in PGPASSWORD or in ~/.pgpass.',
  })
}

function inOrderOfTrial<T>(items: readonly T[], { parameters }: Settings): readonly T[] {
  if (parameters.load_balance_hosts !== 'random') return items
  const ranks = new Map(items.map((it) => [it, Math.random()]))
  return items.toSorted((a, b) => ranks.get(a)! - ranks.get(b)!)
}

/** Returns undefined if the next host may be tried. */
async function tryHost(
  search: Search,
  host: Host,
  kind: string,
): Promise<PostgresClient | undefined> {
  const { settings, problems } = search
  const addresses = host.isSocket
    ? [host]
    : await lookup(host.address, { all: true }).catch(({ message }: Error) => {
        problems.add(message)
        return []
      })
  for (const { address } of inOrderOfTrial<{ address: string }>(addresses, settings)) {
    try {
      return await tryAddress(search, host, address, kind)
    } catch (error) {
      if (!(error instanceof Setback) || error.next === 'encryption') throw error
      if (error.next === 'host') break
    }
  }
  return undefined
}

async function tryAddress(
  { settings, signal, problems }: Search,
  host: Host,
  address: string,
  kind: string,
): Promise<PostgresClient> {
  const seconds = Number(settings.parameters.connect_timeout ?? CONNECT_TIMEOUT_SECONDS)
  const timeout = new AbortController()
  const timeoutMs = Math.min(seconds > 0 ? seconds * 1000 : Infinity, TIMER_MS_MAX)
  const timer = setTimeout(() => timeout.abort(), timeoutMs)
  const either = AbortSignal.any(signal ? [signal, timeout.signal] : [timeout.signal])
  let failure: unknown
  try {
    for (const tls of encryptionsOf(settings, host)) {
      signal?.throwIfAborted()
      try {
        return await requireKind(await openSession(settings, { host, address, tls }, either), kind)
      } catch (error) {
        failure = timeout.signal.aborted ? new Setback('address', new Error('timeout')) : error
      }
      const place = settings.hosts.length > 1 ? `${host.address}:${host.port}: ` : ''
      problems.add(place + (failure as Error).message)
      if (!(failure instanceof Setback) || failure.next !== 'encryption') break
    }
  } finally {
    clearTimeout(timer)
  }
  throw failure
}

async function requireKind(client: PostgresClient, kind: string): Promise<PostgresClient> {
  if (kind === 'any') return client
  try {
    const { rows } = await client.query<{ matches: boolean }>(
      `SELECT ${SESSION_KINDS[kind]} AS matches`,
    )
    if (rows[0]!.matches) return client
    throw new Error(`target_session_attrs asks for ${kind}, which the server is not`)
  } catch (error) {
    await client.end()
    throw new Setback('host', error)
  }
}
