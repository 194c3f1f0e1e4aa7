// Credentials, proxies and certificates from the environment, with stand-ins on loopback for all
// services of AWS.

import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { checkArchive } from '@quorumlite/archive'
import { freeAddresses, open } from 'quorumlite'
import { beforeEach, describe, expect, test } from 'vitest'
import { FakeS3 } from '../../support/fake-s3.ts'
import { impatientClock as clock } from '../../support/impatient-clock.ts'
import {
  createCertificate,
  failureOf,
  home,
  isolateEnvironment,
  setEnvironment,
  SOURCES,
  startIssuer,
  startProxy,
  startStore,
  write,
} from './aws-stand-ins.ts'

const BIN = fileURLToPath(new URL('../../../packages/cli/bin/quorumlite.js', import.meta.url))
const { credentials } = new FakeS3().options

beforeEach(isolateEnvironment)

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
  const tls = createCertificate()
  skip(!tls, 'openssl is not installed')
  const [store, proxy] = [await startStore(tls), await startProxy()]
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
