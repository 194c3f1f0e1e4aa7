// A cluster is started from an older copy of its disk, and writes to the same URL. Two simulated clusters
// with the same seed have the same ids and the same first entries, so one stands for a copy of the other.

import { expect, test } from 'vitest'
import { listHistories } from '../../../packages/extensions/archive/src/objects/histories.ts'
import { packTimeline } from '../../../packages/extensions/archive/src/packing.ts'
import { openStore } from '../../../packages/extensions/archive/src/open-store.ts'
import { scaled } from '../../support/scale.mjs'
import { ArchivedCluster, type Sample } from './archived-cluster.ts'

/** The copy is started after all that the original does in these tests. */
const LATER_MS = 60_000

async function startTwins(): Promise<[original: ArchivedCluster, copy: ArchivedCluster]> {
  const twins = [await ArchivedCluster.start(), await ArchivedCluster.start()] as const
  for (const world of twins)
    await world.write('main', 'insert into t (v) values (zeroblob(500000))')
  return [...twins]
}

async function restart({ cluster }: ArchivedCluster): Promise<void> {
  await cluster.stopNode(0)
  await cluster.startNode(0)
}

async function writeRows(world: ArchivedCluster, count: number): Promise<Sample> {
  for (let i = 1; i < count; i++) await world.write('main')
  return world.write('main')
}

function copyObjects(from: ArchivedCluster, to: ArchivedCluster): void {
  for (const [key, bytes] of from.s3.objects) to.s3.objects.set(key, bytes)
}

/** Nothing was added to the first history, and both have their last state. */
async function expectBoth(
  [original, copy]: readonly [ArchivedCluster, ArchivedCluster],
  samples: readonly Sample[],
): Promise<void> {
  const archive = await copy.open()
  const ids = (await archive.list()).map(({ id }) => id).toSorted()
  expect(ids).toEqual([ids[0], `${ids[0]}-2`])
  const first = new RegExp(`^${ids[0]}/`)
  expect(copy.s3.keys(first)).toEqual(original.s3.keys(first))
  for (const [i, { sha256, position }] of samples.entries()) {
    for (const at of [undefined, position])
      expect(await copy.restore(archive, 'main', { at, timeline: ids[i] })).toMatchObject({
        sha256,
      })
  }
  await expect(copy.restore(archive, 'main', { at: samples[1]!.position })).rejects.toMatchObject({
    code: 'ARCHIVE_AMBIGUOUS',
  })
  await archive.verify()
}

const CASES = [
  { copy: 'is behind the archive', lost: 20, written: 2, restarts: 1 },
  { copy: 'has overtaken the archive', lost: 3, written: 30, restarts: 1 },
  { copy: 'has lost a single write', lost: 1, written: 30, restarts: 1 },
  { copy: 'no longer has the log of that time', lost: 3, written: 30, restarts: 3 },
]

test.each(CASES)(
  'a backup begins a branch if the copy $copy',
  { tags: ['nightly'] },
  async (given) => {
    const twins = await startTwins()
    const [original, copy] = twins
    const lost = await writeRows(original, given.lost)
    await original.backup()
    copyObjects(original, copy)
    await copy.wait(LATER_MS)
    await restart(copy)
    await writeRows(copy, given.written)
    for (let i = 1; i < given.restarts; i++) await restart(copy)
    await copy.backup({ quick: true })
    const last = await copy.write('main')
    await copy.backup({ quick: true })
    await expectBoth(twins, [lost, last])
  },
)

test.each(CASES.slice(0, scaled(2, { nightly: CASES.length })))(
  'an archiver begins a branch and reports it if the copy $copy',
  async (given) => {
    const twins = await startTwins()
    const [original, copy] = twins
    const first = await original.follow({ ltxEveryMs: 3_600_000 })
    const lost = await writeRows(original, given.lost)
    await first.stop()
    copyObjects(original, copy)
    await copy.wait(LATER_MS)
    await restart(copy)
    await writeRows(copy, given.written)
    for (let i = 1; i < given.restarts; i++) await restart(copy)
    let archiver = await copy.follow()
    const last = await copy.write('main')
    await copy.wait(12_000)
    expect(archiver.status.error).toMatchObject({
      code: 'ARCHIVE_IN_USE',
      message: expect.stringContaining('older copies of its disks'),
    })
    await archiver.stop()
    await expectBoth(twins, [lost, last])
    await expect(copy.restore(await copy.open(), 'main')).rejects.toMatchObject({
      code: 'ARCHIVE_AMBIGUOUS',
    })

    for (const startAnew of [true, false]) {
      archiver = await copy.follow({ startAnew })
      expect(archiver.status.error).toBeUndefined()
      await archiver.stop()
    }
    expect(await copy.restore(await copy.open(), 'main')).toMatchObject({ sha256: last.sha256 })
  },
)

test.each(['its disk', 'its memory'])(
  'a running archiver does not continue the segments that a copy of %s has added',
  { tags: ['nightly'] },
  async (kind) => {
    const twins = await startTwins()
    const [first, second] = twins
    const options = { ltxEveryMs: 3_600_000, verifyEveryMs: Infinity, drainMs: 0 }
    const archivers = [await first.follow(options), await second.follow(options)]
    if (kind === 'its disk') await restart(first)
    const lost = await writeRows(first, 2)
    await first.wait(5_000)
    await archivers[0]!.stop()
    copyObjects(first, second)
    await second.wait(LATER_MS)
    const last = await writeRows(second, 20)
    await second.wait(5_000)
    await archivers[1]!.stop()
    await expectBoth(twins, [lost, last])
  },
)

test('restarts and failovers begin no branch', { tags: ['nightly'] }, async () => {
  const world = await ArchivedCluster.start({ nodes: 3 })
  const { cluster } = world
  const archiver = await world.follow()
  let last = await world.write('main')
  for (let i = 0; i < 6; i++) {
    const leader = await cluster.awaitLeader()
    cluster.crash(leader)
    await cluster.awaitLeader()
    await cluster.startNode(leader)
    if (i % 2 === 0) await world.backup()
    if (i % 3 === 0) last = await world.write('main')
  }
  await archiver.stop()
  const archive = await world.open()
  expect(await archive.list()).toHaveLength(1)
  expect(await world.restore(archive, 'main')).toMatchObject({ sha256: last.sha256 })
})

test(
  'a copy from a time whose objects are packed begins a branch, which is packed by itself',
  { tags: ['nightly'] },
  async () => {
    const twins = await startTwins()
    const [original, copy] = twins
    const backUpAndPack = async (world: ArchivedCluster): Promise<Sample> => {
      const samples: Sample[] = []
      for (let i = 0; i < 4; i++) {
        samples.push(await world.write('main'))
        await world.backup({ quick: true })
      }
      const { cluster, s3 } = world
      const store = openStore(
        s3.url,
        { ...s3.options, clock: cluster.clock },
        new AbortController().signal,
      )
      const layout = (await cluster.run(listHistories(store))).find(
        ({ branch }) => branch === twins.indexOf(world) + 1,
      )!
      await cluster.run(packTimeline(layout, { looseMs: 0, objectsMin: 1, filesMin: 1 }))
      expect(s3.keys(new RegExp(`^${layout.id}/log/.*pack$`))).toHaveLength(1)
      return samples.at(-1)!
    }
    const lost = await backUpAndPack(original)
    copyObjects(original, copy)
    await copy.wait(LATER_MS)
    await restart(copy)
    await expectBoth(twins, [lost, await backUpAndPack(copy)])
  },
)

test(
  'a copy begins a branch even if both histories end in the same term without writes',
  { tags: ['nightly'] },
  async () => {
    const twins = await startTwins()
    const [original, copy] = twins
    await restart(original)
    await original.write('main')
    await original.backup()
    await restart(original)
    const { index, timeline } = await original.backup()
    copyObjects(original, copy)
    await copy.wait(LATER_MS)
    await restart(copy)
    await copy.write('main', "insert into t (v) values ('other')")
    await restart(copy)
    expect(await copy.backup({ quick: true })).toMatchObject({ index, timeline: `${timeline}-2` })
  },
)
