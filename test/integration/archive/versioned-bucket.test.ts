// An archive in a versioned bucket costs as much after a year as in its first week.

import { readFileSync } from 'node:fs'
import { AutomaticRestore, Heartbeat, heartbeatNameOf, openArchive } from '@quorumlite/archive'
import { systemClock } from '@quorumlite/runtime'
import { createVirtualClock } from '@quorumlite/testing'
import { describe, expect, onTestFinished, test } from 'vitest'
import {
  readBeat,
  readLatestBeat,
} from '../../../packages/extensions/archive/src/lineage/heartbeat.ts'
import { openStore } from '../../../packages/extensions/archive/src/open-store.ts'
import { FakeS3 } from '../../support/fake-s3.ts'
import { scaled } from '../../support/scale.mjs'
import { VersionedS3 } from '../../support/versioned-s3.ts'
import { ArchivedCluster, type Sample } from './archived-cluster.ts'
import { packArchive } from './pack-archive.ts'

const DAY_MS = 86_400_000
const { signal } = new AbortController()
const GUIDE = readFileSync(
  new URL('../../../docs/guides/archive-stores.md', import.meta.url),
  'utf8',
)
const [RULE] = JSON.parse(/```json\n(\{\s+"Rules"[^`]+)```/.exec(GUIDE)![1]!).Rules

/** An archiver, with a bucket whose pages end after four markers instead of a thousand. */
async function startArchive() {
  const world = await ArchivedCluster.start()
  const { s3, cluster } = world
  s3.latencyMs = () => 0
  const bucket = new VersionedS3(s3, cluster.clock, 4)
  const clock = { ...systemClock, wallMs: () => cluster.clock.wallMs() }
  const options = { ...bucket.options, clock }
  await world.follow({ ...bucket.options, everyMs: 100, ltxEveryMs: 400, keepMs: Infinity })
  const archive = await openArchive(s3.url, options)
  return {
    world,
    bucket,
    archive,
    pack: () => packArchive(s3.url, options),
    write: async (): Promise<Sample> => {
      const written = await world.write('main', 'replace into t values (1, randomblob(3000))')
      await world.wait(200)
      return written
    },
    /** Resolves with the number of requests. */
    restore: async ({ sha256 }: Sample, at?: Sample['position']): Promise<number> => {
      const before = bucket.requests
      expect((await world.restore(archive, 'main', { at })).sha256).toBe(sha256)
      return bucket.requests - before
    },
  }
}

test(
  'with the documented rule, restores need at most twice the requests of the first week',
  { tags: ['nightly'] },
  async () => {
    const { world, bucket, archive, pack, write, restore } = await startArchive()
    const days = scaled(42, { nightly: 365 })
    const weeks: { latest: number; yesterday: number }[] = []
    let previous: Sample | undefined
    for (let day = 1; day <= days; day++) {
      world.cluster.clock.shiftWall(DAY_MS)
      for (let i = 0; i < 3; i++) await write()
      const last = await write()
      await archive.prune({ keepMs: 30 * DAY_MS })
      await pack()
      bucket.expire(RULE.NoncurrentVersionExpiration.NoncurrentDays)
      if (day % 7 === 0) {
        const yesterday = await restore(previous!, previous!.position)
        weeks.push({ latest: await restore(last), yesterday })
      }
      previous = last
    }
    for (const kind of ['latest', 'yesterday'] as const)
      expect(Math.max(...weeks.map((week) => week[kind]))).toBeLessThanOrEqual(2 * weeks[0]![kind])
    await archive.verify()
  },
)

test('restores and packing do not pass the delete markers of older segments and LTX files', async () => {
  const { world, bucket, pack, write, restore } = await startArchive()
  const samples: Sample[] = []
  for (let i = 1; i <= 24; i++) {
    samples.push(await write())
    if (i % 8 === 0) await pack()
  }
  const measure = async (): Promise<number> => {
    const before = bucket.passedMarkers
    await restore(samples.at(-1)!)
    await restore(samples[10]!, samples[10]!.position)
    await pack()
    return bucket.passedMarkers - before
  }
  await measure()
  const before = await measure()
  const [first] = world.s3.created.filter((key) => key.endsWith('.seg'))
  const [increment] = world.s3.created.filter((key) => /\/0000\/.*ltx$/.test(key))
  // Each of these sorts directly after the oldest object of its kind.
  for (let i = 0; i < 1_000; i++) bucket.markers.set(`${first}${i}`, 0)
  expect(await measure()).toBe(before)
  const requests = await restore(samples.at(-1)!)
  for (let i = 0; i < 1_000; i++) bucket.markers.set(`${increment}${i}`, 0)
  expect(await restore(samples.at(-1)!)).toBe(requests)
})

describe('heartbeats', () => {
  /** A heartbeat that is due once a second. */
  function start(extra = {}) {
    const clock = createVirtualClock()
    const s3 = new FakeS3(clock)
    const bucket = new VersionedS3(s3, clock, 1_000)
    const options = { ...bucket.options, url: s3.url, clock, silenceTimeoutMs: 6_000 }
    const heartbeat = new Heartbeat('node', { ...options, ...extra })
    onTestFinished(() => heartbeat[Symbol.dispose]())
    const beat = async (count: number): Promise<void> => {
      for (let i = 0; i < count; i++) await heartbeat.beat()
    }
    return { s3, bucket, options, heartbeat, beat, store: openStore(s3.url, options, signal) }
  }

  test('overwrite no key without bound, and each one is seen', async () => {
    const { s3, bucket, store, beat } = start()
    const seen = new Set<string>()
    for (let i = 0; i < 300; i++) {
      await beat(1)
      const latest = await readLatestBeat(store, 'node')
      expect(latest!.timeoutMs).toBe(6_000)
      seen.add(JSON.stringify(latest))
    }
    expect([seen.size, bucket.versionsMax, s3.keys(/beats/).length]).toEqual([300, 256, 1])
  })

  test('that rotate keep a reader of release 0.7 waiting until they are closed', async () => {
    const { store, beat, heartbeat } = start()
    await beat(20)
    expect((await readBeat(store, 'node'))!.timeoutMs).toBeGreaterThan(365 * DAY_MS)
    await heartbeat.close([1])
    expect(await readBeat(store, 'node')).toMatchObject({ closedAmong: [1], timeoutMs: 6_000 })
  })

  test('stay on their fixed key until the cluster has been upgraded', async () => {
    const { s3, store, beat } = start({ mayRotate: () => false })
    await beat(20)
    expect(s3.keys(/beats/)).toEqual([])
    expect(await readBeat(store, 'node')).toMatchObject({ count: 19, timeoutMs: 6_000 })
  })

  test('that rotate are not hidden by the shutdown of a process with the same name', async () => {
    const { store, beat, options } = start()
    await beat(20)
    using twin = new Heartbeat('node', options)
    await twin.close([1])
    await beat(1)
    expect((await readLatestBeat(store, 'node'))!.closedAmong).toBeUndefined()
  })

  test('that rotate hold back an automatic restore, until a crash', async () => {
    const world = await ArchivedCluster.start()
    const { s3, cluster } = world
    await world.write('main')
    const { clusterId } = await world
      .backup()
      .then(async () => (await (await world.open()).list())[0]!)
    s3.latencyMs = () => 0
    s3.mayDelete = false
    const options = { ...s3.options, url: s3.url, clock: cluster.clock, silenceTimeoutMs: 600 }
    using heartbeat = new Heartbeat(heartbeatNameOf({ nodeId: 1, clusterId }), options)
    const restore = new AutomaticRestore(options)
    const look = async (): Promise<string> => {
      await world.wait(100)
      return (await cluster.run(restore.look())).kind
    }
    for (let i = 0; i < 40; i++) {
      await cluster.run(heartbeat.beat())
      expect(await look()).toBe('wait')
    }
    const steps: string[] = []
    for (let i = 0; i < 7; i++) steps.push(await look())
    expect([steps[4], steps[6]]).toEqual(['wait', 'restore'])
    await restore.close()
    expect(s3.created.filter((key) => key === 'nodes/waiting')).toHaveLength(16)
    expect(s3.keys(/beats/)).toHaveLength(2)
    s3.mayDelete = true
    await (await world.open(s3)).prune({ keepMs: DAY_MS })
    expect(s3.keys(/beats/)).toEqual([])
  })
})

test('verify reports lifecycle rules that are missing or harmful', async () => {
  const world = await ArchivedCluster.start()
  await world.write('main')
  const url = 's3://bucket/shop?endpoint=http://store.test'
  const s3 = new FakeS3()
  await world.backup()
  for (const [key, bytes] of world.s3.objects) s3.objects.set(`shop/${key}`, bytes)
  const toXml = (value: unknown): string =>
    typeof value === 'object'
      ? Object.entries(value!)
          .map(([name, inner]) => `<${name}>${toXml(inner)}</${name}>`)
          .join('')
      : JSON.stringify(value).replaceAll('"', '')
  const refusal = (status: number, Code: string) =>
    new Response(toXml({ Error: { Code } }), { status })
  const verify = async (Status: string, rules: object[] | 'denied'): Promise<string> => {
    const fetch: FakeS3['fetch'] = async (address, init) => {
      const query = new URL(address).searchParams
      if (query.has('versioning'))
        return new Response(toXml({ VersioningConfiguration: Status ? { Status } : {} }))
      if (!query.has('lifecycle')) return s3.fetch(address, init)
      if (rules === 'denied') return refusal(403, 'AccessDenied')
      if (rules.length === 0) return refusal(404, 'NoSuchLifecycleConfiguration')
      const inner = rules.map((Rule) => toXml({ Rule })).join('')
      return new Response(`<LifecycleConfiguration>${inner}</LifecycleConfiguration>`)
    }
    const { warnings = [] } = await (await openArchive(url, { ...s3.options, fetch })).verify()
    return warnings.join()
  }
  const [versions, markers] = [
    { ...RULE, Expiration: {} },
    { ...RULE, NoncurrentVersionExpiration: {} },
  ]
  for (const rules of [[RULE], [{ ...RULE, Filter: {} }], [versions, markers], 'denied' as const])
    expect(await verify('Enabled', rules)).toBe('')
  expect(await verify('', [])).toBe('')
  expect(await verify('Suspended', [])).toMatch(/noncurrent versions and delete markers/)
  expect(await verify('Enabled', [versions])).toMatch(/archive's delete markers/)
  for (const change of [
    { Status: 'Disabled' },
    { Filter: { Prefix: 'other/' } },
    { Filter: { Prefix: 'shop/nodes/' } },
    { Filter: { Tag: { Key: 'a', Value: 'b' } } },
    { Filter: { And: { Prefix: 'shop/', ObjectSizeGreaterThan: 1_000 } } },
    { NoncurrentVersionExpiration: { NoncurrentDays: 7, NewerNoncurrentVersions: 1 } },
  ])
    expect(await verify('Enabled', [{ ...RULE, ...change }])).toMatch(/archive's noncurrent/)
  expect(await verify('', [{ ...RULE, Expiration: { Days: 90 } }])).toMatch(/expires current/)
})
