// An encrypted archive, against an attacker who can read and write the bucket.

import { gunzipSync } from 'node:zlib'
import { ArchiveError, checkArchive, listArchiveKeys, type Archive } from '@quorumlite/archive'
import { QuorumliteError } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { SeededRandom } from '../../sim/random.ts'
import { newArchiveKey } from '../../support/archive-keys.ts'
import { FakeS3 } from '../../support/fake-s3.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { ArchivedCluster, type Sample } from './archived-cluster.ts'

const ATTACKS = scaled(60, { nightly: 400 })
const MARKER = 'the-marker-of-a-customer'
const keys = newArchiveKey()

interface Recording {
  readonly world: ArchivedCluster
  /** `time` is one at which that state was the current one. */
  readonly samples: (Sample & { readonly time: Date })[]
  /** The database has changed before this time, and after the archiver had stopped. */
  readonly unarchivedTime: Date
}

async function record(options: { keys?: string }, seed = SEED): Promise<Recording> {
  const world = await ArchivedCluster.start({ seed })
  const { cluster } = world
  await world.write('main', 'insert into t (v) values (randomblob(150000))')
  const archiver = await world.follow({ ...options, ltxEveryMs: 2_000 })
  const samples = []
  for (let step = 0; step < 6; step++) {
    const sample = await world.write('main', `insert into t (v) values ('${MARKER}' || ${step})`)
    await world.wait(step === 3 ? 5_000 : 1_000)
    samples.push({ ...sample, time: new Date(cluster.clock.wallMs()) })
    await world.wait(10)
  }
  await world.wait(5_000)
  await archiver.stop()
  await world.write('main')
  await world.wait(1_000)
  return { world, samples, unarchivedTime: new Date(cluster.clock.wallMs()) }
}

function hex(number: number): string {
  return number.toString(16).padStart(16, '0')
}

/** The index, the time and the generation in the name of a catalog or an idle mark. */
function numbersOf(key: string): number[] {
  const name = key.slice(key.lastIndexOf('/') + 1)
  return (name.match(/[\da-f]{16}/g) ?? []).map((digits) => Number.parseInt(digits, 16))
}

function withNumbers(key: string, numbers: readonly number[]): string {
  return key.replace(/[\da-f-]+(?=\.[a-z.]+$)/, numbers.map(hex).join('-'))
}

/** Resolves with the checksum of the file, or the code of the error. */
function outcomeOf(
  world: ArchivedCluster,
  archive: Promise<Archive>,
  at?: Date | { index: number },
): Promise<string> {
  return archive
    .then((opened) => world.restore(opened, 'main', { at }))
    .then(
      ({ sha256 }) => sha256,
      (error: unknown) => (error instanceof ArchiveError ? error.code : Promise.reject(error)),
    )
}

test('no object shows the data, also not after it is uncompressed', async () => {
  const showsMarker = (bytes: Buffer): boolean => {
    const members = [...bytes.toString('latin1').matchAll(/\u001f\u008b/g)] // oxlint-disable-line no-control-regex
    const texts = members.map(({ index }) => {
      try {
        return gunzipSync(bytes.subarray(index))
      } catch {
        return ''
      }
    })
    return [bytes, ...texts].some((text) => text.includes(MARKER) || text.includes('"principals"'))
  }
  const kindsWithMarker = async (options: { keys?: string }): Promise<string[]> => {
    const { objects } = (await record(options)).world.s3
    const found = [...objects].filter(([, bytes]) => showsMarker(bytes))
    return [...new Set(found.map(([key]) => key.split('.').at(-1)!))].toSorted()
  }
  expect(await kindsWithMarker({})).toEqual(['gz', 'ltx', 'seg'])
  expect(await kindsWithMarker({ keys })).toEqual([])
})

test(`${ATTACKS} random edits, swaps, cuts and forged names never give another state`, async () => {
  const { world, samples, unarchivedTime } = await record({ keys })
  // The same cluster, so the same names, in another archive with the same keys.
  const twin = (await record({ keys })).world.s3
  const random = new SeededRandom(SEED)
  // The empty objects with which a store is checked are never read.
  const all = world.s3.keys(/^(?!nodes\/)/)
  const near = (number: number): number =>
    Math.max(0, number + Math.round(random.pick([0, 3, 20_000]) * random.between(-1, 1)))
  const attacks: Record<string, (objects: Map<string, Buffer>, key: string) => unknown> = {
    edit(objects, key) {
      const bytes = Buffer.from(objects.get(key)!)
      bytes[random.below(random.pick([80, bytes.length]))]! ^= 1 << random.below(8)
      objects.set(key, bytes)
    },
    cut: (objects, key) =>
      objects.set(key, objects.get(key)!.subarray(0, random.below(objects.get(key)!.length))),
    swap(objects, key) {
      const other = random.pick(
        all.filter((each) => each !== key && each.endsWith(key.slice(-3))).concat('README.txt'),
      )
      objects.set(key, objects.get(other)!).set(other, world.s3.objects.get(key)!)
    },
    transplant: (objects, key) => objects.set(key, twin.objects.get(key) ?? Buffer.alloc(0)),
    forgeName(objects) {
      const model = random.pick(all.filter((key) => key.includes('/')))
      const forged = withNumbers(model, numbersOf(model).map(near))
      const forgedKey = random.chance(0.2) ? forged.replace(/.(?=\/)/, '0') : forged
      if (!objects.has(forgedKey)) objects.set(forgedKey, objects.get(model)!)
    },
  }
  const outcomes = new Set<string>()
  for (let i = 0; i < ATTACKS; i++) {
    const s3 = world.s3.copy()
    const [[kind, attack], key] = [random.pick(Object.entries(attacks)), random.pick(all)]
    attack(s3.objects, key)
    const archive = world.open(s3, keys)
    const { position, time, sha256 } = random.pick(samples)
    const [at, expected] = random.pick([
      [position, sha256],
      [time, sha256],
      [undefined, samples.at(-1)!.sha256],
      [unarchivedTime, 'NOT_IN_ARCHIVE'],
    ] as const)
    const outcome = await outcomeOf(world, archive, at)
    expect([expected, 'ARCHIVE_DAMAGED', 'NOT_IN_ARCHIVE'], `${kind} ${key}`).toContain(outcome)
    outcomes.add(outcome === sha256 ? 'restored' : outcome)
    // The first segment can end before the first catalog. No restore reads it then, nor `verify`.
    const isOptional = /^README|\.idle$|\/0{16}\.seg$/.test(key)
    if (i % 8 > 0 || kind === 'forgeName' || isOptional) continue
    const verdict = await archive.then((it) => it.verify()).catch((error: unknown) => error)
    expect(verdict, `${kind} ${key}`).toMatchObject({ code: 'ARCHIVE_DAMAGED' })
  }
  expect([...outcomes]).toEqual(expect.arrayContaining(['restored', 'ARCHIVE_DAMAGED']))
})

test('verify notices a mark that is damaged after its header', async () => {
  const { world } = await record({ keys })
  const marks = world.s3.keys(/\/(begun|restorable)$/)
  for (const key of marks) world.s3.objects.set(key, world.s3.objects.get(key)!.subarray(0, -1))
  const archive = await world.open(undefined, keys)
  await expect(archive.verify()).rejects.toMatchObject({ objects: marks })
})

test('a forged idle mark does not let the last state pass for a later one', async () => {
  const { world, unarchivedTime } = await record({ keys })
  const mark = world.s3.keys(/\.idle$/).at(-1)!
  const forged = withNumbers(mark, [numbersOf(mark)[0]!, unarchivedTime.getTime() + 1])
  world.s3.objects.set(forged, world.s3.objects.get(mark)!)
  const archive = world.open(undefined, keys)
  expect(await outcomeOf(world, archive, unarchivedTime)).toBe('NOT_IN_ARCHIVE')
  await expect((await archive).verify()).rejects.toMatchObject({ objects: [forged] })
})

test('forged catalogs neither reorder timelines, nor pass for one', async () => {
  const [first, second] = [
    await ArchivedCluster.start(),
    await ArchivedCluster.start({ seed: SEED + 1 }),
  ]
  await first.write('main')
  await first.backup({ keys })
  await second.wait(60_000)
  const { sha256 } = await second.write('main')
  second.s3.objects.set('README.txt', first.s3.objects.get('README.txt')!)
  const { timeline } = await second.backup({ keys })
  const catalog = second.s3.keys(/\.json\.gz$/)[0]!
  for (const [key, bytes] of first.s3.objects) second.s3.objects.set(key, bytes)
  const latestWith = async (key: string): Promise<unknown> => {
    const s3 = second.s3.copy()
    s3.objects.set(key, s3.objects.get(catalog)!)
    const archive = await second.open(s3, keys)
    expect(await second.restore(archive, 'main', { timeline })).toMatchObject({ sha256 })
    return archive.list().then(
      (all) => all.at(-1)!.id,
      (error: ArchiveError) => error.objects,
    )
  }
  expect(await latestWith(withNumbers(catalog, [1, 1, 1]))).toBe(timeline)
  const foreignKey = catalog.replace(timeline, `${'0'.repeat(32)}-${'0'.repeat(32)}`)
  expect(await latestWith(foreignKey)).toEqual([foreignKey])
})

test('a timeline of another archive with the same keys is refused, also with its README', async () => {
  const [own, other] = [
    await ArchivedCluster.start(),
    await ArchivedCluster.start({ seed: SEED + 1 }),
  ]
  await other.wait(60_000)
  for (const each of [own, other]) {
    await each.write('main')
    await each.backup({ keys })
  }
  for (const pattern of [/\//, /./]) {
    const s3 = own.s3.copy()
    for (const key of other.s3.keys(pattern)) s3.objects.set(key, other.s3.objects.get(key)!)
    await expect(own.open(s3, keys)).rejects.toThrow(/belong to different archives/)
  }
})

test('forged names make retention delete nothing that it would have kept', async () => {
  const { world } = await record({ keys })
  const random = new SeededRandom(SEED)
  const real = world.s3.keys(/./)
  const keptAfterPrune = async (s3: FakeS3): Promise<string[]> => {
    await (await world.open(s3, keys)).prune({ keepMs: 11_000 })
    return real.filter((key) => s3.objects.has(key))
  }
  const kept = await keptAfterPrune(world.s3.copy())
  expect(kept.length).toBeLessThan(real.length)
  for (let i = 0; i < 60; i++) {
    const s3 = world.s3.copy()
    for (let count = 1 + random.below(3); count > 0; count--) {
      const model = random.pick(world.s3.keys(/\/catalog\//))
      const spreads = [2, 30_000, 5]
      const numbers = numbersOf(model).map((it, at) =>
        Math.max(1, it + Math.round(spreads[at]! * random.between(-1, 1))),
      )
      const forged = withNumbers(model, numbers)
      if (!s3.objects.has(forged)) s3.objects.set(forged, s3.objects.get(model)!)
    }
    expect(await keptAfterPrune(s3)).toEqual(kept)
  }
})

test('an archiver does not continue from a forged catalog, and is not misled by a forged node', async () => {
  const { world, samples } = await record({ keys })
  const before = world.s3.keys(/\.json\.gz$/)
  const forged = withNumbers(before[0]!, [2 ** 40, 1, 0])
  world.s3.objects.set(forged, Buffer.from('forged')).set('nodes/elsewhere', Buffer.alloc(0))
  const archiver = await world.follow({ keys, ltxEveryMs: 2_000, sharedWith: () => ['elsewhere'] })
  await world.wait(5_000)
  expect(archiver.status.error?.code).toBe('ARCHIVE_NOT_SHARED')
  // A restore of the latest state would stumble over the forged name.
  await expect(archiver.stop()).rejects.toMatchObject({ cause: { objects: [forged] } })
  world.s3.objects.delete(forged)
  const generations = world.s3.keys(/\.json\.gz$/).map((key) => numbersOf(key)[2])
  expect(generations.length).toBeGreaterThan(before.length)
  expect(generations).toEqual(generations.map((_, i) => i + 1))
  const { time, sha256 } = samples[0]!
  expect(await outcomeOf(world, world.open(undefined, keys), time)).toBe(sha256)
})

test.each([
  ['ARCHIVE_WRONG_KEYS', keys, undefined],
  ['ARCHIVE_WRONG_KEYS', keys, newArchiveKey()],
  ['ARCHIVE_WRONG_KEYS', undefined, keys],
])('%s stops every reader and writer before it changes anything', async (code, own, given) => {
  const world = await ArchivedCluster.start()
  const { cluster, s3 } = world
  await world.write('main')
  await world.backup({ keys: own })
  await world.write('main')
  for (const isReadmeLost of [false, true]) {
    if (isReadmeLost) s3.objects.delete('README.txt')
    const [before, copy] = [new Map(s3.objects), s3.copy()]
    const error = await world.open(copy, given).catch((cause: unknown) => cause)
    expect(error).toBeInstanceOf(QuorumliteError)
    expect(error).toMatchObject({ code })
    await expect(checkArchive(copy.url, { ...copy.options, keys: given })).rejects.toMatchObject({
      code,
    })
    await expect(world.backup({ keys: given })).rejects.toMatchObject({ code })
    const archiver = await world.startArchiver({ keys: given })
    await cluster.until(() => archiver.status?.error?.code === code, code)
    await expect(archiver.stop()).rejects.toMatchObject({ cause: { code } })
    expect([s3.objects, copy.objects]).toEqual([before, before])
  }
  await world.backup({ keys: own })
  expect(s3.objects.has('README.txt')).toBe(true)
  const { keys: used } = await (await world.open(undefined, own)).verify()
  expect(used).toEqual(own ? await listArchiveKeys(own) : [])
})

test('of nodes that start at the same time with different keys, or none, only one kind passes', async () => {
  const choices = [keys, newArchiveKey(), undefined]
  for (const first of choices) {
    const s3 = new FakeS3()
    const all = [first, ...choices, ...choices]
    const checks = all.map((each) => checkArchive(s3.url, { ...s3.options, keys: each }))
    const results = await Promise.allSettled(checks)
    const passed = all.filter((_, i) => results[i]!.status === 'fulfilled')
    expect(passed.length).toBeGreaterThan(0)
    expect(passed).toEqual(all.filter((each) => each === passed[0]))
  }
})

test('a writer that lacks the newest key waits for it, and repairs nothing', async () => {
  const world = await ArchivedCluster.start()
  const { cluster, s3 } = world
  const both = `${keys}\n${newArchiveKey()}`
  await world.backup({ keys })
  const { sha256 } = await world.write('main')
  await world.backup({ keys: both })
  const [before, copy] = [s3.keys(/\//), s3.copy()]
  const unknown = { code: 'ARCHIVE_WRONG_KEYS' }
  await expect(checkArchive(copy.url, { ...copy.options, keys })).rejects.toMatchObject(unknown)
  await expect(world.restore(await world.open(copy, keys), 'main')).rejects.toMatchObject(unknown)
  const archiver = await world.startArchiver({ keys })
  await cluster.until(() => archiver.status?.error?.code === unknown.code, 'the error')
  await world.wait(10_000)
  await expect(archiver.stop()).rejects.toMatchObject({ cause: unknown })
  expect(s3.keys(/\//)).toEqual(before)
  const archive = await world.open(undefined, both)
  expect(await world.restore(archive, 'main')).toMatchObject({ sha256 })
  expect((await archive.verify()).keys).toEqual((await listArchiveKeys(both)).toSorted())
})
