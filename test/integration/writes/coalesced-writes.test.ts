import type { Client } from '@quorumlite/client'
import {
  decodeRecordedResult,
  decodeResultList,
  coalesceWrites,
  encodeWrite,
  COALESCED_WRITES_MAX,
  type ClientRequestBody,
  type ClientResponseBody,
  type RequestKey,
} from '@quorumlite/wire'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { RawClient, recordedOf, statement, write } from '../../support/raw-client.ts'

// Coalesced writes: writes with consecutive sequence numbers that the client sends in one frame.

let cluster: InlineCluster
let driver: Client
let client: RawClient
let leader: number
let clients = 0

beforeAll(async () => {
  cluster = await InlineCluster.start({ seed: 12 })
  driver = await cluster.connect()
  await cluster.run(driver.execute('create table t (a unique)'))
})

beforeEach(async () => {
  leader = await cluster.awaitLeader()
  client = await open(leader)
  await client.openSession()
})

afterAll(async () => {
  await cluster.run(driver.close())
  await cluster.close()
  expect(cluster.failures).toEqual([])
})

function open(i: number): Promise<RawClient> {
  return RawClient.open(cluster, i, `raw-${clients++}`)
}

function seriesOf(
  request: RequestKey,
  texts: readonly string[],
  over: object = {},
): ClientRequestBody {
  const writes = texts.map((text) =>
    encodeWrite({ database: 'main', statements: [statement(text)], foreignKeysOff: false }),
  )
  const value = { ...coalesceWrites(writes), ...over }
  return { kind: 'write', value: { request, operation: { kind: 'execute', value } } }
}

function kindsOf(answer: ClientResponseBody): string[] {
  if (answer.kind !== 'writeResult') return [answer.kind]
  const { result, count } = answer.value
  return decodeResultList(result, count).map((one) => decodeRecordedResult(one).kind)
}

const insert = (value: string): string => `insert into t values ('${value}')`

describe('coalesced writes', () => {
  test('get one response, and each result is recorded on every node', async () => {
    const key = client.key()
    const answer = await client.ask(seriesOf(key, [insert('a'), insert('b'), insert('c')]))
    expect(kindsOf(answer)).toEqual(['ok', 'ok', 'ok'])
    await cluster.clock.advance(200)
    for (const i of [0, 1, 2]) {
      const other = await open(i)
      const copy = await other.ask(
        write({ ...key, sequenceNumber: key.sequenceNumber + 1 }, insert('b')),
      )
      expect(recordedOf(copy)).toMatchObject({ kind: 'ok', value: { results: [{ changes: 1 }] } })
    }
  })

  test('that are repeated, during and after their execution, are executed once', async () => {
    const request = seriesOf(client.key(), [insert('d'), insert('e')])
    const first = client.send(request, { id: 1000 })
    // For repeated writes, each request has its own response.
    const other = await open(leader)
    const copies = [2000, 2001].map((id) => other.expect(id))
    other.send(request, { id: 2000 })
    const answers = await cluster.run(Promise.all([first.answer, ...copies]))
    expect(kindsOf(answers[0]!)).toEqual(['ok', 'ok'])
    expect(answers.slice(1).map((answer) => recordedOf(answer).kind)).toEqual(['ok', 'ok'])
  })

  test('get a response each if one of them fails', async () => {
    const answers = [3000, 3001, 3002].map((id) => client.expect(id))
    client.send(seriesOf(client.key(), [insert('f'), insert('a'), insert('g')]), { id: 3000 })
    const all = await cluster.run(Promise.all(answers))
    expect(all.map((answer) => recordedOf(answer).kind)).toEqual(['ok', 'failure', 'ok'])
  })

  test('with more than the maximum end the stream', async () => {
    const texts = Array.from({ length: COALESCED_WRITES_MAX + 1 }, () => 'select 1')
    client.send(seriesOf(client.key(), texts))
    await cluster.clock.advance(100)
    expect(client.closed).toBe(true)
  })

  test.each([
    ['an id', (key: RequestKey) => ({ key, id: Number.MAX_SAFE_INTEGER })],
    [
      'a number',
      (key: RequestKey) => ({ key: { ...key, sequenceNumber: Number.MAX_SAFE_INTEGER }, id: 1 }),
    ],
  ])('that exceed %s end the stream', async (_, over) => {
    const { key, id } = over(client.key())
    client.send(seriesOf(key, [insert('x'), insert('y')]), { id })
    await cluster.clock.advance(100)
    expect(client.closed).toBe(true)
  })

  test('that cannot be decoded are refused, also if their database does not exist', async () => {
    const answers = [5000, 5001].map((id) => client.expect(id).catch((error) => error.code))
    const over = { database: 'nowhere', statements: new Uint8Array([1, 2, 3]) }
    client.send(seriesOf(client.key(), [insert('x'), insert('y')], over), { id: 5000 })
    expect(await cluster.run(Promise.all(answers))).toEqual(['MALFORMED', 'MALFORMED'])
  })

  test('may contain the replacement character U+FFFD', async () => {
    const values = ['i', '\ufffd', 'j', 'k']
    const writes = values.map((value) => driver.execute(insert(value)))
    const results = await cluster.run(Promise.all(writes))
    expect(results.map(({ changes }) => changes)).toEqual([1, 1, 1, 1])
    const nowhere = values.map((value) => driver.database('nowhere').execute(insert(value)))
    const refused = await cluster.run(Promise.allSettled(nowhere))
    expect(refused.map((one) => one.status === 'rejected' && one.reason.code)).toEqual(
      values.map(() => 'DATABASE_NOT_FOUND'),
    )
  })

  test('with contradictory fields are refused', async () => {
    const answers = [4000, 4001, 4002].map((id) => client.expect(id).catch((error) => error.code))
    client.send(seriesOf(client.key(), [insert('h')], { count: 3 }), { id: 4000 })
    expect(await cluster.run(Promise.all(answers))).toEqual(Array(3).fill('MALFORMED'))
    expect(await client.codeOf(write(client.key(), 'select 1'))).toBe('writeResult')
  })
})
