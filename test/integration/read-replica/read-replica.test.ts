import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { clusterOf } from '@quorumlite/cluster'
import { PageStoreError } from '@quorumlite/sqlite'
import type { AccessRole } from '@quorumlite/wire'
import { openReadReplica, type ReadReplicaOptions } from 'quorumlite'
import { afterEach, expect, test, vi } from 'vitest'
import { DatabaseCopy } from '../../../packages/quorumlite/src/read-replica/database-copy.ts'
import { Replicator } from '../../../packages/quorumlite/src/read-replica/replicator.ts'
import { InlineCluster, type InlineNodeOptions } from '../../support/inline-cluster.ts'
import { setUp as setUpDisaster } from '../recovery/support.ts'

const COUNT = 'select count(*) as n from t'
const rows = (count: number, bytes: number): string =>
  `with recursive n(i) as (select 1 union all select i + 1 from n limit ${count}) insert into t select randomblob(${bytes}) from n`
const withCode = (code: string): unknown => expect.objectContaining({ code })

afterEach(() => void vi.restoreAllMocks())

async function setUp(nodes = 1, limits: InlineNodeOptions['limits'] = {}) {
  const cluster = await InlineCluster.start({ seed: 5, nodes, node: { limits } })
  const [client, reader] = [await cluster.connect(), await cluster.connect()]
  const write = (sql: string, name = 'main') => cluster.run(client.database(name).execute(sql))
  await write('create table t (v); insert into t values (1)')
  const open = (options?: ReadReplicaOptions, of = reader, name = 'main') =>
    cluster.run(openReadReplica(of, name, options))
  const { access } = clusterOf(client)
  const login = async (role: AccessRole, ...databases: string[]) => {
    for (const database of databases) await cluster.run(access.grant(role, role, database))
    const { token, id } = await cluster.run(access.createToken(role))
    return { id, user: await cluster.connect({ secret: undefined, token }) }
  }
  const cutOff = (): void => {
    for (const { peerId } of cluster.machines) cluster.network.partition(peerId, 'client-1')
  }
  const streams = async (): Promise<number> =>
    (await cluster.run(clusterOf(client).activity())).activities.filter(
      ({ kind }) => kind === 'commits',
    ).length
  return { cluster, client, reader, write, open, access, login, cutOff, streams }
}

test('it has the API of db.local, with functions, and reports its progress', async () => {
  const { cluster, reader, write } = await setUp()
  await write(rows(200, 3_000))
  const progress: { bytes: number; bytesTotal: number }[] = []
  const functions = new URL('../../support/sql-functions.js', import.meta.url)
  const started = vi.spyOn(Replicator.prototype, 'open')
  const opening = openReadReplica(reader, 'main', {
    functions,
    integers: 'bigint',
    onProgress: (it) => progress.push(it),
  })
  // The functions are read from the real disk, and virtual time must not run out meanwhile.
  await expect.poll(() => started).toHaveBeenCalled()
  await using replica = await cluster.run(opening)
  expect(progress.length).toBeGreaterThan(2)
  expect(progress.at(-1)!.bytes).toBe(progress[0]!.bytesTotal)
  expect(replica.get(COUNT)).toEqual({ n: 201n })
  expect(
    replica.snapshot(() => replica.prepare('select v from t where rowid = ?').all([1])),
  ).toEqual([{ v: 1n }])
  expect(replica.get("select 'abc' regexp 'b' as is_match")).toEqual({ is_match: 1n })
  expect(() => replica.query('delete from t')).toThrow(withCode('STATEMENT_REFUSED'))
  using wa = await replica.waSqlite()
  expect((await wa.sqlite3.execWithParams(wa.db, COUNT, [])).rows).toEqual([[201]])
  await replica.close()
  expect(() => replica.get(COUNT)).toThrow(withCode('CLOSED'))
  await expect(replica.sync()).rejects.toEqual(withCode('CLOSED'))
})

test('its progress is complete if it opens during a VACUUM, whose draft has holes', async () => {
  const { cluster, client, write, open } = await setUp(1, {
    transactionPagesMax: 12,
    fragmentBytesMax: 9 << 10,
  })
  const { position } = await write(rows(1_000, 500))
  const vacuum = client.execute('vacuum')
  const { state } = cluster.node(0).server.replica
  await cluster.until(() => state.appliedIndex > position.index + 2, 'the first pages of the draft')
  const progress: { bytes: number; bytesTotal: number }[] = []
  await using replica = await open({ onProgress: (it) => progress.push(it) })
  expect(progress.at(-1)!.bytes).toBe(progress[0]!.bytesTotal)
  await cluster.run(replica.waitFor((await cluster.run(vacuum)).position))
  expect(replica.get(COUNT)).toEqual({ n: 1_001 })
})

test('closing frees its memory, also if the replica and its statements are kept', async () => {
  const { open } = await setUp()
  const replica = await open()
  const spy = vi.spyOn(DatabaseCopy.prototype, 'connect')
  const statement = replica.prepare(COUNT)
  expect([statement.get()]).toEqual([...statement.iterate()])
  const memory = new WeakRef<object>(spy.mock.results[0]!.value.runtime.heap.memory)
  spy.mockRestore()
  await replica.close()
  setFlagsFromString('--expose-gc')
  // V8 retains the objects that a background compilation refers to, until that has finished.
  for (let i = 0; i < 1_000 && memory.deref(); i++) {
    await setImmediate()
    runInNewContext('gc()')
  }
  expect(memory.deref()).toBeUndefined()
  expect(() => statement.get()).toThrow(withCode('CLOSED'))
})

test('any position is reached without waiting for the periodic progress', async () => {
  const { cluster, client, write, open } = await setUp(3)
  await cluster.run(client.createDatabase('other'))
  await using replica = await open()
  for (const [sql, name] of [
    ['insert into t values (2)', 'main'],
    ['create table u (v)', 'other'],
    ['delete from t where false', 'main'],
  ] as const) {
    await cluster.clock.advance(1_100)
    const { position } = await write(sql, name)
    await cluster.run(replica.waitFor(position, { timeoutMs: 30 }))
    expect(replica.position.index).toBeGreaterThanOrEqual(position.index)
    expect(replica.get(COUNT)).toEqual({ n: 2 })
  }
  await write('insert into t values (3)')
  await cluster.run(replica.sync({ timeoutMs: 30 }))
  expect(replica.get(COUNT)).toEqual({ n: 3 })
  const future = { ...replica.position, index: 1e6 }
  await expect(cluster.run(replica.waitFor(future))).rejects.toEqual(withCode('TIMEOUT'))
})

test('cut off, it is stale, and then loads only the changed pages', async () => {
  const limits = { trailingEntries: 1, checkpointLogBytes: 16 << 10 }
  const { cluster, write, open, cutOff } = await setUp(1, limits)
  await write(rows(1_000, 2_000))
  await using replica = await open({ maxStalenessMs: 3_000 })
  await using patient = await open({ maxStalenessMs: Infinity })
  await cluster.clock.advance(20_000)
  expect(replica.lagMs).toBeLessThan(1_100)
  const iterator = replica.prepare('select rowid from t').iterate()
  iterator.next()
  cutOff()
  await write('delete from t where rowid between 500 and 509')
  for (let i = 0; i < 3; i++) await write(rows(1, 20_000))
  await cluster.clock.advance(3_000)
  expect(() => replica.get(COUNT)).toThrow(withCode('STALE'))
  expect(patient.get(COUNT)).toEqual({ n: 1_001 })
  await cluster.clock.advance(60_000)
  const load = vi.spyOn(DatabaseCopy.prototype, 'load')
  cluster.network.heal()
  await cluster.run(replica.sync())
  expect(load).toHaveBeenCalled()
  expect(replica.get(COUNT)).toEqual({ n: 994 })
  expect([...iterator]).toHaveLength(1_000)
})

test('it is stale if its node has lost the others', async () => {
  const { cluster, open } = await setUp(3)
  await using replica = await open({ maxStalenessMs: 500 })
  for (const i of [1, 2]) cluster.crash(i, 'suffix')
  await cluster.clock.advance(501)
  expect(() => replica.get(COUNT)).toThrow(withCode('STALE'))
  await cluster.startNode(1)
  await cluster.run(replica.sync({ timeoutMs: 60_000 }))
  expect(replica.get(COUNT)).toEqual({ n: 1 })
})

test('an iterator keeps its version during a VACUUM, and a dropped database is reported', async () => {
  const { cluster, client, write, open } = await setUp(1, { transactionPagesMax: 12 })
  await write(rows(1_000, 500))
  await using replica = await open()
  const iterator = replica.prepare('select v from t').iterate()
  iterator.next()
  await write('delete from t where rowid > 100')
  await cluster.run(replica.waitFor((await write('vacuum')).position))
  expect(replica.get(COUNT)).toEqual({ n: 100 })
  expect([...iterator]).toHaveLength(1_000)
  await cluster.run(client.dropDatabase('main').then(() => replica.sync()))
  expect(() => replica.get(COUNT)).toThrow(withCode('DATABASE_NOT_FOUND'))
  await expect(open()).rejects.toEqual(withCode('DATABASE_NOT_FOUND'))
})

test('it needs the role admin, and only the replica that loses it ends', async () => {
  const { cluster, client, write, open, access, login } = await setUp()
  const refused = open({}, (await login('write', 'main')).user)
  await expect(refused).rejects.toThrow(/requires the 'admin' role.*deleted rows/)
  await cluster.run(client.copyDatabase('main', 'other'))
  const { user, id } = await login('admin', 'main', 'other')
  const [kept, revoked] = [await open({}, user), await open({}, user, 'other')]
  await cluster.run(access.revokeGrant('admin', 'other'))
  expect(await cluster.run(revoked.failed, 1_000)).toEqual(withCode('PERMISSION_DENIED'))
  expect(() => revoked.get(COUNT)).toThrow(withCode('PERMISSION_DENIED'))
  await cluster.run(kept.waitFor((await write('insert into t values (2)')).position))
  expect(kept.get(COUNT)).toEqual({ n: 2 })
  await cluster.run(access.revokeToken(id))
  expect(await cluster.run(kept.failed)).toEqual(withCode('AUTHENTICATION_FAILED'))
})

test('a commit that does not match its checksum makes it load all pages again', async () => {
  const { cluster, write, open } = await setUp()
  await using replica = await open()
  const discard = vi.spyOn(DatabaseCopy.prototype, 'close')
  vi.spyOn(DatabaseCopy.prototype, 'apply').mockImplementationOnce(function (
    this: DatabaseCopy,
    event,
  ) {
    if (event.kind === 'commit') event.data[event.data.length - 1]! ^= 1
    return this.apply(event)
  })
  await cluster.run(replica.waitFor((await write('update t set v = 77')).position))
  expect(discard).toHaveBeenCalled()
  expect(replica.query('select v from t')).toEqual([{ v: 77 }])
})

test('the position of a call that needed no node is reached at once', async () => {
  const { open } = await setUp()
  await using replica = await open()
  await expect(replica.waitFor({ ...replica.position, index: 0 })).resolves.toBeUndefined()
})

test('reads fail while it loads all pages again, and say why', async () => {
  const { cluster, write, open } = await setUp()
  await using replica = await open()
  vi.spyOn(DatabaseCopy.prototype, 'apply').mockImplementationOnce(() => {
    throw new PageStoreError('DIVERGED', 'injected')
  })
  let refusal: unknown
  vi.spyOn(DatabaseCopy.prototype, 'load').mockImplementationOnce(function (
    this: DatabaseCopy,
    ...args
  ) {
    try {
      replica.get(COUNT)
    } catch (error) {
      refusal = error
    }
    return this.load(...args)
  })
  await cluster.run(replica.waitFor((await write('insert into t values (2)')).position))
  expect(refusal).toMatchObject({ code: 'UNAVAILABLE', cause: { message: 'injected' } })
  expect(replica.get(COUNT)).toEqual({ n: 2 })
})

test.each([
  ['NO_MEMORY', 'MEMORY_LOW'],
  ['DIVERGED', 'DIVERGED'],
] as const)('opening reports %s of its page store as %s', async (cause, code) => {
  const { open } = await setUp()
  vi.spyOn(DatabaseCopy.prototype, 'load').mockRejectedValue(new PageStoreError(cause, 'injected'))
  const message = "the read replica of 'main' could not be loaded: injected"
  await expect(open()).rejects.toMatchObject({ code, message })
})

test('it ends if the memory runs out while it loads all pages again', async () => {
  const { cluster, write, open } = await setUp()
  await using replica = await open()
  vi.spyOn(DatabaseCopy.prototype, 'apply').mockImplementationOnce(() => {
    throw new PageStoreError('DIVERGED', 'injected')
  })
  vi.spyOn(DatabaseCopy.prototype, 'load').mockRejectedValueOnce(
    new PageStoreError('NO_MEMORY', 'injected'),
  )
  await write('insert into t values (2)')
  expect(await cluster.run(replica.failed)).toEqual(withCode('MEMORY_LOW'))
  expect(() => replica.get(COUNT)).toThrow(withCode('MEMORY_LOW'))
})

test('a database above bytesMax is refused, and ends a replica when it grows', async () => {
  const { cluster, write, open } = await setUp()
  const replica = await open({ bytesMax: 100_000 })
  await write(rows(1, 200_000))
  expect((await cluster.run(replica.failed)).message).toMatch(/is 0.2 MiB.*bytesMax/)
  expect(() => replica.get(COUNT)).toThrow(withCode('MEMORY_LOW'))
  await expect(open({ bytesMax: 100_000 })).rejects.toEqual(withCode('MEMORY_LOW'))
})

test('forgotten iterators lose their pages when memory is short', async () => {
  const { cluster, write, open } = await setUp()
  await write(rows(600, 3_000))
  await using replica = await open({ bytesMax: 3 << 20 })
  const discard = vi.spyOn(DatabaseCopy.prototype, 'close')
  const iterators: IterableIterator<unknown>[] = []
  for (let i = 0; i < 30; i++) {
    iterators.push(replica.prepare('select rowid from t').iterate())
    iterators.at(-1)!.next()
    await cluster.run(
      replica.waitFor((await write(`update t set v = printf('%3000d', ${i})`)).position),
    )
  }
  expect(() => [...iterators[0]!]).toThrow(withCode('SNAPSHOT_TOO_OLD'))
  expect(discard).not.toHaveBeenCalled()
})

test('more replicas than a node has streams share one, which ends with the last', async () => {
  const { cluster, client, reader, write, streams } = await setUp(1, { commitStreamsMax: 16 })
  const names = Array.from({ length: 40 }, (_, i) => `tenant-${i}`)
  for (const name of names) await cluster.run(client.copyDatabase('main', name))
  const replicas = await cluster.run(
    Promise.all(names.map((name) => openReadReplica(reader, name))),
  )
  for (const [i, name] of names.entries()) await write(`update t set v = ${i}`, name)
  await cluster.run(Promise.all(replicas.map((replica) => replica.sync())))
  expect(replicas.map((replica) => replica.get('select v from t')!['v'])).toEqual([...names.keys()])
  expect(await streams()).toBe(1)
  for (const replica of replicas) await replica.close()
  await cluster.clock.advance(10)
  expect(await streams()).toBe(0)
})

test('a replica that opens during writes catches up, and the others skip what they have', async () => {
  const { cluster, client, reader, open } = await setUp()
  await using first = await open()
  const discard = vi.spyOn(DatabaseCopy.prototype, 'close')
  const load = vi.spyOn(DatabaseCopy.prototype, 'load')
  load.mockImplementationOnce(async function (this: DatabaseCopy, ...values) {
    for (let i = 0; i < 3; i++) await client.execute('insert into t values (2)')
    await first.sync()
    return this.load(...values)
  })
  await using second = await cluster.run(openReadReplica(reader, 'main'))
  for (const replica of [first, second]) expect(replica.get(COUNT)).toEqual({ n: 4 })
  // Only before the first load of the second.
  expect(discard).toHaveBeenCalledOnce()
})

test('opening outlasts the loss of its node, and ends with its signal or its client', async () => {
  const { cluster, reader, write, open } = await setUp(3)
  await write(rows(1_500, 3_000))
  const leader = await cluster.awaitLeader()
  const replica = await open({
    onProgress: () => cluster.machines[leader]!.node && cluster.crash(leader),
  })
  expect(replica.get(COUNT)).toEqual({ n: 1_501 })
  const abort = new AbortController()
  await expect(open({ signal: abort.signal, onProgress: () => abort.abort() })).rejects.toEqual(
    withCode('ABORTED'),
  )
  await cluster.run(reader.close())
  expect(await replica.failed).toEqual(withCode('CLOSED'))
})

test('after a recovery it has the new timeline, and the client still learns of its loss', async () => {
  const { cluster, inline, client, leader, survivor, third, insert, recover } =
    await setUpDisaster()
  await using replica = await inline.run(openReadReplica(client, 'main'))
  cluster.kill(survivor)
  const { position } = await insert(2)
  await inline.run(replica.waitFor())
  expect(replica.get(COUNT)).toEqual({ n: 2 })
  for (const server of [leader, third]) cluster.wipe(server)
  await recover(survivor)
  await inline.run(replica.sync({ timeoutMs: 60_000 }))
  expect(replica.get(COUNT)).toEqual({ n: 1 })
  await expect(inline.run(client.query('select 1'))).rejects.toEqual(withCode('TIMELINE_CHANGED'))
  await expect(inline.run(replica.waitFor(position))).rejects.toEqual(withCode('TIMELINE_CHANGED'))
})
