// @module-tag posix

import fs from 'node:fs'
import * as promises from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { temporaryDirectory } from '@quorumlite/harness/temporary-directory'
import { type NodeStorage, openStorage } from '@quorumlite/storage'
import { afterEach, expect, test, vi } from 'vitest'
import {
  checkpointAt,
  entriesOf,
  page,
  writeCheckpoint,
} from '../../conformance/storage-fixtures.ts'
import { SEED } from '../../support/seed.ts'
import { seededRandom } from '../../unit/storage/fixtures.ts'
import { IDENTITY } from '../../unit/storage/sample-history.ts'

vi.mock('node:fs/promises', { spy: true })
afterEach(() => void vi.resetAllMocks())

const LOST = { code: 'STORAGE_LOST' }
const SEGMENT = 'journal/00000001.journal'

async function append({ replica }: NodeStorage, count = 1): Promise<void> {
  for (let i = 0; i < count; i++) {
    const index = replica.lastIndex() + 1
    await replica.append({ entries: entriesOf(1, index, index, 500) })
  }
}

/** Opens a storage that has tables, with an older copy of itself in `${location}.old`. */
async function openUsed(location: string): Promise<NodeStorage> {
  const first = await openStorage({ location })
  await append(first)
  await writeCheckpoint(first.replica, checkpointAt(1, 1), [page(1, 1, 1)])
  await first.close()
  const storage = await openStorage({ location })
  fs.cpSync(location, `${location}.old`, { recursive: true })
  await append(storage, 20)
  await storage.writeIdentity(IDENTITY)
  await storage.checkFiles()
  expect(storage.failed).toBeUndefined()
  return storage
}

function filesOf(location: string, pattern: RegExp): string[] {
  const names = fs.readdirSync(location, { recursive: true, encoding: 'utf8' })
  return names.filter((name) => pattern.test(name))
}

const deleteFiles = (pattern: RegExp) => (location: string) => {
  for (const name of filesOf(location, pattern)) fs.rmSync(join(location, name))
}

const overwriteFiles = (pattern: RegExp) => (location: string) => {
  for (const name of filesOf(`${location}.old`, pattern))
    fs.writeFileSync(join(location, name), fs.readFileSync(join(`${location}.old`, name)))
}

const LOSSES: Record<string, (location: string) => void> = {
  'directory deleted': (location) => fs.rmSync(location, { recursive: true }),
  'parent renamed': (location) => fs.renameSync(dirname(location), `${dirname(location)}.moved`),
  'journal deleted': deleteFiles(/\.journal$/),
  'journal truncated': (location) => fs.truncateSync(join(location, SEGMENT), 1_000),
  'journal overwritten': overwriteFiles(/\.journal$/),
  'LevelDB log overwritten': overwriteFiles(/^\d+\.log$/),
  'LevelDB log deleted': deleteFiles(/^\d+\.log$/),
  'CURRENT deleted': deleteFiles(/^CURRENT$/),
  'MANIFEST deleted': deleteFiles(/^MANIFEST/),
  'block tables deleted': deleteFiles(/^blocks.*\.ldb$/),
}

test.each(Object.keys(LOSSES))(
  'a check detects a loss, and fails the storage: %s',
  async (name) => {
    for (const appends of [0, 10]) {
      using directory = temporaryDirectory()
      const location = join(directory.location, 'data', 'storage')
      const storage = await openUsed(location)
      LOSSES[name]!(location)
      await append(storage, appends)
      await storage.checkFiles()
      await expect(append(storage)).rejects.toMatchObject(LOST)
      await expect(storage.close()).rejects.toMatchObject(LOST)
    }
  },
)

test('CURRENT is read again only when it changes', async () => {
  using directory = temporaryDirectory()
  const location = join(directory.location, 'storage')
  const storage = await openUsed(location)
  for (let i = 0; i < 3; i++) await storage.checkFiles()
  vi.mocked(promises.open).mockClear()
  await storage.checkFiles()
  expect(vi.mocked(promises.open).mock.calls.join()).not.toContain('CURRENT')
  const path = join(location, 'CURRENT')
  fs.writeFileSync(path, fs.readFileSync(path).toReversed())
  await storage.checkFiles()
  expect(storage.failed).toMatchObject(LOST)
  await expect(storage.close()).rejects.toMatchObject(LOST)
})

test('a write that runs into the deletion first reports it too', async () => {
  using directory = temporaryDirectory()
  const storage = await openStorage({ location: directory.location })
  fs.rmSync(directory.location, { recursive: true })
  await expect(append(storage)).rejects.toMatchObject(LOST)
  await expect(storage.close()).rejects.toMatchObject(LOST)
})

test('close detects an exact copy, and leaves it usable', async () => {
  using directory = temporaryDirectory()
  const location = join(directory.location, 'storage')
  const storage = await openUsed(location)
  fs.renameSync(location, `${location}.moved`)
  fs.cpSync(`${location}.moved`, location, { recursive: true })
  await expect(storage.close()).rejects.toMatchObject(LOST)
  expect(filesOf(location, /OPEN$/)).toHaveLength(1)
  await using copy = await openStorage({ location })
  expect(copy.replica.lastIndex()).toBe(21)
})

test('transient errors, new inode numbers and deleted markers are not a loss', async () => {
  using directory = temporaryDirectory()
  const location = join(directory.location, 'storage')
  await using storage = await openUsed(location)
  for (const code of ['EMFILE', 'EIO', 'ESTALE', 'EACCES']) {
    for (const call of [promises.open, promises.readdir, promises.stat]) {
      vi.mocked(call).mockRejectedValue(Object.assign(new Error(code), { code }))
      await storage.checkFiles()
      vi.resetAllMocks()
    }
  }
  vi.mocked(promises.readdir).mockResolvedValue([])
  vi.mocked(promises.stat).mockImplementation(async (path) =>
    Object.assign(fs.statSync(path), { ino: 7 }),
  )
  await storage.checkFiles()
  deleteFiles(/(OPEN|LOG|LOG\.old)$/)(location)
  await storage.checkFiles()
  expect(storage.failed).toBeUndefined()
})

test(`files that the storage itself deletes during a check are not a loss (seed ${SEED})`, async () => {
  using directory = temporaryDirectory()
  await using storage = await openStorage({ location: directory.location, segmentBytes: 8192 })
  const { replica } = storage
  const random = seededRandom(SEED)
  const replaceFiles = async (): Promise<void> => {
    await append(storage, 1 + random.integer(40))
    const index = replica.lastIndex()
    await writeCheckpoint(replica, checkpointAt(index, 1), [page(1, 1, index % 256)])
    await replica.compact(index)
    for await (const _ of replica.beginPurge().eraseGarbage());
  }
  await replaceFiles()
  // Each round replaces the files just before a later system call of the check.
  const run = storage.disk.run.bind(storage.disk)
  let callsLeft = 0
  storage.disk.run = async (kind, start) => {
    if (--callsLeft === 0) await replaceFiles()
    return run(kind, start)
  }
  for (let call = 1; callsLeft <= 0; call++) {
    await storage.checkFiles()
    callsLeft = call
    await storage.checkFiles()
    expect(storage.failed).toBeUndefined()
  }
  callsLeft = 0
})
