// Sends every route of the gateway requests without the right to it, and malformed ones.

import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { Agent, request } from 'node:http'
import { connect } from 'node:net'
import { join } from 'node:path'
import { createSeededRandom, randomInteger } from '@quorumlite/runtime'
import { generateToken } from '@quorumlite/transport'
import { enableChanges } from 'quorumlite/changes'
import { createGateway } from 'quorumlite/http'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import {
  CLOSE,
  type GatewayFixture,
  HranaStream,
  send,
  startGateway,
  transactionOf,
} from './gateway-fixture.ts'

const MALFORMED_REQUESTS = scaled(1000, { nightly: 50_000 })
/** The content of the database `shop`, which is also the default one. */
const CONFIDENTIAL = 'confidential'
const READ = 'select * from customer'
const WRITE = "insert into customer values ('intruder')"

/** A route that is in none of these lists needs `admin`. */
const PUBLIC =
  /^GET (\/d\/:database)?\/(v1|v2|v3|health|version|readyz|api\/openapi\.json|console.*|)$/
/** They show only what the token may see. */
const FOR_ANY_TOKEN = /^GET (\/d\/:database)?\/(status|nodes|api\/(me|cluster|databases|activity))$/
/** They need `read`. */
const FOR_READERS = /( \/api\/databases\/:database\/(live|changes|grants)|\/dump)$/
/** They report a refusal within their response. */
const FOR_SQL = /\/(pipeline|cursor|v1\/(execute|batch)|db\/(execute|query|request|load))$/

/** By the method and the end of the path. */
const QUERIES: Record<string, string> = {
  'GET query': `?q=${encodeURIComponent(READ)}`,
  'PUT file': '?replace=true',
  'POST csv': '?table=uploaded',
  'POST load': '?replace=true',
  'GET changes': '?after=snapshot&follow=false',
}

interface Sample {
  /** Such as `GET /d/:database/status`. */
  readonly route: string
  readonly method: string
  readonly path: string
  readonly body: unknown
}

let fixture: GatewayFixture
let samples: Sample[]
let tokens: Record<'root' | 'writer' | 'reader' | 'tenant' | 'revoked', string>
const agent = new Agent({ keepAlive: true })

beforeAll(async () => {
  fixture = await startGateway({ database: 'shop' })
  const { client, cluster } = fixture.ql
  for (const name of ['shop', 'other']) await client.createDatabase(name)
  await client
    .database('shop')
    .execute(
      `create table customer (${CONFIDENTIAL}_name); insert into customer values ('${CONFIDENTIAL}')`,
    )
  await enableChanges(client.database('shop'))
  tokens = {
    root: await fixture.tokenFor('admin', '*'),
    writer: await fixture.tokenFor('write', 'shop'),
    reader: await fixture.tokenFor('read', 'shop'),
    tenant: await fixture.tokenFor('admin', 'other'),
    revoked: await fixture.tokenFor('admin', '*'),
  }
  await cluster.access.grant('victim', 'read', 'shop')
  const { id } = await cluster.access.createToken('victim')
  const file = Buffer.from(
    await (await send(`${fixture.url}/d/main/db/backup`, tokens.root)).arrayBuffer(),
  )
  await using gateway = createGateway({ addresses: fixture.ql.node.addresses })
  const values: Record<string, string> = {
    database: 'shop',
    principal: 'victim',
    cluster: 'c1',
    id,
    file: 'index.html',
  }
  samples = gateway.routes.flatMap(({ method, path }) => {
    const route = `${method} ${path}`
    const query = QUERIES[`${method} ${path.split('/').at(-1)}`] ?? ''
    const filled = path.replaceAll(/:(\w+)/g, (_, name: string) => values[name]!) + query
    return bodiesOf(route, file).map((body) => ({ route, method, path: filled, body }))
  })
})

afterAll(async () => {
  agent.destroy()
  await fixture.close()
})

/** Valid ones. The last test shows that. */
function bodiesOf(route: string, file: Buffer): unknown[] {
  const args = [
    { type: 'integer', value: '1' },
    { type: 'blob', base64: 'AA' },
    { type: 'float', value: 0.5 },
  ]
  const bound = { sql: `${READ} where ? or ? or ?`, args, named_args: [], want_rows: true }
  const execute = (stmt: object): object => ({ type: 'execute', stmt })
  if (route.endsWith('/v1/execute'))
    return [{ stmt: bound }, { stmt: { sql: 'delete from customer where 0' } }]
  if (route.endsWith('/v1/batch')) return [transactionOf(WRITE, READ)]
  if (route.endsWith('/pipeline')) {
    const stored = [
      { type: 'store_sql', sql_id: 1, sql: WRITE },
      execute({ sql_id: 1 }),
      { type: 'close_sql', sql_id: 1 },
    ]
    return [
      [execute(bound), { type: 'describe', sql: READ }, { type: 'get_autocommit' }],
      [...stored, transactionOf(WRITE, READ)],
      [{ type: 'sequence', sql: 'begin; alter table customer add extra; commit' }],
      [
        execute({
          sql: `alter table customer alter column ${CONFIDENTIAL.toUpperCase()}_name to ${CONFIDENTIAL.toUpperCase()}_name text`,
        }),
      ],
    ].map((requests) => ({ baton: null, requests: [...requests, CLOSE] }))
  }
  if (route.endsWith('/cursor'))
    return [{ batch: { steps: [{ stmt: { sql: WRITE } }, { stmt: bound }] } }]
  if (route.endsWith('/load')) return [WRITE, file]
  if (/^POST .*\/db\//.test(route))
    return [
      [WRITE],
      [
        [`${READ} where ? or ? or ?`, 1.5, [0], 'a'],
        [`${READ} where :a`, { a: 1 }],
      ],
    ]
  const others: Record<string, unknown[]> = {
    'PUT /api/principals/:principal/grants/:database': [{ role: 'admin' }],
    'POST /api/principals/:principal/grant-table': [
      { role: 'write', database: 'shop', table: 'customer' },
    ],
    'POST /api/principals/:principal/revoke-table': [{ database: 'shop', table: 'customer' }],
    'POST /api/principals/:principal/grant-all-tables': [{ role: 'write', database: 'shop' }],
    'PUT /api/principals/:principal/audit': [{ audit: true }],
    'POST /api/tokens': [{ principal: 'victim' }],
    'POST /api/archive/restores': [{ id: 'any', as: 'stolen' }],
    'PUT /api/cluster/leader': [{ nodeId: fixture.ql.node.nodeId }],
    'POST /api/fleet/moves': [{ database: 'shop', to: 'c2' }],
    'PUT /api/fleet/clusters/:cluster': [{ state: 'draining' }],
    'PUT /api/fleet/policy': [{ balance: 'off' }],
    'POST /api/databases': [{ name: 'stolen', copyOf: 'shop' }],
    'PUT /api/databases/:database/file': [file],
    'POST /api/databases/:database/csv': ['name\nintruder'],
    'POST /api/databases/:database/live': [
      { sql: `${READ} where ? or ? or ?`, params: [{ $integer: '1' }, { $blob: '00' }, 0.5] },
      { sql: `${READ} where :a`, params: { a: { $real: '1' } } },
    ],
  }
  return others[route] ?? [undefined]
}

function toBytes(body: unknown): Buffer {
  if (Buffer.isBuffer(body)) return body
  return Buffer.from(typeof body === 'string' ? body : (JSON.stringify(body) ?? ''))
}

function call(
  { method, path, body }: Omit<Sample, 'route'>,
  authorization?: string,
): Promise<{ status: number; text: string }> {
  const bytes = toBytes(body)
  const headers = { 'content-length': bytes.length, ...(authorization && { authorization }) }
  const { hostname: host, port } = new URL(fixture.url)
  return new Promise((resolve, reject) => {
    const sent = request({ host, port, method, path, headers, agent }, (response) => {
      let text = ''
      const end = (): void => resolve({ status: response.statusCode!, text })
      response.on('end', end).on('data', (chunk: Buffer) => {
        text += chunk.toString()
        // A stream of events has no end.
        if (!/^data: .*\n\n/m.test(text)) return
        end()
        response.destroy()
      })
    })
    sent.on('error', reject).end(bytes)
  })
}

/** All that a request could change. */
async function state(): Promise<unknown> {
  const { client, cluster } = fixture.ql
  const ids = (await cluster.access.tokens()).map(({ id }) => id)
  return [await client.databases(), await cluster.access.principals(), ids]
}

test('without a valid token, each route but the public ones answers 401', async () => {
  // The gateway has a client for it.
  expect((await send(`${fixture.url}/db/query?q=select+1`, tokens.revoked)).status).toBe(200)
  await fixture.ql.cluster.access.revokeToken(tokens.revoked)
  await expect
    .poll(async () => (await send(`${fixture.url}/db/query?q=select+1`, tokens.revoked)).status)
    .toBe(401)
  const before = await state()
  const secret = readFileSync(join(fixture.directory, 'node/cluster.secret'), 'utf8').trim()
  const basic = (pair: string): string => `Basic ${Buffer.from(pair).toString('base64')}`
  const credentials = [
    undefined,
    'Bearer ',
    `Bearer ${secret}`,
    `Bearer ${tokens.root.slice(0, -2)}`,
    basic('shop:'),
    tokens.root,
  ]
  const seen = new Set<string>()
  for (const sample of samples.filter(({ route }) => !PUBLIC.test(route))) {
    // These cost a handshake, so each route gets them once.
    const unknown = seen.has(sample.route)
      ? []
      : [basic(`shop:${generateToken()}`), `Bearer ${tokens.revoked}`]
    seen.add(sample.route)
    for (const credential of [...credentials, ...unknown])
      expect((await call(sample, credential)).status, sample.route).toBe(401)
  }
  expect(seen.size).toBeGreaterThan(20)
  expect(await state()).toEqual(before)
})

test.each(['tenant', 'reader', 'writer'] as const)(
  'the token of a %s gains nothing',
  async (role) => {
    const before = await state()
    for (const sample of samples) {
      const isSql = FOR_SQL.test(sample.route) && !Buffer.isBuffer(sample.body)
      if ((isSql || sample.route.endsWith('/csv')) && role === 'writer') continue
      const { status, text } = await call(sample, `Bearer ${tokens[role]}`)
      const mayRead = role !== 'tenant' && FOR_READERS.test(sample.route)
      const isOpen = PUBLIC.test(sample.route) || FOR_ANY_TOKEN.test(sample.route) || mayRead
      const allowed = isOpen ? [200, 302] : isSql ? [200, 403] : [403]
      // For the activity of others, the nodes answer as if it did not exist.
      if (sample.route === 'DELETE /api/activity/:id') expect(status).toBeOneOf([400, 404])
      else if (role === 'tenant' && sample.route === 'GET /api/statements') expect(status).toBe(200)
      else expect(allowed, `${sample.route}: ${text}`).toContain(status)
      if (role === 'tenant' && !PUBLIC.test(sample.route))
        expect(text, sample.route).not.toMatch(/confidential|victim|"shop"/)
    }
    expect(await state()).toEqual(before)
  },
)

test("a baton is of no use with another token or database, and its owner's stream continues", async () => {
  const before = await state()
  const owner = new HranaStream(`${fixture.url}/d/shop`, tokens.writer)
  await owner.run({ type: 'store_sql', sql_id: 1, sql: READ }, 'begin', WRITE)
  const thieves = [
    [tokens.tenant, 'other'],
    [tokens.root, 'shop'],
    [tokens.reader, 'shop'],
  ]
  for (const [token, database] of thieves) {
    const thief = new HranaStream(`${fixture.url}/d/${database}`, token!)
    thief.baton = owner.baton
    const outcomes = await thief.run(
      { type: 'execute', stmt: { sql_id: 1 } },
      READ,
      'commit',
      'rollback',
      CLOSE,
    )
    expect(outcomes).toEqual([...Array<string>(4).fill('STREAM_EXPIRED'), 'ok'])
    const body = { baton: owner.baton, batch: { steps: [{ stmt: { sql: READ } }] } }
    expect(await (await send(`${thief.url}/v3/cursor`, token!, body)).text()).toContain(
      'STREAM_EXPIRED',
    )
  }
  const own = new HranaStream(`${fixture.url}/d/shop`, tokens.root)
  await own.run({ type: 'store_sql', sql_id: 1, sql: READ })
  own.url = `${fixture.url}/d/other`
  await expect(own.run(READ)).rejects.toThrow('STREAM_EXPIRED')
  expect(await owner.run('select count(*) from customer', 'rollback', CLOSE)).toEqual([
    '2',
    'ok',
    'ok',
  ])
  expect(await state()).toEqual(before)
})

const random = createSeededRandom(SEED)
const below = (count: number): number => randomInteger(random, 0, count - 1)
const pick = <T>(items: readonly T[]): T => items[below(items.length)]!
const ODD_VALUES: readonly unknown[] = [
  JSON.parse(
    '[null, true, -1, 0.5, 2147483648, 1e308, [], {}, [[]], [null, "x"], {"type": "not"}, {"type": "ok", "step": 9}]',
  ) as unknown[],
  '| |\0|\ud800|__proto__|*|../..|idle.f|transaction.0|close'.split('|'),
  ";|'|begin|commit|savepoint|release a|rollback to|pragma foreign_keys=off".split('|'),
  ['alter table a alter column b to (', '9'.repeat(40), 'x'.repeat(5000)],
].flat()
const ODD_PARTS = [
  '%',
  '%00',
  '%ff',
  '..',
  '%2e%2e%2f',
  '*',
  'x'.repeat(100),
  '__proto__',
  '?level=x',
  '?level=none&freshness=9e9h',
  '?q=',
  '?transaction&pretty&associative&queue',
  '?fmt=sql',
  '?create=2',
]

/** Replaces or removes one part, at any depth. */
function mutate(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || below(8) === 0) return pick(ODD_VALUES)
  const entries: [string, unknown][] = Object.entries(value)
  const at = below(entries.length || 1)
  const [key = '0', inner] = entries[at] ?? []
  const changed =
    below(6) === 0 ? entries.toSpliced(at, 1) : entries.toSpliced(at, 1, [key, mutate(inner)])
  return Array.isArray(value) ? changed.map(([, each]) => each) : Object.fromEntries(changed)
}

function damage(bytes: Buffer): Buffer {
  const at = below(bytes.length + 1)
  const inserted = pick([
    Buffer.from(random.bytes(3)),
    Buffer.from('['.repeat(20_000)),
    Buffer.from('\r\n'),
    Buffer.alloc(0),
  ])
  return Buffer.concat([
    bytes.subarray(0, at),
    inserted,
    bytes.subarray(below(2) ? at + 1 : bytes.length),
  ])
}

/** Returns the status, or 0 if the server has only closed the connection. */
async function sendMalformed(sample: Sample, authorization: string): Promise<number> {
  const { method, path, body } = sample
  const kind = below(10)
  if (kind === 0) {
    const bytes = toBytes(body)
    const head = `${method} ${path} HTTP/1.1\r\nhost: a\r\nauthorization: ${authorization}\r\ncontent-length: ${bytes.length}\r\n\r\n`
    const socket = connect(Number(new URL(fixture.url).port), '127.0.0.1')
    let answer = ''
    socket
      .on('data', (chunk: Buffer) => (answer += chunk.toString()))
      .end(Buffer.concat([damage(Buffer.from(head)), bytes]))
    await once(socket, 'close').catch(() => undefined)
    return Number(answer.slice(9, 12))
  }
  const parts = path.split('/')
  const changed =
    kind <= 2 || body === undefined
      ? {
          method: below(4) ? method : pick(['HEAD', 'PUT', 'PATCH', 'OPTIONS']),
          path: below(2)
            ? path + pick(ODD_PARTS)
            : parts.with(1 + below(parts.length - 1), pick(ODD_PARTS)).join('/'),
        }
      : {
          body:
            kind <= 4 || Buffer.isBuffer(body)
              ? damage(toBytes(body))
              : JSON.stringify(mutate(body)),
        }
  return (await call({ ...sample, ...changed }, authorization)).status
}

test(`${MALFORMED_REQUESTS} malformed requests get no status 500, and change nothing`, async () => {
  const before = await state()
  const statuses = new Map<number, number>()
  const withBody = samples.filter(({ body }) => body !== undefined)
  let left = MALFORMED_REQUESTS
  const work = async (): Promise<void> => {
    while (left-- > 0) {
      const sample = pick(below(5) === 0 ? samples : withBody)
      // Only a GET may have all permissions, because the test expects no change.
      const token =
        sample.method === 'GET'
          ? pick([tokens.tenant, tokens.root])
          : pick([tokens.reader, tokens.tenant])
      const status = await sendMalformed(sample, `Bearer ${token}`)
      statuses.set(status, (statuses.get(status) ?? 0) + 1)
    }
  }
  await Promise.all(Array.from({ length: 8 }, work))
  console.log(statuses)
  expect([...statuses.keys()].filter((status) => status >= 500)).toEqual([])
  expect([...statuses.keys()]).toEqual(expect.arrayContaining([200, 400, 403, 404]))
  expect(await state()).toEqual(before)
  expect(fixture.ql.health()).toMatchObject({ ready: true })
})

test('with all permissions, the requests of these tests are accepted', async () => {
  // An admin of the whole database can have neither table grants nor revocations.
  const first = ['revoke-table', 'grant-table', 'grant-all-tables']
  const isLate = ({ method, body, route }: Sample): number => {
    const at = first.indexOf(route.split('/').at(-1)!)
    return at >= 0 ? at - first.length : method === 'DELETE' ? 2 : Number(Buffer.isBuffer(body))
  }
  const outcomes = []
  for (const sample of samples.toSorted((a, b) => isLate(a) - isLate(b))) {
    const { status, text } = await call(sample, `Bearer ${tokens.root}`)
    if (sample.route !== 'DELETE /api/activity/:id')
      expect([200, 302, 404], `${sample.route}: ${text}`).toContain(status)
    outcomes.push(text)
  }
  expect(outcomes.join()).toContain(CONFIDENTIAL)
})
