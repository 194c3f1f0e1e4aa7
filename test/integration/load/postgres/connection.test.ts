// @module-tag posix
// Every host and port in this file belongs to a server that the file starts. None may be left
// empty, because libpq would then use its default.

import { execFileSync, spawnSync } from 'node:child_process'
import { chmodSync, chownSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  hasPostgres,
  postgresProgram,
  PostgresServer,
  unprivilegedUser,
} from '@quorumlite/harness/postgres-server'
import { Subprocess } from '@quorumlite/harness/subprocess'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { connect } from '../../../../packages/extensions/load/src/postgres/connection/connect.ts'
import { readSettings } from '../../../../packages/extensions/load/src/postgres/connection/settings.ts'
import { SeededRandom } from '../../../sim/random.ts'
import { directoryForSuite } from '../../../support/directories.ts'
import { scaled } from '../../../support/scale.mjs'
import { SEED } from '../../../support/seed.ts'
import { collectPasswords, type Impostor, relay, skipProof, startingUp } from './impostors.ts'

const PASSWORD = 'a+b:c#d?é &=/@%\\'
const USERS = ['scram', 'scram', 'scram', 'md5', 'password', 'trust', 'cert', 'only+tls', 'no_tls']
const DATABASES = ['postgres', 'a+b', 'c#d', 'e f', 'scram']
const HBA = `
  local all all scram-sha-256
  host all admin,scram 127.0.0.1/32 scram-sha-256
  host all md5 127.0.0.1/32 md5
  host all password 127.0.0.1/32 password
  host all trust 127.0.0.1/32 trust
  hostssl all cert 127.0.0.1/32 cert
  hostssl all "only+tls" 127.0.0.1/32 scram-sha-256
  hostnossl all no_tls 127.0.0.1/32 scram-sha-256`
const SESSION = `SELECT concat_ws(' ', current_database(), current_user, inet_server_port(), ssl, version,
  client_dn, current_setting('work_mem'), current_setting('TimeZone')) AS session
  FROM pg_stat_ssl WHERE pid = pg_backend_pid()`

/** The parameters that can be chosen independently, with the release that added each. */
const CHOICES: [name: string, variable: string, since: number, values: string[]][] = [
  ['channel_binding', 'PGCHANNELBINDING', 13, ['require', 'require', 'prefer', 'disable']],
  [
    'require_auth',
    'PGREQUIREAUTH',
    16,
    ['scram-sha-256', '!password', 'none,md5', '!none', '!md5,none', ''],
  ],
  ['sslrootcert', 'PGSSLROOTCERT', 12, ['server.crt', 'server.crt', 'other.crt', 'missing.crt']],
  ['sslrootcert', 'PGSSLROOTCERT', 16, ['system', 'server.crt', 'server.crt']],
  ['sslcertmode', 'PGSSLCERTMODE', 16, ['disable', 'allow']],
  ['sslnegotiation', 'PGSSLNEGOTIATION', 17, ['direct', 'postgres']],
  ['ssl_max_protocol_version', 'PGSSLMAXPROTOCOLVERSION', 13, ['TLSv1.2', 'TLSv1.3', 'TLSv1.1']],
  [
    'target_session_attrs',
    'PGTARGETSESSIONATTRS',
    14,
    ['read-write', 'read-only', 'primary', 'standby', 'prefer-standby'],
  ],
  [
    'options',
    'PGOPTIONS',
    12,
    ['-c work_mem=7MB', '-cwork_mem=8MB', '-c default_transaction_read_only=on', '-c+work_mem=9MB'],
  ],
  ['passfile', 'PGPASSFILE', 12, ['passwords', 'missing']],
  ['connect_timeout', 'PGCONNECT_TIMEOUT', 12, ['60', '0', '-1', '60s']],
]
const ODD_PARAMETERS = [
  'ssl=true',
  'requiressl=1',
  'ssl=1',
  'schema=app',
  'sslmode',
  'sslmode=',
  'a=%zz',
  'keepalives=0',
]

const canRun = hasPostgres() && spawnSync('openssl', ['version']).status === 0

describe.skipIf(!canRun)('a PostgreSQL URL', () => {
  const home = directoryForSuite('libpq')
  const path = (name: string): string => join(home, name)
  const seen: string[] = []
  let server: PostgresServer
  let port: number
  let impostors: Record<'plain' | 'tls' | 'starting' | 'relay' | 'unproven', Impostor>
  const baseEnv = (): Record<string, string> => ({
    HOME: home,
    PGSYSCONFDIR: home,
    PGHOST: '127.0.0.1',
    PGPORT: String(port),
  })

  beforeAll(async () => {
    mkdirSync(path('.postgresql'))
    const subjects = { server: 'db.test', other: 'db.test', client: 'cert' }
    for (const [name, subject] of Object.entries(subjects)) {
      const key = `-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout ${name}.key`
      const request = `req -x509 ${key} -subj /O=${name}/CN=${subject} -out ${name}.crt`
      const names =
        name === 'server' ? ['-addext', 'subjectAltName=IP:127.0.0.1,DNS:*.db.test'] : []
      execFileSync('openssl', [...request.split(' '), ...names], { cwd: home, stdio: 'pipe' })
    }
    writeFileSync(path('hba'), HBA)
    const user = unprivilegedUser()
    if (user) for (const it of [home, path('server.key')]) chownSync(it, user.uid, user.gid)
    server = await PostgresServer.start(
      'fsync=off',
      'ssl=on',
      `ssl_cert_file=${path('server.crt')}`,
      `ssl_key_file=${path('server.key')}`,
      `ssl_ca_file=${path('client.crt')}`,
      `hba_file=${path('hba')}`,
      `unix_socket_directories=${home}`,
    )
    port = Number(server.address.split(':')[1])
    const roles = [...new Set(USERS)].map(
      (it) => `set password_encryption = '${it === 'md5' ? it : 'scram-sha-256'}';
        create role "${it}" login password '${PASSWORD}';`,
    )
    const databases = DATABASES.slice(1).map((it) => `create database "${it}";`)
    server.psql('postgres', [...roles, ...databases].join('\n'))
    const identity = { cert: readFileSync(path('other.crt')), key: readFileSync(path('other.key')) }
    impostors = {
      plain: await collectPasswords(seen),
      tls: await collectPasswords(seen, identity),
      starting: await startingUp(),
      relay: await relay(port, identity),
      unproven: await skipProof(identity),
    }
  })
  afterAll(async () => {
    for (const it of Object.values(impostors ?? {})) it[Symbol.dispose]()
    await server?.[Symbol.asyncDispose]()
  })

  async function ours(url: string, env: Record<string, string>): Promise<string> {
    const client = await connect(url, env)
    const { rows } = await client.query(SESSION)
    await client.end()
    return rows[0].session
  }

  function writeRandomFiles(random: SeededRandom): void {
    const place = (name: string, content: string | Buffer | false, mode = 0o600): void => {
      rmSync(path(name), { force: true })
      if (content === false) return
      writeFileSync(path(name), content)
      chmodSync(path(name), mode)
    }
    for (const name of ['.pgpass', 'passwords']) {
      const lines = Array.from({ length: 3 }, () => {
        const host = random.pick([
          '*',
          '*',
          '127.0.0.1',
          'localhost',
          'a.db.test',
          home,
          '#*',
          '\\*',
        ])
        const rest = [
          ['*', '*', port],
          ['*', '*', 'a\\+b'],
          ['*', '*', 'scram'],
        ].map((it) => random.pick(it))
        const password = random.pick([PASSWORD, PASSWORD, 'wrong']).replaceAll(/[\\:]/g, '\\$&')
        return [host, ...rest, password].join(':') + random.pick(['\n', '\r\n', ':more\n'])
      })
      place(name, random.chance(0.8) && lines.join(''), random.pick([0o600, 0o600, 0o400, 0o640]))
    }
    const root = random.pick(['server.crt', 'server.crt', 'other.crt'])
    place('.postgresql/root.crt', random.chance(0.35) && readFileSync(path(root)))
    const hasIdentity = random.chance(0.4)
    place('.postgresql/postgresql.crt', hasIdentity && readFileSync(path('client.crt')))
    place('.postgresql/postgresql.key', readFileSync(path('client.key')))
  }

  /** Spreads random parameters over the URL, its query, a service and the environment. */
  function randomConnection(
    random: SeededRandom,
    version: number,
  ): [string, Record<string, string>] {
    const env = baseEnv()
    const inUrl: Record<string, string> = {}
    const [query, service]: string[][] = [[], []]
    const encode = (text: string, reserved: string): string =>
      text.replaceAll(/./gu, (it) =>
        reserved.includes(it) || random.chance(0.1) ? encodeURIComponent(it) : it,
      )
    const set = (place: string, name: string, variable: string, value: string): void => {
      if (place === 'url') inUrl[name] = encode(value, name === 'dbname' ? '@%? ' : '@/% ')
      else if (place === 'query') query!.push(`${name}=${encode(value, '@%&= ')}`)
      else if (place === 'service') service!.push(`${name}=${value}`)
      else env[variable] = value
    }
    const anyPlace = (): string => random.pick(['query', 'query', 'service', 'env'])
    const main = [
      ['user', 'PGUSER', USERS],
      ['password', 'PGPASSWORD', [PASSWORD, PASSWORD, PASSWORD, 'wrong', '']],
      ['dbname', 'PGDATABASE', DATABASES],
    ] as const
    for (const [name, variable, values] of main)
      for (let i = random.pick([1, 1, 1, 2]); i > 0; i--)
        set(random.chance(0.5) ? 'url' : anyPlace(), name, variable, random.pick(values))
    const modes = ['disable', 'allow', 'prefer', 'require', 'require', 'verify-ca', 'verify-full']
    if (random.chance(0.7)) set(anyPlace(), 'sslmode', 'PGSSLMODE', random.pick(modes))
    for (const [name, variable, since, values] of random.some(CHOICES, 0.13)) {
      const value = random.pick(values)
      const isFile = /^(sslrootcert|passfile)$/.test(name) && value !== 'system'
      if (version >= since) set(anyPlace(), name, variable, isFile ? path(value) : value)
    }
    if (random.chance(0.1)) query!.push(random.pick(ODD_PARAMETERS))
    if (random.chance(0.1)) env['PGREQUIRESSL'] = '1'
    if (random.chance(0.1)) env['PGTZ'] = 'Asia/Tokyo'

    const { plain, tls, starting, relay: relayed } = impostors
    const ports = [port, port, port, port, port, plain.port, tls.port, starting.port, relayed.port]
    const hosts = Array.from({ length: random.pick([1, 1, 2, 3]) }, () => ({
      host: random.pick(['127.0.0.1', '127.0.0.1', '127.0.0.1', '127.0.0.1', home]),
      port: random.pick(ports),
    }))
    const place = random.chance(0.5) ? 'url' : anyPlace()
    let authority = ''
    if (place === 'url')
      authority = hosts.map((it) => `${encodeURIComponent(it.host)}:${it.port}`).join()
    else {
      const hasNames = random.chance(0.3)
      const names = hosts.map((it) => (hasNames ? random.pick(['a.db.test', 'db.test']) : it.host))
      set(place, 'host', 'PGHOST', names.join())
      set(place, 'port', 'PGPORT', hosts.map((it) => it.port).join())
      if (hasNames) set(place, 'hostaddr', 'PGHOSTADDR', hosts.map(() => '127.0.0.1').join())
    }
    if (service!.length > 0) {
      const [file, other] = random.chance(0.7) ? ['.', ''] : ['', '.']
      const lines = [
        '[apple]',
        'dbname=none',
        '',
        ' [app] ',
        '# A comment',
        ...service!,
        '[app]',
        'x',
      ]
      writeFileSync(path(`${file}pg_service.conf`), lines.join(random.pick(['\n', '\r\n'])))
      writeFileSync(path(`${other}pg_service.conf`), '[other]\nuser=none\n')
      set(random.pick(['query', 'env']), 'service', 'PGSERVICE', 'app')
    }
    const { user = '', password, dbname = '' } = inUrl
    const credentials = `${user}${password === undefined ? '' : `:${password}`}@`
    return [`postgresql://${credentials}${authority}/${dbname}?${query!.join('&')}`, env]
  }

  test('reaches the same session as in psql, and reveals the same passwords', async () => {
    const random = new SeededRandom(SEED)
    const psql = postgresProgram('psql')
    const version = Number(/\d+/.exec(String(execFileSync(psql, ['--version'])))![0])
    const count = scaled(100, { nightly: 3000 })
    let connected = 0
    for (let i = 0; i < count; i++) {
      writeRandomFiles(random)
      const [url, env] = randomConnection(random, version)
      const reference = new Subprocess([psql, '-XAtqw', url, '-c', SESSION], {
        env: { ...env, PATH: process.env['PATH'] },
      })
      await reference.closed
      const expected = { session: reference.stdout.trim(), passwords: seen.splice(0) }
      let problem = ''
      const session = await ours(url, env).catch(({ code, message }) => {
        expect(code).toBeOneOf(['INVALID_ARGUMENT', 'POSTGRES_FAILED'])
        problem = message
        return ''
      })
      const context = `${url} ${JSON.stringify(env)}\n${reference.stderr}\n${problem}`
      expect({ session, passwords: seen.splice(0) }, context).toEqual(expected)
      if (session) connected++
    }
    expect(connected).toBeGreaterThan(count / 10)
  })

  test('protects the password with channel_binding and require_auth', async () => {
    const env = { PGPASSWORD: PASSWORD, HOME: path('empty') }
    const via = (to: number, query: string): Promise<string> =>
      ours(`postgres://scram@127.0.0.1:${to}/postgres?sslmode=require&${query}`, env)
    const { relay: relayed, tls, unproven } = impostors
    expect(await via(port, 'channel_binding=require')).toMatch(/^postgres scram \d+ t/)
    expect(await via(relayed.port, 'channel_binding=disable')).toMatch(/^postgres scram/)
    await expect(via(relayed.port, 'channel_binding=require')).rejects.toThrow('channel binding')
    await expect(via(unproven.port, 'channel_binding=require')).rejects.toThrow('did not complete')
    await expect(via(tls.port, 'channel_binding=require')).rejects.toThrow('channel_binding')
    await expect(via(tls.port, 'require_auth=scram-sha-256')).rejects.toThrow('require_auth')
    expect(seen).toEqual([])
  })
})

test.for([
  ['schema=app', 'the parameter'],
  ['sslmode=require&sslrootcert=system', 'verify-full'],
  ['gssencmode=require', 'gssencmode'],
  ['sslcertmode=require', 'sslcertmode'],
  ['sslcrldir=revoked', 'sslcrldir'],
  ['host=/sockets&requirepeer=postgres', 'requirepeer'],
  ['replication=database', 'replication'],
  ['min_protocol_version=3.2', 'min_protocol_version'],
  ['service=missing', 'not defined'],
])('a URL with %s is refused before it is used', ([query, problem]) => {
  const env = { HOME: import.meta.dirname }
  expect(() => readSettings(`postgres://app@db.test/shop?${query}`, env)).toThrow(problem)
})
