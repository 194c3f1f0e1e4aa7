// A single instance without a persistent volume is upgraded, and set back to the previous release.
//
// @module-tag posix

import { join } from 'node:path'
import { CLUSTER_VERSION_MIN } from '@quorumlite/wire'
import * as current from 'quorumlite'
import { expect, test } from 'vitest'
import { directoryForTest } from '../support/directories.ts'
import { buildPreviousRelease, fileOf } from './previous-release.ts'

const release = buildPreviousRelease()

test.runIf(release)('instances of both releases succeed each other', async () => {
  const previous = (await import(fileOf(release!, 'quorumlite', 'src/index.ts'))) as typeof current
  const url = join(directoryForTest(), 'archive')
  const durations = { ltxEveryMs: 1_000, closeTimeoutMs: 120_000 }
  const reasons: string[] = []
  const start = (build: typeof current): Promise<current.Quorumlite> =>
    build.open({
      dataDir: directoryForTest(),
      bootstrap: true,
      archive: { url, ifExists: 'restore', ...durations },
      onWaiting: (reason) => reasons.push(reason),
      onEvent: () => undefined,
    })
  let rows = 0
  const writeAndClose = async (ql: current.Quorumlite): Promise<void> => {
    await ql.db.execute('create table if not exists t (v); insert into t values (1)')
    expect(await ql.db.query('select * from t')).toHaveLength(++rows)
    expect(await ql.close()).toEqual({})
  }
  await writeAndClose(await start(previous))
  const old = await start(previous)
  await expect.poll(async () => (await old.cluster.status()).archive?.state).toBe('following')
  const starting = start(current)
  await expect.poll(() => reasons.join()).toContain(`(${old.node.clusterId}) may still be running`)
  await writeAndClose(old)
  await writeAndClose(await starting)
  for (const build of [previous, current]) await writeAndClose(await start(build))
})

test('an automatic restore respects clusterVersionMax', async () => {
  const url = join(directoryForTest(), 'archive')
  for (const sql of ['create table t (v)', 'insert into t values (1)']) {
    await using ql = await current.open({
      dataDir: directoryForTest(),
      bootstrap: true,
      archive: { url, ifExists: 'restore', closeTimeoutMs: 120_000 },
      limits: { clusterVersionMax: CLUSTER_VERSION_MIN },
      onEvent: () => undefined,
    })
    await ql.db.execute(sql)
    expect((await ql.cluster.status()).clusterVersion).toBe(CLUSTER_VERSION_MIN)
  }
})
