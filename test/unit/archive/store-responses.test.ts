// What the S3 store makes of responses that are wrong, or not what it has asked for.

import { randomBytes } from 'node:crypto'
import { Readable } from 'node:stream'
import { checkArchive } from '@quorumlite/archive'
import type { QuorumliteError } from '@quorumlite/wire'
import { describe, expect, test } from 'vitest'
import {
  readBytes,
  type ObjectStore,
} from '../../../packages/extensions/archive/src/stores/object-store.ts'
import { openStore } from '../../../packages/extensions/archive/src/open-store.ts'
import { testObjectStore } from '../../conformance/object-store-cases.ts'
import { FakeS3 } from '../../support/fake-s3.ts'
import { impatientClock } from '../../support/impatient-clock.ts'

type Request = RequestInit & { readonly url: string; readonly headers: Record<string, string> }
type Answer = (
  request: Request,
  pass: (changes?: RequestInit) => Promise<Response>,
) => Response | Promise<Response>

const { signal } = new AbortController()

/** A store whose requests pass through `answer` on their way to the simulated S3. */
function storeWith(answer: Answer, singleArchiver = false, s3 = new FakeS3()): ObjectStore {
  const fetch: FakeS3['fetch'] = async (url, init) =>
    answer({ ...init, url } as Request, (changes) => s3.fetch(url, { ...init, ...changes }))
  return openStore(s3.url, { ...s3.options, fetch, singleArchiver, clock: impatientClock }, signal)
}

function failure(status: number, code: string, headers: Record<string, string> = {}): Response {
  return new Response(code && `<Error><Code>${code}</Code></Error>`, { status, headers })
}

function without(name: string, { headers }: Request): RequestInit {
  return { headers: Object.entries(headers).filter(([each]) => each !== name) }
}

const ignoresConditions: Answer = (request, pass) => pass(without('if-none-match', request))
const rejectsConditions: Answer = ({ headers }, pass) =>
  headers['if-none-match'] ? failure(501, 'NotImplemented') : pass()

describe.each([
  ['ignores', ignoresConditions],
  ['rejects', rejectsConditions],
])('a store that %s conditions', (_, answer) => {
  testObjectStore(() => storeWith(answer, true))

  test('is refused unless there is a single archiver', async () => {
    await expect(storeWith(answer).create('a', Buffer.from('a'))).rejects.toMatchObject({
      code: 'ARCHIVE_REFUSED',
      message: expect.stringContaining('does not support conditional writes'),
      hint: expect.stringContaining('singleArchiver'),
    })
  })

  test('only for uploads in parts keeps their first content', async () => {
    const store = storeWith((it, pass) => (it.method === 'POST' ? answer(it, pass) : pass()))
    const create = (fill: number): Promise<boolean> =>
      store.create('a', Readable.from([Buffer.alloc(8 << 20, fill)]))
    expect([await create(1), await create(2)]).toEqual([true, false])
    expect([...(await readBytes(store, 'a', { offset: 0, length: 1 }))]).toEqual([1])
  })
})

test('without conditions, an upload that arrives late does not change the object', async () => {
  const late: (() => Promise<Response>)[] = []
  let isSlow = true
  const store = storeWith((request, pass) => {
    if (!isSlow || request.method !== 'PUT' || !request.url.endsWith('.seg'))
      return ignoresConditions(request, pass)
    late.push(pass)
    return failure(504, '')
  }, true)
  await expect(store.create('a.seg', Buffer.from('first'))).rejects.toThrow(/504/)
  isSlow = false
  expect(await store.create('a.seg', Buffer.from('second'))).toBe(false)
  const before = await readBytes(store, 'a.seg')
  await late[0]!()
  expect(await readBytes(store, 'a.seg')).toEqual(before)
})

test('a replacement whose completion is not confirmed fails', async () => {
  const store = storeWith(({ method, url }, pass) =>
    method === 'POST' && url.includes('uploadId') ? failure(404, 'NoSuchUpload') : pass(),
  )
  await store.create('a', Buffer.from('old'))
  const replaced = store.create('a', Readable.from([Buffer.alloc(8 << 20)]), { replace: true })
  await expect(replaced).rejects.toThrow(/was not confirmed/)
})

describe('a range', () => {
  const bytes = randomBytes(100)
  const part = (from: number, to: number, headers = {}): Response =>
    new Response(bytes.subarray(from, to), {
      status: 206,
      headers: { ...headers, 'content-range': `bytes ${from}-${Math.min(to, 100) - 1}/100` },
    })
  const startOf = ({ headers }: Request): number => Number(/\d+/.exec(headers['range']!)![0])

  test.each<[string, Answer]>([
    ['ignores it', () => new Response(bytes)],
    ['ignores its end', (request) => part(startOf(request), 100)],
    ['begins before it', (request) => part(startOf(request) & ~15, 100)],
    ['shortens it', (request) => part(startOf(request), startOf(request) + 7)],
  ])('is read from a store that %s', async (_, answer) => {
    for (const [offset, length] of [
      [0, 1],
      [20, 30],
      [90, 50],
    ] as const) {
      const read = await readBytes(storeWith(answer), 'a', { offset, length })
      expect(read).toEqual(bytes.subarray(offset, offset + length))
    }
  })

  test('is not put together from two versions of an object, or from another range', async () => {
    const range = { offset: 0, length: 50 }
    const changing = storeWith((it) => part(startOf(it), startOf(it) + 7, { etag: startOf(it) }))
    await expect(readBytes(changing, 'a', range)).rejects.toThrow(
      /was replaced while it was being read/,
    )
    await expect(
      readBytes(
        storeWith(() => part(5, 100)),
        'a',
        range,
      ),
    ).rejects.toThrow(/wrong byte range/)
  })
})

test.each([
  ['<html><body>Please log in', /a web page/],
  ['<?xml version="1.0"?>\n<Error><Code>InternalError</Code></Error>', /200 InternalError/],
])('status 200 with %j is neither a success nor the object', async (body, message) => {
  const store = storeWith(() => new Response(body))
  await expect(store.create('a', Buffer.from('a'), { replace: true })).rejects.toThrow(message)
  await expect(store.delete(['a'])).rejects.toThrow(message)
  await expect(readBytes(store, 'a')).rejects.toThrow(message)
})

test('a deletion fails if one of its keys does', async () => {
  const store = storeWith(({ url }, pass) =>
    url.endsWith('/b') ? failure(403, 'AccessDenied') : pass(),
  )
  await expect(store.delete(['a', 'b', 'c'])).rejects.toThrow(/DELETE s3:\/\/bucket\/b .*403/)
})

test.each([
  [501, 'NotImplemented', /does not support this request/],
  [403, 'RequestTimeTooSkewed', /clock skew .* too large.*NTP/],
  [403, 'InvalidObjectState', /cold storage.*restore-object/],
  [404, 'NoSuchBucket', /bucket does not exist.*Create/],
  [400, 'AuthorizationHeaderMalformed', /another region.*AWS_REGION/],
  [400, 'ExpiredToken', /token has expired.*Refresh/],
  [403, 'AccessDenied', /do not have permission.*s3:PutObject/],
  [307, '', /responded with a redirect/],
  [407, '', /proxy requires authentication/],
  [413, '', /request is too large/],
  [404, '', /not a valid S3 response/],
  [400, 'Unheard', /Look up error code Unheard/],
])('the error for %i %s names its cause', async (status, code, expected) => {
  const s3 = new FakeS3()
  const options = { ...s3.options, clock: impatientClock, fetch: async () => failure(status, code) }
  const error = (await checkArchive(s3.url, options).catch((it: unknown) => it)) as QuorumliteError
  expect(error.code).toBe('ARCHIVE_REFUSED')
  expect(`${error.message}. ${error.hint}`).toMatch(expected)
  expect(error.hint).not.toMatch(/Check the archive URL/)
})

test('a wrong clock is named also if the store blames the signature', async () => {
  const date = new Date(Date.now() + 3 * 3_600_000).toUTCString()
  const store = storeWith(() => failure(403, 'SignatureDoesNotMatch', { date }))
  await expect(readBytes(store, 'a')).rejects.toThrow(
    /this machine's clock is 1\d\d minutes behind/,
  )
})

test('requests that run at once all follow the bucket to its region', async () => {
  const store = storeWith(({ headers }, pass) =>
    headers['authorization']!.includes('/eu-test-1/')
      ? pass()
      : failure(301, 'PermanentRedirect', { 'x-amz-bucket-region': 'eu-test-1' }),
  )
  await expect(store.delete(['a', 'b', 'c'])).resolves.toBeUndefined()
})
