import type { Client } from '@quorumlite/client'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { RawClient, recordedOf, write } from '../../support/raw-client.ts'
import { usageOf, wait } from './scene-steps.ts'

const LARGE = 'insert into t values (1) returning zeroblob(1000000) as v'

let cluster: InlineCluster
let client: Client
let raw: RawClient

beforeEach(async () => {
  cluster = await InlineCluster.start({
    seed: 1,
    node: { limits: { storedResultBytesPerClientMax: 1000 } },
  })
  client = await cluster.connect()
  await cluster.run(client.execute('create table t(v)'))
  raw = await RawClient.open(cluster, cluster.leader()!, 'raw')
  await raw.openSession()
})

afterEach(() => cluster.close())

async function rowCount(): Promise<number> {
  return (await cluster.run(client.query('select * from t'))).length
}

test('concurrent writes get results that together exceed the queue of a stream, and no node stores them', async () => {
  const writes = Array.from(
    { length: 80 },
    async () => (await client.execute<{ v: Uint8Array }>(LARGE)).rows[0]!.v.length,
  )
  expect(new Set(await cluster.run(Promise.all(writes)))).toEqual(new Set([1_000_000]))
  for (const i of cluster.running())
    expect(cluster.node(i).server.replica.state.encode().length).toBeLessThan(10_000)
})

test('writes wait while their client does not read, and have outcomes after it is gone', async () => {
  raw.channel.pause()
  const keys = Array.from({ length: 20 }, () => raw.key())
  for (const key of keys) raw.send(write(key, LARGE))
  await wait({ cluster }, 1000)
  expect(await rowCount()).toBeLessThan(5)
  await cluster.run(client.execute('insert into t values (2)'))
  raw.channel.abort(new Error('the client is gone'))
  await wait({ cluster }, 1000)
  expect(await cluster.run(client.outcomeOf(keys.at(-1)!))).toEqual({
    kind: 'executed',
    results: undefined,
  })
  expect(await rowCount()).toBe(21)
})

test('a retry at the next leader says that the write was executed', async () => {
  const leader = cluster.leader()!
  // Either follower's acknowledgment would let the leader respond before its crash.
  const followers = [1, 2].map((i) => cluster.node((leader + i) % 3).server.replica.raft)
  const lastIndex = (): number => Math.max(...followers.map((it) => it.status().lastIndex))
  await wait({ cluster }, 200)
  const before = lastIndex()
  const written = client.execute(LARGE)
  await cluster.until(() => lastIndex() > before, 'entry at a follower')
  cluster.crash(leader)
  await expect(cluster.run(written)).rejects.toMatchObject({
    code: 'RESULT_NOT_KEPT',
    outcome: 'executed',
    retryable: false,
  })
  expect(await rowCount()).toBe(1)
})

test('coalesced writes above the limit each get their own result', async () => {
  const texts = Array.from({ length: 30 }, (_, i) => `${i}`.repeat(300))
  const results = await cluster.run(
    Promise.all(
      texts.map((text) => client.execute('insert into t values (?) returning v', [text])),
    ),
  )
  expect(results.map(({ rows }) => rows[0]!['v'])).toEqual(texts)
  expect(await usageOf({ cluster, client }, 'storedResultBytesMax')).toBeLessThan(2000)
})

test('a failure above the limit is still a failure for a retry', async () => {
  const failing = write(raw.key(), `select ${'x'.repeat(5000)}`)
  for (const isRetry of [false, true]) {
    const message: unknown = expect.stringMatching(isRetry ? / x{1,200}$/ : / x{5000}$/)
    expect(recordedOf(await raw.ask(failing))).toMatchObject({
      kind: 'failure',
      value: { code: 'SQL_ERROR', message },
    })
  }
})
