// When blocks become durable, which numbers they get, and when they may be deleted.

import { randomBytes } from 'node:crypto'
import { cp, readFile, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'

import { temporaryDirectory } from '@quorumlite/harness/temporary-directory'
import type { BlockLevel, PageMap, PageWrite } from '@quorumlite/pages'
import {
  type ReplicaStorage,
  type NodeStorage,
  inspectStorage,
  journalDirectory,
  openStorage,
} from '@quorumlite/storage'
import { type SimulatedDisk, createSimulatedDisk } from '@quorumlite/testing'
import { describe, expect, it, onTestFinished } from 'vitest'

import { openLevelDirectory } from '../../../packages/core/storage/src/open-storage.ts'
import {
  checkpointAt,
  collectAll,
  contentOf,
  entriesOf,
  page,
  pagesOf,
  writeCheckpoint,
} from '../../conformance/storage-fixtures.ts'
import { blockKey, reachableBlocks, storedBlocks } from './fixtures.ts'
import { filesOf, flipBit } from './sample-history.ts'
import { verifyCollection } from './model.ts'

// An option of classic-level that abstract-level's types do not have.
const SYNCED: object = { sync: true }
const CHECKPOINT = checkpointAt(1, 1)
const PAGES = 20

function filled(fill: number, count = PAGES, database = 1): PageWrite[] {
  return Array.from({ length: count }, (_, i) => page(database, i + 1, fill))
}

async function expectFilled(map: PageMap, fill: number, count = PAGES): Promise<void> {
  expect((await contentOf(map)).map(([, byte]) => byte)).toEqual(Array(count).fill(fill))
}

async function expectCheckpoint(group: ReplicaStorage, fill: number, count = PAGES): Promise<void> {
  expect((await pagesOf(group, 1)).map(([, byte]) => byte)).toEqual(Array(count).fill(fill))
}

async function open(disk: SimulatedDisk): Promise<ReplicaStorage> {
  return (await openStorage({ ...disk.open(), fanOut: 2 })).replica
}

/** The checkpoint has pages that are filled with 1. */
async function prepare(count = PAGES): Promise<{ disk: SimulatedDisk; group: ReplicaStorage }> {
  const disk = createSimulatedDisk({ random: { next: () => 0.5 } })
  const group = await open(disk)
  await group.append({ entries: entriesOf(1, 1, 1) })
  await writeCheckpoint(group, CHECKPOINT, filled(1, count))
  return { disk, group }
}

function restart(disk: SimulatedDisk): Promise<ReplicaStorage> {
  disk.crash('all')
  return open(disk)
}

async function suspend(group: ReplicaStorage, pages: readonly PageWrite[]): Promise<void> {
  const staging = await group.beginInstall()
  await staging.putPages(pages, { through: pages.at(-1)!, index: 9 })
  await staging.suspend()
}

/** Runs only the passes that are due. */
async function collectDue(group: ReplicaStorage): Promise<void> {
  while (await group.collectGarbage());
}

const REPLACEMENTS = {
  checkpoint: (group: ReplicaStorage, pages: readonly PageWrite[]) =>
    writeCheckpoint(group, CHECKPOINT, pages),
  snapshot: async (group: ReplicaStorage, pages: readonly PageWrite[]) => {
    const staging = await group.beginInstall()
    await staging.putPages(pages)
    await staging.finish(CHECKPOINT)
  },
}

describe.each(['checkpoint', 'snapshot'] as const)('the roots of a %s', (kind) => {
  it('are stored when all batches of their blocks are durable', async () => {
    const count = 150
    const outcomes = new Set<number>()
    for (let step = 1, isDone = false; !isDone; step++) {
      const { disk, group } = await prepare(1)
      const crashAt = disk.counters.steps + step
      disk.onStep = ({ number }) => (number === crashAt ? disk.crash('all') : undefined)
      isDone = await REPLACEMENTS[kind](group, filled(2, count)).then(
        () => true,
        () => false,
      )
      disk.onStep = undefined
      const recovered = await restart(disk)
      const fill = isDone ? 2 : (await pagesOf(recovered, 1))[0]![1]
      await expectCheckpoint(recovered, fill, fill === 2 ? count : 1)
      outcomes.add(fill)
    }
    expect([...outcomes]).toEqual([1, 2])
  })

  it('wait for a slow sync of their blocks', async () => {
    const { disk, group } = await prepare()
    disk.onStep = async ({ kind: step }) => {
      if (step !== 'sync') return
      disk.onStep = undefined
      // The other LevelDB ends what it has begun.
      await setImmediate()
      disk.crash('all')
    }
    await REPLACEMENTS[kind](group, filled(2)).catch(() => undefined)
    await expectCheckpoint(await restart(disk), 1)
  })

  it('keep the roots that they replace alive until they are synced', async () => {
    const { disk, group } = await prepare()
    // The first write has the blocks, and the second one the roots.
    const rootsWrite = disk.counters.writes + 2
    let collected: Promise<void> | undefined
    disk.onStep = ({ kind: step }) => {
      if (step !== 'sync' || disk.counters.writes !== rootsWrite) return undefined
      disk.onStep = undefined
      collected = collectAll(group).then(() => disk.crash('all'))
      return collected
    }
    await expect(REPLACEMENTS[kind](group, filled(2))).rejects.toMatchObject({
      code: 'NODE_FAILED',
    })
    await collected
    await expectCheckpoint(await open(disk), 1)
  })
})

it('block numbers are not used again, also if the highest blocks were lost', async () => {
  for (const isStaged of [false, true]) {
    const { disk, group } = await prepare()
    if (isStaged) await suspend(group, filled(2))
    const lost = storedBlocks(disk).slice(-5)
    disk.crash()
    const level = disk.openLevel('blocks')
    for (const block of lost) await level.del(blockKey(block), SYNCED)
    await writeCheckpoint(await restart(disk), CHECKPOINT, filled(3, PAGES, 2))
    expect(storedBlocks(disk).filter((block) => lost.includes(block))).toEqual([])
  }
})

it('a start continues above the blocks of an unfinished checkpoint', async () => {
  const { disk, group } = await prepare()
  await group.beginCheckpoint(1).write(filled(2, 100))
  const highest = storedBlocks(disk).at(-1)!
  const recovered = await restart(disk)
  await writeCheckpoint(recovered, CHECKPOINT, [page(1, 1, 3)])
  using pinned = recovered.pinCheckpoint()!
  expect(pinned.mapOf(1).root!.block).toBeGreaterThan(highest)
})

describe('a pass keeps, until they are released,', () => {
  async function replaceAndCollect(group: ReplicaStorage): Promise<void> {
    await writeCheckpoint(group, CHECKPOINT, filled(9))
    await collectAll(group)
    await expectCheckpoint(group, 9)
  }

  it('a pinned checkpoint', async () => {
    const { disk, group } = await prepare()
    const pinned = group.pinCheckpoint()!
    await replaceAndCollect(group)
    await expectFilled(pinned.mapOf(1), 1)
    pinned[Symbol.dispose]()
    await verifyCollection(group, disk)
  })

  it('the pages of a running read', async () => {
    const { disk, group } = await prepare()
    const fills: number[] = []
    for await (const batch of group.readPages(1)) {
      if (fills.length === 0) await replaceAndCollect(group)
      fills.push(...batch.map(({ data }) => data[0]!))
    }
    expect(fills).toEqual(Array(PAGES).fill(1))
    await verifyCollection(group, disk)
  })

  it('a suspended snapshot, also after a restart', async () => {
    const { disk, group } = await prepare()
    await suspend(group, filled(2))
    await replaceAndCollect(group)
    const recovered = await restart(disk)
    await replaceAndCollect(recovered)
    const staging = (await recovered.resumeInstall())!
    await expectFilled(staging.mapOf(1), 2)
    await staging.abort()
    await verifyCollection(recovered, disk)
  })

  it('the pages into which a snapshot is merged, and its blocks that no root reaches yet', async () => {
    const { disk, group } = await prepare()
    const staging = await group.beginInstall({ merge: true })
    await staging.putPages(filled(2, 100, 2))
    await replaceAndCollect(group)
    await staging.finish(CHECKPOINT)
    await verifyCollection(group, disk)
    await expectCheckpoint(group, 1)
    expect(await pagesOf(group, 2)).toHaveLength(100)
  })
})

it('a pass deletes no block of a checkpoint that begins or ends at any of its steps', async () => {
  for (const beginsBefore of [true, false]) {
    for (let steps = 1, isRunning = true; isRunning; steps++) {
      const { group } = await prepare()
      const begin = async (): Promise<ReturnType<ReplicaStorage['beginCheckpoint']>> => {
        const writer = group.beginCheckpoint(1)
        await writer.write(filled(2, 70))
        return writer
      }
      const early = beginsBefore ? await begin() : undefined
      group.requestCollection()
      for (let i = 0; i < steps; i++) isRunning = await group.collectGarbage()
      const writer = early ?? (await begin())
      await writer.finish(CHECKPOINT)
      writer[Symbol.dispose]()
      await collectDue(group)
      await expectCheckpoint(group, 2, 70)
    }
  }
})

it('a pass that meets a damaged map block deletes nothing', async () => {
  const { disk, group } = await prepare()
  await writeCheckpoint(group, CHECKPOINT, filled(2))
  const pinned = group.pinCheckpoint()!
  const map = pinned.mapOf(1)
  const damaged = blockKey((await map.children(map.root!))[0]!.block)
  pinned[Symbol.dispose]()
  const flip = (): void =>
    disk.corrupt(
      (key, value) => (damaged.equals(key) ? value.with(0, value[0]! ^ 1) : undefined),
      'blocks',
    )
  const before = storedBlocks(disk)
  flip()
  await collectAll(group)
  expect(storedBlocks(disk)).toEqual(before)
  expect((await group.inspectPages(undefined, 100)).corrupt).toEqual([{ database: 1, pgno: 0 }])
  flip()
  await verifyCollection(group, disk)
  await expectCheckpoint(group, 2)
})

it('a pass continues behind keys that cannot be listed', async () => {
  const { disk } = await prepare(200)
  disk.crash()
  const parts = disk.open()
  const group = (await openStorage(parts)).replica
  const replaced = storedBlocks(disk)
  await writeCheckpoint(group, CHECKPOINT, filled(2, 200))
  const keys = parts.blocks.keys.bind(parts.blocks)
  const corruption = Object.assign(new Error('Corruption: bad block'), { code: 'LEVEL_CORRUPTION' })
  Object.assign(parts.blocks, {
    keys: (range: { gte: Uint8Array }) =>
      blockKey(5).compare(range.gte) < 0 ? keys(range) : { all: () => Promise.reject(corruption) },
  })
  await collectAll(group)
  expect(storedBlocks(disk).filter((block) => replaced.includes(block))).toEqual(
    replaced.slice(0, 128),
  )
  await expectCheckpoint(group, 2, 200)
})

it('pages are corrupt if the index of their table points beyond its end', async () => {
  const { disk } = await prepare()
  disk.crash()
  const parts = disk.open()
  await using storage = await openStorage(parts)
  // What LevelDB reports then, if it has mapped the table into memory.
  const error = new Error('IO error: blocks/000005.ldb: Invalid argument')
  parts.blocks.getMany = () => Promise.reject(Object.assign(error, { code: 'LEVEL_IO_ERROR' }))
  const { corrupt } = await storage.replica.inspectPages(undefined, 1)
  expect(corrupt).toEqual([{ database: 1, pgno: 0 }])
})

describe('a pass is due', () => {
  async function garbageOf(group: ReplicaStorage, disk: SimulatedDisk): Promise<number> {
    await collectDue(group)
    using pinned = group.pinCheckpoint()!
    return storedBlocks(disk).length - (await reachableBlocks([pinned.mapOf(1)])).length
  }

  it('when a quarter of the live blocks was written, counted across restarts', async () => {
    const { disk, group } = await prepare(64)
    await collectDue(group)
    // Each checkpoint replaces 7 of the 127 blocks.
    const garbage: number[] = []
    for (let i = 0; i < 8; i++) {
      const recovered = await restart(disk)
      await writeCheckpoint(recovered, CHECKPOINT, [page(1, 1, i)])
      garbage.push(await garbageOf(recovered, disk))
    }
    expect(garbage).toEqual([7, 14, 21, 28, 0, 7, 14, 21])
  })

  it.each([
    ['in steps while it keeps up', filled(2, 18), true],
    ['in steps while the data only grows', filled(2, 32, 2), true],
    ['without pauses when it is late', filled(2, 64), false],
  ])('and runs %s', async (_how, pages, hasSteps) => {
    const { group } = await prepare(64)
    await collectDue(group)
    await writeCheckpoint(group, CHECKPOINT, pages)
    expect(await group.collectGarbage()).toBe(hasSteps)
  })

  it('after the drop of a database, however small', async () => {
    const { disk, group } = await prepare()
    await writeCheckpoint(group, CHECKPOINT, [page(2, 1, 2)])
    await collectAll(group)
    await writeCheckpoint(group, CHECKPOINT, [{ database: 2, pgno: 1, throughPgno: Infinity }])
    expect(await garbageOf(group, disk)).toBe(0)
  })

  it('after a restart that has interrupted one, and as usual after it has deleted the highest blocks', async () => {
    const { disk, group } = await prepare()
    const staging = await group.beginInstall()
    await staging.putPages(filled(2, 500))
    await staging.abort()
    const before = storedBlocks(disk).length
    while (storedBlocks(disk).length === before) expect(await group.collectGarbage()).toBe(true)
    expect(await garbageOf(await restart(disk), disk)).toBe(0)
    const recovered = await restart(disk)
    await writeCheckpoint(recovered, CHECKPOINT, filled(3))
    expect(await garbageOf(recovered, disk)).toBe(0)
  })
})

describe('with LevelDB', () => {
  /** Pages that cannot be compressed. */
  function noise(database: number, count: number): PageWrite[] {
    return filled(0, count, database).map((each) => ({ ...each, data: randomBytes(4096) }))
  }

  async function create(): Promise<{
    location: string
    storage: NodeStorage
    group: ReplicaStorage
  }> {
    const directory = temporaryDirectory()
    const { location } = directory
    const storage = await openStorage({ location })
    onTestFinished(async () => {
      await storage.close()
      directory[Symbol.dispose]()
    })
    const group = storage.replica
    await group.append({ entries: entriesOf(1, 1, 1) })
    return { location, storage, group }
  }

  /** Leaves the pages in a table. */
  async function writeTable(group: ReplicaStorage, pages: readonly PageWrite[]): Promise<void> {
    await writeCheckpoint(group, CHECKPOINT, noise(1, 1))
    await writeCheckpoint(group, CHECKPOINT, pages)
    await collectAll(group)
  }

  it('disk space returns after overwrites and drops', async () => {
    const { location, group } = await create()
    const pagesOnDisk = async (): Promise<number> => {
      await collectDue(group)
      const files = await filesOf(join(location, 'blocks'), /\.(ldb|log)$/)
      const sizes = await Promise.all(files.map(async (file) => (await stat(file)).size))
      return sizes.reduce((sum, size) => sum + size) / 4096
    }
    await writeCheckpoint(group, CHECKPOINT, [...noise(1, 1000), ...noise(2, 200)])
    for (let round = 0; round < 8; round++) {
      await writeCheckpoint(
        group,
        CHECKPOINT,
        noise(1, 1000).filter(({ pgno }) => (pgno + round) % 4 === 0),
      )
      expect(await pagesOnDisk()).toBeLessThan(1200 * 1.5)
    }
    await writeCheckpoint(group, CHECKPOINT, [{ database: 1, pgno: 1, throughPgno: Infinity }])
    expect(await pagesOnDisk()).toBeLessThan(200 * 1.1)
    expect(await pagesOf(group, 2)).toHaveLength(200)
  })

  it('a corrupt page is listed, and can be written again', async () => {
    const { location, storage, group } = await create()
    const pages = noise(1, 3)
    await writeTable(group, pages)
    await storage.close()
    const [table] = await filesOf(join(location, 'blocks'), /\.ldb$/)
    await flipBit(table!, (await readFile(table!)).indexOf(pages[1]!.data!) + 100, 3)
    await using second = await openStorage({ location })
    const damaged = second.replica
    expect((await damaged.inspectPages(undefined, 10)).corrupt).toEqual([{ database: 1, pgno: 2 }])
    await writeCheckpoint(damaged, CHECKPOINT, [pages[1]!])
    await collectAll(damaged)
    expect((await damaged.inspectPages(undefined, 10)).pages).toHaveLength(3)
    await second.close()
    expect((await inspectStorage(location)).findings).toEqual([])
  })

  it('a start after a crash names a corrupt table, at which LevelDB may have ended the process', async () => {
    const { location, group } = await create()
    const pages = noise(1, 3)
    await writeTable(group, pages)
    using crashed = temporaryDirectory()
    await cp(location, crashed.location, { recursive: true })
    const [table] = await filesOf(join(crashed.location, 'blocks'), /\.ldb$/)
    await flipBit(table!, (await readFile(table!)).indexOf(pages[1]!.data!) + 100, 3)
    await expect(openStorage({ location: crashed.location })).rejects.toMatchObject({
      code: 'STORAGE_DAMAGED',
      message: expect.stringContaining(table!),
    })
  })

  it('a table whose footer points beyond its end gives STORAGE_DAMAGED', async () => {
    const { location, storage, group } = await create()
    await writeTable(group, noise(1, 10))
    await storage.close()
    const [table] = await filesOf(join(location, 'blocks'), /\.ldb$/)
    const bytes = await readFile(table!)
    // Offset and size of two blocks, as varints. The second one is the index, here at 2 MiB.
    bytes.set([0, 0, 0xff, 0xff, 0x7f, 100], bytes.length - 48)
    await writeFile(table!, bytes)
    const read = async (): Promise<unknown> => {
      await using second = await openStorage({ location })
      return await pagesOf(second.replica, 1)
    }
    await expect(read()).rejects.toMatchObject({ code: 'STORAGE_DAMAGED' })
  })

  it('a damaged table that makes it refuse all writes gives STORAGE_DAMAGED', async () => {
    const { location, storage, group } = await create()
    const pages = noise(1, 10)
    await writeTable(group, pages)
    await storage.close()
    const [table] = await filesOf(join(location, 'blocks'), /\.ldb$/)
    const bytes = await readFile(table!)
    // The end of this block of the table: the offsets of its keys, and its type of compression.
    const end = bytes.indexOf(pages[4]!.data!) + 4096
    await writeFile(table!, bytes.fill(0x7f, end, end + 9))
    const [level, blocks] = [location, join(location, 'blocks')].map(openLevelDirectory)
    const files = journalDirectory(join(location, 'journal'))
    await using second = await openStorage({ level: level!, blocks: blocks!, files })
    const damaged = second.replica
    await writeCheckpoint(damaged, CHECKPOINT, noise(1, 10))
    await collectAll(damaged)
    // As LevelDB does by itself, sooner or later.
    await (blocks as BlockLevel).compactRange!(blockKey(0), blockKey(1000))
    const refusal = {
      code: 'STORAGE_DAMAGED',
      hint: expect.stringContaining('let the node rejoin'),
    }
    await expect(writeCheckpoint(damaged, CHECKPOINT, noise(1, 1))).rejects.toMatchObject(refusal)
    await expect(damaged.append({ entries: entriesOf(1, 2, 2) })).rejects.toBe(second.failed)
  })
})
