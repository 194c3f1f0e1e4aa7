// Open-loop load beyond the capacity of a cluster, in virtual time.

import { NEVER_SHED } from '@quorumlite/client/internal'
import { clusterOf } from '@quorumlite/cluster'
import { sleep } from '@quorumlite/runtime'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { RawClient } from '../../support/raw-client.ts'

/** Without pipelining, each write takes about one round of disk writes. */
const SERVICE_MS = 50
const INSERT = 'insert into t values (?)'
const TIMEOUT_MS = 2000

let cluster
let client
let nextId = 0
let diskMs = 0.05

beforeAll(async () => {
  cluster = await InlineCluster.start({
    seed: 1,
    pipeline: false,
    diskDelayMs: () => diskMs,
    node: { limits: { openReadsPerStreamMax: 4 } },
  })
  client = await cluster.connect({ timeoutMs: TIMEOUT_MS })
  await cluster.run(client.createDatabase('other'))
  for (const db of [client, client.database('other')])
    await cluster.run(db.execute('create table t(id)'))
  diskMs = 20
})

afterAll(() => cluster.close())

/** Starts calls at `factor` times the capacity. Resolves, before they end, with their records. */
async function offer(call, factor, durationMs) {
  const calls = []
  for (const endMs = cluster.clock.nowMs() + durationMs; cluster.clock.nowMs() < endMs;) {
    const record = { id: nextId++, error: undefined }
    record.ended = call(record.id).catch((error) => (record.error = error))
    calls.push(record)
    await sleep(cluster.clock, SERVICE_MS / factor)
  }
  return calls
}

async function expectExactOutcomes(calls) {
  await cluster.run(Promise.all(calls.map(({ ended }) => ended)))
  const rows = await cluster.run(
    client.query('select id from t where id >= ? order by id', [calls[0].id]),
  )
  const succeeded = calls.filter(({ error }) => !error)
  expect(rows.map(({ id }) => id).join()).toBe(succeeded.map(({ id }) => id).join())
}

const failures = (calls) => calls.flatMap(({ error }) => error ?? [])

test.each([
  ['writes', 'NOT_EXECUTED', (id) => client.execute(INSERT, [id])],
  [
    'transactions',
    'TOO_MANY_REQUESTS',
    (id) => client.transaction((tx) => tx.execute(INSERT, [id])),
  ],
  [
    'concurrent transactions',
    'TOO_MANY_REQUESTS',
    (id) => client.transaction((tx) => tx.execute(INSERT, [id]), { concurrent: true }),
  ],
])('excess %s are refused, the others succeed, and the cluster recovers', async (_, code, call) => {
  const onset = await cluster.run(offer(call, 5, 2000))
  const other = (id) => client.database('other').execute('insert into t values (?)', [id])
  const renew = () => client.execute('delete from t where 0', [], { [NEVER_SHED]: true })
  const [heavy, others, renewals] = await cluster.run(
    Promise.all([offer(call, 5, 3000), offer(other, 0.2, 3000), offer(renew, 0.05, 3000)]),
  )
  const draining = await cluster.run(offer(call, 0.5, 2000))
  const light = await cluster.run(offer(call, 0.5, 1000))
  await expectExactOutcomes([...onset, ...heavy, ...draining, ...light])
  expect(heavy.length - failures(heavy).length).toBeGreaterThan((0.7 * 3000) / SERVICE_MS)
  expect(
    new Set(failures([...onset, ...heavy]).map((error) => `${error.code} ${error.retryable}`)),
  ).toEqual(new Set([`${code} true`]))
  expect(failures([...others, ...renewals, ...light])).toEqual([])
})

test.each([
  ['writes', 'NOT_EXECUTED', (db, id) => db.execute(INSERT, [id])],
  [
    'transactions',
    'TOO_MANY_REQUESTS',
    (db, id) => db.transaction((tx) => tx.execute(INSERT, [id])),
  ],
])(
  'the leader refuses the %s of many clients, none of which has a backlog',
  async (_, code, call) => {
    const clients = []
    for (let i = 0; i < 40; i++) clients.push(await cluster.connect({ timeoutMs: TIMEOUT_MS }))
    const callNext = (id) => call(clients[id % clients.length], id)
    const onset = await cluster.run(offer(callNext, 3, 4000))
    const heavy = await cluster.run(offer(callNext, 3, 3000))
    await expectExactOutcomes([...onset, ...heavy])
    const refused = failures(heavy).filter(({ message }) => message.includes('is overloaded'))
    expect(refused.length).toBeGreaterThan(heavy.length / 3)
    expect(new Set(refused.map((error) => `${error.code} ${error.retryable}`))).toEqual(
      new Set([`${code} true`]),
    )
    expect(heavy.length - failures(heavy).length).toBeGreaterThan((0.7 * 3000) / SERVICE_MS)
    await cluster.run(Promise.all(clients.map((each) => each.close())))
  },
)

test('the overload of some clients sheds no request of another client or principal in their database', async () => {
  const { access } = clusterOf(client)
  await cluster.run(access.grant('tenant', 'write', 'main'))
  const { token } = await cluster.run(access.createToken('tenant'))
  const clients = []
  for (const options of [{}, {}, {}, { token, secret: undefined }])
    clients.push(await cluster.connect({ timeoutMs: TIMEOUT_MS, ...options }))
  const [neighbor, tenant] = clients.slice(2).map((db) => (id) => db.execute(INSERT, [id]))
  const flood = (id) => clients[id % 2].execute(INSERT, [id])
  const [heavy, ...light] = await cluster.run(
    Promise.all([offer(flood, 5, 6000), offer(neighbor, 0.05, 6000), offer(tenant, 0.1, 6000)]),
  )
  await cluster.run(Promise.all([heavy, ...light].flat().map(({ ended }) => ended)))
  expect(failures(heavy).length).toBeGreaterThan(heavy.length / 2)
  expect(failures(light.flat())).toEqual([])
  await cluster.run(Promise.all(clients.map((each) => each.close())))
})

test('excess streams are refused before their first row, and the others are read to the end', async () => {
  const rows =
    'with recursive c(i) as (select 1 union all select i + 1 from c limit 2100) select i from c'
  const read = async () => {
    let count = 0
    for await (const batch of client
      .stream(rows, [], { window: 1, readFrom: 'leader' })
      .batches()) {
      if (count === 0) await sleep(cluster.clock, 4 * SERVICE_MS)
      count += batch.length
    }
    expect(count).toBe(2100)
  }
  const onset = await cluster.run(offer(read, 5, 2500))
  const heavy = await cluster.run(offer(read, 5, 2000))
  await cluster.run(Promise.all([...onset, ...heavy].map(({ ended }) => ended)))
  const refused = failures(heavy).filter(({ code }) => code === 'TOO_MANY_REQUESTS')
  expect(refused.length).toBeGreaterThan(heavy.length / 2)
  expect(new Set(failures(heavy).map(({ delivered }) => delivered))).toEqual(new Set([0]))
  expect(heavy.length - failures(heavy).length).toBeGreaterThan((0.5 * 2000) / SERVICE_MS)
})

test('a queued write does not run after its timeout, even if its client is gone', async () => {
  const holder = await RawClient.open(cluster, cluster.leader(), 'holder')
  const transaction = await holder.begin()
  const transport = cluster.network.createTransport('gone', { listen: false })
  const gone = await cluster.connect({ transport, outcomeGraceMs: 0 })
  const write = gone.execute('insert into t values (-1)', [], { timeoutMs: 500 }).catch(() => {})
  await cluster.run(sleep(cluster.clock, 200))
  cluster.network.kill('gone')
  await cluster.run(sleep(cluster.clock, 600))
  await holder.ask({ kind: 'rollback', value: { transaction } })
  await cluster.run(Promise.all([write, client.execute('delete from t where 0')]))
  expect(await cluster.run(client.query('select * from t where id < 0'))).toEqual([])
})
