// Objects disappear or change after they were written, and values have to leave after `keepMs`.

import { randomBytes } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import type { FakeS3 } from '../../support/fake-s3.ts'
import { ArchivedCluster } from './archived-cluster.ts'

/** Later rounds add only increments to a database of this size. */
const BALLAST = 'insert into t (v) values (randomblob(500000))'
const SNAPSHOTS = /\/0009\//
const INCREMENTS = /\/0000\//
const CATALOGS = /\.json\.gz$/

const remove = (s3: FakeS3, key: string): void => void s3.objects.delete(key)

function alter(s3: FakeS3, key: string): void {
  const bytes = Buffer.from(s3.objects.get(key)!)
  bytes[bytes.length >> 1]! ^= 1
  s3.objects.set(key, bytes)
}

const FAILURE_SCENARIOS = [
  { what: 'a deleted snapshot', pattern: SNAPSHOTS, harm: remove },
  { what: 'a deleted increment', pattern: INCREMENTS, harm: remove },
  { what: 'an altered snapshot', pattern: SNAPSHOTS, harm: alter },
  { what: 'an altered increment', pattern: INCREMENTS, harm: alter },
  { what: 'a deleted catalog', pattern: CATALOGS, harm: remove },
  { what: 'an altered catalog', pattern: CATALOGS, harm: alter },
]

describe('a backup', () => {
  test.each(FAILURE_SCENARIOS)('after $what can be restored', async ({ pattern, harm }) => {
    const world = await ArchivedCluster.start()
    await world.write('main', BALLAST)
    await world.backup()
    let last = await world.write('main')
    await world.backup()
    // First without a change since the last backup, and then with one.
    for (const writes of [false, true]) {
      harm(world.s3, world.s3.keys(pattern).at(-1)!)
      if (writes) last = await world.write('main')
      const result = await world.backup()
      for (const at of [result, undefined]) {
        const restored = await world.restore(await world.open(), 'main', { at })
        expect(restored).toMatchObject({ sha256: last.sha256, damaged: [] })
      }
      last = await world.write('main')
      await world.backup()
    }
  })

  test('fails if the store does not keep what it accepts', async () => {
    const world = await ArchivedCluster.start()
    await world.write('main')
    world.s3.fault = () => void world.s3.keys(SNAPSHOTS).map((key) => remove(world.s3, key))
    await expect(world.backup()).rejects.toMatchObject({ code: 'ARCHIVE_DAMAGED' })
  })

  test(
    'with quick downloads no file, and still replaces a missing one',
    { tags: ['nightly'] },
    async () => {
      const world = await ArchivedCluster.start()
      const { sha256 } = await world.write('main', BALLAST)
      await world.backup({ quick: true })
      remove(world.s3, world.s3.keys(SNAPSHOTS)[0]!)
      await world.backup({ quick: true })
      const downloads = world.s3.requests.filter(({ method }) => method === 'GET')
      expect(downloads.filter(({ key }) => key.endsWith('.ltx'))).toEqual([])
      expect(await world.restore(await world.open(), 'main')).toMatchObject({ sha256 })
    },
  )
})

describe('an archiver', () => {
  test.each(FAILURE_SCENARIOS)('repairs $what of an idle database', async ({ pattern, harm }) => {
    const world = await ArchivedCluster.start()
    await world.write('main', BALLAST)
    const archiver = await world.follow({ verifyEveryMs: 60_000, drainMs: 0 })
    const { sha256 } = await world.write('main')
    await world.cluster.run(world.client.close())
    await world.wait(12_000)
    const harmedMs = world.cluster.clock.wallMs()
    expect(archiver.status.verifiedAtMs).toBeLessThan(harmedMs)
    harm(world.s3, world.s3.keys(pattern).at(-1)!)
    // A missing object is found by a listing, long before the next verification.
    if (harm === remove) await world.wait(12_000)
    else await world.cluster.until(() => archiver.status.verifiedAtMs! > harmedMs, 'verification')
    expect(archiver.status).toMatchObject({ state: 'following', error: undefined })
    if (pattern !== CATALOGS) expect(archiver.status.lastError?.error.code).toBe('ARCHIVE_DAMAGED')
    await archiver.stop()
    const restored = await world.restore(await world.open(), 'main')
    expect(restored).toMatchObject({ sha256, damaged: [] })
  })

  test('reports damage for as long as it cannot repair it', { tags: ['nightly'] }, async () => {
    const world = await ArchivedCluster.start()
    await world.write('main')
    const archiver = await world.follow({ drainMs: 0 })
    world.s3.fault = ({ method, key }) =>
      method === 'PUT' && SNAPSHOTS.test(key) ? '500' : undefined
    remove(world.s3, world.s3.keys(SNAPSHOTS)[0]!)
    await world.wait(60_000)
    expect(archiver.status.state).toBe('bridging')
    expect(archiver.status.error).toBeDefined()
    expect(archiver.status.lagMs).toBeGreaterThan(50_000)
    await archiver.stop()
  })

  test(
    'continues the verification of its predecessor, and does not repeat it early',
    { tags: ['nightly'] },
    async () => {
      const world = await ArchivedCluster.start()
      const { cluster, client, s3 } = world
      await world.write('main')
      for (let i = 0; i < 40; i++) await cluster.run(client.copyDatabase('main', `tenant-${i}`))
      let verifiedAtMs: number | undefined
      // None of these runs for as long as a whole pass takes.
      for (let life = 0; life < 8; life++) {
        const archiver = await world.follow({ everyMs: 100, ltxEveryMs: 500, drainMs: 0 })
        await world.wait(2_000)
        ;({ verifiedAtMs } = archiver.status)
        await archiver.stop()
      }
      expect(verifiedAtMs).toBeGreaterThan(0)
      const reads = s3.requests.filter(({ method, key }) => method === 'GET' && SNAPSHOTS.test(key))
      expect(new Set(reads.map(({ key }) => key)).size).toBe(41)
      expect(reads.length).toBeLessThan(2 * 41)
    },
  )

  test('says at its end what the archive lacks', async () => {
    const world = await ArchivedCluster.start()
    const archiver = await world.follow()
    await world.cluster.run(world.client.createDatabase('shop'))
    await world.wait(2_000)
    world.s3.fault = ({ method }) => (method === 'PUT' ? '500' : undefined)
    await world.write('shop')
    await expect(archiver.stop()).rejects.toMatchObject({
      code: 'ARCHIVE_INCOMPLETE',
      message: expect.stringMatching(/ends at .*, and is missing later changes to 'shop'/),
    })
  })
})

describe('an overwritten value', () => {
  const KEEP_MS = 40_000

  async function startWithValue() {
    const world = await ArchivedCluster.start()
    const value = randomBytes(64)
    await world.write('main', BALLAST)
    await world.write('main', `insert into t values (100, x'${value.toString('hex')}')`)
    // Random bytes are not compressed.
    const holders = (): string[] =>
      world.s3
        .keys(/./)
        .filter((key) => world.s3.objects.get(key)!.includes(value.subarray(16, 48)))
    const erase = () => world.write('main', 'update t set v = zeroblob(64) where id = 100')
    return { world, holders, erase }
  }

  test.each(['busy', 'idle'])('leaves soon after keep, in a cluster that is %s', async (kind) => {
    const { world, holders, erase } = await startWithValue()
    const archiver = await world.follow({ keepMs: KEEP_MS, ltxEveryMs: 2_000 })
    const before = await world.write('main')
    let last = await erase()
    if (kind === 'idle') await world.cluster.run(world.client.close())
    const pass = async (durationMs: number): Promise<void> => {
      for (let ms = 0; ms < durationMs; ms += 2_000) {
        if (kind === 'busy') last = await world.write('main', 'insert into t (v) values (1)')
        await world.wait(2_000)
      }
    }
    await pass(KEEP_MS - 4_000)
    expect(holders()).not.toEqual([])
    const past = await world.restore(await world.open(), 'main', { at: before.position })
    expect(past).toMatchObject({ sha256: before.sha256 })
    await pass(4_000 + KEEP_MS / 4 + 8_000)
    expect(holders()).toEqual([])
    await archiver.stop()
    expect(await world.restore(await world.open(), 'main')).toMatchObject({ sha256: last.sha256 })
  })

  test(
    'leaves an archive whose archivers stop at their first commit',
    { tags: ['nightly'] },
    async () => {
      const { world, holders, erase } = await startWithValue()
      await world.backup()
      await erase()
      for (let ms = 0; ms <= 2 * KEEP_MS; ms += KEEP_MS / 4) {
        await world.write('main', 'insert into t (v) values (1)')
        await (await world.startArchiver({ keepMs: KEEP_MS, ltxEveryMs: 3_600_000 })).stop()
        await world.wait(KEEP_MS / 4)
      }
      const copy = world.s3.copy()
      await (await world.open(copy)).prune({ keepMs: KEEP_MS })
      expect(holders().filter((key) => copy.objects.has(key))).toEqual([])
    },
  )

  test('leaves an archive of backups with keep', { tags: ['nightly'] }, async () => {
    const { world, holders, erase } = await startWithValue()
    await world.backup({ keepMs: KEEP_MS })
    expect(holders()).not.toEqual([])
    const { sha256 } = await erase()
    for (let ms = 0; ms <= 1.5 * KEEP_MS; ms += KEEP_MS / 8) {
      await world.backup({ keepMs: KEEP_MS })
      await world.wait(KEEP_MS / 8)
    }
    expect(holders()).toEqual([])
    expect(await world.restore(await world.open(), 'main')).toMatchObject({ sha256 })
  })
})
