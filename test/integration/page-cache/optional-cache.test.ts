// The page cache of a client that has not asked for one.

import type { Client, ConnectOptions } from '@quorumlite/client'
import { clusterOf } from '@quorumlite/cluster'
import { createOptionalPageCache } from '@quorumlite/node'
import { sleep } from '@quorumlite/runtime'
import type { PageCache } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { startTenants, type Tenants } from '../access/tenants.ts'

interface Observed {
  readonly db: Client
  readonly paths: string[]
  readonly caches: PageCache[]
  /** Runs transactions, and returns how many of them were local. */
  readonly transact: (
    count: number,
    options?: { pauseMs?: number; database?: string },
  ) => Promise<number>
}

async function connect(
  { cluster, run }: Tenants,
  options: Partial<ConnectOptions> = {},
): Promise<Observed> {
  const [paths, caches] = [[] as string[], [] as PageCache[]]
  const loadPageCache: ConnectOptions['loadPageCache'] = async (clock, random) => {
    const cache = createOptionalPageCache(2 ** 20, clock, random)
    caches.push(Object.assign(cache, { countTransaction: (path: string) => paths.push(path) }))
    return cache
  }
  const db = await cluster.connect({ database: 'shop', loadPageCache, ...options })
  const transact: Observed['transact'] = async (count, { pauseMs = 1, database = 'shop' } = {}) => {
    paths.length = 0
    for (let i = 0; i < count; i++) {
      await run(db.database(database).transaction((tx) => tx.execute('insert into t values (1)')))
      await run(sleep(cluster.clock, pauseMs))
    }
    return paths.filter((path) => path === 'local').length
  }
  return { db, paths, caches, transact }
}

test('is loaded only once the client runs transactions regularly', async () => {
  const tenants = await startTenants({ nodes: 1 })
  const [client, disabled] = [await connect(tenants), await connect(tenants, { pageCacheBytes: 0 })]
  await client.transact(22, { pauseMs: 4_000 })
  await disabled.transact(30)
  expect([client.caches, disabled.caches]).toEqual([[], []])
  await client.transact(40)
  expect(await client.transact(5)).toBe(5)
})

test('is used only where the token allows it, without an error or a denial', async () => {
  const tenants = await startTenants({ nodes: 1 })
  const { tokenFor, run, access, audits } = tenants
  const writer = await connect(tenants, {
    secret: undefined,
    token: (await tokenFor('w', 'write', 'shop')).token,
  })
  await writer.transact(30)
  expect(writer.caches).toEqual([])

  await run(access.grant('a', 'write', 'bank'))
  const admin = await connect(tenants, {
    secret: undefined,
    token: (await tokenFor('a', 'admin', 'shop')).token,
  })
  await admin.transact(40)
  expect(await admin.transact(5)).toBe(5)
  expect(await admin.transact(5, { database: 'bank' })).toBe(0)
  expect(JSON.stringify(audits())).not.toMatch(/denied/i)
})

test('never waits for a page before it has saved a round trip', async () => {
  const tenants = await startTenants({ nodes: 1 })
  const client = await connect(tenants)
  await client.transact(20)
  await tenants.cluster.until(() => client.caches[0]?.versionOf('shop') === '', 'SQLite')
  await client.transact(1)
  expect(client.paths).toEqual(['cache_miss'])
})

test('is emptied by a purge', async () => {
  const tenants = await startTenants()
  const client = await connect(tenants)
  await client.transact(40)
  expect(client.caches[0]!.versionOf('shop')).toMatch(/^\w{16}$/)
  await tenants.run(clusterOf(tenants.root).purge())
  expect(client.caches[0]!.versionOf('shop')).toBeFalsy()
  await client.transact(20)
  expect(await client.transact(5)).toBe(5)
})
