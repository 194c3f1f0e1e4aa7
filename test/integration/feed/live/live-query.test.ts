import type { Client } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { liveQuery, type LiveQueryOptions } from '@quorumlite/feed'
import { createSeededRandom, randomInteger } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'
import { expect, onTestFinished, test, vi } from 'vitest'
import { RemoteDatabase } from '../../../../packages/core/client/src/remote-database.ts'
import { CommitReader } from '../../../../packages/core/node/src/replica/page-streams/commit-reader.ts'
import { InlineCluster } from '../../../support/inline-cluster.ts'
import { SEED } from '../../../support/seed.ts'
import { Observer, recordRuns } from './observer.ts'

const COUNTER = 'select n from counter'

async function setUp(nodes: number, seed = 7) {
  const cluster = await InlineCluster.start({ seed, nodes })
  onTestFinished(async () => {
    vi.restoreAllMocks()
    await cluster.close()
  })
  const [client, writer] = [await cluster.connect(), await cluster.connect()]
  const execute = (sql: string) => cluster.run(writer.execute(sql))
  await execute('create table counter (n); insert into counter values (0); create table other (v)')
  const observe = async (
    options?: LiveQueryOptions,
    of: Pick<Client, 'name'> = client,
    sql = COUNTER,
  ) => {
    const observer = new Observer(liveQuery<{ n: number }>(of as Client, sql, [], options))
    await cluster.until(() => !!(observer.last ?? observer.end), 'a first result')
    return observer
  }
  const sees = (observer: Observer<{ n: number }>, n: number) =>
    cluster.until(() => (observer.end ?? observer.last?.[0]?.n) === n, `the result ${n}`)
  const endOf = async (observer: Observer<unknown>) => {
    await cluster.until(() => !!observer.end, 'the end')
    return observer.end
  }
  const count = () => execute('update counter set n = n + 1')
  return { cluster, client, writer, execute, observe, sees, endOf, count }
}

test('results never go back, and the last commit arrives, while nodes crash and queries begin', async () => {
  const { cluster, client, writer, sees } = await setUp(3, SEED)
  const random = createSeededRandom(SEED)
  const observers: { observer: Observer<{ n: number }>; least: number }[] = []
  let acknowledged = 0
  const write = async (): Promise<void> => {
    await writer.execute('update counter set n = n + 1')
    acknowledged++
  }
  for (let round = 0; round < 12; round++) {
    const writes = Promise.all(Array.from({ length: randomInteger(random, 1, 4) }, write))
    await cluster.clock.advance(random.next() * 3)
    // A new client subscribes while the writes commit. The others join a query that runs.
    const own = round % 2 === 0 ? await cluster.connect() : client
    const last = write()
    const query = liveQuery<{ n: number }>(own, COUNTER, [], {
      readFrom: 1 + (round % 3),
      timeoutMs: 60_000,
    })
    observers.push({ observer: new Observer(query), least: acknowledged })
    await cluster.clock.advance(random.next() * 3)
    const victim = random.next() < 0.5 ? cluster.leader() : undefined
    if (victim !== undefined) cluster.crash(victim)
    await cluster.run(Promise.all([writes, last]))
    if (victim !== undefined) await cluster.startNode(victim)
    for (const { observer } of observers) await sees(observer, acknowledged)
  }
  for (const { observer, least } of observers) {
    const counts = observer.results.map(([row]) => row!.n)
    expect(counts).toEqual([...new Set(counts)].sort((a, b) => a - b))
    expect(counts[0]).toBeGreaterThanOrEqual(least)
  }
})

test('a commit during a run causes another, although the position of the result includes it', async () => {
  const { cluster, writer, observe, sees, count } = await setUp(1)
  const observer = await observe()
  const query = vi.spyOn(RemoteDatabase.prototype, 'query')
  query.mockImplementationOnce(async function (this: RemoteDatabase, ...args) {
    const rows = await this.query(...args)
    const { position } = await writer.execute('update counter set n = 5')
    await new Promise<void>((resolve) => cluster.clock.setTimer(50, resolve))
    return Object.assign([...rows], { columns: rows.columns, nodeId: 1, position })
  })
  await count()
  await sees(observer, 5)
})

test('equal queries share their runs, and a reader that joins sees all earlier writes', async () => {
  const { cluster, client, execute, observe, sees, count } = await setUp(3)
  const first = await observe()
  await count()
  const second = await observe({}, client.database('main'))
  expect(second.results).toEqual([[{ n: 1 }]])
  await cluster.clock.advance(100)
  second.last![0]!.n = 2
  const takeRuns = recordRuns()
  await execute('insert into other values (1)')
  await count()
  await sees(first, 2)
  await execute('update counter set n = 2.0')
  await cluster.clock.advance(3_000)
  expect([first.results.length, second.results.length, takeRuns().length]).toEqual([3, 2, 2])
})

test('a slow reader causes no runs, and gets the latest rows if they differ from its last', async () => {
  const { cluster, client, execute, count } = await setUp(1)
  await using query = liveQuery(client, COUNTER)
  const results = query[Symbol.asyncIterator]()
  await cluster.run(results.next())
  const takeRuns = recordRuns()
  for (let i = 0; i < 5; i++) await count()
  await cluster.clock.advance(100)
  expect(takeRuns()).toEqual([])
  expect((await cluster.run(results.next())).value).toEqual([{ n: 5 }])

  const fast = new Observer(liveQuery(client, COUNTER))
  for (const n of [6, 5]) {
    await execute(`update counter set n = ${n}`)
    await cluster.clock.advance(100)
  }
  expect(fast.results.slice(-2)).toEqual([[{ n: 6 }], [{ n: 5 }]])
  const next = results.next()
  await execute('update counter set n = 7')
  expect((await cluster.run(next)).value).toEqual([{ n: 7 }])
})

test('results differ also if only their types or the bounds of their values do', async () => {
  const { cluster, client, execute, observe } = await setUp(1)
  const observer = await observe({}, client, 'select v from other order by rowid')
  const lists = [
    '(1)',
    "('1')",
    "(x'31')",
    "(x'32')",
    '(null)',
    "('null')",
    "('a'), ('')",
    "(''), ('a')",
  ]
  for (const list of lists) {
    await execute(`delete from other; insert into other values ${list}`)
    await cluster.clock.advance(100)
  }
  expect(observer.results).toHaveLength(1 + lists.length)
})

test('a follower with a live query learns of a commit without delay', async () => {
  const { cluster, client, count } = await setUp(3)
  const follower = cluster.node((cluster.leader()! + 1) % 3).server.replica
  const lagMs = async (): Promise<number> => {
    await cluster.clock.advance(2_000)
    const { position } = await count()
    const beganMs = cluster.clock.nowMs()
    while (follower.state.appliedIndex < position.index) await cluster.clock.advance(0.1)
    return cluster.clock.nowMs() - beganMs
  }
  const deferredMs = await lagMs()
  const notices = client.commits({ pages: false, readFrom: follower.nodeId })
  await cluster.run(notices[Symbol.asyncIterator]().next())
  expect(await lagMs()).toBeLessThan(deferredMs - 3)
  await notices.close()
  expect(await lagMs()).toBeGreaterThan(deferredMs - 3)
})

test('a query pauses for as long as its run has taken', async () => {
  const { cluster, observe, count } = await setUp(1)
  const startsMs: number[] = []
  const original = Object.getOwnPropertyDescriptor(RemoteDatabase.prototype, 'query')!
  vi.spyOn(RemoteDatabase.prototype, 'query').mockImplementation(async function (
    this: RemoteDatabase,
    ...args
  ) {
    startsMs.push(cluster.clock.nowMs())
    await new Promise<void>((resolve) => cluster.clock.setTimer(100, resolve))
    return (original.value as RemoteDatabase['query']).apply(this, args)
  })
  await observe()
  while (startsMs.length < 4) await count().then(() => cluster.clock.advance(10))
  for (let i = 1; i < 4; i++) expect(startsMs[i]! - startsMs[i - 1]!).toBeGreaterThanOrEqual(200)
})

test('a query outlasts the loss of all nodes, unless it limits its staleness', async () => {
  const { cluster, client, observe, sees, endOf, count } = await setUp(3)
  const [patient, strict] = [await observe(), await observe({ maxStalenessMs: 5_000 })]
  await cluster.clock.advance(20_000)
  expect(strict.end).toBeUndefined()
  await count()
  for (const i of [0, 1, 2]) cluster.crash(i)
  expect(await endOf(strict)).toBe('STALE')
  expect(await endOf(new Observer(liveQuery(client, COUNTER)))).toMatch(/TIMEOUT|NO_LEADER|UNAVAIL/)
  await cluster.clock.advance(60_000)
  for (const i of [0, 1, 2]) await cluster.launchNode(i)
  await cluster.awaitLeader()
  await count()
  await sees(patient, 2)
})

test('the limit of staleness holds while a run waits for its node, and notices arrive', async () => {
  const { cluster, observe, count } = await setUp(3)
  const follower = (cluster.leader()! + 1) % 3
  const readFrom = cluster.node(follower).server.replica.nodeId
  const observer = await observe({ readFrom, maxStalenessMs: 5_000, timeoutMs: 60_000 })
  cluster.crash(follower)
  await count()
  await cluster.clock.advance(8_000)
  expect(observer.end).toBe('STALE')
})

test.for(['POSITION_TOO_OLD', 'TIMELINE_CHANGED'] as const)(
  'a commit whose notice is lost with %s is not missed',
  async (code) => {
    const { cluster, observe, sees, count } = await setUp(1)
    const observer = await observe()
    await cluster.clock.advance(100)
    const lose = (): never => {
      throw new QuorumliteError(code, 'lost')
    }
    // The stream tries once to continue.
    vi.spyOn(CommitReader.prototype, 'read')
      .mockImplementationOnce(lose)
      .mockImplementationOnce(lose)
    await count()
    await sees(observer, 1)
  },
)

test('a query that has become too slow ends, and does not stay silent', async () => {
  const { observe, endOf, count } = await setUp(1)
  const observer = await observe()
  const timeout = new QuorumliteError('TIMEOUT', 'too slow')
  vi.spyOn(RemoteDatabase.prototype, 'query').mockRejectedValue(timeout)
  await count()
  expect(await endOf(observer)).toBe('TIMEOUT')
})

test('a dropped database ends its queries, also if it is created again at once', async () => {
  const { cluster, client, writer, observe, endOf } = await setUp(1)
  await cluster.run(writer.copyDatabase('main', 'copy'))
  const observer = await observe({}, client.database('copy'))
  await cluster.run(Promise.all([writer.dropDatabase('copy'), writer.copyDatabase('main', 'copy')]))
  expect(await endOf(observer)).toBe('DATABASE_NOT_FOUND')
})

test('a revoked right ends the queries of its database, and no others', async () => {
  const { cluster, writer, observe, sees, endOf, count } = await setUp(3)
  const { access } = clusterOf(writer)
  await cluster.run(writer.copyDatabase('main', 'copy'))
  for (const name of ['main', 'copy']) await cluster.run(access.grant('ann', 'read', name))
  const { token } = await cluster.run(access.createToken('ann'))
  const ann = await cluster.connect({ secret: undefined, token })
  const [kept, revoked] = [await observe({}, ann), await observe({}, ann.database('copy'))]
  await cluster.clock.advance(100)
  await cluster.run(access.revokeGrant('ann', 'copy'))
  expect(await endOf(revoked)).toBe('PERMISSION_DENIED')
  await count()
  await sees(kept, 1)
  await cluster.run(access.revokeToken(token))
  expect(await endOf(kept)).toBe('AUTHENTICATION_FAILED')
})

test('a query follows its attached databases', async () => {
  const { cluster, client, writer, observe, sees, endOf, count } = await setUp(1)
  await cluster.run(writer.createDatabase('far'))
  const far = writer.database('far')
  await cluster.run(far.execute('create table item (v); create table noise (v)'))
  const sql = 'select n + (select count(*) from item) as n from counter'
  const observer = await observe({ attach: { x: 'far' } }, client, sql)
  await count()
  await sees(observer, 1)
  await cluster.run(far.execute('insert into item values (1)'))
  await sees(observer, 2)
  expect(
    (await cluster.run(client.describe(sql, { attach: { x: 'far' }, tables: true }))).tables,
  ).toEqual(['counter', 'item'])
  await cluster.clock.advance(100)
  const takeRuns = recordRuns()
  await cluster.run(far.execute('insert into noise values (1)'))
  await cluster.clock.advance(100)
  expect(takeRuns()).toEqual([])
  await cluster.run(far.execute('drop table item; create view item as select * from noise'))
  await cluster.clock.advance(100)
  await cluster.run(far.execute('insert into noise values (2)'))
  await sees(observer, 3)
  await cluster.run(writer.dropDatabase('far'))
  expect(await endOf(observer)).toBe('DATABASE_NOT_FOUND')
})

test('the tables of a query with a long program are all found', async () => {
  const { cluster, client } = await setUp(1)
  const sql = `select ${'n, '.repeat(1_500)} (select v from other) from counter`
  const { tables } = await cluster.run(client.describe(sql, { tables: true }))
  expect(tables).toEqual(['counter', 'other'])
})

test.for([
  ['update counter set n = 9 returning n', 'STATEMENT_REFUSED'],
  ['pragma user_version = 9', 'STATEMENT_REFUSED'],
  ['select 1; select 2', 'INVALID_ARGUMENT'],
  ['select * from missing', 'SQL_ERROR'],
] as const)('%s fails with %s', async ([sql, code]) => {
  const { client, observe } = await setUp(1)
  expect((await observe({}, client, sql)).end).toBe(code)
})

test('it ends by close, by its signal and with its client, and leaves no stream on the node', async () => {
  const { cluster, client, writer, observe, endOf } = await setUp(1)
  const streams = async () => {
    await cluster.clock.advance(100)
    const { activities } = await cluster.run(clusterOf(writer).activity())
    return activities.filter(({ kind }) => kind === 'commits').length
  }
  const abort = new AbortController()
  const query = liveQuery(client, 'select 1')
  const [closed, aborted] = [new Observer(query), await observe({ signal: abort.signal })]
  expect(await streams()).toBe(1)
  await query.close()
  abort.abort()
  expect([await endOf(closed), await endOf(aborted), await streams()]).toEqual([
    'done',
    'ABORTED',
    0,
  ])
  const last = await observe()
  await cluster.run(client.close({ drainMs: 60_000 }), 5_000)
  expect(await endOf(last)).toBe('CLOSED')
  expect(() => liveQuery(client, COUNTER, [], { maxStalenessMs: 1 })).toThrow('maxStalenessMs')
})

test('results have the declared types of their columns, if asked for', async () => {
  const { client, execute, observe } = await setUp(1)
  await execute('create table typed (n INTEGER)')
  const { last } = await observe({ columnTypes: true }, client, 'select n, n + 1 from typed')
  expect(last!.columnTypes).toEqual(['INTEGER', null])
})
