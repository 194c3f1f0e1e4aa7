import type { Client, Database } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { errorOf } from '@quorumlite/harness/errors'
import { QuorumliteError } from '@quorumlite/wire'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { InlineCluster } from '../../support/inline-cluster.ts'

// The size limit of databases is a setting of the cluster: every leader enforces it, also after a
// restart or a snapshot.

const PAGE = 4096
const MIB = 2 ** 20
const LIMITS = { checkpointLogBytes: 32 << 10, trailingEntries: 4, keptEntriesMax: 12 }

let cluster: InlineCluster
let client: Client

async function start(nodes: number, memoryBytesMax?: number): Promise<void> {
  const limits = { ...LIMITS, ...(memoryBytesMax && { memoryBytesMax }) }
  cluster = await InlineCluster.start({ seed: 17, nodes, node: { limits } })
  client = await cluster.connect({ timeoutMs: 30_000 })
}

afterEach(async () => {
  await cluster.run(client.close())
  await cluster.close()
  expect(cluster.failures).toEqual([])
})

const INSERT = 'insert into t select null, randomblob(3000) from n'

async function prepare(name: string): Promise<Database> {
  const database = client.database(name)
  await cluster.run(client.createDatabase(name, { ifNotExists: true }))
  await cluster.run(
    database.batch([
      'create table t (k integer primary key, v)',
      'create table n (i)',
      'insert into n values (1), (2), (3), (4), (5), (6), (7), (8)',
    ]),
  )
  return database
}

/** Inserts until an insert fails, and returns the error. */
async function fill(database: Database, writesMax = 100): Promise<QuorumliteError> {
  for (let i = 0; i < writesMax; i++) {
    const error = await cluster.run(errorOf(database.execute(INSERT)))
    if (error) return error
  }
  throw new Error(`${writesMax} writes succeeded`)
}

async function collect(chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array[]> {
  const all: Uint8Array[] = []
  for await (const chunk of chunks) all.push(chunk)
  return all
}

async function pagesOf(name: string): Promise<number> {
  const databases = await cluster.run(client.databases())
  return databases.find((database) => database.name === name)!.pageCount
}

describe('the size limit of a database', () => {
  beforeEach(() => start(3))

  test('is reported to the client that reaches it, and can be raised', async () => {
    const db = await prepare('shop')
    await cluster.run(client.setSizeLimit(64 * PAGE, { database: 'shop' }))
    const error = await fill(db)
    expect(error).toMatchObject({ code: 'DATABASE_FULL', retryable: false })
    expect(error.message).toMatch(/database 'shop' .* out of 0\.3 MiB \(64 pages\)/)
    expect(error.hint).toContain('quorumlite databases limit SIZE shop')
    expect(await pagesOf('shop')).toBeLessThanOrEqual(64)
    // The limit applies within a transaction, too, and not to other databases.
    const held = await cluster.run(db.begin())
    await cluster.run(held.execute('insert into t values (null, zeroblob(200000))'))
    expect(await cluster.run(errorOf(held.commit()))).toMatchObject({ code: 'DATABASE_FULL' })
    expect(await cluster.run(errorOf((await prepare('main')).execute(INSERT)))).toBeUndefined()
    await cluster.run(client.setSizeLimit(128 * PAGE, { database: 'shop' }))
    expect(await cluster.run(errorOf(db.execute(INSERT)))).toBeUndefined()
    const unknown = await cluster.run(errorOf(client.setSizeLimit(MIB, { database: 'none' })))
    expect(unknown).toMatchObject({ code: 'DATABASE_NOT_FOUND' })
  })

  test('applies at the next leader, after restarts and after a snapshot', async () => {
    const db = await prepare('shop')
    await cluster.run(client.setSizeLimit(40 * PAGE))
    await cluster.run(client.setSizeLimit(80 * PAGE, { database: 'shop' }))
    expect(await fill(db)).toMatchObject({ code: 'DATABASE_FULL' })
    const full = await pagesOf('shop')
    const small = await prepare('small')
    for (const round of ['transfer', 'crash', 'snapshot', 'restart'] as const) {
      const leader = await cluster.awaitLeader()
      const others = cluster.running().filter((i) => i !== leader)
      if (round === 'transfer') await cluster.run(clusterOf(client).transferLeadership())
      else if (round === 'crash') {
        cluster.crash(leader)
        await cluster.until(() => [undefined, leader].indexOf(cluster.leader()) < 0, 'a leader')
        await cluster.startNode(leader)
      } else if (round === 'snapshot') {
        // The node restarts, needs a snapshot, and then becomes the leader.
        const [lagging] = others
        cluster.crash(lagging!)
        const behind = cluster.node(leader).server.replica.state.appliedIndex
        const first = (): number => cluster.node(leader).server.replica.raft.status().firstIndex
        await cluster.run(client.setSizeLimit(90 * PAGE, { database: 'shop' }))
        while (first() <= behind + 10) {
          await cluster.run(db.execute('update t set v = randomblob(3000) where k < 10'))
        }
        await cluster.startNode(lagging!)
        const { nodeId } = cluster.node(lagging!).info
        const caughtUp = (): boolean =>
          cluster.node(lagging!).server.replica.state.appliedIndex > behind + 10
        await cluster.until(caughtUp, 'a snapshot')
        await cluster.run(clusterOf(client).transferLeadership(nodeId))
      } else {
        for (const i of cluster.running()) await cluster.stopNode(i)
        for (const i of [0, 1, 2]) await cluster.launchNode(i)
        await cluster.awaitLeader()
      }
      const error = await fill(db)
      expect(error, round).toMatchObject({ code: 'DATABASE_FULL' })
      const pages = round === 'transfer' || round === 'crash' ? 80 : 90
      expect(error.message, round).toContain(`out of ${((pages * 4) / 1024).toFixed(1)} MiB`)
      expect((await fill(small)).message, round).toContain('(40 pages)')
    }
    expect(await pagesOf('shop')).toBeGreaterThanOrEqual(full)
    const { nodes } = await cluster.run(clusterOf(client).status())
    for (const { status } of nodes) {
      expect(status?.databasePagesMax).toBe(40)
      expect(status?.databases.map(({ name, pagesMax }) => [name, pagesMax])).toEqual([
        ['main', 0],
        ['shop', 90],
        ['small', 0],
      ])
    }
  })

  test('applies to imports and copies', async () => {
    const db = await prepare('shop')
    for (let i = 0; i < 5; i++) await cluster.run(db.execute(INSERT))
    const chunks = await cluster.run(collect(db.export()))
    await cluster.run(client.setSizeLimit(20 * PAGE, { database: 'main' }))
    const refused = await cluster.run(
      errorOf(client.importDatabase('main', Buffer.concat(chunks), { replace: true })),
    )
    expect(refused).toMatchObject({ code: 'DATABASE_FULL' })
    expect(refused?.message).toContain('exceeds the database size limit of 0.1 MiB (20 pages)')
    await cluster.run(client.setSizeLimit(20 * PAGE, { database: 'shop' }))
    expect(await cluster.run(errorOf(client.copyDatabase('shop', 'copy')))).toMatchObject({
      code: 'DATABASE_FULL',
    })
    await cluster.run(client.setSizeLimit(60 * PAGE, { database: 'shop' }))
    await cluster.run(client.copyDatabase('shop', 'copy'))
    const error = await fill(client.database('copy'))
    expect(error.message).toMatch(/database 'copy' .*\(60 pages\)/)
  })
})

describe('the memory of a node', () => {
  const memory = async () =>
    (await cluster.run(clusterOf(client).status())).nodes[0]!.status!.memory

  test('does not limit the growth of databases', async () => {
    await start(1, 48 * MIB)
    const db = await prepare('main')
    const insert = 'insert into t select null, zeroblob(3900) from n, n as m'
    while ((await pagesOf('main')) * PAGE < 36 * MIB) await cluster.run(db.execute(insert))
    expect(
      await cluster.run(errorOf(db.execute('update t set v = zeroblob(3800) where k % 40 = 0'))),
    ).toBeUndefined()
    for (let i = 0; i < 10; i++) await cluster.run(client.copyDatabase('main', `copy-${i}`))
    for (let i = 0; i < 10; i++) await prepare(`new-${i}`)
    expect(await memory()).toMatchObject({ wasmLimitBytes: 48 * MIB })
    expect((await cluster.run(clusterOf(client).status())).problems.join()).not.toContain('memory')
  })

  test('has no space for new databases while a transaction fills it', async () => {
    await start(1, 32 * MIB)
    const db = await prepare('main')
    const transactions = []
    for (let i = 0; (await memory()).growthBytes > 0; i++) {
      const transaction = await cluster.run((await prepare(`held-${i}`)).begin())
      transactions.push(transaction)
      for (let part = 0; part < 4 && (await memory()).growthBytes > 0; part++) {
        await cluster.run(transaction.execute(`${INSERT}, n as m`))
      }
    }
    expect(await cluster.run(errorOf(client.createDatabase('more')))).toMatchObject({
      code: 'MEMORY_LOW',
    })
    const { problems } = await cluster.run(clusterOf(client).status())
    expect(problems.join()).toContain('is low on memory')
    for (const transaction of transactions) await cluster.run(transaction.rollback())
    expect(await cluster.run(errorOf(client.createDatabase('more')))).toBeUndefined()
    expect(await cluster.run(errorOf(db.execute(INSERT)))).toBeUndefined()
  })
})
