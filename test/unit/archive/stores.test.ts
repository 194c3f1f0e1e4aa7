import { randomBytes } from 'node:crypto'
import { promises, symlinkSync, writeFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { inspect } from 'node:util'
import { checkArchive, checkArchiveOptions, parseRestorePoint } from '@quorumlite/archive'
import { createVirtualClock } from '@quorumlite/testing'
import { beforeEach, describe, expect, test, vi } from 'vitest'
import { readBytes } from '../../../packages/extensions/archive/src/stores/object-store.ts'
import { openStore } from '../../../packages/extensions/archive/src/open-store.ts'
import { collect } from '../../../packages/extensions/archive/src/waiting.ts'
import { testObjectStore } from '../../conformance/object-store-cases.ts'
import { directoryForSuite } from '../../support/directories.ts'
import { failSystemCall } from '../../support/fail-system-call.ts'
import { FakeS3, S3_FAULTS } from '../../support/fake-s3.ts'

const { signal } = new AbortController()
const directory = directoryForSuite('stores')

describe('a directory', () => {
  testObjectStore(() => openStore(join(directory, 'new'), {}, signal))

  test('that cannot be created is refused', async () => {
    writeFileSync(join(directory, 'file'), '')
    const check = checkArchive(join(directory, 'file', 'archive'))
    await expect(check).rejects.toMatchObject({ code: 'ARCHIVE_REFUSED' })
  })
  test('reports a file that it cannot delete', async () => {
    const store = openStore(join(directory, 'read-only'), {}, signal)
    await store.create('a/x', Buffer.from('x'))
    failSystemCall('unlink', 'EROFS')
    await expect(store.delete(['a/x'])).rejects.toMatchObject({
      code: 'ARCHIVE_REFUSED',
      message: expect.stringMatching(/cannot delete .*a\/x/),
    })
  })

  test.each([
    ['EIO', 'ARCHIVE_UNAVAILABLE'],
    ['ENOTSUP', 'deleted'],
  ])(
    'whose directory fails to sync with %s after a deletion: %s',
    { tags: ['posix'] },
    async (code, expected) => {
      const store = openStore(join(directory, code), {}, signal)
      await store.create('a/x', Buffer.from('x'))
      const open = failSystemCall('open', code)
      const outcome = await store.delete(['a/x']).then(
        () => 'deleted',
        (error: { code: string }) => error.code,
      )
      expect(outcome).toBe(expected)
      expect(open).toHaveBeenCalled()
    },
  )

  test('lists a link to a directory as a directory', { tags: ['posix'] }, async () => {
    const store = openStore(join(directory, 'linked'), {}, signal)
    await store.create('a/x', Buffer.from('x'))
    symlinkSync('a', join(directory, 'linked', 'b'))
    expect(await collect(store.list(''))).toEqual(['a/', 'b/'])
  })
})

describe('a directory without hard links', () => {
  const path = join(directory, 'fat')
  beforeEach(() => {
    const error = Object.assign(new Error('not permitted'), { code: 'EPERM', syscall: 'link' })
    const link = vi.spyOn(promises, 'link').mockRejectedValue(error)
    syncBuiltinESMExports()
    return () => {
      link.mockRestore()
      syncBuiltinESMExports()
    }
  })

  testObjectStore(() => openStore(path, { singleArchiver: true }, signal))

  test('is refused unless there is a single archiver', async () => {
    await expect(checkArchive(path)).rejects.toMatchObject({
      code: 'ARCHIVE_REFUSED',
      message: expect.stringContaining('without hard links'),
      hint: expect.stringContaining('singleArchiver'),
    })
  })
})

describe('S3', () => {
  testObjectStore(() => {
    const s3 = new FakeS3()
    return openStore(s3.url, s3.options, signal)
  })

  test.each(S3_FAULTS)(
    'outlasts the fault %s in each request of an upload and a download',
    async (fault) => {
      const clock = createVirtualClock()
      const s3 = new FakeS3(clock)
      const seen = new Set<string>()
      s3.fault = ({ method, key }) =>
        seen.delete(method + key) ? undefined : seen.add(method + key) && fault
      const store = openStore(s3.url, { ...s3.options, clock }, signal)
      const bytes = randomBytes(8 << 20)
      let read: Buffer | undefined
      const done = store
        .create('x', Readable.from([bytes]))
        .then(async () => (read = await readBytes(store, 'x')))
      for (let turn = 0; turn < 1_000 && !read; turn++)
        await Promise.race([done, clock.advance(1_000)])
      expect(read?.equals(bytes)).toBe(true)
    },
  )

  test('that overwrites objects is refused', async () => {
    const s3 = new FakeS3()
    s3.hasConditionalWrites = false
    await expect(checkArchive(s3.url, s3.options)).rejects.toThrow(/ignores If-None-Match/)
  })

  test('gets the credentials of each request from a function, or from the environment', async () => {
    const s3 = new FakeS3()
    const tokens: unknown[] = []
    const fetch: typeof s3.fetch = (url, init) => {
      tokens.push(new Headers(init.headers).get('x-amz-security-token'))
      return s3.fetch(url, init)
    }
    let calls = 0
    const credentials = async () => ({ ...s3.options.credentials, sessionToken: `t${calls++}` })
    await checkArchive(s3.url, { fetch, credentials })
    expect([calls, tokens[0], tokens.at(-1)]).toEqual([s3.requests.length, 't0', `t${calls - 1}`])
    vi.stubEnv('AWS_ACCESS_KEY_ID', 'KEY')
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'SECRET')
    vi.stubEnv('AWS_SESSION_TOKEN', 'session')
    await checkArchive(s3.url, { fetch })
    expect(tokens.at(-1)).toBe('session')
  })

  test('of AWS is asked in the region that it names', async () => {
    const s3 = new FakeS3()
    const hosts = new Set<string>()
    const fetch: typeof s3.fetch = async (address, init) => {
      const { host, pathname, search } = new URL(address)
      hosts.add(host)
      if (host.includes('eu-west-1')) return s3.fetch(`http://x/bucket${pathname}${search}`, init)
      return new Response('', { status: 301, headers: { 'x-amz-bucket-region': 'eu-west-1' } })
    }
    vi.stubEnv('AWS_ENDPOINT_URL', '')
    await checkArchive('s3://bucket/a?region=us-east-2', { ...s3.options, fetch })
    expect([...hosts]).toEqual(
      ['us-east-2', 'eu-west-1'].map((it) => `bucket.s3.${it}.amazonaws.com`),
    )
  })

  test('errors have no credentials', async () => {
    const s3 = new FakeS3()
    const wrong = { accessKeyId: 'KEYhidden', secretAccessKey: 'hidden' }
    const errors = await Promise.all(
      [
        checkArchive(s3.url, { ...s3.options, credentials: wrong }),
        checkArchive(s3.url, { credentials: { ...wrong, sessionToken: 'hidden\nhidden' } }),
        checkArchive('s3://KEY:hidden@bucket/a'),
        checkArchive('s3://bucket/a?secret=hidden'),
        checkArchive('s3://bucket/a?endpoint=https://KEY:hidden@host'),
      ].map((check) => check.catch((error: unknown) => error)),
    )
    expect(errors.map((error) => (error as { code: string }).code)).toEqual([
      ...Array(2).fill('ARCHIVE_REFUSED'),
      ...Array(3).fill('INVALID_ARGUMENT'),
    ])
    expect(inspect(errors, { depth: 9 })).not.toMatch(/hidden|key KEY/)
  })
})

test.each<[object, RegExp]>([
  [{ url: 'https://bucket/a' }, /archive.url must be s3:/],
  [{ url: '/a', everyMs: '1s' }, /archive.everyMs must be a finite number of milliseconds/],
  [{ url: '/a', keep: '7d' }, /archive.keep is unknown; the closest match is archive.keepMs/],
  [{ url: '/a', everyMs: 5_000, ltxEveryMs: 1_000 }, /archive.ltxEveryMs must be at least/],
  [{ url: '/a', keepMs: 30 }, /archive.keepMs must be a number of milliseconds, at least 1000/],
])('the settings %o are refused', (settings, message) => {
  expect(() => checkArchiveOptions(settings as never)).toThrow(message)
})

test('a restore point is read from a text', () => {
  expect(parseRestorePoint('10 minutes ago', 1e12)).toEqual(new Date(1e12 - 600_000))
  expect(parseRestorePoint('2026-11-02 14:05')).toEqual(new Date(2026, 10, 2, 14, 5))
  expect(parseRestorePoint('2026-11-02T14:05:00.5+01:00')).toEqual(
    new Date('2026-11-02T13:05:00.500Z'),
  )
  for (const text of ['14:05+01', '18:35 +0530', '09:35-03:30', '13:05 utc'])
    expect(parseRestorePoint(`2026-11-02 ${text}`), text).toEqual(new Date('2026-11-02T13:05Z'))
  expect(parseRestorePoint('#47')).toEqual({ index: 47 })
  expect(parseRestorePoint('latest')).toBeUndefined()
  for (const text of ['47', 'yesterday', '2026-02-30 10:00', '2026-11-02', 'forever ago', '5 ago'])
    expect(() => parseRestorePoint(text), text).toThrow(/expected a time or a log position/)
})
