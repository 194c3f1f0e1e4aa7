import { existsSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { devNull } from 'node:os'
import { join } from 'node:path'
import { Heartbeat, openArchive, type ArchiveProgress } from '@quorumlite/archive'
import { clusterOf } from '@quorumlite/cluster'
import { systemClock } from '@quorumlite/runtime'
import type { LogPosition } from '@quorumlite/wire'
import { describe, expect, test } from 'vitest'
import type { FakeS3 } from '../../support/fake-s3.ts'
import { ArchivedCluster, sample, TABLE } from './archived-cluster.ts'
import { SMALL_LIMITS } from './workload.ts'

/** Nodes forget commits at their next checkpoint. */
const SHORT_LOG = {
  limits: { commitHistoryMs: 2_000, trailingEntries: 1, checkpointLogBytes: 16 << 10 },
}

describe('an outage of the store', () => {
  test('delays no write, is reported, and leaves no gap', async () => {
    const world = await ArchivedCluster.start()
    const archiver = await world.follow()
    world.s3.fault = () => 'down'
    const during = await world.write('main')
    await world.wait(30_000)
    expect(archiver.status.error?.code).toBe('ARCHIVE_UNAVAILABLE')
    expect(archiver.status.lagMs).toBeGreaterThan(28_000)
    world.s3.fault = () => undefined
    await world.wait(12_000)
    expect(archiver.status).toMatchObject({
      state: 'following',
      error: undefined,
      lagMs: 0,
      gaps: 0,
    })
    expect(archiver.status.lastError?.error.code).toBe('ARCHIVE_UNAVAILABLE')
    await archiver.stop()
    expect(await world.restore(await world.open(), 'main', { at: during.position })).toMatchObject({
      sha256: during.sha256,
    })
  })

  test(
    'holds at most 64 MiB of commits, and is bridged when the nodes have forgotten the rest',
    { tags: ['nightly'] },
    async () => {
      const world = await ArchivedCluster.start({
        node: { limits: { commitHistoryMs: 2_000, trailingEntries: 1 } },
      })
      const archiver = await world.follow()
      world.s3.fault = () => 'down'
      const overwrite = (i: number): string =>
        `replace into t values (1, printf('%.*c', 4000000, char(${65 + i})))`
      const first = await world.write('main', overwrite(0))
      for (let i = 1; i < 26; i++) {
        await world.cluster.run(world.client.execute(overwrite(i)))
        await world.wait(1_000)
      }
      expect(archiver.status.pendingBytes / 2 ** 20).toSatisfy(
        (mib: number) => mib >= 64 && mib < 69,
      )
      await world.wait(5_000)
      await world.cluster.run(world.cluster.node(0).server.replica.checkpoint())
      const last = await world.write('main')
      world.s3.fault = () => undefined
      await world.cluster.until(
        () => (archiver.status.range?.to.index ?? 0) >= last.position.index,
        'bridge',
      )
      expect(archiver.status.gaps).toBe(1)
      await archiver.stop()
      const archive = await world.open()
      expect(await world.restore(archive, 'main', { at: first.position })).toMatchObject({
        sha256: first.sha256,
      })
      expect(await world.restore(archive, 'main')).toMatchObject({ sha256: last.sha256 })
    },
  )

  test('at the start is reported, as are wrong credentials', async () => {
    const world = await ArchivedCluster.start()
    let accessKeyId = 'WRONG'
    const archiver = await world.startArchiver({
      credentials: () => ({ accessKeyId, secretAccessKey: 's' }),
    })
    await world.wait(100)
    expect(archiver.status).toMatchObject({ state: 'starting', error: { code: 'ARCHIVE_REFUSED' } })
    accessKeyId = 'KEY'
    await world.cluster.until(() => archiver.status.state === 'following', 'first round')
    await archiver.stop()
  })
})

test('after the loss of all disks, the archive has every write of three intervals before', async () => {
  const intervalMs = 1_000
  const world = await ArchivedCluster.start()
  const { cluster, client } = world
  await world.write('main')
  // Files are rare, so that the log segments have to provide the writes.
  const archiver = await world.follow({ ltxEveryMs: 3_600_000 })
  const acknowledged: { position: LogPosition; atMs: number }[] = []
  const losses: { s3: FakeS3; atMs: number }[] = []
  for (let i = 1; i <= 50; i++) {
    const { position } = await cluster.run(client.execute('insert into t (v) values (?)', [i]))
    acknowledged.push({ position, atMs: cluster.clock.nowMs() })
    await world.wait(0.17 * intervalMs)
    // After a loss, nothing more reaches the store.
    if (i > 20 && i % 5 === 0) losses.push({ s3: world.s3.copy(), atMs: cluster.clock.nowMs() })
  }
  await archiver.stop()
  for (const { s3, atMs } of losses) {
    const { position } = acknowledged.findLast((write) => write.atMs <= atMs - 3 * intervalMs)!
    const { index } = await world.restore(await world.open(s3), 'main')
    expect(index).toBeGreaterThanOrEqual(position.index)
  }
})

describe('an interval without an archiver', () => {
  test('names the states at both ends', async () => {
    const world = await ArchivedCluster.start({ node: SHORT_LOG })
    let archiver = await world.follow()
    await world.cluster.run(world.client.createDatabase('lost'))
    const lost = await world.write('lost')
    const before = await world.write('main')
    await archiver.stop()
    await world.wait(5_000)
    const within = await world.write('main')
    const time = new Date(world.cluster.clock.wallMs())
    await world.cluster.run(world.client.dropDatabase('lost'))
    await world.wait(5_000)
    for (let i = 0; i < 20; i++) await world.write('main')
    const after = await world.write('main')
    await world.wait(3_000)
    archiver = await world.follow()
    await archiver.stop()
    const archive = await world.open()
    expect((await archive.list())[0]!.ranges).toHaveLength(2)
    for (const at of [within.position, time]) {
      const error = await world.restore(archive, 'main', { at }).catch((cause) => cause)
      expect(error.code).toBe('NOT_IN_ARCHIVE')
      expect(await world.restore(archive, 'main', { at: error.nearest.before })).toMatchObject({
        sha256: before.sha256,
      })
      expect(await world.restore(archive, 'main', { at: error.nearest.after })).toMatchObject({
        sha256: after.sha256,
      })
    }
    expect(await world.restore(archive, 'lost')).toMatchObject({ sha256: lost.sha256 })
  })

  test.each([
    ['nothing', 1],
    ['a database that was dropped again', 2],
  ])('with %s in it leaves %i ranges', async (what, ranges) => {
    const world = await ArchivedCluster.start({ node: SHORT_LOG })
    const { cluster, client } = world
    const archiver = await world.follow()
    await world.write('main')
    await archiver.stop()
    if (what !== 'nothing')
      await cluster.run(client.createDatabase('x').then(() => client.dropDatabase('x')))
    await cluster.run(client.execute('select 1'))
    await cluster.run(cluster.node(0).server.replica.checkpoint())
    await cluster.stopNode(0)
    await cluster.startNode(0)
    const next = await world.follow()
    await world.write('main')
    await world.wait(3_000)
    await next.stop()
    expect((await (await world.open()).list())[0]!.ranges).toHaveLength(ranges)
  })
})

test('a time after the last commit is restored only as far as the archiver has confirmed it', async () => {
  const world = await ArchivedCluster.start()
  const archiver = await world.follow()
  const { sha256 } = await world.write('main')
  await world.cluster.run(world.client.close())
  await world.wait(60_000)
  await archiver.stop()
  const stoppedMs = world.cluster.clock.wallMs()
  await world.wait(60_000)
  const archive = await world.open()
  expect(await world.restore(archive, 'main', { at: '80 seconds ago' })).toMatchObject({ sha256 })
  const error = await world
    .restore(archive, 'main', { at: '30 seconds ago' })
    .catch((cause) => cause)
  expect(error.message).toMatch(/the archive ends at/)
  expect(error.nearest.before.timeMs).toBeLessThanOrEqual(stoppedMs)
  await expect(world.restore(archive, 'main', { at: '1 day ago' })).rejects.toThrow(
    /begins at.*nearest/,
  )
})

test('dropped databases are listed and restored, also one that lived between two rounds', async () => {
  const world = await ArchivedCluster.start()
  const { cluster, client } = world
  const archiver = await world.follow({ ltxEveryMs: 60_000 })
  const lives = []
  for (let i = 0; i < 2; i++) {
    await cluster.run(client.createDatabase('shop'))
    lives.push(await world.write('shop'))
    await cluster.run(client.dropDatabase('shop'))
  }
  const gone = await world.write('main')
  // Before and after a catalog has them.
  for (const waitMs of [2_000, 61_000]) {
    await world.wait(waitMs)
    const archive = await world.open()
    const listed = (await archive.list())[0]!.databases
    expect(listed.map(({ name, dropped }) => `${name} ${dropped}`)).toEqual([
      'main false',
      'shop true',
      'shop true',
    ])
    expect(await world.restore(archive, 'shop')).toMatchObject({ sha256: lives[1]!.sha256 })
    expect(await world.restore(archive, 'shop', { databaseId: listed[1]!.id })).toMatchObject({
      sha256: lives[0]!.sha256,
    })
    await expect(world.restore(archive, 'shop', { at: gone.position })).rejects.toMatchObject({
      code: 'DATABASE_NOT_FOUND',
      nearest: { before: listed[2]!.ranges[0]!.to },
    })
  }
  await archiver.stop()
})

test('60 busy databases are served round-robin, within four uploads a second', async () => {
  const world = await ArchivedCluster.start()
  const { cluster, client, s3 } = world
  const names = Array.from({ length: 60 }, (_, i) => `tenant-${i}`)
  await world.write('main')
  await cluster.run(Promise.all(names.map((name) => client.copyDatabase('main', name))))
  const archiver = await world.follow({ ltxEveryMs: 10_000 })
  const [startMs, written] = [cluster.clock.nowMs(), s3.created.length]
  for (let second = 0; second < 42; second++) {
    const busy = second % 10 === 0 ? names : names.slice(0, 3)
    await cluster.run(
      Promise.all(
        busy.map((name) => client.database(name).execute('insert into t (v) values (1)')),
      ),
    )
    await world.wait(1_000)
  }
  const keys = s3.created.slice(written)
  expect(keys.length / ((cluster.clock.nowMs() - startMs) / 1000)).toBeLessThanOrEqual(4)
  expect(new Set(keys.flatMap((key) => /tenant-\d+/.exec(key) ?? [])).size).toBe(60)
  await archiver.stop()
  const copy = s3.copy()
  await using state = await (await world.open(copy)).readCluster()
  for (const { id } of state.databases) for await (const _ of state.readPages(id));
  expect(state.databases.map(({ checksum }) => checksum)).toEqual(
    (await cluster.run(client.databases())).map(({ checksum }) => checksum),
  )
  // No request for each section.
  expect(copy.requests.filter(({ key }) => key.endsWith('.seg')).length).toBeLessThan(120)
})

test('a change of access starts a round, and a drop takes its grants along', async () => {
  const world = await ArchivedCluster.start()
  const { cluster, client } = world
  const archiver = await world.follow({ ltxEveryMs: 3_600_000 })
  const { access } = clusterOf(client)
  await cluster.run(client.createDatabase('shop'))
  for (const name of ['main', 'shop']) await cluster.run(access.grant('ann', 'read', name))
  await cluster.run(access.createToken('ann'))
  await world.wait(3_000)
  await cluster.run(client.dropDatabase('shop'))
  await archiver.stop()
  await using state = await (await world.open()).readCluster()
  expect(state.principals).toMatchObject([{ name: 'ann', grants: [{ database: 'main' }] }])
  expect(state.tokens.map(({ storedKey }) => storedKey.length)).toEqual([32])
})

test('a node that writes to another place is reported', async () => {
  const world = await ArchivedCluster.start()
  const { cluster, s3 } = world
  const check = (url: string, node: string): Promise<void> =>
    cluster.run(new Heartbeat(node, { url, ...s3.options }).beat())
  await check(s3.url, 'node-1')
  await check(s3.url.replace('bucket', 'bucket/own'), 'node-2')
  const archiver = await world.follow({ sharedWith: () => ['node-1', 'node-2'] })
  expect(archiver.status.error).toMatchObject({
    code: 'ARCHIVE_NOT_SHARED',
    message: expect.stringContaining('different storage on node-2, so'),
  })
  await check(s3.url, 'node-2')
  await cluster.until(() => !archiver.status.error, 'end of the error')
  await archiver.stop()
})

test('an archiver begins again when its objects were deleted, or the last ones damaged', async () => {
  const world = await ArchivedCluster.start()
  let archiver = await world.follow()
  await world.write('main')
  await world.wait(6_000)
  world.s3.objects.clear()
  let last = await world.write('main')
  await world.wait(12_000)
  await archiver.stop()
  expect(await world.restore(await world.open(), 'main')).toMatchObject({ sha256: last.sha256 })
  for (const kind of [/\.seg$/, /\.json\.gz$/])
    world.s3.objects.set(world.s3.keys(kind).at(-1)!, Buffer.from('?'))
  archiver = await world.follow()
  last = await world.write('main')
  await archiver.stop()
  expect(await world.restore(await world.open(), 'main')).toMatchObject({ sha256: last.sha256 })
})

test('retention keeps the snapshot of an idle database, and works with other credentials', async () => {
  const world = await ArchivedCluster.start()
  const { cluster, client, s3 } = world
  for (const name of ['idle', 'dropped']) await cluster.run(client.createDatabase(name))
  const idle = await world.write('idle')
  s3.mayDelete = false
  const archiver = await world.follow({ keepMs: 20_000, ltxEveryMs: 2_000 })
  await cluster.run(client.dropDatabase('dropped'))
  const samples = []
  for (let i = 0; i < 60; i++) {
    samples.push(await world.write('main', 'replace into t values (1, randomblob(9000))'))
    await world.wait(1_000)
  }
  expect(archiver.status).toMatchObject({ retention: 'refused', error: undefined })
  await archiver.stop()
  const copy = s3.copy()
  const archive = await world.open(copy)
  const { objects, oldest } = await archive.prune({ keepMs: 20_000, dryRun: true })
  expect(copy.objects.size).toBe(s3.objects.size)
  expect(await archive.prune({ keepMs: 20_000 })).toEqual({ objects, oldest })
  expect(oldest).toMatchObject([(await archive.list())[0]!.ranges[0]!.from])
  expect(copy.objects.size).toBeLessThan(s3.objects.size / 2)
  expect(copy.keys(/dropped~/)).toEqual([])
  for (const { position, sha256 } of samples.slice(-20))
    expect(await world.restore(archive, 'main', { at: position })).toMatchObject({ sha256 })
  expect(await world.restore(archive, 'idle', { at: '20s ago' })).toMatchObject({
    sha256: idle.sha256,
  })
  await expect(world.restore(archive, 'main', { at: samples[0]!.position })).rejects.toThrow(
    /begins at/,
  )
  await world.wait(60_000)
  await archive.prune({ keepMs: 1_000 })
  expect(await world.restore(archive, 'main')).toMatchObject({ sha256: samples.at(-1)!.sha256 })
  await archive.verify()
})

test('retention that ends at any of its catalogs leaves an archive without damage', async () => {
  const world = await ArchivedCluster.start()
  for (let i = 0; i < 5; i++) {
    await world.write('main')
    await world.backup()
  }
  await world.wait(2_000)
  const clock = { ...systemClock, wallMs: () => world.cluster.clock.wallMs() }
  for (const key of world.s3.keys(/\.json\.gz$/).slice(0, -1)) {
    const s3 = world.s3.copy()
    const fetch: typeof s3.fetch = async (url, init) =>
      init.method === 'DELETE' && url.includes(key)
        ? new Response('<Error><Code>AccessDenied</Code></Error>', { status: 403 })
        : s3.fetch(url, init)
    const archive = await openArchive(s3.url, { ...s3.options, clock, fetch })
    await expect(archive.prune({ keepMs: 1_000 })).rejects.toThrow('AccessDenied')
    await archive.verify()
  }
})

test('a draft that is open in several rounds is restored, also after retention', async () => {
  const world = await ArchivedCluster.start({
    node: { limits: SMALL_LIMITS },
    diskDelayMs: () => 30,
  })
  const { cluster, client } = world
  const before = await world.write('main')
  const archiver = await world.follow({ everyMs: 50, ltxEveryMs: 200 })
  const writing = client.execute('insert into t (v) values (randomblob(400000))')
  const { position: at } = await cluster.run(writing)
  const { sha256 } = await cluster.run(sample(client, 'main'))
  await archiver.stop()
  // Without the rounds after the adoption, and with only a second before it.
  const s3 = world.s3.copy()
  const indexOf = (key: string): number => Number.parseInt(key.split('/').at(-1)!, 16)
  for (const key of s3.keys(/\.json\.gz$/)) if (indexOf(key) >= at.index) s3.objects.delete(key)
  const archive = await world.open(s3)
  await world.wait(1_000)
  await archive.prune({ keepMs: 1_000 })
  expect(indexOf(s3.keys(/\.json\.gz$/)[0]!)).toBeGreaterThan(before.position.index + 10)
  expect(await world.restore(archive, 'main', { at })).toMatchObject({ sha256 })
  expect(await world.restore(archive, 'main', { at: { index: at.index - 1 } })).toMatchObject({
    sha256: before.sha256,
  })
})

describe('a backup', () => {
  test('writes only what has changed, and beside an archiver leaves no gap', async () => {
    const world = await ArchivedCluster.start()
    await world.write('main', 'insert into t (v) values (randomblob(2000000))')
    const progress: ArchiveProgress[] = []
    const first = await world.backup({ onProgress: (each) => progress.push(each) })
    expect(first.bytesWritten).toBeGreaterThan(2_000_000)
    expect(progress.at(-1)!.bytes).toBe(progress.at(-1)!.bytesTotal)
    const archiver = await world.follow()
    const { sha256 } = await world.write('main')
    const second = await world.backup({ stale: true })
    expect(second.bytesWritten).toBeLessThan(50_000)
    await archiver.stop()
    const archive = await world.open()
    expect(await world.restore(archive, 'main', { at: second })).toMatchObject({ sha256 })
    expect((await archive.list())[0]!.ranges).toHaveLength(1)
  })

  test('refuses a chosen node that has less than the archive', async () => {
    const world = await ArchivedCluster.start({ nodes: 3 })
    const { cluster } = world
    await world.write('main')
    await world.wait(1_000)
    const behind = cluster.running().find((i) => i !== cluster.leader())!
    for (const { peerId } of cluster.machines) cluster.network.partition(peerId, `peer-${behind}`)
    const { sha256 } = await world.write('main')
    await world.backup({ readFrom: 'leader' })
    const readFrom = cluster.node(behind).info.nodeId
    await expect(world.backup({ stale: true, readFrom })).rejects.toMatchObject({
      code: 'ARCHIVE_REFUSED',
      message: expect.stringContaining(`but node ${readFrom} is only at index`),
    })
    expect(await world.restore(await world.open(), 'main')).toMatchObject({ sha256 })
    await expect(world.backup({ readFrom: 'db-1' as never })).rejects.toThrow('a node ID')
  })

  test('takes what one node has, without a majority', async () => {
    const world = await ArchivedCluster.start({ nodes: 3 })
    const { sha256 } = await world.write('main')
    await world.wait(1_000)
    for (const i of [0, 1]) world.cluster.crash(i)
    await world.wait(5_000)
    await world.backup({ stale: true })
    expect(await world.restore(await world.open(), 'main')).toMatchObject({ sha256 })
  })
})

test('without the catalog of the last backup, the one before does not pass for the latest', async () => {
  const world = await ArchivedCluster.start({ node: SHORT_LOG })
  await world.write('main')
  const { index } = await world.backup()
  for (let i = 0; i < 20; i++) await world.write('main')
  await world.wait(5_000)
  await world.backup()
  const catalogs = [...world.s3.objects.keys()].filter((key) => key.endsWith('.json.gz'))
  world.s3.objects.delete(catalogs.toSorted().at(-1)!)
  const archive = await world.open()
  const error = { code: 'ARCHIVE_DAMAGED', nearest: { before: { index } } }
  await expect(world.restore(archive, 'main')).rejects.toMatchObject(error)
  await expect(archive.verify()).rejects.toMatchObject(error)
})

test('a time before the archive names the first state of a later database', async () => {
  const world = await ArchivedCluster.start()
  const archiver = await world.follow()
  await world.cluster.run(world.client.createDatabase('later'))
  await archiver.stop()
  const archive = await world.open()
  const error = await world.restore(archive, 'later', { at: '1d ago' }).catch((cause) => cause)
  expect(error.message).toMatch(/^the archive begins at [^N]*\. The nearest restorable state/)
  await world.restore(archive, 'later', { at: error.nearest.after })
})

test('a restore into a cluster keeps the size limit, and replaces only on request', async () => {
  const world = await ArchivedCluster.start()
  const { cluster, client } = world
  const { position: at } = await world.write('main')
  await cluster.run(client.setSizeLimit(1 << 20, { database: 'main' }))
  const first = await world.backup()
  await cluster.run(client.batch([TABLE, 'delete from t']))
  const archive = await world.open()
  // Files take real time, which must not count against the time limits of the client.
  const restore = async (options: object): Promise<unknown> => {
    let isDone = false
    const done = archive
      .restoreInto(client, 'main', { at: first, ...options })
      .finally(() => (isDone = true))
    done.catch(() => undefined)
    while (!isDone) await world.wait(1)
    return done
  }
  expect(first.index).toBeGreaterThan(at.index)
  await expect(restore({})).rejects.toMatchObject({ code: 'DATABASE_EXISTS' })
  await restore({ as: 'before' })
  expect(await cluster.run(client.databases())).toMatchObject([
    { name: 'main' },
    { name: 'before', pagesMax: 256 },
  ])
  await restore({ replace: true })
  for (const name of ['main', 'before'])
    expect((await cluster.run(client.database(name).query('select 1 from t'))).length).toBe(1)
})

test(
  'a restore leaves no file unless it succeeds, and overwrites none',
  { tags: ['posix'] },
  async () => {
    const world = await ArchivedCluster.start()
    await world.write('main', 'insert into t (v) values (randomblob(3000000))')
    await world.backup()
    const { sha256 } = await world.cluster.run(sample(world.client, 'main'))
    const [archive, path] = [await world.open(), join(world.directory, 'out.db')]
    const controller = new AbortController()
    const aborting = { signal: controller.signal, onProgress: () => controller.abort() }
    await expect(archive.restoreFile('main', path, aborting)).rejects.toMatchObject({
      code: 'ABORTED',
    })
    await expect(archive.restoreFile('mian', path)).rejects.toMatchObject({
      hint: expect.stringContaining('at that time: main.'),
    })
    await expect(archive.restoreFile('main', path, { databaseId: 9 })).rejects.toThrow(/with ID 9/)
    expect(readdirSync(world.directory)).toEqual([])
    symlinkSync(devNull, path)
    await expect(archive.restoreFile('main', path, { replace: true })).rejects.toThrow(
      /not a regular/,
    )
    rmSync(path)
    writeFileSync(`${path}-wal`, 'frames')
    await expect(archive.restoreFile('main', path, { replace: true })).rejects.toThrow(
      /-wal exists/,
    )
    expect(existsSync(path)).toBe(false)
    await expect(archive.restoreFile('main', `${path}-wal`)).rejects.toThrow(/-wal already exists/)
    await expect((await openArchive(world.directory)).verify()).rejects.toThrow(/has no archive/)
    expect(await world.restore(archive, 'main')).toMatchObject({ sha256 })
  },
)
