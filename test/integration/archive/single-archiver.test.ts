// Archives in a store without conditional writes.

import { expect, test } from 'vitest'
import { SeededRandom } from '../../sim/random.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { ArchivedCluster, type Sample } from './archived-cluster.ts'

const OVERWRITES = scaled(1, { nightly: 3 })

async function startWithoutConditions(): Promise<ArchivedCluster> {
  const world = await ArchivedCluster.start()
  world.s3.hasConditionalWrites = false
  return world
}

test('a backup needs no option, and an archiver needs singleArchiver', async () => {
  const world = await startWithoutConditions()
  const samples: Sample[] = []
  for (let round = 0; round < 2; round++) {
    samples.push(await world.write('main'))
    await world.backup()
  }
  const refused = await world.startArchiver()
  await world.cluster.until(() => !!refused.status.error, 'refusal')
  expect(refused.status.error!.hint).toContain('singleArchiver')
  await refused.stop()
  const archiver = await world.follow({ singleArchiver: true })
  samples.push(await world.write('main'))
  await archiver.stop()
  const archive = await world.open()
  for (const { position, sha256 } of samples)
    expect(await world.restore(archive, 'main', { at: position })).toMatchObject({ sha256 })
  await archive.verify()
})

test('two archivers that overwrite each other cause errors at most, and the one that stays goes on', async () => {
  const world = await startWithoutConditions()
  const random = new SeededRandom(SEED)
  world.s3.latencyMs = () => 1 + Math.floor(random.next() * 40)
  const options = { singleArchiver: true, everyMs: 50, ltxEveryMs: 2_000 }
  const samples = [await world.write('main')]
  const archivers = [await world.follow(options), await world.follow(options)]
  const overwritten = (): number => {
    const segments = world.s3.created.filter((key) => key.endsWith('.seg'))
    return segments.length - new Set(segments).size
  }
  while (samples.length < 30 || (overwritten() < OVERWRITES && samples.length < 500)) {
    samples.push(await world.write('main'))
    await world.wait(Math.floor(random.next() * 60))
  }
  expect(overwritten()).toBeGreaterThan(0)
  await archivers[0]!.stop()
  await world.write('main')
  await world.wait(6_000)
  const last = await world.write('main')
  await archivers[1]!.stop()
  const archive = await world.open()
  for (const { position, sha256 } of samples) {
    const outcome = await world.restore(archive, 'main', { at: position }).then(
      (restored) => restored.sha256,
      (error: { code: string }) => error.code,
    )
    expect([sha256, 'ARCHIVE_DAMAGED']).toContain(outcome)
  }
  expect(await world.restore(archive, 'main')).toMatchObject({ sha256: last.sha256 })
})
