// Several timelines at one URL.

import { expect, test } from 'vitest'
import { SEED } from '../../support/seed.ts'
import { ArchivedCluster } from './archived-cluster.ts'

test('the caller chooses between two timelines that have the state', async () => {
  const [world, other] = [
    await ArchivedCluster.start(),
    await ArchivedCluster.start({ seed: SEED + 1 }),
  ]
  const samples = []
  for (const each of [world, other]) {
    await each.backup()
    await each.wait(10_000)
    samples.push(await each.write('main'))
    await each.backup()
  }
  for (const [key, bytes] of other.s3.objects) world.s3.objects.set(key, bytes)
  const archive = await world.open()
  for (const at of ['latest', '5s ago'])
    await expect(world.restore(archive, 'main', { at })).rejects.toMatchObject({
      code: 'ARCHIVE_AMBIGUOUS',
    })
  for (const { position, sha256 } of samples) {
    const timeline = Buffer.from(position.timelineId).toString('hex', 0, 4)
    expect(await world.restore(archive, 'main', { at: position })).toMatchObject({ sha256 })
    expect(await world.restore(archive, 'main', { timeline })).toMatchObject({ sha256 })
  }
})

test('a cluster whose log has ended does not get the state of another one at its URL', async () => {
  const [lost, other] = [
    await ArchivedCluster.start(),
    await ArchivedCluster.start({ seed: SEED + 1 }),
  ]
  await lost.backup()
  await lost.wait(10_000)
  await lost.backup()
  await other.backup()
  await other.wait(30_000)
  for (let i = 0; i < 5; i++) await other.write('main')
  const { index, timeMs, timeline } = await other.backup()
  for (const [key, bytes] of lost.s3.objects) other.s3.objects.set(key, bytes)
  const archive = await other.open()
  for (const at of [new Date(timeMs), { index }]) {
    await expect(other.restore(archive, 'main', { at })).rejects.toMatchObject({
      code: 'ARCHIVE_AMBIGUOUS',
    })
    expect(await other.restore(archive, 'main', { at, timeline })).toMatchObject({ index })
  }
})

test('a restore does not choose between unrelated clusters, even if one began after the end of the other', async () => {
  const [first, second] = [
    await ArchivedCluster.start(),
    await ArchivedCluster.start({ seed: SEED + 1 }),
  ]
  await first.write('main')
  const before = await first.backup()
  await second.wait(60_000)
  await second.write('main')
  const after = await second.backup()
  for (const [key, bytes] of first.s3.objects) second.s3.objects.set(key, bytes)
  const archive = await second.open()
  for (const { timeMs, timeline } of [before, after]) {
    const at = new Date(timeMs)
    for (const point of [at, 'latest']) {
      await expect(second.restore(archive, 'main', { at: point })).rejects.toMatchObject({
        code: 'ARCHIVE_AMBIGUOUS',
        message: expect.stringContaining(timeline),
      })
    }
    expect(await second.restore(archive, 'main', { at, timeline })).toMatchObject({ timeline })
  }
})

test('a timeline does not pass for a later one that has lost its catalogs', async () => {
  const [old, later] = [
    await ArchivedCluster.start(),
    await ArchivedCluster.start({ seed: SEED + 1 }),
  ]
  const { position, sha256 } = await old.write('main')
  await old.backup()
  await later.wait(20_000)
  await later.write('main')
  await later.backup()
  for (const [key, bytes] of later.s3.objects)
    if (!key.includes('/catalog/')) old.s3.objects.set(key, bytes)
  const archive = await old.open()
  await expect(old.restore(archive, 'main')).rejects.toMatchObject({
    code: 'ARCHIVE_DAMAGED',
    objects: [expect.stringContaining('/catalog/')],
  })
  const timeline = Buffer.from(position.timelineId).toString('hex')
  expect(await old.restore(archive, 'main', { timeline })).toMatchObject({ sha256 })
  expect(await old.restore(archive, 'main', { at: position })).toMatchObject({ sha256 })
})
