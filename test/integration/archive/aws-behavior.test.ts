// What Amazon and Cloudflare document about their services, reproduced by local stand-ins.

import { createServer, type ServerResponse } from 'node:http'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { checkArchive, checkArchiveOptions, openArchive } from '@quorumlite/archive'
import { createVirtualClock, type VirtualClock } from '@quorumlite/testing'
import { freeAddresses } from 'quorumlite'
import { beforeEach, describe, expect, test } from 'vitest'
import { openStore } from '../../../packages/extensions/archive/src/open-store.ts'
import { proxyFor } from '../../../packages/extensions/archive/src/stores/aws-connections.ts'
import { readBytes } from '../../../packages/extensions/archive/src/stores/object-store.ts'
import { collect } from '../../../packages/extensions/archive/src/waiting.ts'
import { FakeS3 } from '../../support/fake-s3.ts'
import { impatientClock as clock } from '../../support/impatient-clock.ts'
import { ArchivedCluster } from './archived-cluster.ts'
import {
  createCertificate,
  failureOf,
  home,
  isolateEnvironment,
  listen,
  setEnvironment,
  SOURCES,
  startIssuer,
  startProxy,
  startStore,
  write,
} from './aws-stand-ins.ts'

type Fetch = FakeS3['fetch']

const { signal } = new AbortController()
const { credentials } = new FakeS3().options
const KEYS = { AWS_ACCESS_KEY_ID: 'KEY', AWS_SECRET_ACCESS_KEY: 'SECRET' }

beforeEach(isolateEnvironment)

function failure(status: number, code: string): Response {
  return new Response(`<Error><Code>${code}</Code></Error>\n`, { status })
}

function inParts(): Readable {
  return Readable.from([Buffer.alloc(8 << 20), Buffer.from('end')])
}

async function settle<Result>(virtual: VirtualClock, work: Promise<Result>): Promise<Result> {
  let isSettled = false
  void Promise.allSettled([work]).then(() => (isSettled = true))
  // oxlint-disable-next-line no-unmodified-loop-condition
  while (!isSettled) await virtual.runNext()
  return work
}

/** Returns the address and signing region of a request for the object `x`, which is not sent. */
async function destinationOf(url: string, options = {}): Promise<string> {
  let destination = ''
  const fetch: Fetch = async (address, init) => {
    const [, region] = /\/\d{8}\/([^/]+)\//.exec(new Headers(init.headers).get('authorization')!)!
    destination = `${address} ${region}`
    return new Response('x')
  }
  await readBytes(openStore(url, { ...options, fetch }, signal), 'x')
  return destination
}

describe('a credential service', () => {
  const outages: [string, (response: ServerResponse) => unknown][] = [
    ['fails', (response) => response.writeHead(503).end()],
    ['throttles', (response) => response.writeHead(429).end()],
    ['resets the connection', (response) => response.destroy()],
  ]

  describe.each(Object.keys(SOURCES))('of %s', (source) => {
    test.each(outages)('that %s is a temporary failure', async (_, fail) => {
      const { url, tokens } = await startStore()
      let isDown = true
      const issuer = await startIssuer(
        () => 'role',
        (response) => isDown && fail(response),
      )
      // The SDK pauses between its own attempts in real time.
      setEnvironment({ ...SOURCES[source]!(issuer), AWS_MAX_ATTEMPTS: '1' })
      expect(await failureOf(checkArchive(url, { clock }))).toMatch(/^ARCHIVE_UNAVAILABLE/)
      isDown = false
      await checkArchive(url, { clock })
      expect([...tokens]).toEqual(['role'])
    })
  })

  test('that resets one connection is asked again by the SDK', async () => {
    const { url } = await startStore()
    let requests = 0
    const issuer = await startIssuer(
      () => 'role',
      (response) => ++requests === 1 && response.destroy(),
    )
    setEnvironment(SOURCES['a web identity']!(issuer))
    // This clock stands still, so the archive's own retry never happens.
    await checkArchive(url, { clock: createVirtualClock() })
    expect(requests).toBe(2)
  })

  test('that is unreachable is named', async () => {
    const [closed] = await freeAddresses(1)
    setEnvironment({ ...SOURCES['a web identity']!(`http://${closed}`), AWS_MAX_ATTEMPTS: '1' })
    expect(await failureOf(checkArchive((await startStore()).url, { clock }))).toMatch(
      new RegExp(`^ARCHIVE_UNAVAILABLE.*ECONNREFUSED ${closed}.*AWS_WEB_IDENTITY_TOKEN_FILE`),
    )
  })

  test('that denies the role is a permanent failure', async () => {
    const denial = '<ErrorResponse><Error><Code>AccessDenied</Code></Error></ErrorResponse>'
    const issuer = await startIssuer(
      () => '',
      (response) => response.writeHead(403).end(denial),
    )
    setEnvironment(SOURCES['a web identity']!(issuer))
    expect(await failureOf(checkArchive((await startStore()).url))).toMatch(/^ARCHIVE_REFUSED/)
  })

  test('behind a function is outlasted by a reader', async () => {
    const virtual = createVirtualClock()
    const s3 = new FakeS3()
    const provide = () =>
      virtual.nowMs() < 50_000 ? Promise.reject(new Error('sealed')) : credentials
    const options = { ...s3.options, credentials: provide, clock: virtual }
    expect(await failureOf(settle(virtual, checkArchive(s3.url, options)))).toMatch(
      /^ARCHIVE_UNAVAILABLE.*sealed/,
    )
    await settle(virtual, openArchive(s3.url, options))
  })
})

describe('each setting is resolved separately', () => {
  test.each([
    ['the environment', KEYS, {}],
    ['the options', {}, { credentials }],
  ])('with keys from %s', async (_, variables, options) => {
    write('config', '[profile shop]\nendpoint_url = http://minio.test\nregion = eu-test-1')
    setEnvironment({ ...variables, AWS_PROFILE: 'shop' })
    expect([
      await destinationOf('s3://bucket', options),
      await destinationOf('s3://bucket?region=other_1', options),
      await destinationOf('s3://bucket/a?endpoint=http://[::1]:9/s3', options),
      await destinationOf('s3://bucket?forcePathStyle=false', options),
    ]).toEqual([
      'http://minio.test/bucket/x eu-test-1',
      'http://minio.test/bucket/x other_1',
      'http://[::1]:9/s3/bucket/a/x eu-test-1',
      'http://bucket.minio.test/x eu-test-1',
    ])
  })

  test.each([
    ['bucket', {}, 'bucket.s3.us-east-1.amazonaws.com/x us-east-1'],
    ['a.b?region=eu-west-1', {}, 's3.eu-west-1.amazonaws.com/a.b/x eu-west-1'],
    ['bucket?region=cn-north-1', {}, 'bucket.s3.cn-north-1.amazonaws.com.cn/x cn-north-1'],
    ['bucket?region=eusc-de-east-1', {}, 'bucket.s3.eusc-de-east-1.amazonaws.eu/x eusc-de-east-1'],
    ['bucket?region=us-iso-east-1', {}, 'bucket.s3.us-iso-east-1.c2s.ic.gov/x us-iso-east-1'],
    [
      'bucket',
      { AWS_USE_FIPS_ENDPOINT: 'true' },
      'bucket.s3-fips.us-east-1.amazonaws.com/x us-east-1',
    ],
    [
      'bucket',
      { AWS_USE_DUALSTACK_ENDPOINT: 'true' },
      'bucket.s3.dualstack.us-east-1.amazonaws.com/x us-east-1',
    ],
    ['b?endpoint=r2.test&region=auto', { AWS_USE_FIPS_ENDPOINT: 'true' }, 'r2.test/b/x auto'],
  ])('for s3://%s with %o', async (location, variables, expected) => {
    setEnvironment({ ...KEYS, ...variables })
    expect(await destinationOf(`s3://${location}`)).toBe(`https://${expected}`)
  })

  test('AWS_CA_BUNDLE is trusted, also through a proxy', async ({ skip }) => {
    const tls = createCertificate()
    skip(!tls, 'openssl is not installed')
    const [{ url, address }, proxy] = [await startStore(tls), await startProxy()]
    const check = () => checkArchive(url, { credentials })
    expect(await failureOf(check())).toMatch(/^ARCHIVE_REFUSED.*certificate.*AWS_CA_BUNDLE/)
    setEnvironment({ AWS_CA_BUNDLE: join(home, 'missing') })
    expect(await failureOf(check())).toMatch(/^ARCHIVE_REFUSED.*missing cannot be read/)
    setEnvironment({ AWS_CA_BUNDLE: join(home, 'key.pem') })
    expect(await failureOf(check())).toMatch(/^ARCHIVE_REFUSED.*has no certificate/)
    setEnvironment({ AWS_CA_BUNDLE: join(home, 'cert.pem') })
    await check()
    setEnvironment({ HTTPS_PROXY: proxy.url })
    await check()
    expect([...proxy.hosts]).toEqual([address])
  })

  test.each([
    ['example.test', false],
    ['other, .EXAMPLE.test', false],
    ['*.example.test', false],
    ['s3.example.test:443', false],
    ['*', false],
    ['s3.example.test:80', true],
    ['ample.test,', true],
  ])('NO_PROXY=%j', (NO_PROXY, isProxied) => {
    setEnvironment({ NO_PROXY, HTTPS_PROXY: 'proxy.test:3128' })
    expect(!!proxyFor({ protocol: 'https:', hostname: 's3.example.test' })).toBe(isProxied)
  })
})

describe('uploads', () => {
  test('carry the encryption headers of the URL, and no newer checksum', async () => {
    const s3 = new FakeS3()
    const seen = new Set<string>()
    const fetch: Fetch = (url, init) => {
      const headers = new Headers(init.headers)
      expect([url, ...headers.keys()].join()).not.toMatch(/checksum|expect|trailer|x-id/)
      const sse = [...headers].filter(([name]) => name.includes('server-side-encryption'))
      const step = /uploads|partNumber|uploadId/.exec(url.replace(/uploadId(?=.*partN)/, '')) ?? [
        '',
      ]
      seen.add([init.method, ...step, ...sse.map(([, value]) => value)].join(' '))
      return s3.fetch(url, init)
    }
    const store = openStore(`${s3.url}&sseKmsKeyId=alias/shop`, { credentials, fetch }, signal)
    await store.create('x', inParts())
    expect([...seen].toSorted()).toEqual([
      'GET ',
      'POST uploadId',
      'POST uploads aws:kms alias/shop',
      'PUT  aws:kms alias/shop',
      'PUT partNumber',
    ])
    for (const query of ['sse=kms', 'sse=AES256&sseKmsKeyId=a', 'sseKmsKeyId=a%0Ab'])
      expect(() => checkArchiveOptions({ url: `s3://b?${query}` })).toThrow(/must set sse/)
  })

  test.each([
    ['trickles whitespace', 5_000],
    ['is silent', 300_000],
  ])('are completed by a store that %s for five minutes', async (_, everyMs) => {
    const virtual = createVirtualClock()
    const s3 = new FakeS3()
    let completions = 0
    const fetch: Fetch = async (url, init) => {
      if (init.method !== 'POST' || !url.includes('uploadId')) return s3.fetch(url, init)
      completions++
      async function* body() {
        yield Buffer.from('<?xml version="1.0" encoding="UTF-8"?>')
        for (let ms = 0; ms < 300_000; ms += everyMs)
          yield await new Promise<Buffer>((resolve) =>
            virtual.setTimer(everyMs, () => resolve(Buffer.from(' '))),
          )
        yield Buffer.from(await (await s3.fetch(url, init)).arrayBuffer())
      }
      return new Response(body())
    }
    const store = openStore(s3.url, { credentials, fetch, clock: virtual }, signal)
    expect([await settle(virtual, store.create('x', inParts())), completions]).toEqual([true, 1])
  })

  test('fail if the completion reports an error after its status 200', async () => {
    const s3 = new FakeS3()
    const fetch: Fetch = async (url, init) =>
      init.method === 'POST' && url.includes('uploadId')
        ? failure(200, 'InvalidPart')
        : s3.fetch(url, init)
    const store = openStore(s3.url, { credentials, fetch }, signal)
    await expect(store.create('x', inParts())).rejects.toThrow(/200 InvalidPart/)
  })
})

describe('throttling', () => {
  test.each([
    [503, 'SlowDown'],
    [429, 'TooManyRequests'],
    [400, 'ThrottlingException'],
    [500, 'InternalError'],
  ])('with %i %s for 50 s ends neither a backup nor a restore', async (status, code) => {
    const world = await ArchivedCluster.start()
    const { s3, cluster } = world
    const written = await world.write('main')
    const throttled = (virtual: VirtualClock): Fetch => {
      let untilMs: number | undefined
      return async (url, init) =>
        url.includes('.ltx') && virtual.nowMs() < (untilMs ??= virtual.nowMs() + 50_000)
          ? failure(status, code)
          : s3.fetch(url, init)
    }
    s3.latencyMs = () => 0
    await world.backup({ fetch: throttled(cluster.clock) })
    let pausedMs = 0
    const counting = Object.assign(Object.create(clock), {
      nowMs: () => pausedMs,
    }) as VirtualClock
    Object.defineProperty(counting, 'setTimer', {
      value: (ms: number, callback: () => void) => {
        if (ms <= 5_000) pausedMs += ms
        return clock.setTimer(ms, callback)
      },
    })
    const archive = await openArchive(s3.url, {
      credentials,
      fetch: throttled(counting),
      clock: counting,
    })
    expect((await world.restore(archive, 'main')).sha256).toBe(written.sha256)
    expect(pausedMs).toBeGreaterThan(50_000)
  })

  test('to one write per second and key lets the store pass its check', async () => {
    const virtual = createVirtualClock()
    const s3 = new FakeS3()
    const writtenMs = new Map<string, number>()
    const fetch: Fetch = async (url, init) => {
      if (init.method !== 'PUT') return s3.fetch(url, init)
      if (virtual.nowMs() - (writtenMs.get(url) ?? -Infinity) < 1_000) return failure(429, '')
      writtenMs.set(url, virtual.nowMs())
      return s3.fetch(url, init)
    }
    await settle(virtual, checkArchive(s3.url, { credentials, fetch, clock: virtual }))
  })

  test('makes requests that failed together retry at different times, and not forever', async () => {
    const virtual = createVirtualClock()
    const times: number[] = []
    const fetch: Fetch = async () =>
      times.push(virtual.nowMs()) ? failure(503, 'SlowDown') : new Response()
    const open = () => failureOf(openArchive('s3://bucket', { credentials, fetch, clock: virtual }))
    for (const message of await settle(virtual, Promise.all([open(), open(), open()])))
      expect(message).toMatch(/^ARCHIVE_UNAVAILABLE.*throttling/)
    expect(new Set(times).size).toBe(times.length - 2)
  })
})

describe('a listing', () => {
  const page = (xml: string) => new Response(`<ListBucketResult>${xml}</ListBucketResult>`)
  const emptyPage = (token: number) =>
    page(`<NextContinuationToken>${token}</NextContinuationToken>`)

  test('continues through any number of empty pages', async () => {
    let pages = 0
    const fetch: Fetch = async () =>
      ++pages <= 1_100
        ? emptyPage(pages)
        : page(pages === 1_101 ? '<Contents><Key>x</Key></Contents>' : '')
    const store = openStore('s3://bucket', { credentials, fetch }, signal)
    expect(await collect(store.list(''))).toEqual(['x'])
  })

  test('fails after an hour of empty pages', async () => {
    const virtual = createVirtualClock()
    let pages = 0
    const fetch: Fetch = () =>
      new Promise((resolve) => virtual.setTimer(9_000, () => resolve(emptyPage(++pages))))
    const store = openStore('s3://bucket', { credentials, fetch, clock: virtual }, signal)
    await expect(settle(virtual, collect(store.list('')))).rejects.toThrow(
      /without making progress/,
    )
  })

  test.each([
    [
      'a namespace prefix',
      '<s:ListBucketResult xmlns:s="s3"><s:Contents><s:Key>a</s:Key></s:Contents><s:CommonPrefixes><s:Prefix>b/</s:Prefix></s:CommonPrefixes></s:ListBucketResult>',
      ['a', 'b/'],
    ],
    [
      'a byte order mark',
      '\uFEFF<?xml version="1.0"?>\r\n<ListBucketResult><Contents><Key>a</Key></Contents></ListBucketResult>\r\n',
      ['a'],
    ],
    [
      'all prefixes in one element',
      '<ListBucketResult><CommonPrefixes><Prefix>a/</Prefix><Prefix>b/</Prefix><Prefix>c/</Prefix></CommonPrefixes></ListBucketResult>',
      ['a/', 'b/', 'c/'],
    ],
    [
      'an unusual date',
      '<ListBucketResult><Contents><Key>a</Key><LastModified>2026-01-01T00:00:00.123456+00:00</LastModified></Contents></ListBucketResult>',
      ['a'],
    ],
  ])('with %s loses no name', async (_, xml, names) => {
    const fetch: Fetch = async (url) =>
      url.includes('start-after') ? page('') : new Response(Buffer.from(xml))
    const store = openStore('s3://bucket', { credentials, fetch, clock }, signal)
    expect(await collect(store.list(''))).toEqual(names)
  })
})

test('requests share a connection, and one that hangs is closed', async () => {
  const sockets = new Set<unknown>()
  let [requests, closed] = [0, 0]
  const virtual = createVirtualClock()
  const server = createServer((request, response) => {
    sockets.add(request.socket)
    if (++requests !== 4) return void response.end('whole')
    response
      .on('close', () => closed++)
      .writeHead(200, { 'content-length': 5 })
      .write('wh')
  })
  const url = `s3://bucket?endpoint=http://${await listen(server)}`
  const store = openStore(url, { credentials, clock: virtual }, signal)
  for (let i = 0; i < 3; i++) await readBytes(store, 'x')
  expect(sockets.size).toBe(1)
  const chunks = store.read('x')[Symbol.asyncIterator]()
  expect(String((await chunks.next()).value)).toBe('wh')
  const rest = chunks.next()
  await virtual.advance(10_100)
  expect(String((await rest).value)).toBe('ole')
  await expect.poll(() => closed).toBe(1)
  expect(globalThis).not.toHaveProperty('awslambda')
})
