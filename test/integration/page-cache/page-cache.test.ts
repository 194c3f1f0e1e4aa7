// A client with a page cache, while the database and the cluster change around it.

import type { Client, Database } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { sleep } from '@quorumlite/runtime'
import { BudgetedReader } from '@quorumlite/sql'
import {
  checksumAt,
  COMMIT_HEADER,
  readCommitField,
  toBuffer,
  type FetchedPages,
  type FetchPages,
} from '@quorumlite/wire'
import { expect, onTestFinished, test, vi } from 'vitest'
import { RecentCommits } from '../../../packages/core/sql/src/execution/recent-commits.ts'
import { SeededRandom } from '../../sim/random.ts'
import { InlineCluster, type InlineClusterOptions } from '../../support/inline-cluster.ts'
import { InlineFleet } from '../../support/inline-fleet.ts'
import { ObservedPageCache } from '../../support/observed-page-cache.ts'
import { scaled } from '../../support/scale.mjs'
import { seeds } from '../../support/seed.ts'
import { startTenants } from '../access/tenants.ts'

const series = (count: number): string =>
  `with recursive n(i) as (select 1 union all select i + 1 from n where i < ${count})`
/** `t` has one row in each of 100 pages. */
const SCHEMA = `create table t (id integer primary key, n, pad); create table other (v);
  ${series(100)} insert into t select i, 0, 'original' || hex(zeroblob(1500)) from n`
const SCAN = 'select total(n) as n, count(*) as count from t'

interface Scene {
  readonly cluster: InlineCluster
  readonly cache: ObservedPageCache
  /** The client with the cache. */
  readonly db: Client
  readonly plain: Client
  readonly mismatches: string[]
  /** Runs transactions until the cache has loaded, and resets its records. */
  readonly warmUp: (db?: Database) => Promise<void>
}

const read = async (db: Database, sql = SCAN): Promise<unknown[]> => [
  ...(await db.transaction((tx) => tx.query(sql))),
]
const increment = (db: Database, id = 1): Promise<unknown> =>
  db.transaction(async (tx) => {
    const [row] = await tx.query<{ n: number }>('select n from t where id = ?', [id])
    await tx.execute('update t set n = ? where id = ?', [row!.n + 1, id])
  })

async function withCache(
  body: (scene: Scene) => Promise<void>,
  { pages = 4_096, ...options }: Partial<InlineClusterOptions> & { pages?: number } = {},
): Promise<void> {
  const cluster = await InlineCluster.start({ seed: 1, ...options })
  onTestFinished(() => cluster.close())
  const cache = new ObservedPageCache(pages)
  const mismatches: string[] = []
  cache.onMismatch = (sql) => void mismatches.push(sql)
  const [db, plain] = [await cluster.connect(cache.options), await cluster.connect()]
  const warmUp = async (database: Database = db): Promise<void> => {
    for (let i = 0; i < 3; i++) await read(database).then(() => sleep(cluster.clock, 100))
    cache.reset()
  }
  await cluster.run(plain.execute(SCHEMA).then(() => warmUp()))
  await cluster.run(body({ cluster, cache, db, plain, mismatches, warmUp }), 600_000)
  expect(mismatches).toEqual([])
  expect(cluster.failures).toEqual([])
}

test("a warm cache follows other clients' commits without fetching a page", () =>
  withCache(async ({ cluster, cache, db, plain }) => {
    await plain.execute('update t set n = 1; insert into t values (101, 1, zeroblob(9000))')
    await increment(db)
    expect(await read(db)).toEqual([{ n: 102, count: 101 }])
    expect(cache).toMatchObject({ paths: ['local', 'local'], fetchedPages: 0 })
    const { metrics } = await cluster.node(0).collectMetrics()
    const [hits, misses] = metrics['quorumlite_page_cache_reads_total']!.samples
    expect(misses!.value).toBeGreaterThan(0)
    expect(hits!.value).toBeGreaterThan(100)
    expect(metrics['quorumlite_slow_paths_total']!.samples).toMatchObject([
      { labels: { call: 'transaction', reason: 'cache_miss' } },
    ])
  }))

test('a query outside a transaction sees the transactions that this one builds on', () =>
  withCache(async ({ cache, db, plain }) => {
    const incrementFromOutside = (): Promise<unknown> =>
      db.transaction(async (tx) => {
        const [row] = await db.query<{ n: number }>('select n from t where id = 1')
        await tx.execute('update t set n = ? where id = 1', [row!.n + 1])
      })
    await Promise.all(Array.from({ length: 4 }, incrementFromOutside))
    expect(cache.paths).toEqual(Array(4).fill('local'))
    expect(await read(plain)).toEqual([{ n: 4, count: 100 }])
  }))

test('an owner uses the cache only while its disk is slow', () =>
  withCache(async ({ cluster }) => {
    const cache = new ObservedPageCache(64)
    const owner = await cluster.connectingEmbedded(1, cache.options)
    await increment(owner)
    expect(cache.paths).toEqual([])
    using _slow = vi.spyOn(BudgetedReader.prototype, 'isDiskSlow', 'get').mockReturnValue(true)
    for (let i = 0; i < 2; i++) await increment(owner)
    expect(cache.paths).toEqual(['cache_miss', 'local'])
  }))

const LARGE = `${series(600)} insert into other select randomblob(4000) from n`

test.each<[string, (scene: Scene) => Promise<unknown>]>([
  ['a fragmented commit', ({ plain }) => plain.execute(LARGE)],
  ['a long write', ({ plain }) => plain.transaction((tx) => tx.execute(LARGE), { long: true })],
  [
    'a VACUUM that shrinks the file',
    async ({ plain, warmUp }) => {
      await plain.execute('vacuum')
      await plain.execute(LARGE)
      await warmUp()
      await plain.execute('delete from other')
      await plain.execute('vacuum')
    },
  ],
  ['a failover', async ({ cluster }) => cluster.crash(0)],
  [
    'a failover after a fragmented commit',
    ({ cluster, plain }) => plain.execute(LARGE).then(() => cluster.crash(0)),
  ],
])('the cache keeps the pages that %s has not changed', (_, change) =>
  withCache(async (scene) => {
    const { cache, db, plain } = scene
    await plain.execute('update t set n = 7 where id = 50')
    await change(scene)
    expect(await read(db)).toEqual([{ n: 7, count: 100 }])
    expect(cache.paths).toEqual(['local'])
    expect(cache.updates[0]!.from).not.toBe('')
    expect(cache.missed.length).toBeLessThan(4)
  }),
)

test('a purge removes deleted rows from the commits that are kept for caches', () =>
  withCache(async ({ plain }) => {
    using add = vi.spyOn(RecentCommits.prototype, 'add')
    const isKept = (): boolean =>
      add.mock.calls.some(
        ([, { encoded }]) => encoded && toBuffer(encoded).includes('confidential'),
      )
    await plain.execute("insert into other values ('confidential')")
    await plain.execute('delete from other')
    expect(isKept()).toBe(true)
    await clusterOf(plain).purge()
    expect(isKept()).toBe(false)
  }))

test('a node omits the pages that have changed since the requested version', async () => {
  const { run, root, tokenFor, openRaw } = await startTenants({ nodes: 1 })
  const raw = await openRaw(await tokenFor('tenant', 'admin', 'shop'))
  const fetchPages = async (checksum: string): Promise<FetchedPages> => {
    const value = { database: 'shop', checksum, missed: 2, prefetched: [1] }
    return (await raw.ask({ kind: 'fetchPages', value })).value as FetchedPages
  }
  const { checksum, pageNumbers } = await fetchPages('')
  expect(pageNumbers).toEqual([2, 1])
  await run(root.database('shop').execute('insert into t values (1)'))
  expect(await fetchPages(checksum)).toMatchObject({ checksum, pageNumbers: [1] })
})

test('the cache follows a database that is replaced by an import, or dropped and recreated', () =>
  withCache(async ({ cache, db, plain, warmUp }) => {
    const tenant = db.database('tenant')
    const replacements = [
      () => plain.copyDatabase('main', 'tenant'),
      () => plain.importDatabase('tenant', plain.export(), { replace: true }),
      () => plain.dropDatabase('tenant').then(() => plain.copyDatabase('main', 'tenant')),
    ]
    for (const replace of replacements) {
      await plain.execute('update t set n = n + 1')
      await replace()
      expect(await read(tenant)).toEqual(await read(plain))
      await warmUp(tenant)
      await increment(tenant)
      expect(cache.paths).toEqual(['local'])
    }
  }))

test.each(seeds(scaled(2, { nightly: 50 })))(
  'the cache equals the database after random growth, truncation and leader changes (seed %d)',
  (seed) => {
    const random = new SeededRandom(seed)
    const changes: ((db: Client) => Promise<unknown>)[] = [
      (db) =>
        db.execute(
          `${series(1 + random.below(30))} insert into other select randomblob(i * 200) from n`,
        ),
      (db) => db.execute(`insert into other values (zeroblob(${random.below(40_000)}))`),
      (db) => db.execute(`delete from other where rowid % ${1 + random.below(3)} = 0`),
      (db) => db.execute('vacuum'),
      (db) =>
        db.transaction((tx) => tx.execute('update other set v = substr(v, 9)'), { long: true }),
      (db) => clusterOf(db).transferLeadership(),
    ]
    return withCache(
      async ({ cache, db, plain }) => {
        await plain.execute('drop table t')
        for (let round = 0; round < 25; round++) {
          for (let i = random.below(4); i >= 0; i--) await random.pick(changes)(plain)
          // The leader compares each result.
          await db.transaction(async (tx) => {
            for (const { id } of await plain.query<{ id: number }>('select rowid id from other'))
              await tx.query('select v from other where rowid = ?', [id])
          })
        }
        expect(cache.paths).toContain('local')
      },
      { seed },
    )
  },
)

test('a stale cache commits nothing wrong, and the client recovers', () =>
  withCache(async ({ cache, db, plain, mismatches, warmUp }) => {
    await increment(plain)
    const pass = cache.onUpdate
    cache.onUpdate = (update) => ({
      ...update,
      baseChecksum: checksumAt(update.commits, COMMIT_HEADER.checksumAfter),
      basePageCount: readCommitField(update.commits, COMMIT_HEADER.pageCount),
      commits: new Uint8Array(0),
    })
    await expect(increment(db)).rejects.toMatchObject({ code: 'TRANSACTION_LOST' })
    expect(mismatches.splice(0)).toHaveLength(1)
    cache.onUpdate = pass
    await warmUp()
    await increment(db)
    expect(cache.paths).toEqual(['local'])
    expect(await read(plain)).toEqual([{ n: 2, count: 100 }])
  }))

test.each(seeds(scaled(1, { nightly: 30 })))(
  'corrupted pages and updates commit nothing wrong, and the client recovers (seed %d)',
  (seed) =>
    withCache(async ({ cluster, cache, db, plain, mismatches, warmUp }) => {
      const random = new SeededRandom(seed)
      const { onFetched, onUpdate } = cache
      const corrupt = (bytes: Uint8Array): Uint8Array => {
        const share = random.pick([0.001, 0.01, 0.5])
        return bytes.map((byte) => (random.chance(share) ? random.below(256) : byte))
      }
      let committed = 0
      const attempt = (): Promise<unknown> =>
        increment(db, 1 + random.below(100)).then(() => committed++, String)
      for (let round = 0; round < 12; round++) {
        if (round % 3 === 0) cache.onUpdate = (it) => ({ ...it, commits: corrupt(it.commits) })
        else cache.onUpdate = (it) => ({ ...it, from: '' })
        cache.onFetched = (it) => ({ ...it, data: corrupt(it.data) })
        for (let i = 0; i < 3; i++) await attempt()
        Object.assign(cache, { onFetched, onUpdate })
        // Damage is noticed when a statement reads it.
        for (let i = 0; i < 3; i++)
          await read(db, 'select sum(id * n + instr(pad, 1)) from t').catch(String)
        await sleep(cluster.clock, 1_000)
      }
      await sleep(cluster.clock, 60_000)
      await plain.execute('update t set pad = hex(randomblob(1500))')
      for (let i = 0; i < 30; i++) await attempt()
      await warmUp()
      await attempt()
      expect(cache.paths).toEqual(['local'])
      expect(await read(plain)).toEqual([{ n: committed, count: 100 }])
      expect(mismatches.splice(0)).not.toEqual([])
    }),
)

test('an undersized cache waits for no more pages than it runs statements, and scans on the leader', () =>
  withCache(
    async ({ cache, db }) => {
      // Each commit also empties SQLite's own cache.
      for (let i = 0; i < 100; i++)
        await db.transaction((tx) => tx.execute('insert into other select total(n) from t'))
      expect(new Set(cache.paths)).toEqual(new Set(['cache_miss']))
      // The last miss of each transaction is fetched in the background.
      expect(cache.missed.length).toBeLessThanOrEqual(64 + 2 * 100)
      expect(cache.fetchedPages).toBeLessThanOrEqual(cache.missed.length)
    },
    { pages: 8 },
  ))

test('a transaction moves to the leader if no page arrives, and its function runs once', () =>
  withCache(
    async ({ cache, db, plain }) => {
      cache.onFetched = () => undefined
      await Promise.all([increment(db, 70), increment(db, 80)])
      expect(cache.paths).toEqual(['cache_miss', 'cache_miss'])
      expect(await read(plain)).toEqual([{ n: 2, count: 100 }])
    },
    { pages: 8 },
  ))

test('pages come from the leader for a while after the local node has failed to answer', () =>
  withCache(
    async ({ cluster, cache, db }) => {
      cache.localNode = vi.fn<FetchPages>().mockResolvedValue(undefined)
      for (const id of [60, 70, 80]) await increment(db, id)
      expect(cache.paths).toEqual(Array(3).fill('local'))
      expect(cache.localNode).toHaveBeenCalledTimes(1)
      await sleep(cluster.clock, 5_000)
      await increment(db, 90)
      expect(cache.localNode).toHaveBeenCalledTimes(2)
    },
    { pages: 8 },
  ))

test('a transaction that is aborted while it waits for a page leaves nothing behind', () =>
  withCache(
    async ({ cache, db, plain }) => {
      const abort = new AbortController()
      const aborted = db.transaction(
        async (tx) => {
          await tx.execute('update t set n = 100 where id = 60')
          cache.onMiss = () => queueMicrotask(() => abort.abort())
          await tx.execute('update t set n = 100 where id = 70')
        },
        { signal: abort.signal },
      )
      await Promise.all([expect(aborted).rejects.toThrow('abort'), increment(db, 70)])
      expect(await read(plain)).toEqual([{ n: 1, count: 100 }])
    },
    { pages: 8 },
  ))

test('transactions on a schema of 2,000 tables become local', () =>
  withCache(async ({ cache, db, plain }) => {
    const columns = 'id integer primary key, name text not null, owner integer, created text'
    await plain.execute(
      Array.from({ length: 2_000 }, (_, i) => `create table t${i} (${columns})`).join(';'),
    )
    for (let i = 0; i < 15; i++) await increment(db)
    expect(cache.paths.slice(-5)).toEqual(Array(5).fill('local'))
  }))

test('the cache follows a database that moves to another cluster', async () => {
  const fleet = await InlineFleet.start({ seed: 1, nodes: 1 })
  onTestFinished(() => fleet.close())
  const cache = new ObservedPageCache(1_024)
  const client = await fleet.connect(cache.options)
  const db = client.database('tenant')
  await fleet.run(client.createDatabase('tenant', { cluster: 'c1' }))
  await fleet.run(db.execute(SCHEMA))
  let count = 0
  for (const cluster of ['c2', 'c1']) {
    const move = { isDone: false }
    const moved = client.move('tenant', cluster).finally(() => (move.isDone = true))
    for (; !move.isDone; count++) await fleet.run(increment(db).then(() => sleep(fleet.clock, 20)))
    await moved
    await fleet.run(increment(db))
    count++
    expect(cache.paths.at(-1)).toBe('local')
  }
  expect(await fleet.run(read(db))).toEqual([{ n: count, count: 100 }])
})

test('status suggests the cache while clients without one hold the write lock most of the time', () =>
  withCache(async ({ cluster, db, plain }) => {
    cluster.network.setDelay({ minMs: 5, maxMs: 5 })
    const isSuggested = async (): Promise<boolean> =>
      JSON.stringify((await clusterOf(plain).status()).problems).includes('pageCacheBytes option')
    const load = async (client: Client, pauseMs: number): Promise<void> => {
      for (const endMs = cluster.clock.nowMs() + 20_000; cluster.clock.nowMs() < endMs;) {
        await client.transaction(async (tx) => {
          await tx.query('select 1')
          await sleep(cluster.clock, 60)
        })
        await sleep(cluster.clock, pauseMs)
      }
    }
    await load(db, 0)
    await load(plain, 100)
    expect(await isSuggested()).toBe(false)
    await load(plain, 0)
    expect(await isSuggested()).toBe(true)
    await sleep(cluster.clock, 61_000)
    expect(await isSuggested()).toBe(false)
  }))
