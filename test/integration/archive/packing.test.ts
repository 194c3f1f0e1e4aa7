// Old objects are moved into packs, at any moment and beside any other work, and no state is lost.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as archives from '@quorumlite/archive'
import type { Archive } from '@quorumlite/archive'
import { clusterOf } from '@quorumlite/cluster'
import { systemClock, type Clock } from '@quorumlite/runtime'
import { describe, expect, test } from 'vitest'
import { listHistories } from '../../../packages/extensions/archive/src/objects/histories.ts'
import { Layout } from '../../../packages/extensions/archive/src/objects/object-layout.ts'
import { MEMBER_BYTES_MAX } from '../../../packages/extensions/archive/src/objects/pack.ts'
import { packObjects } from '../../../packages/extensions/archive/src/objects/pack-writer.ts'
import { readBytes } from '../../../packages/extensions/archive/src/stores/object-store.ts'
import { openStore } from '../../../packages/extensions/archive/src/open-store.ts'
import { collect } from '../../../packages/extensions/archive/src/waiting.ts'
import { SeededRandom } from '../../sim/random.ts'
import { newArchiveKey } from '../../support/archive-keys.ts'
import { directoryForTest } from '../../support/directories.ts'
import { FakeS3 } from '../../support/fake-s3.ts'
import { scaled } from '../../support/scale.mjs'
import { SEED } from '../../support/seed.ts'
import { ArchivedCluster, type Sample, sha256Of } from './archived-cluster.ts'
import { packArchive } from './pack-archive.ts'

type Options = archives.StoreOptions

interface History {
  /** The archive before anything was packed. */
  readonly loose: FakeS3
  /** The same, after its first half was packed in several runs. */
  readonly halfPacked: FakeS3
  readonly samples: readonly (Sample & { readonly timeMs: number })[]
  readonly options: Options & { readonly clock: Clock }
}

const PACKS = /\.pack$/
const NAMES = ['main', 'shop', 'gone']
/** This period begins within the packs of `halfPacked`, before the sample with this number. */
const [KEEP_MS, FIRST_KEPT] = [16_000, 10]
/** The number of random moments at which each kind of work is interrupted. */
const MOMENTS = scaled(4, { nightly: 40 })
const random = new SeededRandom(SEED)

async function layoutsOf(url: string, options: Options): Promise<Layout[]> {
  return listHistories(openStore(url, options, new AbortController().signal))
}

function pack(s3: FakeS3, options: Options, looseMs = 0): Promise<void> {
  return packArchive(s3.url, { ...s3.options, ...options }, looseMs)
}

function open(s3: FakeS3, options: Options): Promise<Archive> {
  return archives.openArchive(s3.url, { ...s3.options, ...options })
}

async function restore(
  archive: Archive,
  name: string,
  at?: Date | Sample['position'],
): Promise<string> {
  const path = join(directoryForTest(), 'restored')
  expect((await archive.restoreFile(name, path, { at })).damaged).toEqual([])
  return sha256Of(readFileSync(path))
}

async function expectStates(archive: Archive, samples: readonly Sample[]): Promise<void> {
  for (const { name, position, sha256 } of samples)
    expect(await restore(archive, name, position), `#${position.index}`).toBe(sha256)
}

/** A write in each second, with a change of access, a drop, an idle time and a gap. */
async function writeHistory(keys: string | undefined): Promise<History> {
  const world = await ArchivedCluster.start({
    node: { limits: { commitHistoryMs: 500, trailingEntries: 0 } },
  })
  const { cluster, client } = world
  for (const name of NAMES.slice(1)) await cluster.run(client.createDatabase(name))
  const settings = { keys, ltxEveryMs: 2_000, keepMs: Infinity }
  let archiver = await world.follow(settings)
  const samples: History['samples'][number][] = []
  for (let second = 0; second < 20; second++) {
    if (second === 4) await cluster.run(clusterOf(client).access.grant('ann', 'read', 'main'))
    if (second === 6) await cluster.run(client.dropDatabase('gone'))
    if (second === 7) await world.wait(8_000)
    if (second === 12) {
      await archiver.stop()
      await world.write('main')
      await cluster.run(cluster.node(0).server.replica.checkpoint())
      await cluster.stopNode(0)
      await cluster.startNode(0)
      archiver = await world.follow(settings)
    }
    const name = NAMES[second % (second < 6 ? 3 : 2)]!
    samples.push({ ...(await world.write(name)), timeMs: cluster.clock.wallMs() })
    await world.wait(1_000)
  }
  await archiver.stop()
  const endMs = cluster.clock.wallMs()
  await cluster.close()
  const clock: Clock = {
    ...systemClock,
    wallMs: () => endMs,
    // The retirement of a key waits for writers, which these tests do not need.
    setTimer: (delayMs, callback) => systemClock.setTimer(delayMs < 10_000 ? 0 : delayMs, callback),
  }
  const [loose, halfPacked, options] = [world.s3.copy(), world.s3.copy(), { keys, clock }]
  for (const looseMs of [22_000, 17_000, 8_000]) await pack(halfPacked, options, looseMs)
  return { loose, halfPacked, samples, options }
}

/** Calls `work` with copies of `s3`, and runs `other` before one random request of each call. */
async function interleave(
  s3: FakeS3,
  work: (s3: FakeS3, options: Pick<Options, 'fetch'>) => Promise<unknown>,
  other: (s3: FakeS3) => Promise<unknown>,
  check: (s3: FakeS3) => Promise<unknown> = () => Promise.resolve(),
): Promise<void> {
  let total = 0
  for (let run = 0; run <= MOMENTS; run++) {
    const copy = s3.copy()
    // The first run counts the requests.
    const moment = Math.floor(((run - 1 + random.next()) * total) / MOMENTS)
    let count = 0
    let done: Promise<unknown> | undefined
    const fetch: FakeS3['fetch'] = async (address, init) => {
      if (run > 0 && count === moment) done = other(copy)
      count++
      await done
      return copy.fetch(address, init)
    }
    await work(copy, { fetch })
    if (run === 0) total = count
    else await check(copy)
  }
}

const KINDS = [
  { kind: 'a plain', keys: undefined },
  { kind: 'an encrypted', keys: newArchiveKey() },
]

describe.each(KINDS.slice(0, scaled(1, { nightly: KINDS.length })))(
  'in $kind archive',
  ({ keys }) => {
    let written: Promise<History> | undefined
    const history = (): Promise<History> => (written ??= writeHistory(keys))
    const prune = async (
      s3: FakeS3,
      options: Options,
      dryRun = false,
    ): Promise<archives.PruneResult> => (await open(s3, options)).prune({ keepMs: KEEP_MS, dryRun })

    test('packing keeps every state, the permissions of its time, and the list of ranges', async () => {
      const { loose, halfPacked, samples, options } = await history()
      const s3 = halfPacked.copy()
      await pack(s3, options)
      for (const prefix of ['log', 'catalog', 'db'])
        expect(s3.keys(new RegExp(`/${prefix}/.*\\.pack$`)).length).toBeGreaterThan(1)
      const [before, after] = [await open(loose, options), await open(s3, options)]
      expect((await after.list())[0]!.ranges).toHaveLength(2)
      expect(await after.list()).toEqual(await before.list())
      expect(await after.verify()).toEqual(await before.verify())
      await expectStates(after, samples)
      // A time without a state has the same error, with the same nearest states.
      const describeAt = (archive: Archive, timeMs: number): Promise<unknown> =>
        archive.readCluster({ at: new Date(timeMs) }).then(
          (state) => state.close().then(() => [state.index, state.principals]),
          (error: Error) => error.message,
        )
      for (let timeMs = samples[0]!.timeMs - 900; timeMs < samples.at(-1)!.timeMs; timeMs += 1_900)
        expect(await describeAt(after, timeMs)).toEqual(await describeAt(before, timeMs))
    })

    test(
      'a directory is packed and pruned, also if it was copied from a bucket',
      { tags: ['nightly'] },
      async () => {
        const { halfPacked, samples, options } = await history()
        const url = directoryForTest()
        for (const [key, bytes] of halfPacked.objects) {
          mkdirSync(dirname(join(url, key)), { recursive: true })
          writeFileSync(join(url, key), bytes)
        }
        await packArchive(url, options)
        const archive = await archives.openArchive(url, options)
        await archive.prune({ keepMs: KEEP_MS })
        await archive.verify()
        await expectStates(archive, samples.slice(FIRST_KEPT))
      },
    )

    test(
      'retention deletes the same objects from packs as it would delete loose',
      { tags: ['nightly'] },
      async () => {
        const { loose, halfPacked, options } = await history()
        const [expected, s3] = [loose.copy(), halfPacked.copy()]
        const result = await prune(expected, options)
        expect(await prune(s3, options, true)).toEqual(result)
        expect(s3.objects).toEqual(halfPacked.objects)
        expect(await prune(s3, options)).toEqual(result)
        expect(s3.created.filter((key) => PACKS.test(key))).not.toEqual([])
        const [layout] = await layoutsOf(s3.url, { ...s3.options, ...options })
        for (const key of loose.keys(/\/(log|catalog|db)\//)) {
          const isThere = await readBytes(layout!.objects, key).then(Boolean, () => false)
          expect(isThere, key).toBe(expected.objects.has(key))
        }
        // Release 0.4 takes the first loose catalog for the beginning of the archive.
        expect(s3.keys(/\.json\.gz$/)[0]).toBe(expected.keys(/\.json\.gz$/)[0])
      },
    )

    test('a crash after any step of packing or retention loses nothing, and the next run ends the work', async () => {
      const { loose, halfPacked, samples, options } = await history()
      const [s3, crashes] = [halfPacked.copy(), [] as FakeS3[]]
      const fetch: FakeS3['fetch'] = async (address, init) => {
        const response = await s3.fetch(address, init)
        if (init.method !== 'GET') crashes.push(s3.copy())
        return response
      }
      const finish = async (each: FakeS3, given: Options): Promise<void> => {
        await pack(each, given)
        await prune(each, given)
      }
      await finish(s3, { ...options, fetch })
      const kept = loose.copy()
      await prune(kept, options)
      const sampled = new Set(Array.from({ length: MOMENTS }, () => random.pick(crashes)))
      for (const crashed of crashes) {
        const [layout] = await layoutsOf(s3.url, { ...crashed.options, ...options })
        for (const key of kept.keys(/\/(log|catalog|db)\//)) await layout!.objects.read(key).next()
        if (!sampled.has(crashed)) continue
        await (await open(crashed, options)).verify()
        await finish(crashed, options)
        await expectStates(await open(crashed, options), samples.slice(FIRST_KEPT))
        expect(crashed.objects.size).toBeLessThan(s3.objects.size + 6)
      }
    })

    test(
      'a restore, a verification, retention and packing itself succeed while another process packs and prunes',
      { tags: ['nightly'] },
      async () => {
        const { halfPacked, samples, options } = await history()
        const kept = samples.slice(FIRST_KEPT)
        const other = (s3: FakeS3): Promise<unknown> =>
          pack(s3, options).then(() => prune(s3, options))
        const check = async (s3: FakeS3): Promise<void> => {
          await prune(s3, options)
          await (await open(s3, options)).verify()
          await expectStates(await open(s3, options), [random.pick(kept)])
        }
        for (const sample of [kept[0]!, kept.at(-4)!]) {
          const work = async (s3: FakeS3, given: Options): Promise<void> =>
            expectStates(await open(s3, { ...options, ...given }), [sample])
          await interleave(halfPacked, work, other)
        }
        await interleave(
          halfPacked,
          async (s3, given) => (await open(s3, { ...options, ...given })).verify(),
          other,
        )
        await interleave(
          halfPacked,
          (s3, given) => pack(s3, { ...options, ...given }, 3_000),
          other,
          check,
        )
        await interleave(
          halfPacked,
          (s3, given) => prune(s3, { ...options, ...given }),
          (s3) => pack(s3, options),
          check,
        )
      },
    )

    test(
      'the archive begins in a pack if its oldest catalog is deleted just after a listing',
      { tags: ['nightly'] },
      async () => {
        const { halfPacked, samples, options } = await history()
        const s3 = halfPacked.copy()
        const oldest = s3.keys(/\.json\.gz$/)[0]!
        const fetch: FakeS3['fetch'] = (address, init) =>
          s3.fetch(address.replace(oldest.split('/').at(-1)!, 'deleted'), init)
        const archive = await open(s3, { ...options, fetch })
        await expectStates(archive, [samples[5]!])
        const [layout] = await layoutsOf(s3.url, { ...s3.options, ...options, fetch })
        expect((await layout!.listCatalogs()).catalogs[0]!.index).toBeLessThan(
          samples[5]!.position.index,
        )
      },
    )

    test(
      'objects of any length are read in ranges, and only a very long one stays loose',
      { tags: ['nightly'] },
      async () => {
        const store = openStore(directoryForTest(), { keys }, new AbortController().signal)
        const layout = new Layout(store, `${'a'.repeat(32)}-${'b'.repeat(32)}`)
        const lengths = [0, 10, 256 << 10, 700_000, MEMBER_BYTES_MAX + 1, 5]
        const objects = new Map(
          lengths.map((length, i) => [layout.segment(i), Buffer.alloc(length, `object ${i}`)]),
        )
        for (const [key, bytes] of objects) await store.create(key, bytes)
        await packObjects(layout, [...objects.keys()])
        expect(await collect(layout.listSegments(0))).toEqual([4])
        expect(await collect(layout.listAllSegments(1))).toEqual([1, 2, 3, 4, 5])
        for (const [key, bytes] of objects) {
          const read = await readBytes(layout.objects, key, { offset: 3, length: 1 << 20 })
          expect(read.equals(bytes.subarray(3, 3 + (1 << 20)))).toBe(true)
        }
      },
    )

    test(
      'a damaged pack is named, and costs neither the recent states nor retention',
      { tags: ['nightly'] },
      async () => {
        const { halfPacked, samples, options } = await history()
        for (const prefix of ['log', 'catalog', 'db']) {
          const s3 = halfPacked.copy()
          const key = s3.keys(new RegExp(`/${prefix}/.*\\.pack$`))[0]!
          s3.objects.set(key, s3.objects.get(key)!.subarray(0, 100))
          const archive = await open(s3, options)
          const objects = expect.arrayContaining([key])
          await expect(archive.verify()).rejects.toMatchObject({ code: 'ARCHIVE_DAMAGED', objects })
          await expectStates(archive, samples.slice(-2))
          await archive.prune({ keepMs: 3_000 })
          await archive.verify()
        }
      },
    )

    test(
      'nothing is deleted for a pack that the store has altered, and nothing is packed twice',
      { tags: ['nightly'] },
      async () => {
        const { loose, options } = await history()
        const s3 = loose.copy()
        const fetch: FakeS3['fetch'] = async (address, init) => {
          const response = await s3.fetch(address, init)
          if (init.method === 'PUT')
            s3.objects.get(s3.created.at(-1)!)!.reverse().fill(1, 0, 20).reverse()
          return response
        }
        for (let run = 0; run < 2; run++)
          await expect(pack(s3, { ...options, fetch })).rejects.toMatchObject({
            code: 'ARCHIVE_DAMAGED',
          })
        expect(s3.objects.size).toBe(loose.objects.size + 1)
        const denied = loose.copy()
        denied.mayDelete = false
        for (const looseMs of [8_000, 0])
          await expect(pack(denied, options, looseMs)).rejects.toMatchObject({
            code: 'ARCHIVE_REFUSED',
          })
        expect(denied.created).toHaveLength(1)
      },
    )

    test.runIf(keys)(
      'a decryption and the retirement of a key miss no object that moves meanwhile',
      { tags: ['nightly'] },
      async () => {
        const { loose, halfPacked, samples, options } = await history()
        const kept = [samples[FIRST_KEPT]!, samples.at(-4)!]
        const file = join(directoryForTest(), 'archive.keys')
        const both = { ...options, keys: `${keys}\n${newArchiveKey()}\n` }
        const other = (s3: FakeS3): Promise<unknown> => pack(s3, both).then(() => prune(s3, both))
        const decrypt = async (s3: FakeS3, given: Options): Promise<void> => {
          const directory = directoryForTest()
          await archives.decryptArchive(s3.url, directory, { ...s3.options, ...given, ...both })
          await expectStates(await archives.openArchive(directory), kept)
        }
        for (const s3 of [loose, halfPacked]) await interleave(s3, decrypt, other)
        const retire = async (s3: FakeS3, given: Options): Promise<unknown> => {
          writeFileSync(file, both.keys, { mode: 0o600 })
          const [oldId] = await archives.listArchiveKeys({ file })
          return archives.retireArchiveKey(s3.url, oldId!, {
            ...s3.options,
            ...options,
            ...given,
            keys: { file },
          })
        }
        await interleave(
          halfPacked,
          retire,
          (s3) => pack(s3, both),
          async (s3) => {
            await (await open(s3, { ...options, keys: { file } })).verify()
          },
        )
      },
    )
  },
)

test(
  'an archiver packs what it finds, and a start and a stop read no pack',
  { tags: ['nightly'] },
  async () => {
    const world = await ArchivedCluster.start()
    const { cluster, client, s3 } = world
    s3.latencyMs = () => 0
    let archiver = await world.follow({ everyMs: 10 })
    const first = await world.write('main')
    for (let i = 0; i < 520; i++) {
      await cluster.run(client.execute(`pragma user_version = ${i}`))
      await world.wait(12)
    }
    const last = await world.write('main')
    await archiver.stop()
    expect(s3.objects.size).toBeGreaterThan(520)
    archiver = await world.follow({ ltxEveryMs: 60_000 })
    await world.wait(21 * 60_000)
    await archiver.stop()
    expect(archiver.status.failures).toBe(0)
    expect(s3.keys(/\/(log|catalog|db)\//).length).toBeLessThan(60)
    s3.requests.length = 0
    await (await world.follow()).stop()
    expect(s3.requests.filter(({ key }) => PACKS.test(key))).toEqual([])
    await expectStates(await world.open(), [first, last])
  },
)

test(
  'an archiver that was cut off from the store does not write where another one has packed',
  { tags: ['nightly'] },
  async () => {
    const world = await ArchivedCluster.start()
    const { cluster, s3 } = world
    let isCutOff = false
    const fetch: FakeS3['fetch'] = (address, init) =>
      isCutOff ? Promise.reject(new TypeError('fetch failed')) : s3.fetch(address, init)
    const [late, other] = [await world.follow({ fetch }), await world.follow()]
    isCutOff = true
    const samples: Sample[] = []
    for (let i = 0; i < 8; i++) {
      samples.push(await world.write('main'))
      await world.wait(10_000)
    }
    await cluster.run(pack(s3, { clock: cluster.clock }))
    isCutOff = false
    await cluster.until(() => late.status.pendingBytes === 0, 'catching up')
    await other.stop()
    samples.push(await world.write('main'))
    await late.stop()
    const segments = s3.created.filter((key) => key.endsWith('.seg'))
    expect(segments).toEqual([...new Set(segments)])
    await expectStates(await world.open(), samples)
    await (await world.open()).verify()
  },
)
