// Hrana over WebSocket, and what a client can make the gateway hold through it. The real clients
// run in test/http-clients.

import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { text } from 'node:stream/consumers'
import { clusterOf } from '@quorumlite/cluster'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { Budget } from '@quorumlite/runtime'
import { generateToken } from '@quorumlite/transport'
import { createGateway, type GatewayOptions, serveGateway } from 'quorumlite/http'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { type ClientOptions, WebSocket } from 'ws'
import {
  type GatewayFixture,
  startGateway,
  type StreamResult,
  transactionOf,
} from './gateway-fixture.ts'
import { UNREPEATABLE } from '../../support/unrepeatable.ts'

const MIB = 1 << 20
const POLL = { timeout: 20_000 }

interface Reply extends StreamResult {
  readonly type: string
  readonly request_id?: number
}

let fixture: GatewayFixture
let token: string
beforeAll(async () => {
  fixture = await startGateway()
  token = await fixture.tokenFor('write', 'main')
})
afterAll(() => fixture.close())

/** A client that sends each request at once, without waiting for earlier responses. */
class Peer {
  readonly socket: WebSocket
  /** Resolves with the code with which the connection has ended. */
  readonly closed: Promise<number>
  readonly #waiting = new Map<number | undefined, (reply: Reply) => void>()
  #lastId = 0

  static async open(
    url: string,
    options: ClientOptions = {},
    protocols = ['hrana3'],
  ): Promise<Peer> {
    const peer = new Peer(new WebSocket(url.replace('http', 'ws'), protocols, options))
    await once(peer.socket, 'open')
    return peer
  }

  /** Opens a connection that is logged in, and has the streams 1 and 2. */
  static async logIn(url: string, jwt = token, options: ClientOptions = {}): Promise<Peer> {
    const peer = await Peer.open(url, options)
    void peer.hello(jwt)
    await Promise.all([1, 2].map((id) => peer.send({ type: 'open_stream', stream_id: id })))
    return peer
  }

  constructor(socket: WebSocket) {
    this.socket = socket.on('error', () => undefined)
    this.closed = new Promise((resolve) => socket.on('close', resolve))
    socket.on('message', (data: Buffer) => {
      const reply = JSON.parse(data.toString()) as Reply
      this.#waiting.get(reply.request_id)!(reply)
    })
    onTestFinished(() => socket.terminate())
  }

  hello(jwt: string | null): Promise<Reply> {
    this.socket.send(JSON.stringify({ type: 'hello', jwt }))
    return new Promise((resolve) => this.#waiting.set(undefined, resolve))
  }

  send(request: object): Promise<Reply> {
    const message = {
      type: 'request',
      request_id: ++this.#lastId,
      request: { stream_id: 1, ...request },
    }
    this.socket.send(JSON.stringify(message))
    return new Promise((resolve) => this.#waiting.set(message.request_id, resolve))
  }

  /** Returns the code of the error, the first value of the rows, or `ok`. */
  async run(sql: string | number, streamId = 1): Promise<unknown> {
    const stmt = typeof sql === 'string' ? { sql } : { sql_id: sql }
    const { error, response } = await this.send({ type: 'execute', stream_id: streamId, stmt })
    return error?.code ?? response?.result?.rows[0]?.[0]?.value ?? 'ok'
  }
}

/** Starts another gateway of the node, and exposes its budget. */
async function serve(settings: Partial<GatewayOptions> = {}) {
  const { addresses } = fixture.ql.node
  const server = await serveGateway({ ...settings, addresses, listen: '127.0.0.1:0' })
  onTestFinished(() => server.close({ drainMs: 0 }))
  const opened = vi.spyOn(Budget.prototype, 'open')
  const peer = await Peer.logIn(server.url)
  const budget = opened.mock.contexts[0] as Budget
  opened.mockRestore()
  return { server, url: server.url, peer, budget }
}

const rowsOf = (count: number, value: string): string =>
  `with recursive n(i) as (values (1) union all select i + 1 from n limit ${count}) select ${value} from n`

describe('the protocol', () => {
  test.each([
    [['hrana3-protobuf', 'hrana3', 'hrana2', 'hrana1'], 'hrana3'],
    [['hrana1', 'hrana2'], 'hrana2'],
    [['hrana1'], 'hrana1'],
    [[], ''],
  ])('of the subprotocols %j, "%s" is chosen', async (offered, chosen) => {
    const peer = await Peer.open(`${fixture.url}/d/main/`, {}, offered)
    expect([peer.socket.protocol, await peer.hello(token)]).toEqual([chosen, { type: 'hello_ok' }])
  })

  test('streams have their own transactions, share stored SQL, and keep the order of requests', async () => {
    const peer = await Peer.logIn(fixture.url)
    await peer.send(transactionOf('create table a (n)'))
    void peer.send({ type: 'store_sql', sql_id: 7, sql: 'select count(*) from a' })
    const inserts = Array.from({ length: 1500 }, () => 'insert into a values (1)')
    const results = await Promise.all(
      ['begin immediate', ...inserts, 7].map((sql) => peer.run(sql)),
    )
    expect([results.at(-1), await peer.run(7, 2)]).toEqual(['1500', '0'])
    expect((await peer.send({ type: 'get_autocommit' })).response?.is_autocommit).toBe(false)
    // The write on the other stream waits for this transaction, and must not hold up its COMMIT.
    await Promise.all([peer.run('insert into a values (2)', 2), peer.run('commit')])
    const last = peer.run(7)
    void peer.send({ type: 'close_sql', sql_id: 7 })
    expect([await last, await peer.run(7)]).toEqual(['1501', 'SQL_NOT_FOUND'])
  })

  test('large responses of several streams arrive whole', async () => {
    const peer = await Peer.logIn(fixture.url)
    const texts = ['ü😀', 'b'].map((it) => it.repeat(100_000))
    expect(await Promise.all(texts.map((it, i) => peer.run(`select '${it}'`, i + 1)))).toEqual(
      texts,
    )
  })

  test('a cursor streams more than a response may have, and frees its memory', async () => {
    const { peer, budget } = await serve({ limits: { responseBytesMax: 10_000 } })
    const before = budget.bytes
    const steps = [{ stmt: { sql: rowsOf(3000, 'i, hex(zeroblob(iif(i = 5, 200000, 50)))') } }]
    void peer.send({ type: 'open_cursor', cursor_id: 4, batch: { steps } })
    const types: string[] = []
    for (let isDone = false; !isDone;) {
      const { response } = await peer.send({ type: 'fetch_cursor', cursor_id: 4, max_count: 700 })
      const { entries, done } = response as unknown as {
        entries: { type: string }[]
        done: boolean
      }
      expect(entries.length).toBeLessThanOrEqual(700)
      types.push(...entries.map(({ type }) => type))
      isDone = done
    }
    expect(types).toEqual(['step_begin', ...Array<string>(3000).fill('row'), 'step_end'])
    await peer.send({ type: 'close_cursor', cursor_id: 4 })
    await expect.poll(() => budget.bytes, POLL).toBeLessThan(before + 20_000)
    expect(await peer.run('select 1')).toBe('1')
  })

  test('a transaction is rolled back when its connection ends, or when it idles', async () => {
    await fixture.ql.db.execute('create table b (n)')
    const gone = await Peer.logIn(fixture.url)
    await gone.send({ type: 'sequence', sql: 'begin; insert into b values (1)' })
    gone.socket.terminate()
    const { peer } = await serve({ limits: { transactionIdleMs: 50 } })
    await peer.send({ type: 'sequence', sql: 'begin; insert into b values (2)' })
    await fixture.ql.db.execute('insert into b values (4)')
    expect(await peer.run('insert into b values (8)')).toBe('TRANSACTION_TIMEOUT')
    expect(await peer.run('select sum(n) from b', 2)).toBe('4')
  })

  test('a stop answers the requests in progress, and then closes the connection', async () => {
    const { server, peer } = await serve()
    await fixture.ql.db.execute('create table c (n)')
    const blocker = await fixture.ql.db.begin()
    const write = peer.run('insert into c values (1)')
    await peer.run('select 1', 2)
    const closing = server.close({ drainMs: 60_000 })
    await blocker.rollback()
    expect([await write, await peer.closed]).toEqual(['ok', 1001])
    await closing
  })

  test.each(['listener', 'upgrade'])(
    'a server of the application accepts it through %s',
    async (way) => {
      const gateway = createGateway({ addresses: fixture.ql.node.addresses })
      const server = createServer(gateway.listener)
      if (way === 'upgrade') server.on('upgrade', gateway.upgrade)
      onTestFinished(() => gateway.close().then(() => void server.close()))
      await once(server.listen(0, '127.0.0.1'), 'listening')
      const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
      const peer = await Peer.logIn(url)
      expect(await peer.run(`select length('${'x'.repeat(500_000)}')`)).toBe('500000')
      await expect(Peer.open(`${url}/none`)).rejects.toThrow('404')
      await gateway.close()
      await peer.closed
    },
  )

  test('gateway.fetch() says that it cannot accept one', async () => {
    await using gateway = createGateway({ addresses: fixture.ql.node.addresses })
    const headers = { connection: 'upgrade', upgrade: 'websocket' }
    const response = await gateway.fetch(new Request('http://any/', { headers }))
    expect([response.status, await response.text()]).toEqual([
      400,
      expect.stringContaining('Use an http: or https: URL'),
    ])
  })

  test(
    'it outlasts its leader: a transaction that cannot go on is lost whole, and other writes run once',
    { tags: ['nightly'] },
    async () => {
      await using cluster = await ProcessCluster.start(3, () => ({
        args: ['--http', '127.0.0.1:0'],
      }))
      const client = await cluster.connect()
      await client.execute('create table t (n)')
      const { access } = clusterOf(client)
      await access.grant('app', 'write', 'main')
      const { token: jwt } = await access.createToken('app')
      const leader = await cluster.leader(client)
      const peer = await Peer.logIn(cluster.nodes.at(leader - 1)!.ready.http!, jwt)
      await peer.run('begin')
      expect(await peer.run('insert into t values (100)')).toBe('ok')
      await peer.run(UNREPEATABLE)
      const waiting = Array.from({ length: 5 }, () => peer.run('insert into t values (1)', 2))
      await cluster.nodes[leader]!.kill()
      const rest = ['insert into t values (200)', 'insert into t values (400)', 'commit']
      const outcomes = await Promise.all(
        [...rest, 'insert into t values (10)'].map((sql) => peer.run(sql)),
      )
      expect(outcomes).toEqual([...rest.map(() => 'TRANSACTION_LOST'), 'ok'])
      expect(new Set(await Promise.all(waiting))).toEqual(new Set(['ok']))
      expect(await peer.run('select sum(n) from t')).toBe('15')
    },
  )

  test('a request that offers another upgrade, as Java does, is answered over HTTP', async () => {
    const body = '{"stmt":{"sql":"select 42"}}'
    const socket = connect(Number(new URL(fixture.url).port), '127.0.0.1')
    socket.write(
      `POST /v1/execute HTTP/1.1\r\nhost: a\r\nconnection: upgrade, close\r\nupgrade: h2c\r\nauthorization: Bearer ${token}\r\ncontent-length: ${body.length}\r\n\r\n${body}`,
    )
    expect(await text(socket)).toContain('"value":"42"')
  })
})

describe('access', () => {
  test('nothing runs without a token that may read the database', async () => {
    await fixture.ql.client.createDatabase('other')
    for (const [jwt, code] of [
      [null, 'AUTHENTICATION_FAILED'],
      [generateToken(), 'AUTHENTICATION_FAILED'],
      [await fixture.tokenFor('admin', 'other'), 'PERMISSION_DENIED'],
    ] as const) {
      // A browser adds credentials to the handshake by itself, so those do not count.
      const peer = await Peer.open(fixture.url, { headers: { authorization: `Bearer ${token}` } })
      const hello = peer.hello(jwt)
      const request = peer.send({ type: 'open_stream' })
      expect(await hello).toMatchObject({ type: 'hello_error', error: { code } })
      expect(await Promise.race([request, peer.closed])).toBe(1008)
    }
    const rude = await Peer.open(fixture.url)
    expect(await Promise.race([rude.send({ type: 'open_stream' }), rude.closed])).toBe(1002)
    const reader = await Peer.logIn(fixture.url, await fixture.tokenFor('read', 'main'))
    expect(await reader.run('create table no (n)')).toBe('PERMISSION_DENIED')
  })

  test('a second hello changes the token, and an open transaction keeps its own', async () => {
    const { access } = fixture.ql.cluster
    await access.grant('rotating', 'write', 'main')
    const first = await access.createToken('rotating')
    const peer = await Peer.logIn(fixture.url, first.token)
    await peer.run('create table rotated (n)')
    await peer.run('begin immediate')
    expect(await peer.hello(await fixture.tokenFor('read', 'main'))).toEqual({ type: 'hello_ok' })
    expect(await peer.run('insert into rotated values (1)')).toBe('ok')
    expect(await peer.run('commit')).toBe('ok')
    for (const id of [1, 2])
      expect(await peer.run('delete from rotated', id)).toBe('PERMISSION_DENIED')
    await access.revokeToken(first.id)
    expect(await peer.run('select count(*) from rotated')).toBe('1')
    expect(await peer.hello(first.token)).toMatchObject({ type: 'hello_error' })
    expect(await peer.closed).toBe(1008)
  })

  test('only pages of the gateway and of the option cors may connect', async () => {
    const { url } = await serve({ cors: ['https://app.example.com'] })
    for (const origin of [url, 'https://app.example.com']) await Peer.open(url, { origin })
    for (const origin of ['https://evil.example.com', 'null'])
      await expect(Peer.open(url, { origin })).rejects.toThrow('403')
  })

  test.each(['token', 'grant'])('revoking the %s closes the connection', async (what) => {
    const { access } = fixture.ql.cluster
    await access.grant(what, 'write', 'main')
    const created = await access.createToken(what)
    const peer = await Peer.logIn(fixture.url, created.token)
    await peer.run('begin immediate')
    await (what === 'token' ? access.revokeToken(created.id) : access.revokeGrant(what, 'main'))
    await peer.closed
  })

  test('revoking the token frees the responses that its client does not read', async () => {
    const { access } = fixture.ql.cluster
    await access.grant('deaf', 'read', 'main')
    const created = await access.createToken('deaf')
    const { url, budget } = await serve()
    const peer = await Peer.logIn(url, created.token)
    peer.socket.pause()
    for (let i = 0; i < 20; i++) void peer.run('select zeroblob(4000000)', 1 + (i % 2))
    await expect.poll(() => budget.bytes, POLL).toBeGreaterThan(12 * MIB)
    await access.revokeToken(created.id)
    await expect.poll(() => budget.bytes, POLL).toBeLessThan(MIB)
  })
})

describe('the budget', () => {
  test('an unauthenticated client can send little, and has little time for its token', async () => {
    const talker = await Peer.open(fixture.url)
    expect(await Promise.race([talker.hello('x'.repeat(100_000)), talker.closed])).toBe(1006)
    const { url } = await serve({ limits: { bodyTimeoutMs: 1000 } })
    await (
      await Peer.open(url)
    ).closed
  })

  test('a message has a limited size, and a limited number of fragments', async () => {
    const { url, peer } = await serve({ limits: { bodyBytesMax: 100_000 } })
    void peer.run('x'.repeat(100_000))
    const other = await Peer.logIn(url)
    for (let i = 0; i < 5000; i++) other.socket.send('', { fin: false })
    expect([await peer.closed, await other.closed]).toEqual([1009, 1008])
  })

  test.each<[string, (peer: Peer, i: number) => unknown]>([
    [
      'stored SQL',
      (peer, i) => peer.send({ type: 'store_sql', sql_id: i, sql: `select '${'x'.repeat(5000)}'` }),
    ],
    ['streams', (peer, i) => peer.send({ type: 'open_stream', stream_id: i + 3 })],
    ['an endless message', (peer) => peer.socket.send('x'.repeat(2000), { fin: false })],
  ])('a client that piles up %s loses its connection, and all is freed', async (_, pileUp) => {
    const { peer, budget } = await serve({ limits: { memoryBytesMax: 4 * MIB } })
    for (let i = 0; i < 1000; i++) void pileUp(peer, i)
    await peer.closed
    await expect.poll(() => budget.bytes, POLL).toBe(0)
  })

  test('unread responses are counted, and freed with their connection', async () => {
    const { peer, budget } = await serve()
    peer.socket.pause()
    for (let i = 0; i < 20; i++) void peer.run('select zeroblob(4000000)', 1 + (i % 2))
    await expect.poll(() => budget.bytes, POLL).toBeGreaterThan(12 * MIB)
    peer.socket.terminate()
    await expect.poll(() => budget.bytes, POLL).toBe(0)
  })

  test('a peer that answers no ping is dropped', async () => {
    const { url } = await serve({ limits: { streamIdleMs: 1000 } })
    await (
      await Peer.logIn(url, token, { autoPong: false })
    ).closed
  })
})
