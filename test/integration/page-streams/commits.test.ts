import type { CommitEvent, CommitNotice, CommitStream } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import type { AccessRole } from '@quorumlite/wire'
import { expect, test, vi } from 'vitest'
import { InlineCluster, type InlineNodeOptions } from '../../support/inline-cluster.ts'

async function setUp(nodes: number, limits: InlineNodeOptions['limits'] = {}) {
  const cluster = await InlineCluster.start({ seed: 7, nodes, node: { limits } })
  const client = await cluster.connect()
  await cluster.run(client.execute('create table t (a)'))
  const insert = (bytes = 1) =>
    cluster.run(client.execute(`insert into t values (randomblob(${bytes}))`))
  /** The events up to the first progress. */
  const caughtUp = <Event extends CommitEvent | CommitNotice>(stream: CommitStream<Event>) => {
    const collect = async (): Promise<Event[]> => {
      const events: Event[] = []
      for await (const event of stream) {
        if (event.kind === 'progress') break
        events.push(event)
      }
      return events
    }
    return cluster.run(collect())
  }
  const login = async (database: string, role: AccessRole) => {
    const { access } = clusterOf(client)
    await cluster.run(access.grant(role, role, database))
    const { token } = await cluster.run(access.createToken(role))
    return cluster.connect({ secret: undefined, token })
  }
  return { cluster, client, insert, caughtUp, login }
}

test('a commit has the time of its leader, and changes of settings are announced', async () => {
  const { cluster, client, insert, caughtUp, login } = await setUp(3)
  const after = client.position
  await cluster.clock.advance(5_000)
  const beforeMs = Math.floor(cluster.clock.wallMs())
  const { position } = await insert()
  const afterMs = cluster.clock.wallMs()
  await login('main', 'read')
  await cluster.run(client.setSizeLimit(1 << 20))
  await cluster.run(clusterOf(client).setPolicy({ standbys: 1 }))
  await cluster.run(client.execute('update t set a = a where false'))
  const [commit, ...rest] = await caughtUp(client.commits({ after, readFrom: 3 }))
  expect(commit).toMatchObject({ kind: 'commit', position, databaseId: 1, sequence: 2 })
  expect(commit!.timeMs).toSatisfy((timeMs: number) => timeMs >= beforeMs && timeMs <= afterMs)
  expect(rest.map(({ kind }) => kind)).toEqual(['settings', 'settings', 'settings', 'settings'])
})

test('a draft that its leader never finishes is reported as discarded', async () => {
  const limits = { fragmentBytesMax: 9 << 10, transactionPagesMax: 12 }
  const { cluster, client, caughtUp } = await setUp(3, limits)
  const after = client.position
  const leader = await cluster.awaitLeader()
  const { state } = cluster.node((leader + 1) % 3).server.replica
  const written = client.execute('insert into t values (randomblob(1000000))')
  const listDrafts = () => state.databases.encodeDrafts().drafts
  await cluster.until(() => listDrafts().length > 0, 'draft')
  const draftIds = listDrafts().map(({ id }) => id)
  cluster.crash(leader)
  await cluster.run(written)
  const events = await caughtUp(client.commits({ after }))
  expect(events.filter(({ kind }) => kind === 'discarded')).toMatchObject([{ draftIds }])
})

test('the time stands still for a clock that is a little behind, and heals after one that was far ahead', async () => {
  const { cluster, client, insert, caughtUp } = await setUp(1)
  const after = client.position
  const nowMs = Math.floor(cluster.clock.wallMs())
  const wallMs = vi.spyOn(cluster.node(0).server.replica.clock, 'wallMs')
  for (const offsetMs of [50_000, 1_000, 1e12, 60_000]) {
    wallMs.mockReturnValue(nowMs + offsetMs)
    await insert()
  }
  const events = await caughtUp(client.commits({ after }))
  expect(events.map(({ timeMs }) => timeMs - nowMs)).toEqual([50_000, 50_000, 1e12, 60_000])
})

test('the log is kept for a minute, then the position is too old', async () => {
  const limits = { trailingEntries: 1, commitHistoryMs: 60_000, checkpointLogBytes: 16 << 10 }
  const { cluster, client, insert, caughtUp } = await setUp(3, limits)
  const after = client.position!
  for (let i = 0; i < 10; i++) {
    await insert(20_000)
    await cluster.clock.advance(5_000)
  }
  expect(await caughtUp(client.commits({ after }))).toHaveLength(10)
  // No write is needed for the disk to be freed.
  await cluster.clock.advance(70_000)
  await expect(caughtUp(client.commits({ after }))).rejects.toMatchObject({
    code: 'POSITION_TOO_OLD',
    retryable: false,
  })
  const other = { ...after, timelineId: new Uint8Array(16) }
  await expect(caughtUp(client.commits({ after: other }))).rejects.toMatchObject({
    code: 'TIMELINE_CHANGED',
  })
})

test('a graceful stop deletes the log that only streams of commits could use', async () => {
  const { cluster, insert } = await setUp(1, { trailingEntries: 1, commitHistoryMs: 60_000 })
  await cluster.clock.advance(2_000)
  for (let i = 0; i < 20; i++) await insert()
  await cluster.run(cluster.node(0).drain())
  await cluster.stopNode(0)
  await cluster.startNode(0)
  const { log } = cluster.node(0).server.replica.history
  expect(log.lastIndex() - log.firstIndex()).toBeLessThan(10)
})

test('a reader that stands still gets only its window, and holds no log', async () => {
  const limits = { trailingEntries: 1, commitHistoryMs: 60_000, commitHistoryBytes: 1 << 20 }
  const { cluster, client, insert } = await setUp(1, { ...limits, checkpointLogBytes: 1 << 20 })
  const events = client.commits({ window: 2 })[Symbol.asyncIterator]()
  await cluster.run(events.next())
  for (let i = 0; i < 16; i++) await insert(300_000)
  const kinds: unknown[] = []
  const drain = async (): Promise<void> => {
    for (;;) kinds.push((await events.next()).value?.kind)
  }
  await expect(cluster.run(drain())).rejects.toMatchObject({ code: 'POSITION_TOO_OLD' })
  expect(kinds).toEqual(['commit', 'commit'])
})

test('a stream leaves a node that has restarted, or is cut off from the leader', async () => {
  const { cluster, client, insert } = await setUp(3)
  const after = client.position
  await insert()
  await cluster.run(cluster.node(1).server.replica.checkpoint())
  await cluster.stopNode(1)
  await cluster.startNode(1)
  const skip = async (events: AsyncIterator<CommitEvent, undefined>): Promise<unknown> => {
    const { value } = await events.next()
    return value?.kind === 'commit' ? value.sequence : skip(events)
  }
  const next: typeof skip = (events) => cluster.run(skip(events))
  expect(await next(client.commits({ after, readFrom: 2 })[Symbol.asyncIterator]())).toBe(2)
  const events = client.commits({ after, readFrom: 3 })[Symbol.asyncIterator]()
  expect(await next(events)).toBe(2)
  for (const peer of ['peer-0', 'peer-1']) cluster.network.partition(peer, 'peer-2')
  await insert()
  expect(await next(events)).toBe(3)
})

test('pages need the role admin, and notices name only what may be read', async () => {
  const { cluster, client, insert, caughtUp, login } = await setUp(1)
  const after = client.position
  const fill = (name: string) =>
    cluster.run(client.importDatabase(name, client.export(), { replace: true }))
  await fill('shop')
  await cluster.run(client.dropDatabase('shop'))
  await cluster.run(client.createDatabase('shop'))
  for (const table of ['a', 'b'])
    await cluster.run(client.database('shop').execute(`create table ${table} (a)`))
  await insert()
  const [reader, admin] = [await login('shop', 'read'), await login('shop', 'admin')]
  const denied = { code: 'PERMISSION_DENIED' }
  await expect(caughtUp(reader.commits({ database: 'shop' }))).rejects.toMatchObject(denied)
  await expect(caughtUp(reader.commits({ database: 'main', pages: false }))).rejects.toMatchObject(
    denied,
  )
  await expect(caughtUp(admin.commits())).rejects.toMatchObject(denied)
  await expect(cluster.run(reader.pages({ database: 'shop' }).catalog())).rejects.toMatchObject(
    denied,
  )
  await expect(cluster.run(admin.pages().catalog())).rejects.toMatchObject(denied)

  // The earlier database of that name had other owners.
  expect(await caughtUp(reader.commits({ after, pages: false }))).toMatchObject([
    { kind: 'created', name: 'shop', sequence: 0 },
    { kind: 'changed', name: 'shop', sequence: 2 },
  ])
  const events = await caughtUp(admin.commits({ after, database: 'shop' }))
  expect(events.map(({ kind }) => kind)).toEqual(['created', 'commit', 'commit'])
  const stream = admin.pages({ database: 'shop', since: new Map([[1, 0]]) })
  const own = { databases: [{ name: 'shop' }], principals: [], tokens: [] }
  expect(await cluster.run(stream.catalog())).toMatchObject(own)
  expect((await cluster.run(stream[Symbol.asyncIterator]().next())).done).toBe(true)

  const following = admin.commits({ database: 'shop' })[Symbol.asyncIterator]()
  await cluster.run(following.next())
  await cluster.run(clusterOf(client).access.grant('admin', 'write', 'shop'))
  await cluster.run(client.database('shop').execute('insert into a values (1)'))
  await expect(cluster.run(following.next())).rejects.toMatchObject(denied)
})

test('closing ends a waiting loop, and frees the stream on the node', async () => {
  const { cluster, client } = await setUp(1)
  const kinds = async () =>
    (await cluster.run(clusterOf(client).activity())).activities.map(({ kind }) => kind)
  const stream = client.commits()
  const events = stream[Symbol.asyncIterator]()
  await cluster.run(events.next())
  expect(await kinds()).toContain('commits')
  expect(cluster.events.at(-1)!.event).toMatchObject({ kind: 'audit', action: 'commits' })
  const waiting = events.next()
  await stream.close()
  expect((await cluster.run(waiting)).done).toBe(true)
  expect(await kinds()).not.toContain('commits')

  const open = client.commits()[Symbol.asyncIterator]()
  await cluster.run(open.next())
  await cluster.run(client.close({ drainMs: 60_000 }), 10_000)
  await expect(open.next()).rejects.toMatchObject({ code: 'CLOSED' })
})

test('a notice unites the tables of its commits, and a description has those of a query', async () => {
  const { cluster, client, insert, caughtUp } = await setUp(1)
  const tablesAfter = async (...texts: string[]) => {
    const after = client.position
    for (const text of texts) await cluster.run(client.execute(text))
    await insert()
    const [notice] = await caughtUp(client.commits({ after, pages: false }))
    return notice?.kind === 'changed' && notice.tables
  }
  expect(await tablesAfter('create table Other (a); create view v as select * from t')).toBeNull()
  expect(await tablesAfter('insert into other values (1)')).toEqual(['Other', 't'])
  const names = Array.from({ length: 50 }, (_, i) => `t${i}_${'x'.repeat(100)}`)
  await tablesAfter(names.map((name) => `create table ${name} (a)`).join(';'))
  const inserts = names.map((name) => `insert into ${name} values (1)`)
  expect(await tablesAfter(inserts.join(';'))).toBeNull()
  expect(await tablesAfter(...inserts)).toBeNull()

  const read = async (sql: string) =>
    (await cluster.run(client.describe(sql, { tables: true }))).tables
  expect(await read('select 1 from v join other using (a) where ?')).toEqual(['t', 'Other'])
  expect([await read('select 1'), await read('delete from t')]).toEqual([[], null])
  expect(await read(`select rtreecheck('t')`)).toBeNull()
})
