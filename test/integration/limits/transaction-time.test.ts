// How long a transaction may stay open, and what happens to those who wait for it.

import type { BeginOptions, Client, ConnectOptions } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import type { NodeLimits } from '@quorumlite/node'
import { describe, expect, onTestFinished, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { tokenOf, wait } from './scene-steps.ts'
import { UNREPEATABLE } from '../../support/unrepeatable.ts'

const INSERT = 'insert into t values (?)'

async function start(limits: Partial<NodeLimits> = {}, nodes = 1) {
  const cluster = await InlineCluster.start({ seed: 1, nodes, node: { limits } })
  onTestFinished(() => cluster.close())
  const client = await cluster.connect()
  const other = await cluster.connect()
  await cluster.run(other.execute('create table t(v)'))
  const run = cluster.run.bind(cluster)
  const pause = (ms: number): Promise<void> => wait({ cluster }, ms)
  return {
    cluster,
    client,
    other,
    run,
    pause,
    values: async () => (await run(other.query('select v from t'))).map(({ v }) => v),
    connectAs: async (principal: string, options: Partial<ConnectOptions> = {}) => {
      const token = await tokenOf({ cluster, client }, principal)
      return cluster.connect({ secret: undefined, token, ...options })
    },
    /** A transaction pauses while the write of `waiter` waits for it. */
    pauseBefore: async (waiter: Client, holder: Client, ms: number, options: BeginOptions = {}) => {
      const tx = await run(holder.begin(options))
      await run(tx.execute(INSERT, ['slow']))
      const waiting = waiter.execute(INSERT, ['other'], { timeoutMs: 2 * ms })
      await pause(ms)
      await run(tx.commit()).finally(() => run(waiting))
    },
  }
}

describe('the time of a transaction', () => {
  test.each([
    [{}, 30_000],
    [{ timeoutMs: 45_000 }, 45_000],
    [{ timeoutMs: 2_000 }, 2_000],
    [{ timeoutMs: 2_000, durationMs: 8_000 }, 8_000],
  ])('with %o is %i ms, also while another client waits', async (options, ms) => {
    const { client, other, pauseBefore, values } = await start()
    await pauseBefore(other, client, ms - 500, options)
    await expect(pauseBefore(other, client, ms + 500, options)).rejects.toMatchObject({
      code: 'TRANSACTION_TIMEOUT',
      message: expect.stringContaining(`timed out after ${ms} ms and was rolled back`),
      hint: expect.stringContaining('timeoutMs'),
    })
    expect(await values()).toEqual(['slow', 'other', 'other'])
  })

  test.each([
    ['transactionTotalMs', false, false],
    ['tokenTransactionTotalMs', true, false],
    ['transactionTotalMs', false, true],
    ['snapshotAgeMaxMs', true, true],
  ])('is at most %s (token: %s, read-only: %s)', async (name, isToken, readOnly) => {
    const limits = { transactionTotalMs: 6_000, tokenTransactionTotalMs: 2_000 }
    const all: Record<string, number> = { ...limits, snapshotAgeMaxMs: 3_000 }
    const { client, connectAs, run, pause } = await start(all)
    const holder = isToken ? await connectAs('app') : client
    const maxMs = all[name]!
    await expect(run(holder.begin({ readOnly, timeoutMs: maxMs + 1 }))).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining(`the maximum of ${maxMs} ms (limit ${name})`),
    })
    for (const durationMs of [maxMs, Infinity]) {
      const tx = await run(holder.begin({ readOnly, durationMs }))
      await pause(maxMs - 500)
      await run(tx.query('select 1'))
      await pause(1_000)
      await expect(run(tx.query('select 1'))).rejects.toThrow(
        new RegExp(`${maxMs} ms( and was rolled back)? \\(limit ${name}\\)`),
      )
    }
  })

  test("follows a client's longer timeout up to the maximum, and is not refused for it", async () => {
    const { other, connectAs, pauseBefore } = await start({ tokenTransactionTotalMs: 35_000 })
    const [holder, waiter] = [await connectAs('app', { timeoutMs: 90_000 }), await connectAs('app')]
    await pauseBefore(waiter, holder, 34_000)
    await expect(pauseBefore(other, holder, 2_000)).rejects.toThrow(
      'it was blocking another principal',
    )
  })

  test('that a token asks for holds against other principals', async () => {
    const { other, connectAs, pauseBefore, values } = await start()
    await pauseBefore(other, await connectAs('app'), 9_000, { timeoutMs: 10_000 })
    expect(await values()).toEqual(['slow', 'other'])
  })
})

describe('an open transaction', () => {
  const LONG = { durationMs: Infinity }

  test.each(['kill', 'loseMachine', 'freeze'] as const)(
    'frees the write lock when its client is gone: %s',
    async (fault) => {
      const { cluster, client, other, run, values } = await start()
      const tx = await run(client.begin(LONG))
      await run(tx.execute(INSERT, ['lost']))
      cluster.network[fault]('client-0')
      await run(other.execute(INSERT, ['other'], { timeoutMs: 3_500 }))
      expect(await values()).toEqual(['other'])
    },
  )

  test('is named by the writes and transactions that time out behind it, which never run', async () => {
    const { client, other, run, values } = await start()
    const tx = await run(client.begin(LONG))
    const message = expect.stringContaining('blocked by a transaction that has held the write lock')
    const writes = [1, 2, 3].map((v) => other.execute(INSERT, [v], { timeoutMs: 2_000 * v }))
    const patient = other.execute(INSERT, ['patient'], { timeoutMs: 60_000 })
    const reason = { code: 'NOT_EXECUTED', outcome: 'not-executed', message }
    expect(await run(Promise.allSettled(writes))).toMatchObject(writes.map(() => ({ reason })))
    await expect(run(other.begin())).rejects.toMatchObject({ code: 'TIMEOUT', message })
    await run(Promise.all([tx.commit(), patient]))
    expect(await values()).toEqual(['patient'])
  })

  test('is no stall, and holds up neither checkpoints, nor a transfer, nor a stop', async () => {
    const { cluster, client, other, run, pause, values } = await start(
      { checkpointLogBytes: 1024 },
      3,
    )
    const hold = async () => {
      const tx = await run(client.begin(LONG))
      await run(tx.execute(INSERT, ['lost']))
      return { tx, waiting: other.execute(INSERT, ['other'], { timeoutMs: 100_000 }) }
    }
    const checkpoints = async () => {
      const { nodes } = await run(clusterOf(other).status())
      return nodes.map(({ status }) => status!.checkpointIndex)
    }
    const leader = await cluster.awaitLeader()
    const first = await hold()
    const before = await checkpoints()
    await run(other.createDatabase('free'))
    await run(other.database('free').execute('create table t as select randomblob(50000)'))
    await pause(15_000)
    expect((await checkpoints()).filter((index, i) => index <= before[i]!)).toEqual([])
    expect(await run(clusterOf(other).status())).toMatchObject({
      healthy: true,
      problems: [expect.stringMatching(/^a write to database 'main' has been blocked for/)],
    })
    expect(cluster.leader()).toBe(leader)
    await run(first.tx.query(UNREPEATABLE))

    await run(clusterOf(other).transferLeadership(), 5_000)
    await run(first.waiting, 5_000)
    await expect(run(first.tx.commit())).rejects.toMatchObject({ code: 'TRANSACTION_LOST' })
    const second = await hold()
    await run(Promise.all([cluster.node(cluster.leader()!).stop(), second.waiting]), 20_000)
    expect(await values()).toEqual(['other', 'other'])
  })
})

describe('a write through the client while it has a transaction of begin()', () => {
  test('is not committed alone when the transaction times out', async () => {
    const { client, run, values } = await start()
    const tx = await run(client.begin({ timeoutMs: 2_000 }))
    await run(tx.execute(INSERT, ['inner']))
    await expect(run(client.execute(INSERT, ['outer']), 2_500)).rejects.toMatchObject({
      code: 'NOT_EXECUTED',
      message: expect.stringContaining('waiting for an open transaction on the same client'),
    })
    await run(client.execute(INSERT, ['later']))
    expect(await values()).toEqual(['later'])
  })

  test('is not committed alone when the transaction is lost', async () => {
    const { cluster, client, run, values } = await start({}, 3)
    const tx = await run(client.begin())
    await run(tx.execute(INSERT, ['inner']))
    const writes = [5_000, 20_000].map((timeoutMs) => client.execute(INSERT, [1], { timeoutMs }))
    cluster.crash(cluster.leader()!)
    const failed = { reason: { code: 'NOT_EXECUTED' } }
    expect(await run(Promise.allSettled(writes))).toMatchObject([failed, failed])
    expect(await values()).toEqual([])
  })

  test.each(['commit', 'rollback'] as const)('runs after its %s', async (end) => {
    const { client, run, pause, values } = await start()
    const tx = await run(client.begin())
    const write = client.execute(INSERT, ['outer'])
    await pause(100)
    await run(Promise.all([tx[end](), write]))
    expect(await values()).toEqual(['outer'])
  })
})
