// Credentials, proxies and certificates from the environment, with stand-ins on loopback for all
// services of AWS.

import { execFile, spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import * as http from 'node:http'
import * as https from 'node:https'
import { connect, type AddressInfo, type Server } from 'node:net'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { checkArchive } from '@quorumlite/archive'
import type { QuorumliteError } from '@quorumlite/wire'
import { freeAddresses, open } from 'quorumlite'
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { directoryForTest } from '../../support/directories.ts'
import { FakeS3 } from '../../support/fake-s3.ts'
import { impatientClock as clock } from '../../support/impatient-clock.ts'

const BIN = fileURLToPath(new URL('../../../packages/cli/bin/quorumlite.js', import.meta.url))
const IN_AN_HOUR = new Date(Date.now() + 3_600_000).toISOString()
const { credentials } = new FakeS3().options

let home: string

beforeEach(() => {
  for (const name of Object.keys(process.env))
    if (/^AWS_|_PROXY$/i.test(name)) vi.stubEnv(name, undefined)
  home = directoryForTest()
  setEnvironment({
    AWS_CONFIG_FILE: write('config', ''),
    AWS_SHARED_CREDENTIALS_FILE: write('credentials', ''),
    AWS_EC2_METADATA_DISABLED: 'true',
  })
  return () => void vi.unstubAllEnvs()
})

function setEnvironment(variables: Record<string, string>): void {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value)
}

function write(name: string, text: string): string {
  writeFileSync(join(home, name), text)
  return join(home, name)
}

/** Resolves with HOST:PORT. */
async function listen(server: Server): Promise<string> {
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => void server.close())
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** The simulated S3 on a port. It rejects the session token `expired`. */
async function startStore(tls?: https.ServerOptions) {
  const s3 = new FakeS3()
  const tokens = new Set<unknown>()
  const serve = async (request: http.IncomingMessage, response: http.ServerResponse) => {
    const { method, url } = request
    const [headers, body] = [request.headers as Record<string, string>, await buffer(request)]
    tokens.add(headers['x-amz-security-token'])
    if (headers['x-amz-security-token'] === 'expired')
      return response.writeHead(400).end('<Error><Code>ExpiredToken</Code></Error>')
    const init = { method: method!, headers, body: body.length > 0 ? body : null }
    const answer = await s3.fetch(`http://store${url}`, init)
    return response.writeHead(answer.status).end(Buffer.from(await answer.arrayBuffer()))
  }
  const server = tls ? https.createServer(tls) : http.createServer()
  const address = await listen(server.on('request', (...args) => void serve(...args)))
  const url = `s3://bucket?endpoint=${tls ? 'https' : 'http'}://${address}`
  return { s3, tokens, address, url }
}

/** Answers like the credential services of an instance and of a container, and like STS. */
async function startIssuer(nextToken: () => string): Promise<string> {
  const answer = ({ url, headers }: http.IncomingMessage, body: string): string | undefined => {
    const keys = { AccessKeyId: 'KEY', SecretAccessKey: 'SECRET', Expiration: IN_AN_HOUR }
    if (url === '/latest/api/token') return 'imds-session'
    if (url!.endsWith('/security-credentials/')) return 'role'
    if (headers['x-aws-ec2-metadata-token'] === 'imds-session' || headers.authorization === 'pod')
      return JSON.stringify({ ...keys, Token: nextToken() })
    if (!body.includes('WebIdentityToken=signed-by-kubernetes')) return undefined
    const fields = Object.entries({ ...keys, SessionToken: nextToken() })
    const xml = fields.map(([name, value]) => `<${name}>${value}</${name}>`).join('')
    const action = 'AssumeRoleWithWebIdentity'
    return `<${action}Response><${action}Result><Credentials>${xml}</Credentials></${action}Result></${action}Response>`
  }
  const server = http.createServer((request, response) => {
    void buffer(request).then((body) => {
      const text = answer(request, String(body))
      response.writeHead(text ? 200 : 403).end(text)
    })
  })
  return `http://${await listen(server)}`
}

/** A proxy that demands the login `user:pass word`. It notes the hosts that it was asked for. */
async function startProxy(): Promise<{ address: string; url: string; hosts: Set<string> }> {
  const hosts = new Set<string>()
  const isAllowed = ({ headers }: http.IncomingMessage): boolean =>
    headers['proxy-authorization'] === `Basic ${btoa('user:pass word')}`
  const server = http.createServer((request, response) => {
    if (!isAllowed(request)) return void response.writeHead(407).end()
    const { method, headers, url } = request
    hosts.add(new URL(url!).host)
    const forward = (answer: http.IncomingMessage): unknown =>
      answer.pipe(response.writeHead(answer.statusCode!, answer.headers))
    request.pipe(http.request(url!, { method, headers }, forward))
  })
  server.on('connect', (request, socket) => {
    socket.on('error', () => undefined)
    if (!isAllowed(request)) return void socket.end('HTTP/1.1 407 Log in\r\n\r\n')
    hosts.add(request.url!)
    const target = connect(Number(request.url!.split(':')[1]), '127.0.0.1')
    socket.write('HTTP/1.1 200 OK\r\n\r\n')
    socket.pipe(target.on('error', () => undefined)).pipe(socket)
  })
  const address = await listen(server)
  return { address, url: `http://user:pass%20word@${address}`, hosts }
}

const SOURCES: Record<string, (issuer: string) => Record<string, string>> = {
  'an instance': (issuer) => ({
    AWS_EC2_METADATA_DISABLED: 'false',
    AWS_EC2_METADATA_SERVICE_ENDPOINT: issuer,
  }),
  'a container': (issuer) => ({
    AWS_CONTAINER_CREDENTIALS_FULL_URI: `${issuer}/credentials`,
    AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: write('authorization', 'pod'),
  }),
  'a web identity': (issuer) => ({
    AWS_ENDPOINT_URL_STS: issuer,
    AWS_ROLE_ARN: 'arn:aws:iam::123456789012:role/archive',
    AWS_WEB_IDENTITY_TOKEN_FILE: write('identity', 'signed-by-kubernetes'),
  }),
}

async function failureOf(check: Promise<void>): Promise<string> {
  const { code, message, hint } = (await check.catch((error: unknown) => error)) as QuorumliteError
  return `${code}: ${message}. ${hint}`
}

describe('credentials', () => {
  test.each(Object.keys(SOURCES))(
    'of %s are fetched once, and again when they have expired',
    async (source) => {
      const { url, tokens } = await startStore()
      let issued = 0
      setEnvironment(
        SOURCES[source]!(await startIssuer(() => (issued++ ? `token-${issued}` : 'expired'))),
      )
      await checkArchive(url)
      await checkArchive(url)
      expect([...tokens]).toEqual(['expired', 'token-2'])
    },
  )

  test('of a profile are used with its endpoint, unless the environment has keys', async () => {
    const { address, url, tokens } = await startStore()
    const keys = 'aws_access_key_id = KEY\naws_secret_access_key = SECRET\naws_session_token = file'
    write('credentials', `[shop]\n${keys}`)
    write('config', `[profile shop]\nendpoint_url = http://${address}\nregion = eu-test-1`)
    setEnvironment({ AWS_PROFILE: 'shop' })
    // This keeps a request that ignores the profile from reaching AWS.
    const guarded: FakeS3['fetch'] = (to, init) => {
      expect([new URL(to).host, JSON.stringify(init.headers)]).toEqual([
        address,
        expect.stringContaining('/eu-test-1/'),
      ])
      return fetch(to, init)
    }
    await checkArchive('s3://bucket', { fetch: guarded })
    setEnvironment({
      AWS_ACCESS_KEY_ID: 'KEY',
      AWS_SECRET_ACCESS_KEY: 'S',
      AWS_SESSION_TOKEN: 'env',
    })
    await checkArchive(url)
    expect([...tokens]).toEqual(['file', 'env'])
  })

  test('of a profile are read again when they have expired', async () => {
    const { url, tokens } = await startStore()
    const keys =
      '[default]\naws_access_key_id = KEY\naws_secret_access_key = S\naws_session_token ='
    write('credentials', `${keys} expired`)
    await expect(checkArchive(url, { clock })).rejects.toThrow(/session token has expired/)
    write('credentials', `${keys} renewed`)
    await checkArchive(url)
    expect([...tokens]).toEqual(['expired', 'renewed'])
  })

  test('that are missing are an error that names the profile and the choices', async () => {
    setEnvironment({ AWS_PROFILE: 'typo' })
    expect(await failureOf(checkArchive((await startStore()).url))).toMatch(
      /^ARCHIVE_REFUSED: no credentials .*AWS_PROFILE is typo.*role/,
    )
  })
})

describe('a proxy', () => {
  test('carries the requests to the store and to STS, except for the hosts in NO_PROXY', async () => {
    const [store, proxy, issuer] = [
      await startStore(),
      await startProxy(),
      await startIssuer(() => 't'),
    ]
    setEnvironment({
      ...SOURCES['a web identity']!(issuer),
      HTTP_PROXY: proxy.url,
      NO_PROXY: store.address,
    })
    await checkArchive(store.url)
    expect([...proxy.hosts]).toEqual([new URL(issuer).host])
    setEnvironment({ NO_PROXY: '' })
    await checkArchive(store.url)
    expect(proxy.hosts).toContain(store.address)
  })

  test('is named in errors, without its password', async () => {
    const [store, proxy, [closed]] = [
      await startStore(),
      await startProxy(),
      await freeAddresses(1),
    ]
    const failureWith = (variable: string, value: string, protocol: string): Promise<string> => {
      setEnvironment({ [variable]: value })
      const url = store.url.replace('http:', protocol)
      return failureOf(checkArchive(url, { credentials, clock }))
    }
    const failures = [
      await failureWith('HTTP_PROXY', `http://user:hidden@${proxy.address}`, 'http:'),
      await failureWith('HTTPS_PROXY', `http://user:hidden@${proxy.address}`, 'https:'),
      await failureWith('HTTPS_PROXY', `user:hidden@${closed}`, 'https:'),
      await failureWith('https_proxy', 'ftp://user:hidden@host', 'https:'),
    ]
    expect(failures).toEqual([
      expect.stringMatching(/proxy.*407|407.*proxy/i),
      expect.stringMatching(/HTTPS_PROXY is set to.*407/),
      expect.stringMatching(`HTTPS_PROXY is set to ${closed}.*ECONNREFUSED`),
      expect.stringMatching(/https_proxy is not a valid proxy URL/),
    ])
    expect(failures.join()).not.toContain('hidden')
  })
})

test('an endpoint without TLS is named as the cause', async () => {
  const url = `s3://bucket?endpoint=${(await startStore()).address}`
  expect(await failureOf(checkArchive(url, { credentials }))).toMatch(
    /does not support TLS.*http:\/\//,
  )
})

test('the thread of a node and the command line use a role and a proxy', async () => {
  const [store, proxy] = [await startStore(), await startProxy()]
  store.s3.hasConditionalWrites = false
  const role = SOURCES['a container']!(await startIssuer(() => 'role'))
  setEnvironment({ ...role, HTTP_PROXY: proxy.url })
  const archive = { url: store.url, everyMs: 50, singleArchiver: true }
  await using node = await open({ dataDir: join(home, 'node'), bootstrap: true, archive })
  const { position } = await node.db.execute("create table note as select 'archived' as what")
  await expect
    .poll(async () => (await node.cluster.status()).archive?.to?.index)
    .toBeGreaterThanOrEqual(position.index)
  expect((await node.cluster.status()).problems.join()).not.toContain('archive')
  expect(proxy.hosts.delete(store.address)).toBe(true)
  await node.close()
  proxy.hosts.clear()
  const args = [BIN, 'sql', '--archive', store.url, 'select what from note']
  expect((await promisify(execFile)(process.execPath, args)).stdout).toContain('archived')
  expect([[...store.tokens], [...proxy.hosts]]).toEqual([['role'], [store.address]])
})

test('a private certificate is named as the cause, and accepted through a tunnel once it is trusted', async ({
  skip,
}) => {
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=store'
  const files = '-addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out cert.pem'
  const { status } = spawnSync('openssl', `${request} ${files}`.split(' '), { cwd: home })
  skip(status !== 0, 'openssl is not installed')
  const [key, cert] = ['key.pem', 'cert.pem'].map((name) => readFileSync(join(home, name)))
  const [store, proxy] = [await startStore({ key, cert }), await startProxy()]
  expect(await failureOf(checkArchive(store.url, { credentials }))).toMatch(
    /^ARCHIVE_REFUSED: .*TLS certificate verification failed.*NODE_EXTRA_CA_CERTS/,
  )
  setEnvironment({
    AWS_ACCESS_KEY_ID: 'KEY',
    AWS_SECRET_ACCESS_KEY: 'SECRET',
    HTTPS_PROXY: proxy.url,
    NODE_EXTRA_CA_CERTS: join(home, 'cert.pem'),
  })
  const listed = promisify(execFile)(process.execPath, [BIN, 'archive', 'list', store.url])
  await expect(listed).rejects.toThrow(/this URL contains no archive/)
  expect([...proxy.hosts]).toEqual([store.address])
})

test('the thread of a node calls a function of the application for credentials, also after it has failed', async () => {
  const { url, tokens } = await startStore()
  let sessionToken: string | undefined = 'first'
  const provide = () => {
    if (!sessionToken) throw new Error('the vault is sealed')
    // A function cannot be sent to another thread.
    return { ...credentials, sessionToken, refresh: () => undefined }
  }
  const archive = { url, everyMs: 50, credentials: provide }
  await using node = await open({ dataDir: join(home, 'node'), bootstrap: true, archive })
  const archivedIndex = async () => (await node.cluster.status()).archive?.to?.index
  const first = await node.db.execute('create table t (a)')
  await expect.poll(archivedIndex).toBeGreaterThanOrEqual(first.position.index)
  sessionToken = undefined
  const second = await node.db.execute('insert into t values (1)')
  await expect
    .poll(async () => (await node.cluster.status()).problems.join())
    .toContain('the vault is sealed')
  sessionToken = 'second'
  await expect.poll(archivedIndex).toBeGreaterThanOrEqual(second.position.index)
  expect([...tokens]).toEqual(['first', 'second'])
})
