// Interrupts the conversion of the directories of releases 0.1 and 0.2. Later releases need none.

import { promises, readdirSync, readFileSync, type StatsFs } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { verifyDirectory } from '@quorumlite/node'
import { checksumOf } from '@quorumlite/pages'
import { openStorage } from '@quorumlite/storage'
import { createSimulatedDisk, type SimulatedDisk } from '@quorumlite/testing'
import { decodeReplicatedState } from '@quorumlite/wire'
import { open } from 'quorumlite'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { loadOldFormats } from '../../packages/core/node/src/replica/old-formats/load-old-formats.ts'
import { blockKeysOf, changeRow, Scratch, withRows } from '../support/node-directory.ts'
import { scaled } from '../support/scale.mjs'
import { SEED } from '../support/seed.ts'
import { seededRandom } from '../unit/storage/fixtures.ts'
import { unpack } from './recordings.ts'

const DIRECTORY_KEY = Uint8Array.of(1)
/** A full disk, and which unsynced writes a crash loses. */
const FAULTS = (['full', 'any', 'all', 'none'] as const).slice(0, scaled(2, { nightly: 4 }))

// The lagging node was killed while its checkpoint was overwriting pages.
describe.each(['0.1', '0.2'])('release %s', (release) => {
  test('a crash or a full disk at any step of the conversion loses nothing', async () => {
    const original = await loadDisk(release)
    const undisturbed = original.copy()
    const expected = await start(undisturbed)
    const { steps } = undisturbed.counters
    expect(steps).toBeGreaterThan(10)

    for (let step = 1; step <= steps; step++) {
      for (const fault of FAULTS) {
        const disk = original.copy()
        disk.onStep = ({ number }) => {
          if (number !== step) return
          if (fault === 'full') disk.freeBytes = 0
          else disk.crash(fault)
        }
        const error = await start(disk).then(
          () => undefined,
          (cause: unknown) => cause,
        )
        if (fault === 'full' && error) expect(error).toMatchObject({ code: 'DISK_FULL' })
        disk.onStep = undefined
        disk.freeBytes = original.freeBytes
        disk.crash('any')
        expect(await start(disk), `${fault} at step ${step}`).toEqual(expected)
      }
    }
  })
})

test('a conversion does not begin without enough free space', async () => {
  await using scratch = await Scratch.create('upgrades')
  unpack('0.2', 'clean', scratch.path)
  const dataDir = join(scratch.path, 'node-0')
  const before = await readRows(dataDir)
  const statfs = vi.spyOn(promises, 'statfs')
  statfs.mockResolvedValue({ bsize: 4096, bavail: 256 } as StatsFs)
  syncBuiltinESMExports()
  const restore = () => (statfs.mockRestore(), syncBuiltinESMExports())
  onTestFinished(restore)

  const secret = { file: join(scratch.path, 'cluster.secret') }
  await expect(open({ dataDir, secret, threads: 'inline' })).rejects.toMatchObject({
    code: 'DISK_FULL',
    message: expect.stringMatching(/requires \d+ MiB of free disk space, but only 1 MiB/),
  })
  expect(await readRows(dataDir)).toEqual(before)
  restore()
  expect((await verifyDirectory(dataDir)).findings).toEqual([])
  expect(await readRows(dataDir)).toEqual(before)
})

test.each([
  { isSealed: false, code: 'STORAGE_DAMAGED' },
  { isSealed: true, code: 'FORMAT_VERSION' },
])(
  'a directory row that wrongly names an old format costs no blocks: $code',
  async ({ isSealed, code }) => {
    await using scratch = await Scratch.create('upgrades')
    unpack('0.7', 'clean', scratch.path)
    const dataDir = join(scratch.path, 'node-0')
    const before = await blockKeysOf(dataDir)
    let row!: Uint8Array
    await withRows(dataDir, async (rows) => {
      row = (await rows.get(DIRECTORY_KEY))!
      if (isSealed) await changeRow(rows, 'directory', (it) => it.with(4, 4))
      else await rows.put(DIRECTORY_KEY, row.with(4, 4))
    })
    await expect(openStorage({ location: join(dataDir, 'storage') })).rejects.toMatchObject({
      code,
    })
    await withRows(dataDir, (rows) => rows.put(DIRECTORY_KEY, row))
    expect(await blockKeysOf(dataDir)).toEqual(before)
  },
)

test('a newer directory is refused as newer, whatever its other rows are, and stays as it is', async () => {
  await using scratch = await Scratch.create('upgrades')
  unpack('0.2', 'clean', scratch.path)
  const dataDir = join(scratch.path, 'node-0')
  await withRows(dataDir, async (rows) => {
    await changeRow(rows, 'directory', (it) => it.with(4, 6))
    await rows.put(Uint8Array.of(2, 9), Uint8Array.of(1))
  })
  const before = await readRows(dataDir)
  const newer = { code: 'FORMAT_VERSION', hint: expect.stringContaining('newer version') }
  await expect(open({ dataDir, threads: 'inline' })).rejects.toMatchObject(newer)
  expect((await verifyDirectory(dataDir)).findings).toMatchObject([newer])
  expect(await readRows(dataDir)).toEqual(before)
})

async function loadDisk(release: string) {
  await using scratch = await Scratch.create('upgrades')
  const { roles } = unpack(release, 'killed', scratch.path)
  const dataDir = join(scratch.path, `node-${roles.lagging}`)
  const disk = createSimulatedDisk({ random: seededRandom(SEED) })
  const level = disk.openLevel()
  await withRows(dataDir, async (rows) => {
    for await (const [key, value] of rows.iterator()) await level.put(key, value)
  })
  await level.close()
  const journal = join(dataDir, 'storage/journal')
  for (const name of readdirSync(journal)) {
    const file = readFileSync(join(journal, name))
    // The unused end of a segment reads as zeros, and would only make each copy slow.
    const used = file.findLastIndex((byte) => byte !== 0) + 4096
    const content = { bytes: new Uint8Array(file.subarray(0, used)), size: file.length }
    disk.journal.set(Number.parseInt(name), content)
  }
  return disk.copy()
}

/** Opens the storage as a starting node does, and returns all that the node would see. */
async function start(disk: SimulatedDisk) {
  await using storage = await openStorage(disk.open())
  const { identity, replica } = storage
  const { hardState } = replica.initialState()
  await loadOldFormats(storage)
  expect(replica.initialState().hardState).toEqual(hardState)
  const { checkpoint } = replica
  expect(checkpoint!.index).toBeLessThanOrEqual(hardState.commit)
  using pinned = replica.pinCheckpoint()!
  const pages = []
  for (const { id, checksum } of decodeReplicatedState(checkpoint!.state).databases) {
    const map = pinned.mapOf(id)
    expect(checksumOf(map.root)).toBe(checksum)
    for await (const entries of map.entries())
      pages.push(...(await map.read(entries)).map(({ pgno, data }) => [id, pgno, crc32(data!)]))
  }
  const log = replica
    .entries(replica.firstIndex(), replica.lastIndex() + 1, Infinity)
    .map(({ index, term, data }) => [index, term, crc32(data)])
  return { identity, hardState, checkpoint, pages, log }
}

/** LevelDB rearranges its files whenever it is opened, so its rows are compared instead of them. */
async function readRows(dataDir: string) {
  const content: string[] = []
  await withRows(dataDir, async (rows) => {
    for await (const [key, value] of rows.iterator()) content.push(`${key.join()}: ${crc32(value)}`)
  })
  return content
}
