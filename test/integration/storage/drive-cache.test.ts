// macOS needs a flush of the drive's cache after each LevelDB write. These tests enable it on any
// system that can open a directory.
//
// @module-tag posix

import { join } from 'node:path'
import { temporaryDirectory } from '@quorumlite/harness/temporary-directory'
import { syncFile } from '@quorumlite/runtime'
import { openStorage } from '@quorumlite/storage'
import { ClassicLevel } from 'classic-level'
import { afterEach, expect, test, vi } from 'vitest'
import { checkpointAt, writeCheckpoint } from '../../conformance/storage-fixtures.ts'
import { entry, pageKey, pageWrite } from '../../unit/storage/model.ts'
import { IDENTITY } from '../../unit/storage/sample-history.ts'

vi.mock('@quorumlite/runtime', async (importOriginal) => {
  const runtime = await importOriginal<typeof import('@quorumlite/runtime')>()
  return { ...runtime, syncFile: vi.fn<typeof syncFile>(runtime.syncFile) }
})

afterEach(() => {
  vi.restoreAllMocks()
  vi.mocked(syncFile).mockReset()
})

/** Records the end of each LevelDB write, and of each flush of a directory. */
function recordEvents(): string[] {
  const events: string[] = []
  const begin = Reflect.get(ClassicLevel.prototype, 'batch') as () => ReturnType<
    ClassicLevel['batch']
  >
  vi.spyOn(ClassicLevel.prototype, 'batch').mockImplementation(function (this: ClassicLevel) {
    const batch = begin.call(this)
    const write = batch.write.bind(batch)
    batch.write = async (options?: object) => {
      await write(options ?? {})
      events.push(this.location.endsWith('blocks') ? 'blocks' : 'rows')
    }
    return batch
  })
  vi.mocked(syncFile).mockImplementation(async (file) => {
    if ((await file.stat()).isDirectory()) events.push('flush')
  })
  return events
}

test.each([
  [true, ['blocks', 'flush', 'rows', 'flush']],
  [false, ['blocks', 'rows']],
])('with flushesDriveCache %s, a checkpoint consists of %j', async (flushesDriveCache, steps) => {
  using directory = temporaryDirectory()
  const location = join(directory.location, 'data')
  await using storage = await openStorage({ location, flushesDriveCache })
  await storage.replica.append({
    hardState: { term: 1, vote: 0, commit: 1 },
    entries: [entry(1, 1, 0)],
  })
  const events = recordEvents()
  await writeCheckpoint(storage.replica, checkpointAt(1, 1), [pageWrite(pageKey(1, 1), 1)])
  expect(events).toEqual(steps)
})

test('a failed flush fails the storage, and the directory is still closed', async () => {
  using directory = temporaryDirectory()
  const location = join(directory.location, 'data')
  const storage = await openStorage({ location, flushesDriveCache: true })
  vi.mocked(syncFile).mockRejectedValueOnce(Object.assign(new Error('I/O error'), { code: 'EIO' }))
  await expect(storage.writeIdentity(IDENTITY)).rejects.toMatchObject({ code: 'NODE_FAILED' })
  expect(storage.failed).toBeDefined()
  await storage.close()
  const [handle] = vi.mocked(syncFile).mock.lastCall!
  expect(handle.fd).toBe(-1)
})
