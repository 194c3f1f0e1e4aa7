// Crashes and corruption of journal files, and their reuse.

import { cp, readdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'

import {
  temporaryDirectory,
  type TemporaryDirectory,
} from '@quorumlite/harness/temporary-directory'
import { createSimulatedDisk, type SimulatedDisk } from '@quorumlite/testing'
import { openStorage, type ReplicaStorage, type NodeStorage } from '@quorumlite/storage'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'

import {
  addRecordChecksums,
  segmentSeed,
} from '../../../../packages/core/storage/src/journal/journal-record.ts'
import { recordOffsets } from '../../../support/node-journal.ts'
import { flipBit, createHistoryImages, verdictOn } from '../sample-history.ts'
import { entry, lastIndexOf, type Model } from '../model.ts'

const SEGMENT = join('journal', '00000001.journal')

let directory: TemporaryDirectory
let model: Model
/** After a graceful close. */
let closedImage: string
/** After a power failure immediately after the last append. */
let crashImage: string
let offsets: number[]
let end: number

beforeAll(async () => {
  directory = temporaryDirectory()
  const images = await createHistoryImages(directory.location)
  model = images.model
  closedImage = images.closed
  crashImage = images.crashed
  const segment = await readFile(join(closedImage, SEGMENT))
  offsets = recordOffsets(segment)
  end = offsets.at(-1)! + segment.readUInt32LE(offsets.at(-1)! + 8)
})

afterAll(() => directory[Symbol.dispose]())

function judge(
  image: string,
  change: (copy: string) => Promise<void>,
): ReturnType<typeof verdictOn> {
  return verdictOn(image, join(directory.location, 'scratch'), model, change)
}

/** Returns the last index after a change of the crashed node's journal. */
async function lastIndexAfter(change: (segment: string) => Promise<void>): Promise<number> {
  const scratch = join(directory.location, 'scratch')
  await cp(crashImage, scratch, { recursive: true })
  try {
    await change(join(scratch, SEGMENT))
    await using storage = await openStorage({ location: scratch })
    return storage.replica.lastIndex()
  } finally {
    await rm(scratch, { recursive: true })
  }
}

describe('a flipped bit', () => {
  it('prevents the start after a graceful close, in any record', async () => {
    for (const [i, offset] of offsets.entries()) {
      const next = offsets[i + 1] ?? end
      for (const at of [offset, offset + 5, offset + 9, offset + 17, offset + 50, next - 1]) {
        const { verdict, message } = await judge(closedImage, (copy) =>
          flipBit(join(copy, SEGMENT), at, at % 8),
        )
        expect(verdict, `byte ${at}: ${message}`).toBe('refused')
        expect(message).toMatch(/journal record \d+|record at offset \d+ of journal segment/)
      }
    }
  })

  it('in the last record of a crashed node is treated as a torn write, and only that write is lost', async () => {
    const left = await lastIndexAfter((segment) => flipBit(segment, offsets.at(-1)! + 20, 3))
    expect(left).toBe(lastIndexOf(model) - 3)
  })

  it('after the last record has no effect', async () => {
    const { verdict } = await judge(closedImage, (copy) => flipBit(join(copy, SEGMENT), end + 9, 1))
    expect(verdict).toBe('intact')
  })
})

describe('a torn tail', () => {
  it('is dropped, whatever the length of the last write', async () => {
    for (let size = offsets.at(-1)!; size < end; size += 7) {
      expect(await lastIndexAfter((segment) => truncate(segment, size))).toBe(
        lastIndexOf(model) - 3,
      )
    }
  })

  it('can be a record whose end was written, and is overwritten', async () => {
    const location = join(directory.location, 'large')
    const image = join(directory.location, 'large-crash')
    const storage = await openStorage({ location })
    const group = storage.replica
    const data = Uint8Array.from({ length: 200_000 }, (_, i) => (i * 7) % 256)
    for (const index of [1, 2]) await group.append({ entries: [{ index, term: 1, type: 0, data }] })
    await cp(location, image, { recursive: true })
    await storage.close()
    const bytes = await readFile(join(image, SEGMENT))
    const second = recordOffsets(bytes)[1]!
    const tear = async (from: number, to: number): Promise<number[]> => {
      const scratch = join(directory.location, 'scratch')
      await cp(image, scratch, { recursive: true })
      await writeFile(join(scratch, SEGMENT), Buffer.from(bytes).fill(0, from, to))
      try {
        const lastIndexes: number[] = []
        for (let life = 0; life < 2; life++) {
          await using torn = await openStorage({ location: scratch })
          const { length } = lastIndexes
          lastIndexes.push(torn.replica.lastIndex())
          await torn.replica.append({ entries: [entry(2 + length, 1, 0)] })
        }
        return lastIndexes
      } finally {
        await rm(scratch, { recursive: true })
      }
    }
    expect(await tear(second + 50_000, bytes.length)).toEqual([1, 2])
    expect(await tear(second + 50_000, second + 60_000)).toEqual([1, 2])
    // The same in the first write. The second one proves that it was acknowledged.
    await expect(tear(50_000, 60_000)).rejects.toMatchObject({ code: 'STORAGE_DAMAGED' })
  })
})

/** A segment contains about ten records. */
const SMALL = { segmentBytes: 1024 }

function createDisk(): SimulatedDisk {
  return createSimulatedDisk({ random: { next: () => 0.5 } })
}

async function appendUpTo(group: ReplicaStorage, index: number): Promise<void> {
  while (group.lastIndex() < index) {
    await group.append({ entries: [entry(group.lastIndex() + 1, 1, 0)] })
  }
}

async function checkpointAt(group: ReplicaStorage, index: number): Promise<void> {
  const { confState } = group.initialState()
  await group.append({ hardState: { term: 1, vote: 1, commit: index } })
  using writer = group.beginCheckpoint(index)
  await writer.finish({ index, term: 1, confState, state: new Uint8Array() })
}

async function compactThrough(group: ReplicaStorage, index: number): Promise<void> {
  await checkpointAt(group, index)
  await group.compact(index)
}

describe('segments', () => {
  it('a failure to create the next one is final, unless the disk was full', async () => {
    for (const [code, isFinal] of [
      ['EIO', true],
      ['ENOSPC', false],
    ] as const) {
      const disk = createDisk()
      const { files, ...levels } = disk.open()
      const create = files.create.bind(files)
      let failures = 0
      files.create = (number, size, reuse) => {
        if (number === 1 || failures++ > 0) return create(number, size, reuse)
        return Promise.reject(Object.assign(new Error(code), { code }))
      }
      await using storage = await openStorage({ ...levels, files, ...SMALL })
      const filled = appendUpTo(storage.replica, 20)
      if (isFinal) await expect(filled).rejects.toMatchObject({ code: 'NODE_FAILED' })
      else await filled
      expect(storage.failed !== undefined).toBe(isFinal)
    }
  })

  it('none is removed after the storage is closed', async () => {
    const disk = createDisk()
    const storage = await openStorage({ ...disk.open(), ...SMALL })
    await appendUpTo(storage.replica, 100)
    await checkpointAt(storage.replica, 100)
    const compacted = storage.replica.compact(100).catch(() => undefined)
    await storage.close()
    const { size } = disk.journal
    await compacted
    await new Promise((resolve) => setImmediate(resolve))
    expect(disk.journal.size).toBe(size)
  })

  it.each([1, 2, 3, 4, 5, 6])(
    'no write is acknowledged in a segment whose directory entry is not durable (sync %i fails)',
    async (fails) => {
      const disk = createDisk()
      const storage = await openStorage({ ...disk.open(), ...SMALL })
      const group = storage.replica
      const append = (index: number, bytes = 500): Promise<void> =>
        group.append({ entries: [{ index, term: 1, type: 0, data: new Uint8Array(bytes) }] })
      await append(1)
      // The segment cannot grow enough for the next entry, so that waits until the next segment and its directory row are written.
      let syncs = 0
      disk.onStep = ({ kind }) => {
        if (kind === 'sync' && ++syncs === fails) disk.failNextSync('EIO')
      }
      const isAcknowledged = await append(2, 8 * SMALL.segmentBytes).then(
        () => true,
        () => false,
      )
      disk.onStep = undefined
      disk.crash('all')
      await using again = await openStorage({ ...disk.open(), ...SMALL })
      expect(again.replica.lastIndex()).toBe(isAcknowledged ? 2 : 1)
    },
  )

  it('a corrupt vote in the first one prevents the start', async () => {
    const disk = createDisk()
    const storage = await openStorage({ ...disk.open(), segmentBytes: 4096 })
    const group = storage.replica
    const append = (index: number, bytes = 3950): Promise<void> =>
      group.append({
        hardState: { term: index, vote: 1, commit: index },
        entries: [{ index, term: index, type: 0, data: new Uint8Array(bytes) }],
      })
    // The first segment cannot grow any further.
    await append(1, 8 * 4096)
    await checkpointAt(group, 1)
    // The only record of the second segment, which becomes the first one.
    await group.append({ hardState: { term: 2, vote: 1, commit: 1 } })
    await group.compact(1)
    await append(2)
    await storage.settled()
    disk.crash('all')
    expect([...disk.journal.keys()]).toContain(2)
    disk.journal.get(2)!.bytes[40]! ^= 1
    await expect(openStorage({ ...disk.open(), segmentBytes: 4096 })).rejects.toMatchObject({
      code: 'STORAGE_DAMAGED',
    })
  })

  it('may contain stale data that matches a header checksum by chance', async () => {
    const disk = createDisk()
    const storage = await openStorage({ ...disk.open(), ...SMALL })
    await appendUpTo(storage.replica, 2)
    await storage.close()
    const header = Buffer.alloc(80, 0xff)
    header.writeUInt32LE(1, 4)
    header.writeUInt32LE(header.length, 8)
    addRecordChecksums(header, segmentSeed(storage.storageId, 1))
    // Only the header checksum matches, and not the one of the whole record.
    header.writeUInt32LE(0, 0)
    disk.journal.get(1)!.bytes.set(header, 2048)
    await using again = await openStorage({ ...disk.open(), ...SMALL })
    expect(again.replica.lastIndex()).toBe(2)
  })

  it('are reused when their records are not needed any more', async () => {
    const disk = createDisk()
    const storage = await openStorage({ ...disk.open(), ...SMALL })
    const group = storage.replica
    const counts: number[] = []
    for (let index = 100; index <= 1000; index += 100) {
      await appendUpTo(group, index)
      await compactThrough(group, index - 10)
      counts.push(disk.journal.size)
    }
    await storage.close()
    // A hundred records need ten segments.
    expect(Math.max(...counts)).toBeLessThan(8)
    await using again = await openStorage({ ...disk.open(), ...SMALL })
    expect(again.replica.firstIndex()).toBe(991)
    expect(again.replica.entries(991, 1001, 1e6)).toHaveLength(10)
  })

  it('return to their usual number after a late compaction, and are still reused', async () => {
    const disk = createDisk()
    const { files, ...levels } = disk.open()
    const create = vi.spyOn(files, 'create')
    await using storage = await openStorage({ ...levels, files, ...SMALL })
    const group = storage.replica
    /** Compacts after every entry. Returns the largest number of files. */
    const runSteadily = async (): Promise<number> => {
      const counts: number[] = []
      for (let i = 0; i < 50; i++) {
        await appendUpTo(group, group.lastIndex() + 1)
        await compactThrough(group, group.lastIndex())
        counts.push(disk.journal.size)
      }
      return Math.max(...counts)
    }
    const usual = await runSteadily()
    await appendUpTo(group, group.lastIndex() + 50)
    await runSteadily()
    create.mockClear()
    expect(await runSteadily()).toBe(usual)
    expect(create).toHaveBeenCalled()
    expect(create.mock.calls.map(([, , reuse]) => reuse)).not.toContain(undefined)
  })

  it.each([1, 2, 3, 4, 5])('a missing one prevents the start (%i of 5)', async (number) => {
    const disk = createDisk()
    const storage = await openStorage({ ...disk.open(), ...SMALL })
    await appendUpTo(storage.replica, 40)
    await storage.close()
    expect([...disk.journal.keys()]).toEqual([1, 2, 3, 4, 5])
    disk.journal.delete(number)
    await expect(openStorage({ ...disk.open(), ...SMALL })).rejects.toMatchObject({
      code: 'STORAGE_DAMAGED',
      message: expect.stringMatching(`^journal segment ${number} is corrupt`) as unknown,
    })
  })

  it('a vote that is written concurrently with the superblock is kept', async () => {
    const disk = createDisk()
    const storage = await openStorage({ ...disk.open(), ...SMALL })
    const quiet = storage.replica
    await quiet.append({ entries: [entry(1, 1, 0)] })
    await compactThrough(quiet, 1)
    let goOn = (): void => undefined
    const held = new Promise<void>((resolve) => (goOn = resolve))
    const reached = new Promise<void>((resolve) => {
      disk.onStep = ({ kind }) => {
        if (kind !== 'sync') return undefined
        disk.onStep = undefined
        resolve()
        return held
      }
    })
    // Writes only the superblock.
    const written = quiet.compact(0)
    await reached
    await quiet.append({ hardState: { term: 7, vote: 2, commit: 1 } })
    goOn()
    await written
    await quiet.compact(1)
    disk.crash('all')
    await using again = await openStorage({ ...disk.open(), ...SMALL })
    expect(again.replica.initialState().hardState).toEqual({ term: 7, vote: 2, commit: 1 })
  })

  it('both segments of an append are kept, also during a compaction', async () => {
    const disk = createDisk()
    const storage = await openStorage({ ...disk.open(), segmentBytes: 1 << 20 })
    const group = storage.replica
    await appendUpTo(group, 10)
    const data = new Uint8Array(700_000)
    const entries = [11, 12, 13, 14].map((index) => ({ index, term: 1, type: 0 as const, data }))
    await checkpointAt(group, 10)
    // At these numbers of records.
    const compacted: Promise<void>[] = []
    const appended = group.append({ entries })
    disk.onStep = () => {
      if (disk.journal.size > 2 && compacted.length === 0) compacted.push(group.compact(10))
    }
    await appended
    await Promise.all(compacted)
    expect(compacted).toHaveLength(1)
    disk.crash('all')
    await using again = await openStorage({ ...disk.open(), segmentBytes: 1 << 20 })
    expect(again.replica.entries(11, 15, 1e9)).toHaveLength(4)
  })

  it('a record that is larger than a segment gets its own', async () => {
    const disk = createDisk()
    const data = new Uint8Array(5000).fill(7)
    const fill = async (storage: NodeStorage): Promise<void> => {
      const group = storage.replica
      await appendUpTo(group, group.lastIndex() + 3)
      await group.append({ entries: [{ index: group.lastIndex() + 1, term: 1, type: 0, data }] })
    }
    for (let life = 0; life < 2; life++) {
      await using storage = await openStorage({ ...disk.open(), ...SMALL, logCacheBytes: 0 })
      await fill(storage)
      expect([...storage.replica.entries(4, 5, 1)[0]!.data]).toEqual([...data])
    }
  })
})

it('a missing database is detected by its journal', async () => {
  const disk = createDisk()
  const storage = await openStorage({ ...disk.open() })
  await appendUpTo(storage.replica, 3)
  await storage.close()
  const { files } = disk.open()
  await expect(openStorage({ ...createDisk().open(), files })).rejects.toMatchObject({
    code: 'STORAGE_DAMAGED',
    message: expect.stringContaining('it is empty, but journal segment 1 exists') as unknown,
  })
})

it('the directory of a busy log does not grow', async () => {
  using scratch = temporaryDirectory()
  const location = join(scratch.location, 'data')
  const storage = await openStorage({ location, segmentBytes: 1 << 20 })
  const group = storage.replica
  const data = new Uint8Array(100_000).fill(1)
  const sizeOf = async (): Promise<number> => {
    const journal = join(location, 'journal')
    const sizes = (await readdir(journal)).map(
      async (name) => (await stat(join(journal, name))).size,
    )
    return (await Promise.all(sizes)).reduce((sum, size) => sum + size)
  }
  for (let index = 1; index <= 100; index++) {
    await group.append({ entries: [{ index, term: 1, type: 0, data }] })
    if (index % 20 === 0) await compactThrough(group, index - 1)
  }
  expect(await sizeOf()).toBeLessThan(7 << 20)
  expect(group.entries(100, 101, 1)[0]?.data.length).toBe(data.length)
  await storage.close()
})
