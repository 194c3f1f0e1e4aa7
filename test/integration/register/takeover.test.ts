// The takeover of a file, with an instance that stops or pauses before each of its steps.

import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { withResolvers } from '@quorumlite/runtime'
import type { Quorumlite } from 'quorumlite'
import { createTestCluster, createTestDatabase, type TestCluster } from 'quorumlite/testing'
import { expect, onTestFinished, test } from 'vitest'
import { Coordination } from '../../../packages/quorumlite/src/register/coordination.ts'
import { readLocalFile, takeOver } from '../../../packages/quorumlite/src/register/takeover.ts'
import { directoryOfTest } from '../lifecycle/hosting/service-process.ts'

async function createFile(value: string): Promise<string> {
  await using db = await createTestDatabase()
  await db.execute(`create table t (v); insert into t values ('${value}')`)
  const path = join(directoryOfTest(), 'app.db')
  writeFileSync(path, await buffer(db.export()))
  return path
}

/** Starts an instance. `beforeStep` is awaited before each of its writes, and before its import. */
async function start(ql: Quorumlite, path = '/absent.db', beforeStep?: () => Promise<void>) {
  const stopping = new AbortController()
  onTestFinished(() => stopping.abort())
  const importDatabase: Quorumlite['client']['importDatabase'] = async (...args) => {
    await beforeStep?.()
    return ql.client.importDatabase(...args)
  }
  const createDatabase = ql.client.createDatabase.bind(ql.client)
  const { db, cluster, node } = ql
  const view = {
    db,
    cluster,
    node,
    database: ql.database.bind(ql),
    client: { importDatabase, createDatabase },
  }
  const coordination = new Coordination(view as Quorumlite, () => undefined, stopping.signal)
  const write = coordination.write.bind(coordination)
  coordination.write = async (...args) => {
    await beforeStep?.()
    return write(...args)
  }
  await takeOver(await readLocalFile(path), coordination)
}

const valuesOf = async ({ db }: TestCluster) =>
  (await db.query<{ v: string }>('select v from t')).map(({ v }) => v)

test.each([0, 1, 2])(
  'loses no write if the instance with the file pauses at step %i',
  async (step) => {
    await using cluster = await createTestCluster()
    const path = await createFile('of the file')
    const [paused, resumed] = [withResolvers<void>(), withResolvers<void>()]
    let count = 0
    const first = start(cluster.node(1), path, async () => {
      if (count++ !== step) return
      paused.resolve()
      await resumed.promise
    })
    const others = [0, 2].map(async (i) => {
      await start(cluster.node(i))
      await cluster.node(i).db.execute("insert into t values ('new')")
    })
    await paused.promise
    // To the others, the pause is a crash. A second process of that machine is the restart.
    await Promise.all([start(cluster.node(1), path), ...others])
    resumed.resolve()
    await first
    await start(cluster.node(1), path)
    expect(await valuesOf(cluster)).toEqual(['of the file', 'new', 'new'])
  },
)

test('refuses different files on all instances, and goes on when only one is left', async () => {
  await using cluster = await createTestCluster()
  const paths = [await createFile('a'), await createFile('b'), undefined]
  const startAll = () => Promise.allSettled(paths.map((path, i) => start(cluster.node(i), path)))
  const refusal = { reason: { message: expect.stringContaining('have different files') as string } }
  expect(await startAll()).toMatchObject([refusal, refusal, refusal])
  rmSync(paths[0]!)
  expect((await startAll()).map(({ status }) => status)).not.toContain('rejected')
  expect(await valuesOf(cluster)).toEqual(['b'])
  await expect(start(cluster.node(2), await createFile('c'))).rejects.toThrow('has not taken over')
})

test.each([
  ['takes a late file over while there is no table', 'pragma user_version = 0', 'of the file'],
  ['refuses a late file once there is a table', "create table t as select 'own' as v", 'own'],
])('a cluster that began without a file %s', async (_, sql, expected) => {
  await using cluster = await createTestCluster()
  await Promise.all([0, 1, 2].map((i) => start(cluster.node(i))))
  await cluster.db.execute(sql)
  const [outcome] = await Promise.allSettled([
    start(cluster.node(0), await createFile('of the file')),
  ])
  expect(outcome.status).toBe(expected === 'own' ? 'rejected' : 'fulfilled')
  expect(await valuesOf(cluster)).toEqual([expected])
})
