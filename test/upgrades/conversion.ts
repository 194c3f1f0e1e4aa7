// Tests of the conversion, on disks that release 0.2.0 has written. mixed-cluster.test.ts runs them, since it has built that release.

import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { clusterOf } from '@quorumlite/cluster'
import { checksumOf } from '@quorumlite/pages'
import { createSeededRandom } from '@quorumlite/runtime'
import { createEngine } from '@quorumlite/sqlite'
import { type GroupStorage, openStorage } from '@quorumlite/storage'
import type { SimulatedDisk } from '@quorumlite/testing'
import { decodeReplicatedState } from '@quorumlite/wire'
import { expect, test } from 'vitest'
import { convertDirectory } from '../../packages/node/src/lifecycle/convert-directory.ts'
import { beginTimeline } from '../../packages/node/src/offline/begin-timeline.ts'
import { KINDS } from '../support/node-directory.ts'
import { copyDisk, type Release, TwoReleases } from './two-releases.ts'

const NODE = 2
const OLD_KINDS = { checkpoint: 1, page: 3, staging: 4 }
const OLD_MERGING_OFFSET = 96
const BLOCKS_FORMAT = 5
const PAGES = 80
const TABLE = 'create table t (id integer primary key, v)'
/** One page for each row. */
const fill = (rows: number): string =>
  `with recursive n(i) as (select 1 union all select i + 1 from n where i < ${rows})
   replace into t select i, randomblob(3000) from n`

interface Ending {
  /** Ends the process of NODE. */
  readonly end: (cluster: TwoReleases) => Promise<void>
  /** Whether it has left the disk in the state that the test is about. */
  readonly hasLeft: (disk: SimulatedDisk, cluster: TwoReleases) => boolean
}

const ENDINGS: Record<string, Ending> = {
  'after an orderly stop': {
    end: async (cluster) => {
      await changeDatabases(cluster)
      await cluster.checkpoint(NODE)
      await cluster.execute('fork', fill(3))
      await cluster.inline.stopNode(NODE)
      cluster.inline.crash(NODE)
    },
    hasLeft: (disk) => oldRowsOf(disk, 'page').length > PAGES,
  },
  'before the marker of a checkpoint': {
    end: async (cluster) => {
      await changeDatabases(cluster)
      await crashInCheckpoint(cluster, () => true)
    },
    hasLeft: (disk, cluster) => !hasMarker(cluster) && oldRowsOf(disk, 'page').length > PAGES + 16,
  },
  'during a checkpoint': {
    end: async (cluster) => {
      await changeDatabases(cluster)
      await cluster.of('old').startNode(cluster.inline.addMachine())
      const { state } = cluster.inline.node(NODE).server.replica
      const { nodeId } = cluster.inline.node(3).info
      await cluster.inline.until(() => state.confState.learners.includes(nodeId), 'learner')
      await crashInCheckpoint(cluster, () => hasMarker(cluster))
    },
    hasLeft: (_, cluster) => hasMarker(cluster),
  },
  'during the merge of a snapshot': {
    end: (cluster) => crashInSnapshot(cluster, isMerging),
    hasLeft: isMerging,
  },
  'with a staged snapshot': {
    end: (cluster) => crashInSnapshot(cluster, isStaging),
    hasLeft: (disk) => isStaging(disk) && !isMerging(disk),
  },
}

export function testConversion(checkout: string): void {
  /** Opens a copy, because a start changes the disk. */
  async function readWithOldRelease(disk: SimulatedDisk): Promise<unknown> {
    await using storage = await openOld(await copyDisk(disk))
    const group = storage.group(1)
    const { databases } = decodeReplicatedState(group.checkpoint!.state)
    const ids = databases.map(({ id }) => id)
    return { identity: storage.identity, ...(await readGroup(group, ids)) }
  }

  async function openOld(disk: SimulatedDisk): ReturnType<typeof openStorage> {
    const old = (await import(join(checkout, 'packages/storage/src/index.ts'))) as {
      openStorage: typeof openStorage
    }
    return old.openStorage(disk.open())
  }

  async function startWithData(...releases: Release[]): Promise<TwoReleases> {
    const cluster = await TwoReleases.start(checkout, releases)
    await cluster.execute('main', TABLE, fill(PAGES))
    await cluster.call((client) => client.createDatabase('dropped'))
    await cluster.execute('dropped', TABLE, fill(3))
    await cluster.checkpoint(NODE)
    return cluster
  }

  async function stoppedDisk(): Promise<SimulatedDisk> {
    await using cluster = await startWithData('old', 'old', 'old')
    return cluster.inline.machines[NODE]!.disk
  }

  test.each(Object.entries(ENDINGS))(
    'a directory that 0.2.0 has left %s is converted, also with a crash at any step',
    async (_, { end, hasLeft }) => {
      await using cluster = await startWithData('old', 'old', 'old')
      const { disk: original } = cluster.inline.machines[NODE]!
      await end(cluster)
      expect(hasLeft(original, cluster)).toBe(true)
      const before = await readWithOldRelease(original)
      const whole = await copyDisk(original)
      const { steps } = whole.counters
      await convert(whole)
      const stepCount = whole.counters.steps - steps
      const expected = await readConverted(whole)

      const outcomes = new Set<boolean>()
      for (let step = 1; step <= stepCount; step++) {
        const disk = await copyDisk(original, step)
        let left = step
        disk.onStep = () => void (--left === 0 && disk.crash('any'))
        await convert(disk).catch((error: unknown) => expect(left, String(error)).toBeLessThan(1))
        expect(disk.counters.crashes).toBe(1)
        outcomes.add(isConverted(disk))
        if (!isConverted(disk)) expect(await readWithOldRelease(disk)).toEqual(before)
        await convert(disk)
        expect(await readConverted(disk), `step ${step}`).toEqual(expected)
      }
      expect([...outcomes]).toEqual([false, true])

      const recovered = await copyDisk(original)
      await recover(recovered)
      await readConverted(recovered)

      await cluster.inline.startNode(NODE)
      await cluster.execute('fork', fill(2))
      await cluster.expectSameContent(NODE)
      const confStates = [0, NODE].map((i) => cluster.inline.node(i).server.replica.state.confState)
      expect(confStates[1]).toEqual(confStates[0])
    },
  )

  test('a corrupt page or a full disk ends the conversion, and 0.2.0 finds what it has left', async () => {
    const original = await stoppedDisk()
    const before = await readWithOldRelease(original)

    const full = await copyDisk(original)
    full.onStep = () =>
      void (full.readDurable('blocks', Buffer.of(0, 0, 0, 0, 0, 1)) && (full.freeBytes = 0))
    await expect(convert(full)).rejects.toMatchObject({ code: 'DISK_FULL' })
    expect(rowsOf(full)).toEqual(rowsOf(original))

    const corrupt = await copyDisk(original)
    const target = oldRowsOf(corrupt, 'page')[PAGES - 1]!
    const flip = (key: Uint8Array, value: Uint8Array): Uint8Array | undefined =>
      target.equals(key) ? value.with(100, value[100]! ^ 1) : undefined
    corrupt.corrupt(flip, 'level')
    await expect(convert(corrupt)).rejects.toMatchObject({
      code: 'STORAGE_DAMAGED',
      message: expect.stringContaining(`page ${PAGES} of database 1`) as unknown,
    })
    corrupt.corrupt(flip, 'level')
    expect(await readWithOldRelease(corrupt)).toEqual(before)
  })

  test('0.2.0 refuses a converted directory and changes no row', async () => {
    await using cluster = await startWithData('old', 'old', 'old')
    const { inline } = cluster
    inline.crash(NODE)
    await inline.startNode(NODE)
    inline.crash(NODE)
    const { disk } = inline.machines[NODE]!
    const before = { rows: rowsOf(disk), writes: disk.counters.writes }
    await expect(cluster.of('old').startNode(NODE)).rejects.toMatchObject({
      code: 'FORMAT_VERSION',
    })
    expect({ rows: rowsOf(disk), writes: disk.counters.writes }).toEqual(before)
    inline.crash(NODE)
    await inline.startNode(NODE)
    await cluster.expectSameContent(NODE)
  })

  test.each([
    ['old', 'new'],
    ['new', 'old'],
  ] as const)(
    'the %s release sends forks to the %s one, in a snapshot of changes and to an empty node',
    async (sender, receiver) => {
      await using cluster = await startWithData(sender, sender, receiver)
      const { inline } = cluster
      await missChanges(cluster)
      await cluster.of(receiver).startNode(NODE)
      await cluster.expectSameContent(NODE)
      const added = inline.addMachine()
      await cluster.of(receiver).startNode(added)
      await cluster.expectSameContent(added)
      // After a mismatch, another transfer would have brought all pages.
      expect(inline.events.filter(({ event }) => event.kind === 'snapshotFailed')).toEqual([])
      for (const i of [NODE, added])
        expect(cluster.groups[i]!.firstIndex()).toBe(cluster.groups[i]!.checkpoint!.index + 1)

      const { nodeId } = inline.node(NODE).info
      await cluster.call((client) => clusterOf(client).transferLeadership(nodeId))
      await cluster.execute('fork', fill(2))
      await cluster.expectSameContent(NODE)
    },
  )
}

/** Forks, forks of forks, changes on both sides, a source that shrinks, a drop and a new database. */
async function changeDatabases(cluster: TwoReleases): Promise<void> {
  await cluster.execute('main', fill(5))
  await cluster.call((client) => client.copyDatabase('main', 'fork'))
  await cluster.execute('main', fill(PAGES), `delete from t where id > ${PAGES - 30}`, 'vacuum')
  await cluster.call((client) => client.copyDatabase('main', 'second'))
  await cluster.call((client) => client.copyDatabase('second', 'third'))
  await cluster.execute('third', fill(4))
  await cluster.call((client) => client.dropDatabase('second'))
  await cluster.call((client) => client.dropDatabase('dropped'))
  await cluster.call((client) => client.createDatabase('created'))
  await cluster.execute('created', TABLE, fill(2))
}

/** Afterwards NODE is down, and no log has the entries that it lacks. */
async function missChanges(cluster: TwoReleases): Promise<void> {
  cluster.inline.crash(NODE)
  await changeDatabases(cluster)
  for (const i of [0, 1]) await cluster.checkpoint(i)
  expect(cluster.groups[0]!.firstIndex()).toBeGreaterThan(cluster.groups[NODE]!.lastIndex() + 1)
}

/** Two writes after `hasBegun`. */
async function crashInCheckpoint(cluster: TwoReleases, hasBegun: () => boolean): Promise<void> {
  await cluster.catchUp(NODE)
  void cluster.inline.node(NODE).server.replica.checkpoint()
  await cluster.crashWhen(NODE, hasBegun, 7)
}

/** One write after `hasBegun`. */
async function crashInSnapshot(
  cluster: TwoReleases,
  hasBegun: (disk: SimulatedDisk) => boolean,
): Promise<void> {
  await missChanges(cluster)
  const { disk } = cluster.inline.machines[NODE]!
  await cluster.of('old').launchNode(NODE)
  await cluster.crashWhen(NODE, () => hasBegun(disk), 5)
}

function hasMarker({ groups }: TwoReleases): boolean {
  return (groups[NODE] as { checkpointTarget?: number }).checkpointTarget !== undefined
}

function isMerging(disk: SimulatedDisk): boolean {
  const superblock = disk.readDurable('level', Uint8Array.from(KINDS.superblock))!
  return Buffer.from(superblock).readUInt32LE(OLD_MERGING_OFFSET) !== 0
}

function isStaging(disk: SimulatedDisk): boolean {
  return oldRowsOf(disk, 'staging').length > 0
}

function isConverted(disk: SimulatedDisk): boolean {
  return disk.readDurable('level', Uint8Array.from(KINDS.directory))![4] === BLOCKS_FORMAT
}

/** As a start does, and until the old rows are deleted. */
async function convert(disk: SimulatedDisk): Promise<void> {
  await using storage = await openStorage({ ...disk.open(), fanOut: 8 })
  await convertDirectory(storage, undefined)
  await storage.settled()
}

/** It fails unless the replayed databases have their checksums. */
async function recover(disk: SimulatedDisk): Promise<void> {
  await using storage = await openStorage(disk.open())
  using engine = await createEngine()
  await beginTimeline(storage, engine, createSeededRandom(1))
  await storage.settled()
}

/** Also checks that nothing of the old format is left, and that the pages make up the checksums. */
async function readConverted(disk: SimulatedDisk): Promise<unknown> {
  for (const kind of ['checkpoint', 'page', 'staging'] as const)
    expect(oldRowsOf(disk, kind)).toEqual([])
  await using storage = await openStorage(disk.open())
  const group = storage.group(1)
  expect(group.interruptedCheckpoint).toBeUndefined()
  // Whatever a crash has left, a collection must not take a block that is needed.
  group.requestCollection()
  while (await group.collectGarbage());
  using pinned = group.pinCheckpoint()!
  const { databases } = decodeReplicatedState(pinned.checkpoint.state)
  expect(databases.map(({ id }) => checksumOf(pinned.mapOf(id).root))).toEqual(
    databases.map(({ checksum }) => checksum),
  )
  return { identity: storage.identity, ...(await readGroup(group, group.databasesWithPages())) }
}

/** Works with both releases. */
async function readGroup(group: GroupStorage, databases: readonly number[]): Promise<object> {
  const pages: string[] = []
  for (const database of databases) {
    for await (const batch of group.readPages(database)) {
      pages.push(...batch.map(({ pgno, data }) => `${database} ${pgno} ${crc32(data)}`))
    }
  }
  const [first, end] = [group.firstIndex(), group.lastIndex() + 1]
  const entries = first < end ? group.entries(first, end, Infinity) : []
  const log = entries.map(({ index, term, data }) => `${index} ${term} ${crc32(data)}`)
  const { state, ...position } = group.checkpoint!
  return { ...group.initialState(), position, state: crc32(state), log, pages: pages.join() }
}

/** Checksums of the values, by their keys in hexadecimal. */
function rowsOf(disk: SimulatedDisk): Map<string, number> {
  const rows = new Map<string, number>()
  disk.corrupt(
    (key, value) => void rows.set(Buffer.from(key).toString('hex'), crc32(value)),
    'level',
  )
  return rows
}

/** Their keys. */
function oldRowsOf(disk: SimulatedDisk, kind: keyof typeof OLD_KINDS): Buffer[] {
  const prefix = Buffer.from(KINDS.superblock.with(-1, OLD_KINDS[kind])).toString('hex')
  return [...rowsOf(disk).keys()]
    .filter((key) => key.startsWith(prefix))
    .map((key) => Buffer.from(key, 'hex'))
}
