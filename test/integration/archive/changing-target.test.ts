// A database receives commits while its draft is open, and loses them when it adopts the draft.
// Everything that copies the database must follow that.

import { openReadReplica } from 'quorumlite'
import { expect, test } from 'vitest'
import { SeededRandom } from '../../sim/random.ts'
import { ManualDraft } from '../../support/manual-draft.ts'
import { ObservedPageCache } from '../../support/observed-page-cache.ts'
import { scaled } from '../../support/scale.mjs'
import { seeds } from '../../support/seed.ts'
import { PageCopy } from '../page-streams/page-copy.ts'
import { ArchivedCluster, sample, TABLE, type Sample } from './archived-cluster.ts'

const LIMITS = {
  fragmentBytesMax: 9 << 10,
  checkpointLogBytes: 96 << 10,
  trailingEntries: 2,
  commitHistoryMs: 3_000,
  scrubBytesPerSecond: 0,
}
const STEPS = 60
const ROWS = 'select id, length(v) as bytes, hex(substr(v, -8)) as tail from t'
const fill = (rows: number): string =>
  `with recursive n(i) as (select 1 union all select i + 1 from n limit ${rows})
  insert into t (v) select randomblob(3000) from n`
const touch = (id: number): string => `update t set v = randomblob(3000) where id = ${id}`

function randomWrite(random: SeededRandom): string {
  const id = Math.ceil(random.next() * 40)
  return random.pick([
    touch(id),
    touch(id),
    touch(id),
    `update t set v = randomblob(3000) where id % 9 = ${id % 9}`,
    `delete from t where id % 7 = ${id % 7}`,
    fill(5),
    'vacuum',
  ])
}

test.each(seeds(scaled(1, { nightly: 40 })))(
  'followers, page streams, read replicas, caches and restores equal the leader, seed %i',
  async (seed) => {
    const random = new SeededRandom(seed)
    const node = { limits: LIMITS }
    const world = await ArchivedCluster.start({ seed, nodes: 3, fanOut: 4, node })
    const { cluster, client } = world
    await world.write('main', fill(40))
    const options = { everyMs: 100, ltxEveryMs: random.pick([300, 1_500]) }
    let archiver = await world.follow(options)
    const cache = new ObservedPageCache(4_096)
    const mismatches: string[] = []
    cache.onMismatch = (sql) => void mismatches.push(sql)
    const cached = await cluster.connect(cache.options)
    const replica = await cluster.run(openReadReplica(await cluster.connect(), 'main'))
    const copy = new PageCopy()
    let copied = 0
    const samples: Sample[] = []
    const drafts: { draft: ManualDraft; name: string }[] = []
    const names = ['main']
    let stopped: number | undefined
    for (let step = 0; step < STEPS || drafts.length > 0; step++) {
      const open = drafts.length > 0 ? random.pick(drafts) : undefined
      let name = open?.name ?? random.pick(names)
      if (open && (step >= STEPS || random.chance(0.2))) {
        drafts.splice(drafts.indexOf(open), 1)
        await (random.chance(0.8) ? open.draft.adopt() : open.draft.drop())
        await cluster.run(client.dropDatabase(open.draft.model))
      } else if (random.chance(open ? 0.06 : 0.5)) {
        // A new database has no files yet, so it gets them while its draft is open.
        if (random.chance(0.25)) {
          await cluster.run(client.copyDatabase(name, `copy-${step}`))
          names.push((name = `copy-${step}`))
        }
        drafts.push({ draft: await ManualDraft.begin(cluster, client, name), name })
      } else if (open && random.chance(0.4)) await open.draft.write(randomWrite(random))
      else await cluster.run(client.database(name).execute(randomWrite(random)))
      const rows = await cluster.run(client.query(ROWS))
      samples.push(await cluster.run(sample(client, name)))
      await cluster.run(replica.sync())
      expect(replica.query(ROWS)).toEqual(rows)
      expect(await cluster.run(cached.transaction((tx) => tx.query(ROWS)))).toEqual(rows)
      if (random.chance(0.2)) {
        const stream = client.pages({ since: copy.since(copied), unlisted: 'all' })
        copied = (await cluster.run(copy.load(stream))).position.index
      }
      if (random.chance(0.15) && stopped === undefined) {
        stopped = cluster.running().find((i) => i !== cluster.leader())!
        await cluster.stopNode(stopped)
      } else if (random.chance(0.15) && stopped !== undefined) {
        await world.wait(LIMITS.commitHistoryMs + 3_000)
        await cluster.startNode(stopped)
        stopped = undefined
      }
      if (random.chance(0.05)) {
        await archiver.stop()
        archiver = await world.follow(options)
      }
      await world.wait(random.next() * 300)
    }
    if (stopped !== undefined) await cluster.startNode(stopped)
    const states = cluster.running().map((i) => cluster.node(i).server.replica)
    const { index } = samples.at(-1)!.position
    await cluster.until(() => states.every((it) => it.published.index >= index), 'followers')
    await archiver.stop()
    await replica.close()
    expect([...cluster.failures, ...mismatches]).toEqual([])
    expect(cluster.events.filter(({ event }) => /checksum/.test(event.message))).toEqual([])
    await cluster.close()
    const archive = await world.open()
    for (const { name, position: at, sha256 } of samples)
      expect(await world.restore(archive, name, { at }), `${name} at ${at.index}`).toMatchObject({
        sha256,
        damaged: [],
      })
    await archive.verify()
  },
)

test('a page stream that spans an adoption has only the pages that either side has written', async () => {
  const world = await ArchivedCluster.start()
  const { cluster, client } = world
  await world.write('main', fill(200))
  await cluster.run(cluster.node(0).server.replica.checkpoint())
  const draft = await ManualDraft.begin(cluster, client, 'main')
  await draft.write(touch(10))
  await cluster.run(client.execute(touch(100)))
  const copy = new PageCopy()
  const { position } = await cluster.run(copy.load(client.pages({ unlisted: 'all' })))
  await draft.adopt()
  // The replicated state has to keep the page numbers.
  await cluster.stopNode(0)
  await cluster.startNode(0)
  copy.pagesReceived = 0
  await cluster.run(copy.load(client.pages({ since: copy.since(position.index) })))
  expect(copy.pagesReceived).toBeLessThan(5)
})

test.each(['an old', 'a new'])(
  'retention keeps what the draft of %s database needs',
  async (age) => {
    const world = await ArchivedCluster.start()
    const { cluster, client } = world
    const name = age === 'an old' ? 'main' : 'new'
    await world.write('main', fill(10))
    const archiver = await world.follow({ everyMs: 100, ltxEveryMs: 1_000 })
    if (name === 'new') await cluster.run(client.copyDatabase('main', name))
    const draft = await ManualDraft.begin(cluster, client, name)
    for (let round = 0; round < 5; round++) {
      // Each round rewrites the database, so that snapshots replace its earlier files.
      await world.write(name, 'update t set v = randomblob(3100)')
      await draft.write(touch(round + 1))
      await world.wait(1_000)
    }
    const at = await draft.adopt()
    const { sha256 } = await cluster.run(sample(client, draft.model))
    await archiver.stop()
    const s3 = world.s3.copy()
    const indexOf = (key: string): number => Number.parseInt(key.split('/').at(-1)!, 16)
    for (const key of s3.keys(/\.json\.gz$|\.idle$/))
      if (indexOf(key) >= at.index) s3.objects.delete(key)
    const archive = await world.open(s3)
    await world.wait(1_000)
    await archive.prune({ keepMs: 1_000 })
    expect(await world.restore(archive, name, { at })).toMatchObject({ sha256, damaged: [] })
  },
)

test('an archive that begins in the middle of a draft has the database soon after the adoption', async () => {
  const world = await ArchivedCluster.start()
  const { cluster, client } = world
  await cluster.run(client.batch([TABLE, fill(10)]))
  const draft = await ManualDraft.begin(cluster, client, 'main')
  await draft.write(touch(1))
  const options = { ltxEveryMs: 600_000 }
  await (await world.follow(options)).stop()
  const during = await world.write('main', touch(5))
  const archiver = await world.follow(options)
  await draft.adopt()
  await world.wait(3_000)
  const after = await cluster.run(sample(client, 'main'))
  const archive = await world.open()
  await archiver.stop()
  for (const { position: at, sha256 } of [during, after])
    expect(await world.restore(archive, 'main', { at })).toMatchObject({ sha256, damaged: [] })
})
