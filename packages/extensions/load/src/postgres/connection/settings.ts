// Combines the URL, its service and the environment as libpq does, and checks the result. A value
// that would have an effect in libpq, but not here, is refused.

import { existsSync } from 'node:fs'
import { isIP } from 'node:net'
import { userInfo } from 'node:os'
import { isAbsolute } from 'node:path'
import {
  type Environment,
  invalidUrl,
  isKeyword,
  type Keyword,
  type Parameters,
  VARIABLES,
} from './parameters.ts'
import { parseUrl } from './parse-url.ts'
import { readService } from './service-file.ts'

export interface Settings {
  readonly env: Environment
  /** Each value is valid. */
  readonly parameters: Readonly<Parameters>
  readonly user: string
  readonly database: string
  readonly sslmode: string
  readonly hosts: readonly Host[]
  /** The methods of `require_auth` that the server may choose. */
  readonly methods: readonly string[]
}

export interface Host {
  /** The name in the server's certificate. It is empty if only `hostaddr` was given. */
  readonly name: string
  /** A host name, an IP address, or the directory of a socket. */
  readonly address: string
  readonly port: number
  readonly isSocket: boolean
  /** The first two fields of the line in the password file. */
  readonly passwordKey: readonly [host: string, port: string]
}

const DEFAULT_PORT = '5432'
const DISTRIBUTION_SOCKETS = '/var/run/postgresql'
const METHODS = ['password', 'md5', 'gss', 'sspi', 'scram-sha-256', 'oauth', 'none']
const TLS_VERSIONS = ['', 'TLSv1', 'TLSv1.1', 'TLSv1.2', 'TLSv1.3']
const INTEGER = /^\s*[+-]?\d{1,9}\s*$/

const INTEGERS: readonly Keyword[] = [
  'connect_timeout',
  'keepalives',
  'keepalives_count',
  'keepalives_idle',
  'keepalives_interval',
  'tcp_user_timeout',
]

const CHOICES: Partial<Record<Keyword, readonly string[]>> = {
  channel_binding: ['disable', 'prefer', 'require'],
  gssencmode: ['disable', 'prefer'],
  load_balance_hosts: ['disable', 'random'],
  max_protocol_version: ['3.0', '3.2', 'latest'],
  min_protocol_version: ['3.0'],
  replication: ['', '0', 'false', 'no', 'off'],
  ssl_max_protocol_version: TLS_VERSIONS,
  ssl_min_protocol_version: TLS_VERSIONS,
  sslcertmode: ['disable', 'allow'],
  sslmode: ['disable', 'allow', 'prefer', 'require', 'verify-ca', 'verify-full'],
  sslnegotiation: ['postgres', 'direct'],
  target_session_attrs: ['any', 'read-write', 'read-only', 'primary', 'standby', 'prefer-standby'],
}

const UNSUPPORTED: readonly Keyword[] = [
  'scram_client_key',
  'scram_server_key',
  'sslcrldir',
  'sslkeylogfile',
]

/** @throws QuorumliteError INVALID_ARGUMENT */
export function readSettings(url: string, env: Environment): Settings {
  const given = parseUrl(url)
  const service = given.service ?? env['PGSERVICE']
  const parameters = { ...(service !== undefined && readService(service, env)), ...given }
  for (const [name, variable] of Object.entries(VARIABLES)) {
    const value = variable === null ? undefined : env[variable]
    if (value !== undefined && isKeyword(name)) parameters[name] ??= value
  }
  if (env['PGREQUIRESSL']?.startsWith('1')) parameters.sslmode ??= 'require'
  const { sslmode = parameters.sslrootcert === 'system' ? 'verify-full' : 'prefer' } = parameters
  checkValues(parameters, sslmode)
  const user = parameters.user || systemUser()
  return {
    env,
    parameters,
    user,
    database: parameters.dbname || user,
    sslmode,
    hosts: listHosts(parameters),
    methods: allowedMethods(parameters.require_auth),
  }
}

function refuse(name: Keyword, problem: string): never {
  const places = ['the URL', 'its service', VARIABLES[name]].filter(Boolean).join(', ')
  throw invalidUrl(`${name} ${problem}`, `Check where ${name} is set: ${places}.`)
}

function checkValues(parameters: Parameters, sslmode: string): void {
  for (const [name, value] of Object.entries(parameters) as [Keyword, string][]) {
    const choices = CHOICES[name]
    if (choices && !choices.includes(value))
      refuse(name, `must be one of: ${choices.filter(Boolean).join(', ')}`)
    if (INTEGERS.includes(name) && !INTEGER.test(value)) refuse(name, 'must be an integer')
    if (UNSUPPORTED.includes(name) && (value !== '' || name.startsWith('scram')))
      refuse(name, 'is not supported')
  }
  if (parameters.sslrootcert === 'system' && sslmode !== 'verify-full')
    refuse('sslmode', 'must be verify-full with sslrootcert=system')
  if (parameters.sslnegotiation === 'direct' && isTlsOptional(sslmode))
    refuse('sslmode', 'must be at least require with sslnegotiation=direct')
  const { ssl_min_protocol_version: min = 'TLSv1.2', ssl_max_protocol_version: max } = parameters
  if (max && max < min) refuse('ssl_max_protocol_version', `must be at least ${min}`)
}

export function isTlsOptional(sslmode: string): boolean {
  return ['disable', 'allow', 'prefer'].includes(sslmode)
}

function systemUser(): string {
  try {
    return userInfo().username
  } catch {
    return refuse('user', 'is required, because the user of this process has no name')
  }
}

/** libpq's default is compiled in. Linux distributions change it, and create that directory. */
function defaultHost(): string {
  if (process.platform === 'win32') return 'localhost'
  return existsSync(DISTRIBUTION_SOCKETS) ? DISTRIBUTION_SOCKETS : '/tmp'
}

function listHosts({ host, hostaddr, port, requirepeer }: Parameters): Host[] {
  const [names, addresses] = [host ? host.split(',') : [], hostaddr ? hostaddr.split(',') : []]
  const count = addresses.length || names.length || 1
  const ports = (port ?? '').split(',').map((it) => it || DEFAULT_PORT)
  if (names.length > 0 && names.length !== count)
    refuse('hostaddr', 'must have one address for each host')
  if (addresses.some((it) => it !== '' && isIP(it) === 0))
    refuse('hostaddr', 'must consist of IP addresses')
  if (ports.length !== 1 && ports.length !== count)
    refuse('port', 'must be one number, or one for each host')
  if (ports.some((it) => !INTEGER.test(it) || Number(it) < 1 || Number(it) > 65_535))
    refuse('port', 'must be a number from 1 to 65535')
  return Array.from({ length: count }, (_, i) => {
    const name = names[i] || (addresses[i] ? '' : defaultHost())
    const address = addresses[i] || name
    const isSocket = isAbsolute(address) || address.startsWith('@')
    if (isSocket && requirepeer) refuse('requirepeer', 'is not supported')
    const portText = ports[i] ?? ports[0]!
    const passwordHost = name === defaultHost() ? 'localhost' : name || address
    return {
      name,
      address,
      port: Number(portText),
      isSocket,
      passwordKey: [passwordHost, portText],
    }
  })
}

function allowedMethods(requirement: string | undefined): string[] {
  if (requirement === undefined) return METHODS
  if (requirement === '') return ['none']
  const prefix = requirement.startsWith('!') ? '!' : ''
  const parts = requirement.split(',')
  const listed = METHODS.filter((it) => parts.includes(prefix + it))
  if (listed.length !== parts.length)
    refuse(
      'require_auth',
      `must list distinct methods, either all with ! or all without: ${METHODS.join(', ')}`,
    )
  return prefix ? METHODS.filter((it) => !listed.includes(it)) : listed
}
