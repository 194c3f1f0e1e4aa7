// The archive keeps up while large commits keep the nodes and the store busy.

import { expect, onTestFinished, test, vi } from 'vitest'
import { Checkpointer } from '../../../packages/core/node/src/replica/checkpoint/checkpointer.ts'
import { CompressionPolicy } from '../../../packages/extensions/archive/src/write/compression-policy.ts'
import { ArchivedCluster } from './archived-cluster.ts'
import { SMALL_LIMITS } from './workload.ts'

test('an archiver that starts during a slow checkpoint uploads commits at once', async () => {
  const world = await ArchivedCluster.start()
  await world.write('main')
  await (await world.follow()).stop()
  const endless = vi.spyOn(Checkpointer.prototype, 'idle').mockReturnValue(new Promise(() => {}))
  onTestFinished(() => endless.mockRestore())
  const archiver = await world.startArchiver({ drainMs: 0 })
  const { position: at, sha256 } = await world.write('main')
  await world.wait(3_000)
  expect(await world.restore(await world.open(), 'main', { at })).toMatchObject({ sha256 })
  await archiver.stop()
})

test('a stream of all databases may take any time for a draft, as long as it makes progress', async () => {
  const limits = { ...SMALL_LIMITS, commitHistoryMs: 5_000, commitHistoryBytes: 100_000 }
  const world = await ArchivedCluster.start({ node: { limits } })
  const { cluster, client } = world
  const { position: after } = await world.write('main')
  const events = client.commits({ after, window: 1 })[Symbol.asyncIterator]()
  await cluster.run(events.next())
  await world.write('main', 'insert into t (v) values (randomblob(2000000))')
  for (
    let kind: unknown;
    kind !== 'adopted';
    kind = (await cluster.run(events.next())).value?.kind
  ) {
    await cluster.run(client.execute(`pragma user_version = ${Math.floor(cluster.clock.nowMs())}`))
    await cluster.run(cluster.node(0).server.replica.checkpoint())
    await world.wait(50)
  }
  await world.wait(3 * limits.commitHistoryMs)
  const { log } = cluster.node(0).server.replica.history
  expect(log.lastIndex() - log.firstIndex()).toBeLessThan(10)
})

test.each([
  { lagMs: 500, uploadMs: 1, compresses: true },
  { lagMs: 5_000, uploadMs: 100, compresses: true },
  { lagMs: 5_000, uploadMs: 1, compresses: false },
])('compression is skipped only if that reduces a lag: %o', ({ lagMs, uploadMs, compresses }) => {
  let nowMs = 0
  const policy = new CompressionPolicy({ nowMs: () => nowMs } as never, { kind: 's3' }, () => lagMs)
  const choices: boolean[] = []
  const encode = (choice: boolean): Buffer => {
    choices.push(choice)
    nowMs += 10
    return Buffer.alloc(0)
  }
  for (let i = 0; i < 2; i++) policy.apply(1 << 20, encode)
  policy.onUploaded(1 << 20, uploadMs)
  policy.apply(1 << 20, encode)
  expect(choices).toEqual([true, true, compresses])
})

test('a segment with compressed and uncompressed pieces is restored', async () => {
  const world = await ArchivedCluster.start()
  let count = 0
  const policy = vi.spyOn(CompressionPolicy.prototype, 'apply')
  policy.mockImplementation((_, encode) => encode(count++ % 2 === 0))
  onTestFinished(() => policy.mockRestore())
  const archiver = await world.follow({ ltxEveryMs: 600_000 })
  const sql = "insert into t (v) values (printf('%.*c', 1000000, 'x'))"
  const { position: at, sha256 } = await world.write('main', sql)
  await archiver.stop()
  expect(archiver.status.bytesWritten).toBeGreaterThan(400_000)
  expect(await world.restore(await world.open(), 'main', { at })).toMatchObject({ sha256 })
})
