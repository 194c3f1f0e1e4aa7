import type { Client } from '@quorumlite/client'
import {
  BATCH_STATEMENTS_MAX,
  SQL_TEXT_BYTES_MAX,
  STREAM_REQUESTS_MAX,
  type ClientRequestBody,
  encodeStatement,
  encodeWrite,
} from '@quorumlite/wire'
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { RawClient, query, recordedOf, statement, write } from '../../support/raw-client.ts'

// Requests that the client library never sends, and how a node responds.

let cluster: InlineCluster
let driver: Client
let client: RawClient
let leader: number
let clients = 0

const LIMITS = {
  importBytesMax: 10_000,
  uploadBytesMax: 6_000,
  uploadBytesPerStreamMax: 3_000,
  requestTimeoutMs: 1_000,
}

beforeAll(async () => {
  cluster = await InlineCluster.start({ seed: 11, node: { limits: LIMITS } })
  driver = await cluster.connect()
  await cluster.run(driver.execute('create table t (a)'))
})

beforeEach(async () => {
  leader = await cluster.awaitLeader()
  client = await open()
  await client.openSession()
})

afterAll(async () => {
  await cluster.run(driver.close())
  await cluster.close()
  expect(cluster.failures).toEqual([])
})

function open(i: number = leader): Promise<RawClient> {
  return RawClient.open(cluster, i, `raw-${clients++}`)
}

function replica(i: number = leader): ReturnType<InlineCluster['node']>['server']['replica'] {
  return cluster.node(i).server.replica
}

async function countOf(value: string): Promise<unknown> {
  const rows = await cluster.run(driver.query('select count(*) as n from t where a = ?', [value]))
  return rows[0]?.['n']
}

describe('write requests', () => {
  test.each([
    ['no session', { session: 0, sequenceNumber: 1, lowWatermark: 0 }],
    ['no number', { session: 1, sequenceNumber: 0, lowWatermark: 0 }],
  ])('with %s are refused', async (_, key) => {
    expect(await client.codeOf(write(key, 'insert into t values (0)'))).toBe('INVALID_ARGUMENT')
    const outcome: ClientRequestBody = { kind: 'outcome', value: { request: key } }
    expect(await client.codeOf(outcome)).toBe('INVALID_ARGUMENT')
  })

  test('cannot acknowledge their own result', async () => {
    const key = { ...client.key(), lowWatermark: 100 }
    expect(await client.codeOf(write(key, 'select 1'))).toBe('INVALID_ARGUMENT')
  })

  test('of an unknown session are refused', async () => {
    const key = { session: 999_999, sequenceNumber: 1, lowWatermark: 0 }
    expect(await client.codeOf(write(key, 'select 1'))).toBe('SESSION_EXPIRED')
  })

  test('below the low watermark are never executed again, and those far above it are refused', async () => {
    const first = client.key()
    await client.ask(write(first, "insert into t values ('floor')"))
    await client.ask(write({ ...client.key(), lowWatermark: 2 }, 'select 1'))
    expect(await client.codeOf(write(first, "insert into t values ('floor')"))).toBe(
      'NUMBER_TOO_OLD',
    )
    expect(await countOf('floor')).toBe(1)
    const far = { ...first, sequenceNumber: 5_000 }
    expect(await client.codeOf(write(far, 'select 1'))).toBe('TOO_MANY_REQUESTS')
  })

  test('that arrive on two streams are executed once and answered on both', async () => {
    const other = await open()
    const request = write(client.key(), "insert into t values ('twice') returning rowid")
    const copies = [client, other, client].map((each) => each.send(request).answer)
    const answers = await cluster.run(Promise.all(copies))
    expect(new Set(answers.map((answer) => JSON.stringify(recordedOf(answer)))).size).toBe(1)
    expect(await countOf('twice')).toBe(1)
  })

  test('that are completed get their recorded result, on followers, too', async () => {
    const request = write(client.key(), "insert into t values ('again')")
    const first = await client.ask(request)
    expect(await client.ask(request)).toEqual(first)
    const follower = await open([0, 1, 2].find((i) => i !== leader)!)
    await cluster.clock.advance(200)
    expect(await follower.ask(request)).toEqual(first)
    expect(await countOf('again')).toBe(1)
  })

  test('whose SQL failed are recorded, too', async () => {
    const request = write(client.key(), 'insert into nowhere values (1)')
    const first = recordedOf(await client.ask(request))
    expect(first.kind).toBe('failure')
    await cluster.run(driver.execute('create table nowhere (a)'))
    expect(recordedOf(await client.ask(request))).toEqual(first)
  })

  test('are recorded as not executed if their outcome is requested before they arrive', async () => {
    const key = client.key()
    const outcome = await client.ask({ kind: 'outcome', value: { request: key } })
    expect(recordedOf(outcome).kind).toBe('notExecuted')
    const late = await client.ask(write(key, "insert into t values ('late')"))
    expect(recordedOf(late).kind).toBe('notExecuted')
    expect(await countOf('late')).toBe(0)
  })

  test('in flight are completed before their outcome is returned', async () => {
    const key = client.key()
    const written = client.send(write(key, "insert into t values ('racing')"))
    const outcome = client.send({ kind: 'outcome', value: { request: key } })
    const answers = await cluster.run(Promise.all([written.answer, outcome.answer]))
    expect(answers.map((answer) => recordedOf(answer).kind)).toEqual(['ok', 'ok'])
    expect(await countOf('racing')).toBe(1)
  })
})

describe('limits', () => {
  const batchOf = (statements: ReturnType<typeof statement>[]): ClientRequestBody => ({
    kind: 'write',
    value: {
      request: client.key(),
      operation: {
        kind: 'execute',
        value: encodeWrite({ database: 'main', statements, foreignKeysOff: false }),
      },
    },
  })

  test('apply to the length of a statement, in bytes', async () => {
    const long = `select '${'ä'.repeat(SQL_TEXT_BYTES_MAX / 2)}'`
    expect(await client.codeOf(batchOf([statement(long)]))).toBe('INVALID_ARGUMENT')
    expect(await client.codeOf(query(long))).toBe('INVALID_ARGUMENT')
    const transaction = await client.begin()
    const value = { transaction, statement: encodeStatement(statement(long)) }
    expect(await client.codeOf({ kind: 'step', value })).toBe('INVALID_ARGUMENT')
    await client.ask({ kind: 'rollback', value: { transaction } })
    const fits = `select 1 -- ${'x'.repeat(SQL_TEXT_BYTES_MAX - 100)}`
    expect(await client.codeOf(batchOf([statement(fits)]))).toBe('writeResult')
  })

  test('apply to the number of statements in a batch', async () => {
    const statements = Array.from({ length: BATCH_STATEMENTS_MAX + 1 }, () => statement('select 1'))
    expect(await client.codeOf(batchOf(statements))).toBe('INVALID_ARGUMENT')
  })

  test('apply to the number of sessions in a request', async () => {
    const sessions = Array.from({ length: 5_000 }, (_, i) => i + 1)
    const body: ClientRequestBody = {
      kind: 'keepSessions',
      value: { sessions, lowWatermarks: [] },
    }
    expect(await client.codeOf(body)).toBe('INVALID_ARGUMENT')
  })

  test('apply to requests in flight, and refused requests do not count', async () => {
    const wait = (): ClientRequestBody =>
      query('select 1', { consistency: 'session', minimum: future() })
    for (let round = 0; round < 2; round++) {
      const sent = Array.from({ length: STREAM_REQUESTS_MAX + 5 }, () =>
        client.send(wait(), { timeoutMs: 500 }),
      )
      const outcomes = await cluster.run(Promise.allSettled(sent.map(({ answer }) => answer)))
      const codes = outcomes.map((outcome) =>
        outcome.status === 'rejected' ? outcome.reason.code : 'ok',
      )
      expect(codes.filter((code) => code === 'TOO_MANY_REQUESTS')).toHaveLength(5)
      expect(codes.filter((code) => code === 'TIMEOUT')).toHaveLength(STREAM_REQUESTS_MAX)
    }
  })

  test('apply to uploads of a file, a stream and a node, and their memory is released', async () => {
    const chunk = (upload: number, offset: number, bytes: number): ClientRequestBody => ({
      kind: 'importChunk',
      value: { upload, offset, data: new Uint8Array(bytes) },
    })
    const other = await open()
    expect(await client.codeOf(chunk(1, 0, 9_000))).toBe('done')
    expect(await client.codeOf(chunk(1, 9_000, 2_000))).toBe('TRANSACTION_TOO_LARGE')
    expect(await client.codeOf(chunk(1, 5_000, 10))).toBe('INVALID_ARGUMENT')
    expect(await other.codeOf(chunk(1, 0, 7_000))).toBe('TOO_MANY_REQUESTS')
    expect(await client.codeOf(chunk(1, 0, 0))).toBe('done')
    expect(await other.codeOf(chunk(1, 0, 7_000))).toBe('done')
    expect(await client.codeOf(chunk(1, 0, 100))).toBe('done')
    for (let upload = 2; upload <= 4; upload++)
      expect(await other.codeOf(chunk(upload, 0, 0))).toBe('done')
    expect(await other.codeOf(chunk(5, 0, 0))).toBe('TOO_MANY_REQUESTS')
    expect(cluster.node(leader).server.listener.quotas.uploads.quota.total).toBe(7_100)
    client.channel.abort(new Error('gone'))
    other.channel.abort(new Error('gone'))
    await cluster.until(
      () => cluster.node(leader).server.listener.quotas.uploads.quota.total === 0,
      'memory given back',
    )
  })
})

describe('streams', () => {
  test('with an invalid frame are closed, and no others', async () => {
    const other = await open()
    client.channel.send(new Uint8Array([0xff, 0xff, 0xff, 0xff, 0x01]))
    await cluster.until(() => client.closed, 'a closed stream')
    expect(await other.codeOf({ kind: 'status', value: {} })).toBe('status')
  })

  test('that use a request id twice are closed, and no others', async () => {
    const other = await open()
    const wait = query('select 1', { consistency: 'session', minimum: future() })
    client.send(wait, { id: 77 })
    client.send(wait, { id: 77 })
    await cluster.until(() => client.closed, 'a closed stream')
    expect(await other.codeOf({ kind: 'status', value: {} })).toBe('status')
  })
})

/** A position that the log has not reached. */
function future(): { timelineId: Uint8Array; index: number } {
  const { timelineId, appliedIndex } = replica().state
  return { timelineId, index: appliedIndex + 1_000_000 }
}

describe('reads', () => {
  test('of a future position fail after their timeout, and leave nothing behind', async () => {
    const body = query('select 1', { consistency: 'session', minimum: future() })
    expect(await client.codeOf(body, { timeoutMs: 300 })).toBe('TIMEOUT')
    expect(await client.codeOf(body)).toBe('TIMEOUT')
    expect(await client.codeOf({ kind: 'waitFor', value: { position: future() } })).toBe('TIMEOUT')
    expect(replica().published.waiting).toBe(0)
  })

  test('of a position on another timeline are refused', async () => {
    const minimum = { ...future(), timelineId: new Uint8Array(16) }
    const body = query('select 1', { consistency: 'session', minimum })
    expect(await client.codeOf(body)).toBe('TIMELINE_CHANGED')
  })

  test.each([
    ['are executed when the position is reached', false, 1],
    ['are not executed after their stream has closed', true, 0],
  ])('that wait %s', async (_, closes, executions) => {
    const i = [0, 1, 2].find((other) => other !== leader)!
    const follower = await open(i)
    const { timelineId, appliedIndex } = replica().state
    const minimum = { timelineId, index: appliedIndex + 1 }
    using ask = vi.spyOn(replica(i).sql, 'ask')
    follower.send(query(`select 'waits', ${executions}`, { consistency: 'session', minimum }))
    await cluster.until(() => replica(i).published.waiting === 1, 'a waiting read')
    if (closes) follower.channel.abort(new Error('gone'))
    await cluster.clock.advance(100)
    await cluster.run(driver.execute('insert into t values (0)'))
    await cluster.clock.advance(500)
    const queries = ask.mock.calls.filter(([command]) => command.kind === 'query')
    expect(queries).toHaveLength(executions)
  })
})
