import { STREAM_REQUESTS_MAX } from '@quorumlite/wire'
import { expect } from 'vitest'
import { DEFAULT_NODE_LIMITS as NODE } from '../../../packages/core/node/src/api/resolve-limits.ts'
import { QUERIES_PER_STREAM_MAX } from '../../../packages/core/node/src/server/quotas/query-slots.ts'
import { query } from '../../support/raw-client.ts'
import type { LimitCases, Scene } from './limit-case.ts'
import { begin, expectProblem, flood, lowered, step, usageOf, wait } from './scene-steps.ts'

const ENDLESS =
  'with recursive n(i) as (select 1 union all select i + 1 from n) select zeroblob(20) from n'

export const READ_LIMITS: LimitCases = {
  requestsPerStreamMax: {
    value: STREAM_REQUESTS_MAX,
    async exceed(scene) {
      const { position } = await scene.cluster.run(scene.client.query('select 1'))
      const value = { position: { ...position, index: 1e9 } }
      await flood(scene, await scene.openRaw(), STREAM_REQUESTS_MAX + 1, () => ({
        kind: 'waitFor',
        value,
      }))
    },
  },
  queriesPerStreamMax: {
    value: QUERIES_PER_STREAM_MAX,
    async exceed(scene) {
      const { cluster, client } = scene
      const raw = await scene.openRaw()
      raw.channel.pause()
      for (let i = 0; i < 300; i++) raw.send(query(ENDLESS))
      await wait(scene, 600)
      const { sql } = cluster.node(cluster.leader()!).server.replica
      expect(sql.pending).toBe(QUERIES_PER_STREAM_MAX)
      await cluster.run(
        Promise.all(Array.from({ length: 300 }, () => client.query('select random() % 9'))),
      )
      raw.channel.abort(new Error('the client is gone'))
      await cluster.until(() => sql.pending === 0, 'end of the queries')
      expect(await usageOf(scene, 'unreadBytesMax')).toBe(0)
    },
  },
  openReadsPerStreamMax: {
    value: NODE.openReadsPerStreamMax,
    exceed: (scene) => openReads(scene, 'openReadsPerStreamMax'),
  },
  openReadsMax: {
    ...lowered('openReadsMax', 8),
    exceed: (scene) => openReads(scene, 'openReadsMax'),
  },
  readersMax: {
    value: NODE.readersMax,
    cluster: { node: { limits: { openReadsMax: 1000, openReadsPerStreamMax: 1000 } } },
    exceed: async (scene) =>
      flood(scene, await scene.openRaw(), NODE.readersMax + 1, () => begin(true)),
  },
  unreadBytesPerStreamMax: {
    ...lowered('unreadBytesPerStreamMax', 2 << 20),
    exceed: (scene) => leaveUnread(scene, 'unreadBytesPerStreamMax'),
  },
  unreadBytesMax: {
    ...lowered('unreadBytesMax', 2 << 20),
    exceed: (scene) => leaveUnread(scene, 'unreadBytesMax'),
  },
  unreadTimeoutMs: {
    ...lowered('unreadTimeoutMs', 2000),
    async exceed(scene) {
      const raw = await scene.openRaw()
      raw.channel.pause()
      raw.send(query(ENDLESS))
      await scene.cluster.until(() => raw.closed, 'closed stream', 3000)
    },
  },
  snapshotAgeMaxMs: {
    value: NODE.snapshotAgeMaxMs,
    async exceed(scene) {
      const raw = await scene.openRaw()
      const transaction = await raw.begin('main', true)
      await wait(scene, NODE.snapshotAgeMaxMs + 1000)
      await raw.ask(step(transaction, 'select 1'))
    },
  },
}

/** Half of them are transactions, half are row streams without credit. */
async function openReads(scene: Scene, limit: string): Promise<void> {
  const { cluster, client } = scene
  const raw = await scene.openRaw()
  let count = 0
  try {
    await flood(scene, raw, NODE.openReadsPerStreamMax + 1, () =>
      count++ % 2 === 0 ? begin(true) : query(ENDLESS, { window: 1 }),
    )
  } finally {
    await expectProblem(scene, limit)
    await cluster.run(
      client.transaction((tx) => tx.query('select 1'), { readOnly: true, readFrom: 'leader' }),
    )
    raw.channel.abort(new Error('the client is gone'))
    await wait(scene, 100)
    expect(await usageOf(scene, limit)).toBe(0)
  }
}

async function leaveUnread(scene: Scene, limit: string): Promise<void> {
  const { cluster, client } = scene
  const raw = await scene.openRaw()
  raw.channel.pause()
  const answers = Array.from(
    { length: 4 },
    () => raw.send(query('select zeroblob(5000000)')).answer,
  )
  await wait(scene, 500)
  await expectProblem(scene, limit)
  await cluster.run(client.query('select random() % 9', [], { readFrom: 'leader' }))
  raw.channel.resume()
  await cluster.run(Promise.allSettled(answers))
  expect(await usageOf(scene, limit)).toBe(0)
  await Promise.all(answers)
}
