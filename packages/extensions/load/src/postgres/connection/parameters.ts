// The connection parameters of libpq 18: https://www.postgresql.org/docs/18/libpq-connect.html

import { userInfo } from 'node:os'
import { join } from 'node:path'
import { QuorumliteError } from '@quorumlite/wire'

/** Each parameter, and the environment variable that provides its default. */
export const VARIABLES = {
  application_name: 'PGAPPNAME',
  channel_binding: 'PGCHANNELBINDING',
  client_encoding: 'PGCLIENTENCODING',
  connect_timeout: 'PGCONNECT_TIMEOUT',
  dbname: 'PGDATABASE',
  fallback_application_name: null,
  gssdelegation: 'PGGSSDELEGATION',
  gssencmode: 'PGGSSENCMODE',
  gsslib: 'PGGSSLIB',
  host: 'PGHOST',
  hostaddr: 'PGHOSTADDR',
  keepalives: null,
  keepalives_count: null,
  keepalives_idle: null,
  keepalives_interval: null,
  krbsrvname: 'PGKRBSRVNAME',
  load_balance_hosts: 'PGLOADBALANCEHOSTS',
  max_protocol_version: 'PGMAXPROTOCOLVERSION',
  min_protocol_version: 'PGMINPROTOCOLVERSION',
  oauth_client_id: null,
  oauth_client_secret: null,
  oauth_issuer: null,
  oauth_scope: null,
  options: 'PGOPTIONS',
  passfile: 'PGPASSFILE',
  password: 'PGPASSWORD',
  port: 'PGPORT',
  replication: null,
  require_auth: 'PGREQUIREAUTH',
  requirepeer: 'PGREQUIREPEER',
  scram_client_key: null,
  scram_server_key: null,
  service: 'PGSERVICE',
  ssl_max_protocol_version: 'PGSSLMAXPROTOCOLVERSION',
  ssl_min_protocol_version: 'PGSSLMINPROTOCOLVERSION',
  sslcert: 'PGSSLCERT',
  sslcertmode: 'PGSSLCERTMODE',
  sslcompression: 'PGSSLCOMPRESSION',
  sslcrl: 'PGSSLCRL',
  sslcrldir: 'PGSSLCRLDIR',
  sslkey: 'PGSSLKEY',
  sslkeylogfile: null,
  sslmode: 'PGSSLMODE',
  sslnegotiation: 'PGSSLNEGOTIATION',
  sslpassword: null,
  sslrootcert: 'PGSSLROOTCERT',
  sslsni: 'PGSSLSNI',
  target_session_attrs: 'PGTARGETSESSIONATTRS',
  tcp_user_timeout: null,
  user: 'PGUSER',
} as const

export type Keyword = keyof typeof VARIABLES

/** An empty value differs from a missing one: it overrides the service file and the environment. */
export type Parameters = Partial<Record<Keyword, string>>

export type Environment = Readonly<Record<string, string | undefined>>

export function isKeyword(name: string): name is Keyword {
  return Object.hasOwn(VARIABLES, name)
}

/** Returns the default path of a file. Without a home directory, it is empty, and names no file. */
export function inHome(env: Environment, unixName: string, windowsName: string): string {
  if (process.platform === 'win32')
    return env['APPDATA'] ? join(env['APPDATA'], 'postgresql', windowsName) : ''
  try {
    return join(env['HOME'] || userInfo().homedir, unixName)
  } catch {
    return ''
  }
}

/** The problem must not quote a value, which may be part of a misplaced password. */
export function invalidUrl(
  problem: string,
  hint = 'Percent-encode characters such as / ? % @ and spaces in the password, or pass it in PGPASSWORD.',
): QuorumliteError {
  return new QuorumliteError('INVALID_ARGUMENT', `invalid PostgreSQL URL: ${problem}`, { hint })
}
