// Results of writes and of statements in transactions that take more than one frame.

import type { Client } from '@quorumlite/client'
import { encodeStatement, type Statement } from '@quorumlite/wire'
import { afterEach, describe, expect, test } from 'vitest'
import type { NodeLimits } from '../../../packages/core/node/src/api/resolve-limits.ts'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { RawClient, statement, write } from '../../support/raw-client.ts'
import { usageOf, wait } from './scene-steps.ts'

const MB = 1_000_000
const DATABASES = ['a', 'b', 'c', 'd']
/** One result of 3 MB fills a stream, and three fill a principal. */
const TIGHT = { unreadBytesPerStreamMax: 2 * MB, unreadBytesPerPrincipalMax: 8 * MB }

let cluster: InlineCluster
let client: Client

async function start(limits: Partial<NodeLimits> = {}): Promise<void> {
  cluster = await InlineCluster.start({ seed: 1, node: { limits } })
  client = await cluster.connect()
  for (const name of DATABASES) await cluster.run(client.createDatabase(name))
  for (const name of ['main', ...DATABASES])
    await cluster.run(client.database(name).execute('create table t(v)'))
}

afterEach(async () => {
  expect(cluster.failures).toEqual([])
  await cluster.close()
})

const insert = (bytes: number): string => `insert into t values (1) returning zeroblob(${bytes}) v`
const select = (bytes: number): string => `select zeroblob(${bytes}) v`
const numbers = (to: number): string =>
  `with recursive n(i) as (select 1 union all select i + 1 from n where i < ${to})`
const sizeOf = ({ rows }: { rows: readonly object[] }): number =>
  (rows[0] as { v: Uint8Array }).v.length
const unlimited = (sql: string): Statement => ({ ...statement(sql), rowsBytesMax: 1 << 30 })

async function rowCount(...databases: string[]): Promise<number> {
  const all = databases.map((name) => client.database(name).query('select * from t'))
  return (await cluster.run(Promise.all(all))).flat().length
}

async function openRaw(name: string): Promise<RawClient> {
  const raw = await RawClient.open(cluster, cluster.leader()!, name)
  await raw.openSession()
  return raw
}

describe('are as large as those of queries', () => {
  test('a row above the size of a frame, which stays outside the log', async () => {
    await start()
    const sql = `insert into t values (1) returning printf('%.*c', 17000000, 'x') || 'end' v`
    const { rows, changes } = await cluster.run(client.execute<{ v: string }>(sql))
    expect([changes, rows[0]!.v === `${'x'.repeat(17 * MB)}end`]).toEqual([1, true])
    const { storage } = await cluster.run(client.status(cluster.node(0).info.nodeId))
    expect(storage.logBytesSinceCheckpoint).toBeLessThan(MB)
    expect(await usageOf({ cluster, client }, 'unreadBytesMax')).toBe(0)
  })

  test('many rows, in their order', async () => {
    await start()
    const sql = `${numbers(30_000)} insert into t select i from n returning v, zeroblob(100)`
    const { rows } = await cluster.run(client.execute(sql, [], { values: true }))
    expect([rows.length, rows.every(([v], i) => v === i + 1)]).toEqual([30_000, true])
  })

  test('in a batch, a script, and among coalesced writes', async () => {
    await start()
    const batch = await cluster.run(client.batch([insert(2 * MB), select(3 * MB)]))
    expect(batch.map(sizeOf)).toEqual([2 * MB, 3 * MB])
    const script = client.execute(`delete from t; ${select(2 * MB)}`)
    expect(sizeOf(await cluster.run(script))).toBe(2 * MB)
    const sizes = [1, 2, 2 * MB, 3, 3 * MB, 4]
    const writes = Promise.all(sizes.map((bytes) => client.execute(insert(bytes))))
    expect((await cluster.run(writes)).map(sizeOf)).toEqual(sizes)
    expect(await rowCount('main')).toBe(sizes.length)
  })

  test.each([false, true])('in a transaction with readOnly: %s', async (readOnly) => {
    await start()
    const sql = (readOnly ? select : insert)(17 * MB)
    const result = await cluster.run(client.transaction((tx) => tx.execute(sql), { readOnly }))
    expect([sizeOf(result), await rowCount('main')]).toEqual([17 * MB, readOnly ? 0 : 1])
  })

  test('above rowsBytesMax they have the error of a query, and change nothing', async () => {
    await start()
    const options = { rowsBytesMax: 1000 }
    const { code, message, hint } = (await cluster.run(
      client.query(select(2000), [], options).catch((error: unknown) => error),
    )) as { code: string; message: string; hint: string }
    const limited = await cluster.connect(options)
    const calls = [
      () => client.execute(insert(2000), [], options),
      () => limited.batch([insert(600), insert(600)]),
      () => Promise.all([limited.execute(insert(2000)), limited.execute(insert(2000))]),
      () => limited.transaction((tx) => tx.execute(insert(2000))),
    ]
    for (const call of calls)
      await expect(cluster.run<unknown>(call())).rejects.toMatchObject({ code, message, hint })
    expect(await rowCount('main')).toBe(0)
    await cluster.run(limited.execute(insert(2000), [], { rowsBytesMax: Infinity }))
  })

  test('a batch with more columns than a driver can decode changes nothing', async () => {
    await start()
    const wide = `insert into t values (1) returning ${Array(2000).fill('v').join()}`
    const batch = client.batch(Array<string>(530).fill(wide))
    await expect(cluster.run(batch)).rejects.toThrow('columnNamesBytesMax')
    expect(await rowCount('main')).toBe(0)
  })
})

describe('while a client does not read', { tags: ['nightly'] }, () => {
  test('its writes to other databases are refused if their results are large', async () => {
    await start(TIGHT)
    const raw = await openRaw('careless')
    const keys = DATABASES.map(() => raw.key())
    const send = (i: number) => raw.send(write(keys[i]!, unlimited(insert(3 * MB)), DATABASES[i]))
    raw.channel.pause()
    const answers = DATABASES.map((_, i) => send(i).answer)
    await wait({ cluster }, 1000)
    expect(await rowCount(...DATABASES)).toBe(1)
    expect(sizeOf(await cluster.run(client.execute(insert(3 * MB))))).toBe(3 * MB)
    raw.channel.resume()
    await expect(cluster.run(answers[3]!)).rejects.toThrow('unreadBytesPerStreamMax')
    await cluster.run(answers[0]!)
    await cluster.run(send(3).answer)
    expect(await rowCount(...DATABASES)).toBe(2)
  })

  test('the streams of its principal hold a limited amount, until they are closed', async () => {
    await start({ ...TIGHT, unreadTimeoutMs: 5000 })
    for (let i = 0; i < 6; i++) {
      const raw = await openRaw(`careless-${i}`)
      raw.channel.pause()
      raw.send(write(raw.key(), unlimited(insert(7 * MB))))
    }
    await wait({ cluster }, 1000)
    await cluster.run(client.execute(insert(1)))
    expect(await rowCount('main')).toBe(3)
    expect(sizeOf(await cluster.run(client.execute(insert(3 * MB))))).toBe(3 * MB)
  })

  test.each([false, true])('further steps are refused, with readOnly: %s', async (readOnly) => {
    await start(TIGHT)
    const raw = await openRaw('careless')
    const transaction = await raw.begin('main', readOnly)
    const value = { transaction, statement: encodeStatement(unlimited(select(7 * MB))) }
    raw.channel.pause()
    const answers = [1, 2, 3].map(() => raw.send({ kind: 'step', value }).answer)
    await wait({ cluster }, 1000)
    expect(await usageOf({ cluster, client }, 'unreadBytesMax')).toBeLessThan(10 * MB)
    raw.channel.resume()
    await expect(cluster.run(answers[2]!)).rejects.toThrow('unreadBytesPerStreamMax')
    await cluster.run(answers[0]!)
    expect(await raw.codeOf({ kind: 'step', value })).toBe('stepResult')
  })
})

describe('a client that reads', { tags: ['nightly'] }, () => {
  test('gets all results of concurrent calls that exceed its limit together', async () => {
    await start(TIGHT)
    const databases = DATABASES.map((name) => client.database(name))
    const sizesOf = async (calls: Promise<{ rows: object[] }>[]): Promise<number[]> =>
      (await cluster.run(Promise.all(calls))).map(sizeOf)
    const expected = DATABASES.map(() => 3 * MB)
    expect(await sizesOf(databases.map((db) => db.execute(insert(3 * MB))))).toEqual(expected)
    for (const options of [{ readOnly: true }, { retries: 10 }]) {
      const sql = (options.readOnly ? select : insert)(3 * MB)
      const calls = databases.map((db) => db.transaction((tx) => tx.execute(sql), options))
      expect(await sizesOf(calls)).toEqual(expected)
    }
    expect(await rowCount(...DATABASES)).toBe(2 * DATABASES.length)
  })

  test('keeps its transaction while a result takes longer than the idle time', async () => {
    await start()
    const raw = await openRaw('slow')
    const transaction = await raw.begin()
    const value = { transaction, statement: encodeStatement(unlimited(insert(20 * MB))) }
    const { bodies, answer } = raw.send({ kind: 'step', value })
    for (let second = 0; second < 7; second++) {
      const before = bodies.length
      await cluster.until(() => bodies.length > before, 'next part')
      raw.channel.pause()
      await wait({ cluster }, 1000)
      raw.channel.resume()
    }
    await cluster.run(answer)
    await raw.ask({ kind: 'commit', value: { transaction, request: raw.key() } })
    expect(await rowCount('main')).toBe(1)
  })

  test('gets the rest of its result from a leader that stops', async () => {
    await start()
    const raw = await openRaw('slow')
    raw.channel.pause()
    const { answer } = raw.send(write(raw.key(), unlimited(insert(12 * MB))))
    await wait({ cluster }, 200)
    const leader = cluster.node(cluster.leader()!)
    const stopped = leader.drain().then(() => leader.stop())
    await wait({ cluster }, 2000)
    raw.channel.resume()
    expect((await cluster.run(answer)).kind).toBe('writeResult')
    await cluster.run(stopped)
  })

  test('is not limited by a result that was lost with the leadership', async () => {
    await start({ ...TIGHT, unreadBytesPerPrincipalMax: 2 * MB })
    const leader = cluster.leader()!
    const { raft } = cluster.node(leader).server.replica
    const followers = cluster.running().filter((i) => i !== leader)
    for (const i of followers) cluster.crash(i)
    const before = raft.status().lastIndex
    const lost = client.execute(insert(3 * MB)).catch(() => undefined)
    await cluster.until(() => raft.role !== 'leader', 'step-down')
    expect(raft.status().lastIndex).toBeGreaterThan(before)
    // With its shorter log, this one cannot become the leader.
    await cluster.startNode(followers[0]!)
    expect(await cluster.awaitLeader()).toBe(leader)
    await cluster.run(lost)
    expect(sizeOf(await cluster.run(client.execute(insert(3 * MB))))).toBe(3 * MB)
  })
})
