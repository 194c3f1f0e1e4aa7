// A wrong clock of the leader or the archiver neither gives a wrong state nor costs history.

import { expect, test } from 'vitest'
import { ArchivedCluster, type Sample } from './archived-cluster.ts'

const YEAR_MS = 365 * 86_400_000

/** A write each second. `time` is the true time at which that state was the current one. */
async function writeFor(
  world: ArchivedCluster,
  seconds: number,
  shiftMs = 0,
): Promise<(Sample & { time: Date })[]> {
  const samples = []
  world.cluster.clock.shiftWall(shiftMs)
  for (let i = 0; i < seconds; i++) {
    const sample = await world.write('main')
    await world.wait(500)
    samples.push({ ...sample, time: new Date(world.cluster.clock.wallMs() - shiftMs) })
    await world.wait(500)
  }
  world.cluster.clock.shiftWall(-shiftMs)
  return samples
}

test.each([
  [73, 2_000],
  [73, 60_000],
  [-20, 2_000],
])(
  'times around a clock that was off by %i years are restored, with rounds every %i ms',
  { tags: ['nightly'] },
  async (years, ltxEveryMs) => {
    const world = await ArchivedCluster.start()
    await world.write('main')
    const archiver = await world.follow({ keepMs: 48_000, ltxEveryMs })
    const before = await writeFor(world, 4)
    const during = await writeFor(world, 7, years * YEAR_MS)
    const after = await writeFor(world, 4)
    await archiver.stop()
    const archive = await world.open()
    for (const { time: at, sha256 } of [...before.slice(0, -1), ...after.slice(0, -1)])
      expect(await world.restore(archive, 'main', { at })).toMatchObject({ sha256 })
    for (const { time, position, sha256 } of during) {
      await expect(world.restore(archive, 'main', { at: time })).rejects.toThrow(
        /skipped this time/,
      )
      expect(await world.restore(archive, 'main', { at: position })).toMatchObject({ sha256 })
    }
  },
)

test('a time that the log has twice is ambiguous', { tags: ['nightly'] }, async () => {
  const world = await ArchivedCluster.start()
  const archiver = await world.follow()
  const [early] = await writeFor(world, 2)
  await world.wait(70_000)
  const [first] = await writeFor(world, 2)
  world.cluster.clock.shiftWall(-65_000)
  await writeFor(world, 1)
  await world.wait(70_000)
  await writeFor(world, 1)
  await archiver.stop()
  const archive = await world.open()
  expect(await world.restore(archive, 'main', { at: early!.time })).toMatchObject({
    sha256: early!.sha256,
  })
  const error = await world.restore(archive, 'main', { at: first!.time }).catch((cause) => cause)
  expect(error.code).toBe('ARCHIVE_AMBIGUOUS')
  expect(await world.restore(archive, 'main', { at: error.nearest.before })).toMatchObject({
    sha256: first!.sha256,
  })
})

test.each([28, -28])(
  'a clock that is off by %i days for three seconds deletes nothing',
  async (days) => {
    const world = await ArchivedCluster.start()
    /** An archiver applies retention at its start, if that seems to be overdue. */
    const archiveBriefly = async (): Promise<Sample> => {
      const archiver = await world.follow({ ltxEveryMs: 1_000 })
      const [sample] = await writeFor(world, 3)
      await archiver.stop()
      return sample!
    }
    const { clock } = world.cluster
    const { position, sha256 } = await archiveBriefly()
    for (const shift of [9, 9, 6, days, -days + 3]) {
      clock.shiftWall(shift * 86_400_000)
      await archiveBriefly()
      await world.backup({ keepMs: 30 * 86_400_000 })
    }
    expect(await world.restore(await world.open(), 'main', { at: position })).toMatchObject({
      sha256,
    })
  },
)
