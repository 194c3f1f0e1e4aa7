// What clients can make a gateway hold and do. `npm run bench -- hostile` measures the same with time.

import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, connect, type Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { Budget, type Holding } from '@quorumlite/runtime'
import { generateToken } from '@quorumlite/transport'
import { enableChanges } from 'quorumlite/changes'
import { createGateway, type GatewayLimits, serveGateway } from 'quorumlite/http'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { StatementSplitter } from '@quorumlite/wire'
import {
  CLOSE,
  type GatewayFixture,
  HranaStream,
  send,
  startGateway,
  transactionOf,
} from './gateway-fixture.ts'

const MIB = 1 << 20
/** What idle connections hold. */
const IDLE_BYTES = 100_000
const POLL = { timeout: 20_000 }
const ENDLESS =
  'with recursive n(i) as (values (1) union all select i from n) select zeroblob(50000) from n'
const CONSOLE = 'GET /console/console.js HTTP/1.1\r\nhost:x\r\n\r\n'

let fixture: GatewayFixture
beforeAll(async () => {
  fixture = await startGateway()
  await fixture.ql.db.execute('create table t (n)')
})
afterAll(() => fixture.close())

const rowsOf = (count: number, value: string): string =>
  `with recursive n(i) as (values (1) union all select i + 1 from n limit ${count}) select ${value} from n`
const count = async (): Promise<unknown> =>
  (await fixture.ql.db.query('select count(*) n from t'))[0]!['n']

/** Another gateway of the node, with a token that has used it once. */
async function serve(limits: Partial<GatewayLimits> = {}, trustProxy = false) {
  const { addresses } = fixture.ql.node
  const server = await serveGateway({ addresses, listen: '127.0.0.1:0', limits, trustProxy })
  onTestFinished(() => server.close({ drainMs: 0 }))
  const { url } = server
  const token = await fixture.tokenFor('write', 'main')
  const opened = vi.spyOn(Budget.prototype, 'open')
  const status = async (own = token, body: unknown = ['select 1']): Promise<number> => {
    const response = await send(`${url}/db/query`, own, body)
    await response.arrayBuffer()
    return response.status
  }
  await status()
  const budget = opened.mock.contexts[0] as Budget
  opened.mockRestore()
  const post = (path: string, body: unknown, own = token): string => {
    const json = JSON.stringify(body)
    return `POST ${path} HTTP/1.1\r\nhost: a\r\nauthorization: Bearer ${own}\r\ncontent-length: ${json.length}\r\n\r\n${json}`
  }
  return { url, token, budget, status, post, open: () => openSocket(url) }
}

function openSocket(url: string): Socket {
  const socket = connect(Number(new URL(url).port), '127.0.0.1').on('error', () => undefined)
  onTestFinished(() => void socket.destroy())
  return socket
}

const cursorOf = (...texts: string[]): object => ({
  batch: { steps: texts.map((sql) => ({ stmt: { sql } })) },
})

describe('unauthenticated clients', () => {
  test.each(['its own server', 'a server of the application'])(
    'get one response at a time for pipelined requests to %s',
    async (kind) => {
      let { url } = fixture
      if (kind !== 'its own server') {
        const gateway = createGateway({ addresses: fixture.ql.node.addresses })
        const server = createServer(gateway.listener)
        onTestFinished(() => gateway.close().then(() => server.close().closeAllConnections()))
        await once(server.listen(0, '127.0.0.1'), 'listening')
        url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
      }
      const load = async (): Promise<unknown> =>
        (await fetch(`${url}/console/console.js`)).arrayBuffer()
      await load()
      const before = process.memoryUsage().arrayBuffers
      const socket = openSocket(url)
      socket.write(CONSOLE.repeat(500))
      await once(socket, 'readable')
      await load()
      expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(50 * MIB)
    },
  )

  test('get all answers, in order, to any number of pipelined requests that they read', async () => {
    const socket = openSocket(fixture.url)
    const pair = 'GET /v2 HTTP/1.1\r\nhost:x\r\n\r\nGET /none HTTP/1.1\r\nhost:x\r\n\r\n'
    socket.write(`${pair.repeat(600)}GET /v2 HTTP/1.1\r\nhost:x\r\nconnection: close\r\n\r\n`)
    const statuses = (await text(socket)).match(/(?<=HTTP\/1.1 )\d+/g)!
    expect(statuses.join('')).toBe(`${'200404'.repeat(600)}200`)
  })

  test.each([
    ['an unknown expectation', 'host:x\r\nexpect:x', 200],
    ['no host', 'a:b', 400],
    ['too many headers', `host:x${'\r\na:b'.repeat(128)}`, 431],
    ['the most headers', `host:x${'\r\na:b'.repeat(127)}`, 200],
  ])('pay for a request with %s', async (_, headers, status) => {
    const { budget, open } = await serve()
    const socket = open()
    const opened = vi.spyOn(budget, 'open')
    onTestFinished(() => opened.mockRestore())
    socket.write(`GET /v2 HTTP/1.1\r\n${headers}\r\n\r\n`)
    expect(String(await once(socket, 'data'))).toContain(`HTTP/1.1 ${status} `)
    expect(opened.mock.calls.map(([, , holder]) => holder?.constructor.name)).toContain('Exchange')
  })

  test('pay for headers that they do not finish', async () => {
    const { budget, open } = await serve()
    const before = budget.bytes
    for (let i = 0; i < 10; i++) open().write(`GET /v2 HTTP/1.1\r\na:${'b'.repeat(15_000)}`)
    await expect.poll(() => budget.bytes - before, POLL).toBeGreaterThan(10 * 30_000)
  })

  test('count as one network after their first answer, so that they do not delay new connections', async () => {
    const { budget, open } = await serve()
    const assigned = vi.spyOn(budget, 'assign')
    onTestFinished(() => assigned.mockRestore())
    const socket = open()
    const networksOfRequest = async (): Promise<readonly string[] | undefined> => {
      assigned.mockClear()
      socket.write('GET /v2 HTTP/1.1\r\nhost: a\r\n\r\n')
      await once(socket, 'data')
      return assigned.mock.lastCall?.[2].networks
    }
    await networksOfRequest()
    expect(await networksOfRequest()).toEqual(['(answered)', '127.0.0.1'])
  })

  test('lose a connection on which they send nothing', async () => {
    const { open } = await serve({ bodyTimeoutMs: 200 })
    await once(open().resume(), 'close')
  })

  test('cannot keep others out with idle connections, even from the same address', async () => {
    const { url, token, open, post } = await serve({ connectionsMax: 8 })
    const known = open()
    const ask = async (socket: Socket): Promise<string> => {
      socket.write(post('/db/query', ['select 7']))
      return String(await once(socket, 'data'))
    }
    await ask(known)
    let closedCount = 0
    for (let i = 0; i < 30; i++)
      open()
        .resume()
        .on('close', () => closedCount++)
    await expect.poll(() => closedCount, POLL).toBeGreaterThanOrEqual(23)
    expect(await ask(known)).toContain('[[7]]')
    expect(await ask(open())).toContain('[[7]]')
    expect((await send(`${url}/api/me`, token)).status).toBe(200)
  })

  test('cannot keep a new token out with invented ones', async () => {
    const { url } = await serve({}, true)
    const from = async (address: string, token: string): Promise<number> => {
      const headers = { authorization: `Bearer ${token}`, 'x-forwarded-for': address }
      return (await fetch(`${url}/api/me`, { headers })).status
    }
    const token = await fixture.tokenFor('read', 'main')
    let refused = 0
    const invented = Array.from({ length: 60 }, () =>
      from('10.0.0.1', generateToken()).then(() => refused++),
    )
    for (const each of invented) each.catch(() => undefined)
    await Promise.race(invented)
    expect(await from('10.0.0.2', token)).toBe(200)
    expect(refused).toBeLessThan(60)
  })
})

describe('permissions come first', () => {
  /** The body never arrives, so an answer shows that the gateway has not waited for it. */
  async function statusWithoutBody(url: string, route: string, token: string): Promise<string> {
    const socket = openSocket(url)
    socket.write(
      `${route} HTTP/1.1\r\nhost: a\r\nauthorization: Bearer ${token}\r\ncontent-length: 16000000\r\n\r\n`,
    )
    return String(await once(socket, 'data')).slice(9, 12)
  }

  test('no route reads the JSON or SQL of a token without the role', async () => {
    await fixture.ql.client.createDatabase('other')
    const [outsider, reader] = [
      await fixture.tokenFor('admin', 'other'),
      await fixture.tokenFor('read', 'main'),
    ]
    const forReaders = [
      '/v2/pipeline',
      '/v3/cursor',
      '/db/query',
      '/db/request',
      '/api/databases/main/live',
    ]
    const forOthers = [
      '/db/execute',
      '/db/load',
      '/api/tokens',
      '/api/databases',
      '/api/archive/restores',
    ]
    for (const path of [...forReaders, ...forOthers])
      expect(await statusWithoutBody(fixture.url, `POST ${path}`, outsider), path).toBe('403')
    for (const route of [...forOthers.map((path) => `POST ${path}`), 'PUT /api/cluster/leader'])
      expect(await statusWithoutBody(fixture.url, route, reader), route).toBe('403')
  })

  test('a new grant works at once, and a lost one ends', async () => {
    const { access } = fixture.ql.cluster
    await access.grant('rising', 'read', 'main')
    const { token } = await access.createToken('rising')
    const write = async (): Promise<number> =>
      (await send(`${fixture.url}/db/execute`, token, ['delete from t'])).status
    expect(await write()).toBe(403)
    await access.grant('rising', 'write', 'main')
    expect(await write()).toBe(200)
    await access.revokeGrant('rising', 'main')
    expect(await write()).toBe(403)
    expect(await statusWithoutBody(fixture.url, 'POST /db/query', token)).toBe('403')
  })

  test.each(['token', 'grant'])(
    'the revocation of a %s frees all that it holds, without a request',
    async (what) => {
      const { url, budget, open, post } = await serve()
      const { access } = fixture.ql.cluster
      await access.grant(what, 'read', 'main')
      const { token } = await access.createToken(what)
      await new HranaStream(url, token).run({
        type: 'store_sql',
        sql_id: 1,
        sql: 'select 1'.padEnd(MIB),
      })
      open().write(post('/db/query', ['select 1'.padEnd(2 * MIB)], token).slice(0, -1))
      const cursor = open()
      cursor.write(post('/v3/cursor', cursorOf(ENDLESS), token))
      await once(cursor, 'readable')
      await expect.poll(() => budget.bytes, POLL).toBeGreaterThan(6 * MIB)
      await (what === 'token' ? access.revokeToken(token) : access.revokeGrant(what, 'main'))
      await expect.poll(() => budget.bytes, POLL).toBeLessThan(IDLE_BYTES)
      expect(await statusWithoutBody(url, 'POST /v2/pipeline', token)).toBe(
        what === 'token' ? '401' : '403',
      )
    },
  )
})

describe('the budget', () => {
  const SMALL = { memoryBytesMax: 4 * MIB }

  test('refuses each kind of request that needs too much, before anything runs', async () => {
    const { url, token, budget } = await serve(SMALL)
    const inserts = Array.from({ length: 9000 }, () => 'insert into t values (1)')
    const [script, steps] = [inserts.join(';'), inserts.map((sql) => ({ stmt: { sql } }))]
    const store = { type: 'store_sql', sql_id: 1, sql: inserts.slice(0, 100).join(';') }
    const numbered = {
      sql: 'insert into t values (1)',
      named_args: [{ name: '1000', value: { type: 'null' } }],
    }
    const bodies = [
      ['v2/pipeline', `{"x":[${'{},'.repeat(100_000)}{}]}`],
      ['v2/pipeline', { requests: steps.map((step) => ({ type: 'execute', ...step })) }],
      ['v2/pipeline', { requests: [{ type: 'batch', batch: { steps } }] }],
      ['v2/pipeline', { requests: [{ type: 'sequence', sql: script }] }],
      [
        'v2/pipeline',
        { requests: [store, ...Array<object>(100).fill({ type: 'sequence', sql_id: 1 })] },
      ],
      ['v3/cursor', { batch: { steps } }],
      ['v3/cursor', { batch: { steps: Array<object>(300).fill({ stmt: numbered }) } }],
      ['db/query', `[["select 1",${'[],'.repeat(100_000)}[]]]`],
      ['db/execute', inserts],
      ['db/execute', [script]],
      ['db/load', script],
    ] as const
    const before = await count()
    for (const [i, [path, body]] of bodies.entries()) {
      const response = await send(`${url}/${path}`, token, body)
      expect([i, response.status, await response.text()]).toEqual([
        i,
        expect.toBeOneOf([413, 429]),
        expect.stringContaining('memoryBytesMax'),
      ])
    }
    expect(await count()).toBe(before)
    await expect.poll(() => budget.bytes, POLL).toBeLessThan(IDLE_BYTES)
  })

  test('counts each use of stored SQL, and each error', async () => {
    const { url, token } = await serve(SMALL)
    const stream = new HranaStream(url, token)
    const names = ['a', 'b'].map((letter, i) => ({
      type: 'store_sql',
      sql_id: i,
      sql: `delete from ${letter.repeat(50_000)}`,
    }))
    await stream.run(...names)
    const batch = JSON.stringify(transactionOf(...Array<string>(270).fill('x'))).replaceAll(
      '"sql":"x"',
      '"sql_id":0',
    )
    expect(JSON.stringify(await stream.send(JSON.parse(batch) as object))).toContain(
      'memoryBytesMax',
    )
    await stream.run('rollback')
    // Messages of two kinds, so that they share no text.
    const releases = ['a', 'b'].map((letter, i) => ({
      type: 'store_sql',
      sql_id: 2 + i,
      sql: `select ${letter.repeat(50_000)}`,
    }))
    const uses = Array.from({ length: 200 }, (_, i) => ({
      type: 'execute',
      stmt: { sql_id: 2 + (i % 2) },
    }))
    const results = await stream.send(...releases, ...uses)
    expect(results.reduce((sum, { error }) => sum + (error?.message.length ?? 0), 0)).toBeLessThan(
      4 * MIB,
    )
  })

  test('counts rows as they are in memory, and says whether their write is committed', async () => {
    const { url, token, budget } = await serve(SMALL)
    const blobs = rowsOf(30_000, "x''")
    const write = `insert into t ${rowsOf(100, '1')} returning ${Array<string>(300).fill("x''").join()}`
    const stream = new HranaStream(url, token)
    await stream.run('delete from t')
    expect(await stream.run(blobs)).toEqual([
      expect.toBeOneOf(['RESPONSE_TOO_LARGE', 'TOO_MANY_REQUESTS']),
    ])
    expect(await stream.run('begin', write, 'commit', 'rollback')).toEqual([
      'ok',
      'RESPONSE_TOO_LARGE',
      'TRANSACTION_ROLLED_BACK',
      'ok',
    ])
    expect(await count()).toBe(0)
    expect([await stream.run(write, CLOSE), await count()]).toEqual([
      ['RESULT_NOT_KEPT', 'ok'],
      100,
    ])
    await expect.poll(() => budget.bytes, POLL).toBeLessThan(IDLE_BYTES)
  })

  test.each([
    ['unread cursors', '/v3/cursor', cursorOf(ENDLESS)],
    ['unread results', '/db/query?blob_array&pretty', [rowsOf(12, 'zeroblob(100000)')]],
    [
      'stored SQL',
      '/v3/pipeline',
      { requests: [{ type: 'store_sql', sql_id: 1, sql: 'select 1'.padEnd(100_000) }] },
    ],
  ])('takes %s from a principal when another one needs the room', async (_, path, body) => {
    const { budget, open, post, status } = await serve(SMALL)
    const other = await fixture.tokenFor('read', 'main')
    const isRefused = async (): Promise<boolean> => {
      const socket = open()
      socket.write(post(path, body))
      await once(socket, 'readable')
      return /memoryBytesMax/.test(String(socket.read()))
    }
    while (!(await isRefused()));
    expect(budget.bytes).toBeGreaterThan(MIB)
    expect(await status(other, JSON.stringify(['select 1']).padEnd(400_000))).toBe(200)
    expect(budget.bytes).toBeLessThan(5 * MIB)
  })

  test('is free again after clients have gone in the middle of anything', async () => {
    const { url, budget, open, post } = await serve()
    const root = await fixture.tokenFor('admin', '*')
    await using writer = await fixture.ql.db.begin()
    await writer.execute('insert into t values (1)')
    const requests = [
      post('/db/request', ['select zeroblob(500000)', 'delete from t']),
      post('/v3/cursor', cursorOf(ENDLESS)) + post('/db/query', ['select 1']),
      post('/db/query', ['select 1'.padEnd(500_000)]).slice(0, -1),
      post('/api/databases/main/live', { sql: 'select zeroblob(9000000)' }),
    ]
    for (const request of requests) {
      const socket = open()
      socket.write(request)
      await expect.poll(() => budget.bytes, POLL).toBeGreaterThan(300_000)
      socket.destroy()
      await expect.poll(() => budget.bytes, POLL).toBeLessThan(IDLE_BYTES)
    }
    const headers = { authorization: `Bearer ${root}` }
    for (const path of ['/db/backup', '/api/databases/main/file'])
      expect((await fetch(url + path, { method: 'HEAD', headers })).status).toBe(200)
    const exports = async (): Promise<unknown[]> =>
      (await fixture.ql.cluster.activity()).activities.filter(({ kind }) => kind === 'export')
    await expect.poll(exports, POLL).toEqual([])
  })

  test('has room for the largest batch that a client of libSQL can send', async () => {
    const { url, token } = await serve()
    const args = [{ type: 'integer', value: '1' }]
    const steps = Array.from({ length: 100_000 }, (_, i) => ({
      stmt: { sql_id: 1, args, named_args: [], want_rows: true },
      // The first step fails, so that the others take no time.
      condition: i > 0 ? { type: 'ok', step: i - 1 } : null,
    }))
    const store = { type: 'store_sql', sql_id: 1, sql: 'insert into missing values (?)' }
    const [, batch] = await new HranaStream(url, token).send(
      store,
      { type: 'batch', batch: { steps } },
      CLOSE,
    )
    const errors = batch!.response!.result!.step_errors
    expect([errors.length, errors[0]?.message]).toEqual([
      100_000,
      expect.stringContaining('no such table'),
    ])
  })
})

test('a new token replaces the one that has been idle longest', async () => {
  const { token, status } = await serve({ tokensMax: 2 })
  const others = [await fixture.tokenFor('read', 'main'), await fixture.tokenFor('read', 'main')]
  for (const each of [...others, token, ...others]) expect(await status(each)).toBe(200)
})

test('a stream that is not used expires, and its memory is released', async () => {
  const { url, token, budget } = await serve({ streamIdleMs: 100 })
  const stream = new HranaStream(url, token)
  await stream.run({ type: 'store_sql', sql_id: 1, sql: 'select 1'.padEnd(200_000, ' or 1') })
  await expect.poll(() => budget.bytes, POLL).toBeLessThan(IDLE_BYTES)
  const outcome = await stream.run({ type: 'execute', stmt: { sql_id: 1 } }).catch(String)
  expect(String(outcome)).toContain('STREAM_EXPIRED')
})

test('a text above the limit of the nodes is refused without being parsed', async () => {
  const { url, token } = await serve()
  const response = await send(`${url}/db/request`, token, [`pragma ${'('.repeat(2 * MIB)}`])
  expect(await response.text()).toMatch(/"error":".*(1048576|1 MiB)/)
})

test('a connection stays usable after an upload that the nodes have refused', async () => {
  const { open, token } = await serve()
  const file = 'SQLite format 3\0'.padEnd(200_000)
  const socket = open()
  socket.write(
    `POST /db/load HTTP/1.1\r\nhost:x\r\nauthorization: Bearer ${token}\r\ncontent-length: ${file.length}\r\n\r\n${file}`,
  )
  socket.write('GET /v2 HTTP/1.1\r\nhost:x\r\nconnection: close\r\n\r\n')
  expect((await text(socket)).match(/(?<=HTTP\/1.1 )\d+/g)).toEqual(['403', '200'])
})

test('createGateway lets the event loop turn while it works through a body', async () => {
  await using gateway = createGateway({ addresses: fixture.ql.node.addresses })
  const headers = { authorization: `Bearer ${await fixture.tokenFor('read', 'main')}` }
  const post = (body: string): Promise<Response> =>
    gateway.fetch(new Request('http://a/v2/pipeline', { method: 'POST', headers, body }))
  expect(await (await post('{"requests":[]}')).json()).toMatchObject({ results: [] })
  let turns = 0
  const countTurn = (): void => void (turns++, (next = setImmediate(countTurn)))
  let next = setImmediate(countTurn)
  // It is refused after its last byte, without a call that would wait for a node.
  const { status } = await post(`{"x":[${'{},'.repeat(1_500_000)}{}]}`)
  clearImmediate(next)
  expect(status).toBe(400)
  expect(turns).toBeGreaterThan(5)
})

test.each([
  ['a query', '/db/query', (sql: string) => [sql]],
  ['a script', '/db/execute', (sql: string) => [`pragma defer_foreign_keys = 1; ${sql}`]],
  ['a transaction', '/db/request?transaction', (sql: string) => ['delete from t where 0', sql]],
  ['a cursor', '/v3/cursor', cursorOf],
  ['a live query', '/api/databases/main/live', (sql: string) => ({ sql })],
])('the tokens of %s are read in steps', async (_, path, toBody) => {
  const { url, token } = await serve()
  const pushed = vi.spyOn(StatementSplitter.prototype, 'push')
  onTestFinished(() => pushed.mockRestore())
  const response = await send(url + path, token, toBody(`select changes ${'('.repeat(100_000)}`))
  expect(await response.text()).toMatch(/overflow|syntax|too large|Recursion/)
  expect(Math.max(...pushed.mock.calls.map(([text]) => text.length))).toBeLessThan(10_000)
})

test('ALTER COLUMN does not tokenize a very long definition', async () => {
  const { url, token } = await serve()
  await fixture.ql.db.execute(
    `create table long (a); create index i on long (${'--\n'.repeat(30_000)} a)`,
  )
  const response = await send(`${url}/db/execute`, token, ['alter table long alter column a to a'])
  expect(await response.text()).toContain('exceeds 65536 characters')
})

test('changes with long names of columns are encoded as the client reads them', async () => {
  const { url, budget } = await serve()
  await fixture.ql.client.createDatabase('wide')
  const db = fixture.ql.client.database('wide')
  await db.execute(`create table t ("${'a'.repeat(100_000)}"); insert into t ${rowsOf(300, 'i')}`)
  await enableChanges(db)
  const headers = { authorization: `Bearer ${await fixture.tokenFor('read', 'wide')}` }
  const path = '/api/databases/wide/changes?after=snapshot&follow=false'
  let [bytes, heldBytesMax] = [0, 0]
  for await (const chunk of (await fetch(url + path, { headers })).body!) {
    bytes += (chunk as Uint8Array).length
    heldBytesMax = Math.max(heldBytesMax, budget.bytes)
  }
  expect(bytes).toBeGreaterThan(300 * 100_000)
  expect(heldBytesMax).toBeLessThan(5 * MIB)
})

test.each([
  ['a query', (rows: string) => [rows]],
  ['a query in a transaction', (rows: string) => ['begin', rows, 'rollback']],
  ['a write', (rows: string) => [`insert into t ${rows} returning n`]],
])('the rows of %s are decoded in steps, and arrive unchanged', async (_, toTexts) => {
  const { url, token, budget } = await serve()
  const asked = vi.spyOn(budget.scheduler, 'isDue')
  onTestFinished(() => asked.mockRestore())
  const texts = toTexts(rowsOf(30_000, "iif(i % 3, i, 'row ' || i)"))
  const requests = texts.map((sql) => ({ type: 'execute', stmt: { sql } }))
  const response = await send(`${url}/v2/pipeline`, token, { requests })
  const { results } = (await response.json()) as {
    results: { response: { result: { rows: [{ value: string }][] } } }[]
  }
  const values = results.flatMap((each) => each.response.result.rows.map(([{ value }]) => value))
  const expected = (i: number): string => (i % 3 ? `${i}` : `row ${i}`)
  expect(values).toEqual(Array.from({ length: 30_000 }, (_, i) => expected(i + 1)))
  // The account of results is the only one that has no holder.
  const forResults = asked.mock.calls.filter(([account]) => !(account as Holding).holder)
  expect(forResults.length).toBeGreaterThan(10)
})
