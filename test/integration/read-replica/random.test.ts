// Replicas have the state of their position, whatever happens to databases, nodes and connections.

import { buffer } from 'node:stream/consumers'
import type { Client } from '@quorumlite/client'
import { QuorumliteError } from '@quorumlite/wire'
import { openReadReplica, type ReadReplica } from 'quorumlite'
import { expect, test, vi } from 'vitest'
import { scriptToFile } from '../../../packages/cli/src/load/script-to-file.ts'
import { DatabaseCopy } from '../../../packages/quorumlite/src/read-replica/database-copy.ts'
import { SeededRandom } from '../../sim/random.ts'
import { InlineCluster } from '../../support/inline-cluster.ts'
import { scaled } from '../../support/scale.mjs'
import { seeds } from '../../support/seed.ts'

const ROUNDS = scaled(1, { nightly: 100 })
const STEPS = 150
const NAMES = ['main', 'a', 'b']
/** Commits of 3 pages are fragmented, and those of 13 are drafts. */
const LIMITS = {
  fragmentBytesMax: 9 << 10,
  transactionPagesMax: 12,
  checkpointLogBytes: 48 << 10,
  trailingEntries: 4,
  commitHistoryMs: 2_000,
  scrubBytesPerSecond: 0,
}
const TABLE = 'create table if not exists t (id integer primary key, v)'
const SCHEMA = `select group_concat(sql) as sql, (select * from pragma_page_count) as pages,
  (select group_concat(integrity_check) from pragma_integrity_check) as integrity from sqlite_schema`
const ROWS = 'select id, length(v) as bytes, hex(substr(v, -8)) as tail from t'
/** More rows than one batch of an iterator. */
const MANY_ROWS = `with recursive n(i) as (select 1 union all select i + 1 from n limit 300) ${ROWS} cross join n`
const file = await buffer(
  (await scriptToFile(`${TABLE}; insert into t (v) values (randomblob(90000))`)).stream(),
)

function change(client: Client, random: SeededRandom): Promise<unknown> {
  const [name, other] = [random.pick(NAMES), random.pick(NAMES)]
  const write = (sql: string) => () => client.database(name).batch([TABLE, sql])
  const insert = (bytes: number) => write(`insert into t (v) values (randomblob(${bytes}))`)
  return random.pick([
    insert(20),
    insert(20),
    insert(20_000),
    insert(20_000),
    insert(150_000),
    write('update t set v = randomblob(length(v)) where id % 3 = 0'),
    write('delete from t where id % 2 = 0 or length(v) > 100000'),
    write(`alter table t add c${Math.floor(random.next() * 1e9)}`),
    () => client.database(name).execute('vacuum'),
    () => client.createDatabase(name),
    () => client.copyDatabase(name, other),
    () => (random.chance(0.5) ? client.dropDatabase(name) : client.createDatabase(other)),
    () => client.importDatabase(name, file, { replace: true }),
  ])()
}

/** The content of a database, or the code of the error that says that it has none. */
async function describeRemote(client: Client, name: string): Promise<string> {
  const read = (sql: string) => client.database(name).query(sql).catch(codeOf)
  return JSON.stringify([await read(SCHEMA), await read(ROWS)])
}

/** Undefined if it says that it cannot be read. */
function describeReplica(replica: ReadReplica): string | undefined {
  const [schema, rows] = [SCHEMA, ROWS].map((sql) => attempt(() => replica.query(sql)))
  return schema === 'STALE' ? undefined : JSON.stringify([schema, rows])
}

function attempt<T>(read: () => T): T | string {
  try {
    return read()
  } catch (error) {
    return codeOf(error)
  }
}

function codeOf(error: unknown): string {
  if (error instanceof QuorumliteError) return error.code
  throw error
}

/** Returns a check that an iterator which has begun now still has the present rows. */
function beginIteration(replica: ReadReplica): () => void {
  const expected = attempt(() => replica.query(MANY_ROWS))
  if (typeof expected === 'string' || expected.length === 0) return () => undefined
  const iterator = replica.prepare(MANY_ROWS).iterate()
  const first = iterator.next().value
  return () => {
    const rows = attempt(() => [first, ...iterator])
    if (rows !== 'SNAPSHOT_TOO_OLD') expect(JSON.stringify(rows)).toBe(JSON.stringify(expected))
  }
}

test.each(seeds(ROUNDS))('replicas equal the cluster, with seed %i', async (seed) => {
  const cluster = await InlineCluster.start({ seed, fanOut: 4, node: { limits: LIMITS } })
  const random = new SeededRandom(seed)
  const options = { timeoutMs: 60_000, waitForMajority: true }
  const client = await cluster.connect(options)
  const [steady, remote] = [await cluster.connect(options), await cluster.connect(options)]
  for (const name of NAMES) await cluster.run(client.createDatabase(name, { ifNotExists: true }))
  const open = (of: Client, name: string) => cluster.run(openReadReplica(of, name))
  const replicas: ReadReplica[] = []
  for (const name of NAMES) replicas.push(await open(steady, name), await open(remote, name))
  const applies = vi.spyOn(DatabaseCopy.prototype, 'apply')
  const loads = vi.spyOn(DatabaseCopy.prototype, 'load')

  /** Each state begins after the index of the one before, and not after its own. */
  const states: { index: number; contents: Map<string, string> }[] = []
  const record = async (): Promise<void> => {
    const contents = new Map<string, string>()
    for (const name of NAMES) contents.set(name, await describeRemote(client, name))
    await client.databases()
    states.push({ index: client.position!.index, contents })
  }
  const seen: { name: string; index: number; content: string }[] = []
  const look = (): void => {
    for (const replica of replicas) {
      const content = describeReplica(replica)
      if (content) seen.push({ name: replica.name, index: replica.position.index, content })
    }
  }
  const expectCurrent = async (replica: ReadReplica): Promise<void> => {
    await cluster.run(random.chance(0.5) ? replica.sync() : replica.waitFor(client.position))
    expect(describeReplica(replica)).toBe(states.at(-1)!.contents.get(replica.name))
  }
  await cluster.run(record())

  let [endIteration, isCutOff] = [(): void => undefined, false]
  for (let step = 0; step < STEPS; step++) {
    const writing = change(client, random).catch(codeOf)
    await cluster.clock.advance(random.next() * random.pick([1, 5, 30]))
    look()
    const victim = random.chance(0.08) ? await cluster.awaitLeader() : undefined
    if (victim !== undefined) cluster.crash(victim, random.pick([undefined, 'suffix'] as const))
    await cluster.run(writing.then(record))
    look()
    if (random.chance(0.3)) await expectCurrent(replicas[2 * Math.floor(random.next() * 3)]!)
    if (victim !== undefined) await cluster.startNode(victim)
    if (random.chance(0.1)) {
      endIteration()
      endIteration = beginIteration(random.pick(replicas))
    }
    if (random.chance(0.06)) {
      isCutOff = !isCutOff
      // The nodes forget the commits that the client has missed.
      if (!isCutOff) await cluster.clock.advance(5_000)
      if (!isCutOff) cluster.network.heal()
      else for (const { peerId } of cluster.machines) cluster.network.partition(peerId, 'client-2')
    }
    // One more replica makes the shared stream start again.
    if (random.chance(0.05)) {
      const name = random.pick(NAMES)
      const extra = await open(steady, name).catch(codeOf)
      if (typeof extra === 'string') expect(states.at(-1)!.contents.get(name)).toContain(extra)
      else replicas.push(extra)
    }
  }
  cluster.network.heal()
  for (const replica of replicas) await expectCurrent(replica)
  endIteration()

  for (const { name, index, content } of seen) {
    const next = Math.max(
      0,
      states.findLastIndex((state) => state.index <= index),
    )
    const possible = states.slice(next, next + 2).map(({ contents }) => contents.get(name))
    expect(possible, `${name} at ${index}`).toContain(content)
  }
  // A replica that starts again would hide a wrong change.
  expect(applies.mock.results.filter(({ type }) => type === 'throw')).toEqual([])
  const failures = loads.mock.settledResults.filter(({ type }) => type === 'rejected')
  for (const { value } of failures) expect(value).toBeInstanceOf(QuorumliteError)
  // Vitest keeps the recorded calls of a restored mock, and these hold the memory of every replica.
  vi.clearAllMocks().restoreAllMocks()
  for (const replica of replicas) await replica.close()
  expect(cluster.failures).toEqual([])
  await cluster.close()
})
