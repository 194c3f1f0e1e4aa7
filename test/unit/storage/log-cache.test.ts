// Memory of the log cache.

import { openStorage } from '@quorumlite/storage'
import { type SimulatedDisk, createSimulatedDisk } from '@quorumlite/testing'
import { expect, it } from 'vitest'

import { entry } from './model.ts'

function createDisk(): SimulatedDisk {
  return createSimulatedDisk({ random: { next: () => 0.5 } })
}

function wipeJournal(disk: SimulatedDisk): void {
  for (const { bytes } of disk.journal.values()) bytes.fill(0)
}

/** Appends single entries, and returns those that can be read without the disk. */
async function keptInMemory(
  count: number,
  entryBytes: number,
  logCacheBytes?: number,
): Promise<number[]> {
  const disk = createDisk()
  const options = logCacheBytes ? { logCacheBytes } : {}
  const storage = await openStorage({ ...disk.open(), ...options })
  const group = storage.replica
  for (let index = 1; index <= count; index++) {
    await group.append({ entries: [{ ...entry(index, 1, 0), data: new Uint8Array(entryBytes) }] })
  }
  // All reads from disk fail from now on.
  wipeJournal(disk)
  const readable = (index: number): boolean => {
    try {
      return group.entries(index, index + 1, 1)[0]?.index === index
    } catch (error) {
      expect(error).toMatchObject({ code: 'STORAGE_DAMAGED' })
      return false
    }
  }
  const indexes = Array.from({ length: count }, (_, i) => i + 1)
  const inMemory = indexes.filter(readable)
  for (const index of indexes) expect(group.term(index)).toBe(1)
  await storage.close()
  return inMemory
}

it('recent entries are read from memory, up to the size of the cache', async () => {
  // Records of a thousand bytes.
  expect(await keptInMemory(20, 904, 5000)).toEqual([16, 17, 18, 19, 20])
})

it('of small entries 256 KiB are kept in memory, of larger ones the latest 8', async () => {
  expect(await keptInMemory(40, 10 * 1024)).toHaveLength(25)
  expect(await keptInMemory(20, 100 * 1024)).toEqual([13, 14, 15, 16, 17, 18, 19, 20])
})

it('the last record stays in memory, even if it is large', async () => {
  const disk = createDisk()
  const storage = await openStorage({ ...disk.open(), logCacheBytes: 0 })
  const group = storage.replica
  await group.append({ entries: [entry(1, 1, 0)] })
  await group.append({ entries: [{ ...entry(2, 1, 0), data: new Uint8Array(100_000) }] })
  wipeJournal(disk)
  expect(group.entries(2, 3, 1).length).toBe(1)
  expect(() => group.entries(1, 2, 1)).toThrow('is corrupt')
  await storage.close()
})

it('large entries that were read stay valid when their records leave the cache', async () => {
  const storage = await openStorage({ ...createDisk().open(), logCacheBytes: 100_000 })
  const group = storage.replica
  const dataOf = (index: number): Uint8Array => new Uint8Array(40_000).fill(index)
  const read: Uint8Array[] = []
  for (let index = 1; index <= 5; index++) {
    await group.append({ entries: [{ ...entry(index, 1, 0), data: dataOf(index) }] })
    read.push(group.entries(index, index + 1, 1)[0]!.data)
  }
  // Replaces the last record.
  await group.append({ entries: [entry(5, 2, 0)] })
  expect(read.map((data, i) => Buffer.compare(data, dataOf(i + 1)))).toEqual([0, 0, 0, 0, 0])
  await storage.close()
})
