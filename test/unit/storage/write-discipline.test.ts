// The storage writes to LevelDB only in synced batches, one at a time.

import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { mkdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'

import { temporaryDirectory } from '@quorumlite/harness/temporary-directory'
import {
  inspectStorage,
  journalDirectory,
  openStorage,
  type JournalFiles,
} from '@quorumlite/storage'
import { ClassicLevel } from 'classic-level'
import { expect, it } from 'vitest'

import { checkpointAt, collectAll, writeCheckpoint } from '../../conformance/storage-fixtures.ts'
import { logFragments } from './leveldb-log.ts'
import { filesOf, IDENTITY, runSampleHistory, verifySampleHistory } from './sample-history.ts'
import { entry, pageKey, pageWrite } from './model.ts'

/** Records all writes to LevelDB. */
class RecordingLevel extends ClassicLevel<Uint8Array, Uint8Array> {
  readonly written: { options: unknown; overlapping: boolean }[] = []
  readonly otherWrites: string[] = []
  #writing = 0

  constructor(location: string) {
    super(location, { keyEncoding: 'view', valueEncoding: 'view' })
    for (const method of ['put', 'del', 'clear'] as const) {
      this[method] = () => {
        this.otherWrites.push(method)
        return Promise.reject(new Error(`${method} was called`))
      }
    }
  }

  _chainedBatch(): ReturnType<RecordingLevel['batch']> {
    // @ts-expect-error: the private method of abstract-level is not in its types
    const batch = super._chainedBatch() as ReturnType<RecordingLevel['batch']>
    const write = batch.write.bind(batch)
    batch.write = async (options?: object) => {
      this.written.push({ options, overlapping: this.#writing > 0 })
      this.#writing += 1
      await write(options ?? {})
      this.#writing -= 1
    }
    return batch
  }
}

async function journalIn(location: string): Promise<JournalFiles> {
  const journal = join(location, 'journal')
  await mkdir(journal)
  return journalDirectory(journal)
}

it('every write to LevelDB is one synced batch, and none overlaps another', async () => {
  using directory = temporaryDirectory()
  const location = join(directory.location, 'data')
  const level = new RecordingLevel(location)
  const blocks = new RecordingLevel(join(directory.location, 'blocks'))
  const storage = await openStorage({ level, blocks, files: await journalIn(directory.location) })
  const model = await runSampleHistory(storage)
  const group = storage.replica
  const pages = Array.from({ length: 5000 }, (_, i) => pageWrite(pageKey(3, i + 1), 1))
  // A checkpoint, an identity, an append and a collection run concurrently.
  await Promise.all([
    writeCheckpoint(group, checkpointAt(16, 1), pages),
    storage.writeIdentity(storage.identity as NonNullable<typeof storage.identity>),
    group.append({ entries: [entry(41, model.hardState.term, 1)] }),
    collectAll(group),
  ])
  await storage.settled()
  const { syncedWrites, appends } = storage.counters
  await storage.close()
  for (const { otherWrites, written } of [level, blocks]) {
    expect(otherWrites).toEqual([])
    expect(written).toEqual(written.map(() => ({ options: { sync: true }, overlapping: false })))
  }
  // Closing adds one write.
  expect(level.written.length + blocks.written.length).toBe(syncedWrites - appends + 1)
})

it('LevelDB makes one record of its log of each acknowledged write', async () => {
  using directory = temporaryDirectory()
  const location = join(directory.location, 'data')
  const storage = await openStorage({ location })
  for (let i = 0; i < 50; i++) await storage.writeIdentity(IDENTITY)
  const [log, ...others] = await filesOf(location, /\.log$/)
  expect(others).toEqual([])
  const fragments = logFragments(await readFile(log as string))
  const records = fragments.filter(({ isRecordsFirst }) => isRecordsFirst)
  expect(records.length).toBe(storage.counters.syncedWrites)
  await storage.close()
})

it('many and compressed tables pass the inspection, unless one has a flipped bit', async () => {
  using directory = temporaryDirectory()
  const location = join(directory.location, 'data')
  const storage = await openStorage({ location })
  const group = storage.replica
  await runSampleHistory(storage)
  using writer = group.beginCheckpoint(20)
  for (let batch = 0; batch < 6; batch++) {
    const pages = Array.from({ length: 1000 }, (_, i) => {
      const data = new Uint8Array(4096)
      // Half of each page is random, the other half can be compressed.
      let noise = i * 6 + batch + 1
      for (let at = 0; at < 2048; at++) {
        noise = (Math.imul(noise, 1_103_515_245) + 12_345) >>> 0
        data[at] = noise >>> 24
      }
      return { database: 4, pgno: 1 + batch * 1000 + i, data, hash: new Uint8Array(8) }
    })
    await writer.write(pages)
  }
  await writer.finish(checkpointAt(20, 1))
  await storage.close()
  const tables = await filesOf(join(location, 'blocks'), /\.ldb$/)
  expect(tables.length).toBeGreaterThan(1)
  const bytes = tables.map((file) => statSync(file).size).reduce((sum, size) => sum + size)
  expect(bytes, 'files of this size are checked in a separate thread').toBeGreaterThan(
    8 * 1024 * 1024,
  )
  const again = await openStorage({ location })
  let count = 0
  for await (const batch of again.replica.readPages(4)) count += batch.length
  expect(count).toBe(6000)
  await again.close()
  expect((await inspectStorage(location)).findings).toEqual([])

  const last = (await filesOf(join(location, 'blocks'), /\.ldb$/)).at(-1)!
  const content = readFileSync(last)
  content[content.length >> 1]! ^= 1
  writeFileSync(last, content)
  expect((await inspectStorage(location)).findings).toMatchObject([
    { code: 'STORAGE_DAMAGED', message: expect.stringContaining(last) },
  ])
})

it('the test data for corruption is read back unchanged', async () => {
  using directory = temporaryDirectory()
  const storage = await openStorage({ location: directory.location })
  const model = await runSampleHistory(storage)
  await storage.close()
  await verifySampleHistory(directory.location, model)
})
