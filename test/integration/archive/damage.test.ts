// Each object of an archive is in turn missing, truncated, altered, and replaced by another one.

import { ArchiveError, describeMoment, type Archive } from '@quorumlite/archive'
import { expect, test } from 'vitest'
import { SeededRandom } from '../../sim/random.ts'
import { scaledStride } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { ArchivedCluster, type Sample } from './archived-cluster.ts'

type Damage = (bytes: Buffer, other: Buffer) => Buffer | undefined

/** At the default scale, the test damages about one object of each kind. */
const STRIDE = scaledStride(30)

const random = new SeededRandom(SEED)
const below = (count: number): number => Math.floor(random.next() * count)
/** The time and the system in the header of gzip are not content. */
const GZIP_HEADER_BYTES = 10

const DAMAGES: Record<string, Damage> = {
  missing: () => undefined,
  truncated: (bytes) => bytes.subarray(0, below(bytes.length)),
  altered(bytes) {
    const start = bytes[0] === 0x1f ? GZIP_HEADER_BYTES : 0
    const [copy, at] = [Buffer.from(bytes), start + below(bytes.length - start)]
    return copy.fill(copy[at]! ^ 0xff, at, at + 1)
  },
  replaced: (_, other) => other,
}

async function record(): Promise<{ world: ArchivedCluster; samples: Sample[] }> {
  const world = await ArchivedCluster.start()
  const { cluster, client } = world
  const samples = [await world.write('main', 'insert into t (v) values (randomblob(30000))')]
  const archiver = await world.follow({ ltxEveryMs: 2_000 })
  samples.pop()
  for (let step = 0; step < 8; step++) {
    if (step === 3) await cluster.run(client.copyDatabase('main', 'clone'))
    samples.push(await world.write(step > 3 && step % 2 ? 'clone' : 'main'))
    await world.wait(1_000)
  }
  // The last catalog shows where the log must end.
  await world.wait(4_000)
  await archiver.stop()
  await cluster.close()
  return { world, samples }
}

/** The right state, or an error that names the object, and states that can in fact be restored. */
async function tryRestore(
  world: ArchivedCluster,
  archive: Archive,
  key: string,
  { name, position, sha256 }: Sample,
): Promise<'restored' | 'fallback' | 'refused'> {
  const outcome = await world.restore(archive, name, { at: position }).catch((error: unknown) => {
    if (error instanceof ArchiveError) return error
    throw error
  })
  if (!(outcome instanceof ArchiveError)) {
    expect(outcome, key).toMatchObject({ index: position.index, sha256 })
    expect([key]).toEqual(expect.arrayContaining([...outcome.damaged]))
    return outcome.damaged.length > 0 ? 'fallback' : 'restored'
  }
  // Without its first catalog, an archive looks as it does after retention.
  if (outcome.code === 'NOT_IN_ARCHIVE') expect(key).toBe(world.s3.keys(/\.json\.gz$/)[0])
  else {
    expect(outcome, key).toMatchObject({ code: 'ARCHIVE_DAMAGED', objects: [key] })
    expect(outcome.message).toContain(key)
  }
  const nearest = Object.values(outcome.nearest).filter((moment) => moment !== undefined)
  // Each state of a database needs its first snapshot, unless it is a copy.
  if (!key.includes('/0009/')) expect(nearest, key).not.toEqual([])
  for (const at of nearest) {
    expect(outcome.message).toContain(describeMoment(at))
    await world.restore(archive, name, { at })
  }
  return 'refused'
}

test('a damaged object is named, and never gives another state', async () => {
  const { world, samples } = await record()
  const outcomes = new Set<string>()
  const catalogs = world.s3.keys(/\.json\.gz$/)
  // No other object can stand in for this one.
  const [firstSnapshot] = world.s3.keys(/\/main~\d+\/0009\//)
  // The first segment only tells where the log begins.
  const kinds = [world.s3.keys(/\.seg$/).slice(1), world.s3.keys(/\.ltx$/), catalogs]
  expect(kinds.map((keys) => keys.length >= 5)).toEqual([true, true, true])
  for (const keys of kinds) {
    for (const key of keys.filter((each, i) => i % STRIDE === 0 || each === firstSnapshot)) {
      for (const [kind, damage] of Object.entries(DAMAGES)) {
        const s3 = world.s3.copy()
        const other = s3.objects.get(random.pick(keys.filter((each) => each !== key)))!
        const bytes = damage(s3.objects.get(key)!, other)
        if (bytes) s3.objects.set(key, bytes)
        else s3.objects.delete(key)
        const archive = await world.open(s3)
        for (const each of samples) outcomes.add(await tryRestore(world, archive, key, each))
        // Nothing refers to these two.
        if (!bytes && (key === catalogs[0] || key === catalogs.at(-1))) continue
        await expect(archive.verify(), `${kind}: ${key}`).rejects.toMatchObject({
          code: 'ARCHIVE_DAMAGED',
          objects: [key],
        })
      }
    }
  }
  expect([...outcomes].toSorted()).toEqual(['fallback', 'refused', 'restored'])
})

test('files with valid checksums and the wrong pages are noticed', async () => {
  const [world, other] = [
    await ArchivedCluster.start(),
    await ArchivedCluster.start({ seed: SEED + 1 }),
  ]
  for (const each of [world, other]) {
    await each.write('main')
    await each.backup()
    await each.cluster.close()
  }
  const [key] = world.s3.keys(/\.ltx$/)
  world.s3.objects.set(key!, other.s3.objects.get(other.s3.keys(/\.ltx$/)[0]!)!)
  const archive = await world.open()
  await expect(world.restore(archive, 'main')).rejects.toThrow(
    `${key} or a neighboring object contains incorrect pages`,
  )
  await expect(archive.verify()).rejects.toMatchObject({ objects: [key] })
})
