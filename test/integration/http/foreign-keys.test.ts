// docs/reference/http-api.md#foreign-keys-across-streams
import { on, once } from 'node:events'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { StateMachine } from '../../../packages/core/node/src/replica/state-machine/state-machine.ts'
import { checkSequence } from '../../support/foreign-key-sequences.mjs'
import { scaled } from '../../support/scale.mjs'
import { seeds } from '../../support/seed.ts'
import {
  CLOSE,
  type GatewayFixture,
  HranaStream,
  send,
  startGateway,
  type StreamResult,
} from './gateway-fixture.ts'

let fixture: GatewayFixture
let token: string
let databases = 0

beforeAll(async () => {
  fixture = await startGateway()
  token = await fixture.tokenFor('write', '*')
})
afterAll(() => fixture.close())

async function createDatabase() {
  const name = `test-${databases++}`
  await fixture.ql.client.createDatabase(name)
  return { db: fixture.ql.database(name), url: `${fixture.url}/d/${name}` }
}

type Send = (sql: string) => Promise<void>

function throwFirst(results: readonly StreamResult[]): void {
  const error = results.find((result) => result.error)?.error
  if (error) throw new Error(JSON.stringify(error))
}

async function rqlite(url: string, ...statements: string[]): Promise<void> {
  const response = await send(`${url}/db/execute`, token, statements)
  throwFirst(((await response.json()) as { results: StreamResult[] }).results)
}

/** As `@libsql/client`, it closes each stream without waiting for the response. */
async function openSocket(url: string): Promise<Send> {
  const socket = new WebSocket(url.replace('http', 'ws'), ['hrana3'])
  onTestFinished(() => socket.terminate())
  const messages = on(socket, 'message')
  await once(socket, 'open')
  socket.send(JSON.stringify({ type: 'hello', jwt: token }))
  let id = 0
  const request = (fields: object): number => {
    socket.send(JSON.stringify({ type: 'request', request_id: ++id, request: fields }))
    return id
  }
  return async (sql) => {
    const stream = { stream_id: id }
    request({ type: 'open_stream', ...stream })
    const awaited = request({ type: 'execute', stmt: { sql }, ...stream })
    request({ type: 'close_stream', ...stream })
    for (;;) {
      const reply = JSON.parse(String((await messages.next()).value[0]))
      if (reply.request_id === awaited) return throwFirst([reply])
    }
  }
}

const INTERFACES: [string, boolean, (url: string) => Send | Promise<Send>][] = [
  [
    'one stream',
    false,
    (url) => {
      const stream = new HranaStream(url, token)
      return (sql) => stream.send(sql).then(throwFirst)
    },
  ],
  [
    'a stream for each statement',
    true,
    (url) => (sql) => new HranaStream(url, token).send(sql, CLOSE).then(throwFirst),
  ],
  [
    'streams that a later request closes',
    true,
    (url) => async (sql) => {
      const stream = new HranaStream(url, token)
      throwFirst([...(await stream.send(sql)), ...(await stream.send(CLOSE))])
    },
  ],
  [
    'a stream that writes close, as in the `libsql` packages',
    true,
    (url) => {
      const stream = new HranaStream(url, token)
      const rest = [{ type: 'get_autocommit' }, CLOSE]
      return (sql) => stream.send(sql, ...(/^pragma/i.test(sql) ? [] : rest)).then(throwFirst)
    },
  ],
  ['the streams of a WebSocket', true, openSocket],
  ["rqlite's API", true, (url) => (sql) => rqlite(url, sql)],
]

describe.each(INTERFACES)('through %s', (_, mayRefuse, open) => {
  test.each(seeds(scaled(4, { nightly: 200 })))(
    'a random sequence leaves the rows that SQLite leaves (seed %i)',
    async (seed) => {
      const { db, url } = await createDatabase()
      await checkSequence(seed, db, await open(url), { mayRefuse })
    },
  )
})

const FAMILY = `create table parent (id integer primary key); create table child (id references parent on delete cascade);
  insert into parent values (1), (2); insert into child values (1), (2)`
const REBUILD = [
  'create table copy (id integer primary key not null)',
  'insert into copy select * from parent',
  'drop table parent',
  'alter table copy rename to parent',
]

test('the setting of an open stream does not reach other streams', async () => {
  const { db, url } = await createDatabase()
  await db.execute(FAMILY)
  const [own, other] = [new HranaStream(url, token), new HranaStream(url, token)]
  await own.run('pragma foreign_keys = off')
  const outcomes = await other.run('drop table parent', 'delete from parent where id = 1')
  expect(outcomes).toEqual(['STATEMENT_REFUSED', 'ok'])
  await own.run('delete from parent where id = 2', CLOSE)
  expect(await db.query('select id from child')).toEqual([{ id: 2 }])
  await db.execute('insert into parent values (2)')
  expect(await other.run('delete from parent', 'select count(*) from child')).toEqual(['ok', '0'])
})

test.each<[string, string[][]]>([
  ['in one request', [REBUILD]],
  [
    'with a request for each statement',
    ['pragma foreign_keys = off', ...REBUILD, 'pragma foreign_keys = on'].map((sql) => [sql]),
  ],
])('a referenced table is rebuilt %s', async (_, requests) => {
  const { db, url } = await createDatabase()
  await db.execute(FAMILY)
  for (const statements of requests) await rqlite(url, ...statements)
  expect(await db.query('select id from child')).toHaveLength(2)
  await expect(rqlite(url, 'drop table parent')).rejects.toThrow('still reference it')
})

test('an unused OFF is part of the replicated state, which forgets dropped databases', () => {
  const state = new StateMachine(new Uint8Array(16), new Uint8Array(16))
  const report = (database: number) => ({ database, token: 'a', isOff: true })
  state.foreignKeysLeftOff.apply(report(1), () => true)
  const { foreignKeysLeftOff: restored } = StateMachine.decode(state.encode())
  expect([restored.has(1, 'a'), restored.has(1, 'b')]).toEqual([true, false])
  restored.apply(report(2), ({ database }) => database === 2)
  expect(restored.encode()).toEqual([report(2)])
})

test('an unused OFF is refused while the cluster version cannot record it', async () => {
  const old = await startGateway({}, { limits: { clusterVersionMax: 7 } })
  onTestFinished(() => old.close())
  const stream = new HranaStream(old.url, await old.tokenFor('write', 'main'))
  const OFF = 'pragma foreign_keys = off'
  await expect(stream.run(OFF, CLOSE)).rejects.toThrow('UPGRADE_REQUIRED')
  expect(await stream.run('create table a (n)', OFF, CLOSE)).toEqual([
    'ok',
    'UPGRADE_REQUIRED',
    'ok',
  ])
  expect(await stream.run(OFF, 'drop table a', CLOSE)).toEqual(['ok', 'ok', 'ok'])
})
