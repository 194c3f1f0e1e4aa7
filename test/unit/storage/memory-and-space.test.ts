// Memory of the log cache, and disk space that is reclaimed while the storage is open.

import { type GroupStorage, type NodeStorage, openStorage } from '@quorumlite/storage'
import { type SimulatedDisk, createSimulatedDisk } from '@quorumlite/testing'
import { expect, it } from 'vitest'

import { EMPTY_MODEL, entry, GROUP, pageKey, pagesOf, pageWrite } from './model.ts'
import { append, install } from './operations.ts'

function createDisk(): SimulatedDisk {
  return createSimulatedDisk({ random: { next: () => 0.5 } })
}

/** The keys of all rows of one kind in the group. See docs/formats.md. */
function keysOnDisk(disk: SimulatedDisk, kind: number): Uint8Array[] {
  const keys: Uint8Array[] = []
  disk.corrupt((key) => {
    if (key[0] === 0x10 && key[5] === kind) keys.push(key)
    return undefined
  })
  return keys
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
  const group = storage.group(GROUP)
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
  const group = storage.group(GROUP)
  await group.append({ entries: [entry(1, 1, 0)] })
  await group.append({ entries: [{ ...entry(2, 1, 0), data: new Uint8Array(100_000) }] })
  wipeJournal(disk)
  expect(group.entries(2, 3, 1).length).toBe(1)
  expect(() => group.entries(1, 2, 1)).toThrow('is corrupt')
  await storage.close()
})

it('data that a snapshot has replaced is deleted while the storage is open', async () => {
  const disk = createDisk()
  const storage = await openStorage({ ...disk.open() })
  const group = storage.group(GROUP)
  const first = append(EMPTY_MODEL, 1, 5, 1)
  await first.run(storage)
  await group.append({ hardState: { ...first.after.hardState, commit: 5 } })
  await group.beginCheckpoint(5)
  await group.writePages(Array.from({ length: 700 }, (_, i) => pageWrite(pageKey(5, i + 1), 3)))
  await group.finishCheckpoint({
    index: 5,
    term: 1,
    confState: group.initialState().confState,
    state: new Uint8Array(),
  })
  const snapshot = install(first.after, 9, 2, 4)
  await snapshot.run(storage)
  await storage.settled()
  expect(keysOnDisk(disk, 1).length).toBe(1)
  expect(keysOnDisk(disk, 3).length).toBe(snapshot.after.pages.size)
  expect(await pagesOf(group)).toEqual(snapshot.after.pages)
  await storage.close()
})

/**
 * A storage whose compactions end when the test allows it, because they take time on a real disk.
 */
async function mergingStorage(): Promise<{
  storage: NodeStorage
  group: GroupStorage
  merged: string[]
  end: () => void
}> {
  const { level, files } = createDisk().open()
  const merged: string[] = []
  let end: () => void = () => undefined
  const nameOf = (key: Uint8Array): string => `${Buffer.from(key).readUInt32BE(14)}`
  Object.assign(level, {
    compactRange: (start: Uint8Array, last: Uint8Array) => {
      merged.push(`${nameOf(start)} to ${nameOf(last)}`)
      return new Promise<void>((resolve) => (end = resolve))
    },
  })
  const storage = await openStorage({ level, files })
  const group = storage.group(GROUP)
  await group.append({ entries: [entry(1, 1, 0)] })
  await group.beginCheckpoint(1)
  await group.writePages([5, 6, 7].map((database) => pageWrite(pageKey(database, 1), 3)))
  return { storage, group, merged, end: () => end() }
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

it('the space of deleted pages is reclaimed on request, one range at a time', async () => {
  const { storage, group, merged, end } = await mergingStorage()
  await group.dropDatabasePages(5)
  expect(merged).toEqual([])
  group.reclaimSpace(Infinity)
  await turn()
  expect(merged.splice(0)).toEqual(['5 to 6'])
  // The compaction runs in the background. Rows that are deleted meanwhile wait for the next call.
  await group.dropDatabasePages(6)
  await group.dropDatabasePages(7)
  group.reclaimSpace(Infinity)
  await turn()
  expect(merged).toEqual([])
  end()
  await storage.settled()
  group.reclaimSpace(Infinity)
  await turn()
  end()
  while (merged.length < 2) await turn()
  expect(merged).toEqual(['6 to 7', '7 to 8'])
  end()
  await storage.settled()
  group.reclaimSpace(Infinity)
  await storage.settled()
  expect(merged).toHaveLength(2)
  await storage.close()
})

it('no space is reclaimed during many writes, also if they go to the journal', async () => {
  const { storage, group, merged, end } = await mergingStorage()
  const append = (index: number, bytes: number): Promise<void> =>
    group.append({ entries: [{ ...entry(index, 1, 0), data: new Uint8Array(bytes) }] })
  await group.dropDatabasePages(5)
  await append(2, 100_000)
  group.reclaimSpace(100_000)
  await turn()
  expect(merged).toEqual([])
  await append(3, 10_000)
  group.reclaimSpace(100_000)
  await turn()
  expect(merged).toEqual(['5 to 6'])
  end()
  await storage.close()
})

it('closing interrupts a deletion, and the next start continues it', async () => {
  const disk = createDisk()
  const storage = await openStorage({ ...disk.open() })
  const staging = await storage.group(GROUP).beginInstall()
  await staging.putPages(Array.from({ length: 3000 }, (_, i) => pageWrite(pageKey(5, i + 1), 3)))
  await staging.abort()
  await storage.close()
  expect(keysOnDisk(disk, 3).length).toBeGreaterThan(0)
  const again = await openStorage({ ...disk.open() })
  await again.settled()
  expect(keysOnDisk(disk, 3).length).toBe(0)
  await again.close()
})
