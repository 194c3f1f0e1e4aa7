// LevelDB files with flipped bits, truncated files and missing files. LevelDB opens most of them
// without an error.

import assert from 'node:assert/strict'
import { cp, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { basename, join, relative } from 'node:path'

import {
  temporaryDirectory,
  type TemporaryDirectory,
} from '@quorumlite/harness/temporary-directory'
import { openStorage } from '@quorumlite/storage'
import { ClassicLevel } from 'classic-level'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'

import { seededRandom } from './fixtures.ts'
import { logFragments } from './leveldb-log.ts'
import {
  filesOf,
  flipBit,
  IDENTITY,
  createHistoryImages,
  verdictOn,
  verifySampleHistory,
} from './sample-history.ts'
import type { Model } from './model.ts'

let directory: TemporaryDirectory
let model: Model
/** After a graceful close: all rows are in the log file. */
let closedImage: string
/** After a power failure immediately after the last append. */
let crashImage: string
/** All rows and blocks are in tables. */
let tablesImage: string

beforeAll(async () => {
  directory = temporaryDirectory()
  const images = await createHistoryImages(directory.location)
  model = images.model
  closedImage = images.closed
  crashImage = images.crashed
  tablesImage = join(directory.location, 'tables')
  await compactEverything(images.location)
  await compactEverything(join(images.location, 'blocks'))
  await cp(images.location, tablesImage, { recursive: true })
})

afterAll(() => directory[Symbol.dispose]())

async function compactEverything(location: string): Promise<void> {
  const level = new ClassicLevel<Uint8Array, Uint8Array>(location, { keyEncoding: 'view' })
  await level.compactRange(Uint8Array.of(0), Uint8Array.of(0xff))
  await level.close()
}

function logOf(image: string): Promise<string[]> {
  return filesOf(image, /\.log$/)
}

function fragmentOffsets(bytes: Uint8Array): number[] {
  return logFragments(bytes).map(({ offset }) => offset)
}

function judge(
  image: string,
  change: (copy: string) => Promise<void>,
): ReturnType<typeof verdictOn> {
  return verdictOn(image, join(directory.location, 'scratch'), model, change)
}

describe('untouched images', () => {
  it.each(['closed', 'crash', 'tables'])('the %s image has all data', async (name) => {
    const { verdict } = await judge(join(directory.location, name), async () => {})
    expect(verdict).toBe('intact')
  })

  it('has all writes in one log file, with one record for each', async () => {
    const [log, ...others] = await logOf(closedImage)
    expect(others).toEqual([])
    const fragments = logFragments(await readFile(log as string))
    expect(fragments.filter(({ isRecordsFirst }) => isRecordsFirst).length).toBeGreaterThan(8)
  })
})

describe('a flipped bit in the log file', () => {
  it('prevents the start unless it is in the last record', async () => {
    const random = seededRandom(1)
    const file = (await logOf(closedImage))[0] as string
    const bytes = await readFile(file)
    const offsets = fragmentOffsets(bytes)
    const closing = offsets.at(-1) as number
    for (const [i, offset] of offsets.entries()) {
      const end = offsets[i + 1] ?? bytes.length
      const inHeader = [0, 1, 2, 3, 4, 5, 6].map((field) => offset + field)
      const inPayload = [7, 8, 20, 40].map((at) => offset + at).filter((at) => at < end)
      for (const at of [...inHeader, ...inPayload, end - 1]) {
        const { verdict, message } = await judge(closedImage, (copy) =>
          flipBit(join(copy, basename(file)), at, random.integer(8)),
        )
        expect(verdict, `byte ${at}: ${message}`).toBe(offset < closing ? 'refused' : 'intact')
        if (offset < closing) expect(message).toMatch(/the record at offset \d+ of .*\.log/)
      }
    }
  })

  it('is detected in the last record of a crashed node if the journal has later records', async () => {
    const file = (await logOf(crashImage))[0] as string
    const last = fragmentOffsets(await readFile(file)).at(-1) as number
    const { verdict, message } = await judge(crashImage, (copy) =>
      flipBit(join(copy, basename(file)), last + 20, 3),
    )
    expect(verdict).toBe('refused')
    expect(message).toMatch(
      /^write \d+ is corrupt: it is missing, but the journal has records after it/,
    )
  })

  it('in the last record is treated as a torn write, and only that write is lost', async () => {
    const location = join(directory.location, 'last')
    const scratch = join(directory.location, 'scratch')
    const storage = await openStorage({ location })
    await storage.writeIdentity(IDENTITY)
    await storage.writeIdentity({ ...IDENTITY, nodeId: 2 })
    await cp(location, scratch, { recursive: true })
    await storage.close()
    const file = (await logOf(scratch))[0] as string
    const last = fragmentOffsets(await readFile(file)).at(-1) as number
    await flipBit(file, last + 20, 3)
    const left = await openStorage({ location: scratch })
    expect(left.identity).toEqual(IDENTITY)
    await left.close()
    await rm(scratch, { recursive: true })
  })
})

describe('damage in tables and metadata', () => {
  it.each([/\.(ldb|sst)$/, /^MANIFEST/, /^CURRENT$/])(
    'a flipped bit in %s is detected',
    async (pattern) => {
      const random = seededRandom(2)
      const [file] = await filesOf(tablesImage, pattern)
      assert(file !== undefined)
      const { length } = await readFile(file)
      const verdicts = { intact: 0, refused: 0, 'other error': 0 }
      const step = Math.max(1, Math.floor(length / 250))
      for (let at = 0; at < length; at += step) {
        const { verdict, message } = await judge(tablesImage, (copy) =>
          flipBit(join(copy, basename(file)), at, random.integer(8)),
        )
        verdicts[verdict] += 1
        expect(verdict, `byte ${at}: ${message}`).not.toBe('other error')
      }
      expect(verdicts.refused).toBeGreaterThan(0)
    },
  )

  it('a missing file prevents the start', async () => {
    for (const [image, pattern] of [
      [closedImage, /\.log$/],
      [tablesImage, /\.(ldb|sst)$/],
      [tablesImage, /^MANIFEST/],
      [tablesImage, /^CURRENT$/],
    ] as const) {
      const [file] = await filesOf(image, pattern)
      const { verdict, message } = await judge(image, (copy) =>
        rm(join(copy, basename(file as string))),
      )
      expect(verdict, `without ${file}: ${message}`).toBe('refused')
    }
  })

  it('a torn log file prevents the start if a newer one has records', async () => {
    const { verdict, message } = await judge(closedImage, async (copy) => {
      const file = (await logOf(copy))[0] as string
      const bytes = await readFile(file)
      const offsets = fragmentOffsets(bytes)
      const cut = offsets[offsets.length - 3] as number
      const number = Number(basename(file, '.log'))
      const newer = `${String(number + 10).padStart(6, '0')}.log`
      // The last record but one continues in a newer file, as if LevelDB had changed its log file,
      // and is truncated.
      await writeFile(join(copy, newer), bytes.subarray(offsets[offsets.length - 2]))
      await truncate(file, cut + 30)
    })
    expect(verdict).toBe('refused')
    expect(message).toMatch(/the record at offset \d+ of .*\.log is corrupt/)
  })

  it('the directory can be opened after the bit is restored', async () => {
    const scratch = join(directory.location, 'scratch')
    await cp(closedImage, scratch, { recursive: true })
    const file = (await logOf(scratch))[0] as string
    await flipBit(file, 200, 1)
    await expect(openStorage({ location: scratch })).rejects.toMatchObject({
      code: 'STORAGE_DAMAGED',
    })
    await flipBit(file, 200, 1)
    await verifySampleHistory(scratch, model)
    await rm(scratch, { recursive: true })
  })
})

describe('the files of the blocks', () => {
  const FILES = [/\.log$/, /\.ldb$/, /^MANIFEST/, /^CURRENT$/]

  /** Relative to the image, which has blocks in a table and in the log file. */
  async function blockFile(pattern: RegExp): Promise<string> {
    const [file] = await filesOf(join(closedImage, 'blocks'), pattern)
    return relative(closedImage, file!)
  }

  it.each(FILES)('a flipped bit in %s never gives other pages', async (pattern) => {
    const random = seededRandom(3)
    const file = await blockFile(pattern)
    const { length } = await readFile(join(closedImage, file))
    let refused = 0
    for (let at = 0; at < length; at += Math.ceil(length / 16)) {
      const { verdict, message } = await judge(closedImage, (copy) =>
        flipBit(join(copy, file), at, random.integer(8)),
      )
      expect(verdict, `byte ${at}: ${message}`).not.toBe('other error')
      if (verdict === 'refused') refused++
    }
    expect(refused).toBeGreaterThan(0)
  })

  it.each(FILES)('a truncated %s is detected', async (pattern) => {
    const file = await blockFile(pattern)
    const { length } = await readFile(join(closedImage, file))
    for (const left of [0, length >> 1]) {
      const { verdict, message } = await judge(closedImage, (copy) =>
        truncate(join(copy, file), left),
      )
      expect(verdict, `${left} bytes: ${message}`).toBe('refused')
    }
  })

  it('a missing file or directory prevents the start, also the second time', async () => {
    const location = join(directory.location, 'missing')
    for (const file of [...(await Promise.all(FILES.map(blockFile))), 'blocks']) {
      await cp(closedImage, location, { recursive: true })
      await rm(join(location, file), { recursive: true })
      for (let start = 0; start < 2; start++) {
        await expect(openStorage({ location }), file).rejects.toMatchObject({
          code: 'STORAGE_DAMAGED',
        })
      }
      await rm(location, { recursive: true })
    }
  })
})
