import { randomBytes } from 'node:crypto'
import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { createGateway, serveGateway } from 'quorumlite/http'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { recordRuns } from '../feed/live/observer.ts'
import { type GatewayFixture, send, startGateway } from './gateway-fixture.ts'

let fixture: GatewayFixture
beforeAll(async () => {
  fixture = await startGateway()
  await fixture.ql.db.execute('create table t (v)')
})
afterAll(() => fixture.close())

async function follow(token: string, body: object, url = fixture.url) {
  const response = await send(`${url}/api/databases/main/live`, token, body)
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader()
  let text = ''
  /** The data of the next event; after the last one, the rest of the body. */
  const next = async (): Promise<string> => {
    for (;;) {
      const event = /^data: (.*)\n\n/m.exec(text)
      if (event) text = text.slice(event.index + event[0].length)
      if (event) return event[1]!.replace(/,"index":\d+/, '')
      const { value } = await reader.read()
      if (value === undefined) return text
      text += value
    }
  }
  return { status: response.status, next, [Symbol.asyncDispose]: () => reader.cancel() }
}

test('parameters and rows keep their types', async () => {
  const params = [null, 1, 'a\nb', { $integer: '-9223372036854775808' }, { $blob: '00ff' }]
  const sql = 'select ? a, ? b, ? c, ? d, ? e, ? f, ? g, ? h'
  const reals = [{ $real: '2' }, { $real: '-Infinity' }, 0.5]
  await using events = await follow(await fixture.tokenFor('read', 'main'), {
    sql,
    params: [...params, ...reals],
  })
  const row = `${JSON.stringify(params).slice(1, -1)},2.0,{"$real":"-Infinity"},0.5`
  expect(await events.next()).toBe(
    `{"columns":["a","b","c","d","e","f","g","h"],"rows":[[${row}]]}`,
  )
})

test('a long blob, which is encoded in pieces, arrives whole', async () => {
  const hex = randomBytes(300_000).toString('hex')
  await using events = await follow(await fixture.tokenFor('read', 'main'), {
    sql: 'select ? a',
    params: [{ $blob: hex }],
  })
  expect(await events.next()).toBe(`{"columns":["a"],"rows":[[{"$blob":"${hex}"}]]}`)
})

test('a stream of gateway.fetch() ends with the signal of its request', async () => {
  await using gateway = createGateway({ addresses: fixture.ql.node.addresses })
  const abort = new AbortController()
  const request = new Request('http://any/api/databases/main/live', {
    method: 'POST',
    headers: { authorization: `Bearer ${await fixture.tokenFor('read', 'main')}` },
    body: JSON.stringify({ sql: 'select 1' }),
    signal: abort.signal,
  })
  const response = await gateway.fetch(request)
  expect(response.status).toBe(200)
  const body = response.text()
  abort.abort()
  await expect(body).rejects.toThrow()
  expect(request.signal.aborted).toBe(true)
})

test('the streams of one token share their runs, and a revocation ends only its own', async () => {
  const [ann, bob] = [await fixture.tokenFor('read', 'main'), await fixture.tokenFor('read', '*')]
  const body = { sql: 'select count(*) n from t' }
  await using first = await follow(ann, body)
  await using second = await follow(ann, body)
  await using other = await follow(bob, body)
  const all = () => Promise.all([first.next(), second.next(), other.next()])
  const counted = (n: number): string => `{"columns":["n"],"rows":[[${n}]]}`
  expect(await all()).toEqual([counted(0), counted(0), counted(0)])

  const takeRuns = recordRuns()
  const results = all()
  await fixture.ql.db.execute('insert into t values (1)')
  expect(await results).toEqual([counted(1), counted(1), counted(1)])
  expect(takeRuns()).toHaveLength(2)

  await fixture.ql.cluster.access.revokeToken(ann)
  await fixture.ql.db.execute('insert into t values (2)')
  const refused = expect.stringContaining('AUTHENTICATION_FAILED')
  expect(await all()).toEqual([refused, refused, counted(2)])
})

test('a stream that waits keeps neither its last rows nor their text', async () => {
  vi.restoreAllMocks()
  vi.clearAllMocks()
  setFlagsFromString('--expose-gc')
  const usedBytes = async (): Promise<number> => {
    // The second collection waits until the buffers of the first are freed.
    for (let i = 0; i < 2; i++) await setImmediate().then(() => runInNewContext('gc()'))
    const { heapUsed, arrayBuffers } = process.memoryUsage()
    return heapUsed + arrayBuffers
  }
  const sql = 'select hex(zeroblob(4000)) from json_each(?)'
  const params = [JSON.stringify(Array.from({ length: 1_000 }, () => 0))]
  const token = await fixture.tokenFor('read', 'main')
  await using first = await follow(token, { sql: 'select 1' })
  await first.next()
  const before = await usedBytes()
  const response = await send(`${fixture.url}/api/databases/main/live`, token, {
    sql,
    params,
  })
  const reader = response.body!.getReader()
  for (let bytes = 0, last = 0; bytes < 8e6 || last !== 10;) {
    const chunk: Uint8Array = (await reader.read()).value!
    ;[bytes, last] = [bytes + chunk.length, chunk.at(-1)!]
  }
  expect((await usedBytes()) - before).toBeLessThan(4e6)
  await reader.cancel()
})

test('a large request counts for as long as its stream lasts', async () => {
  const token = await fixture.tokenFor('read', 'main')
  const body = { sql: 'select length(?)', params: ['x'.repeat(300_000)] }
  const limits = { memoryBytesMax: 2_000_000 }
  const { addresses } = fixture.ql.node
  await using server = await serveGateway({ addresses, listen: '127.0.0.1:0', limits })
  await using first = await follow(token, body, server.url)
  await using second = await follow(token, body, server.url)
  expect([first.status, second.status]).toEqual([200, 429])
})

test.for([
  [{ sql: 'delete from t' }, 400, 'STATEMENT_REFUSED'],
  [{ sql: 'select * from missing' }, 400, 'SQL_ERROR'],
  [{ sql: 'select ?', params: [{ $blob: '0' }] }, 400, 'INVALID_PARAMETER'],
  [{ sql: 'select 1', attach: { a: 'other' } }, 403, 'PERMISSION_DENIED'],
] as const)('%j fails before the stream begins', async ([body, status, code]) => {
  const events = await follow(await fixture.tokenFor('write', 'main'), body)
  expect([events.status, JSON.parse(await events.next())]).toMatchObject([status, { code }])
})
