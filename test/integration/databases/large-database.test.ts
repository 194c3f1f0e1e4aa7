import { clusterOf } from '@quorumlite/cluster'
import type { Client } from '@quorumlite/client'
import { errorOf } from '@quorumlite/harness/errors'
import { ProcessCluster } from '@quorumlite/harness/process-cluster'
import { QuorumliteError } from '@quorumlite/wire'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { scaled } from '../../support/scale.mjs'

// On three processes, a database grows to its limit, is reduced by VACUUM, and is loaded after a
// restart. Above 256 MiB, which the nightly run reaches, VACUUM needs a draft.

const MIB = 2 ** 20
const SIZE_MIB = scaled(40, { nightly: 300 })
/** A few MiB, so that a statement takes less than a second on a busy machine. */
const ROWS_PER_WRITE = Math.min(1_024, SIZE_MIB * 16)
const ROW_BYTES = 4_000
const LIMIT_MS = 20 * 60_000
/** A follower with a slow disk may need a snapshot of the whole database after the writes. */
const TIMEOUT_MS = 10 * 60_000

let cluster: ProcessCluster
let client: Client

beforeAll(async () => {
  cluster = await ProcessCluster.start(3)
  client = await cluster.connect({ timeoutMs: 120_000 })
  await client.createDatabase('other')
  await client.database('other').execute('create table t (id integer primary key)')
}, 60_000)

afterAll(() => cluster[Symbol.asyncDispose]())

async function terms(): Promise<(number | undefined)[]> {
  return (await clusterOf(client).status()).nodes.map(({ status }) => status?.term)
}

async function pages(): Promise<number> {
  const databases = await client.databases()
  return databases.find(({ name }) => name === 'main')!.pageCount
}

const insert = `insert into big (data) with recursive n(i) as (select 1 union all select i + 1 from n where i < ${ROWS_PER_WRITE})
  select randomblob(${ROW_BYTES}) from n`

test(
  'a database grows up to its limit, and others are not affected',
  { timeout: LIMIT_MS },
  async () => {
    const before = await terms()
    await client.setSizeLimit(SIZE_MIB * MIB, { database: 'main' })
    await client.execute('create table big (id integer primary key, data blob)')
    let full: QuorumliteError | undefined
    while (!full) full = await errorOf(client.execute(insert))
    expect(full).toMatchObject({ code: 'DATABASE_FULL' })
    expect(full.message).toContain(`out of ${SIZE_MIB}.0 MiB`)
    expect((await pages()) * 4096).toBeGreaterThan(SIZE_MIB * MIB - 2 * ROWS_PER_WRITE * 4096)
    await client.database('other').execute('insert into t default values')
    expect(await terms()).toEqual(before)
    expect(new Set(await cluster.checksums(client, 'main', TIMEOUT_MS)).size).toBe(1)
  },
)

test('a follower loads the database after a restart', { timeout: LIMIT_MS }, async () => {
  const i = ((await cluster.leader(client)) + 1) % 3
  await cluster.nodes[i]!.kill()
  const node = await cluster.startNode(i)
  const [row] = await client.query('select count(*) as n from big', [], {
    readFrom: node.ready.nodeId,
    consistency: 'session',
    timeoutMs: TIMEOUT_MS,
  })
  expect(row!['n']).toBeGreaterThan((SIZE_MIB * 200) / 2)
  expect(new Set(await cluster.checksums(client, 'main', TIMEOUT_MS)).size).toBe(1)
})

test('VACUUM shrinks the database', { timeout: LIMIT_MS }, async () => {
  const before = await terms()
  const full = await pages()
  const options = { timeoutMs: 120_000 }
  // First the whole database, then half of it.
  expect(await errorOf(client.execute('vacuum', [], options))).toBeUndefined()
  expect(await pages()).toBeLessThanOrEqual(full)
  await client.execute('delete from big where id % 2 = 0', [], options)
  await client.execute('vacuum', [], options)
  expect(await pages()).toBeLessThan(0.6 * full)
  await client.execute(insert)
  expect(await terms()).toEqual(before)
  expect(new Set(await cluster.checksums(client, 'main', TIMEOUT_MS)).size).toBe(1)
})
