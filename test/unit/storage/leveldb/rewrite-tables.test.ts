import { randomBytes } from 'node:crypto'
import { readdir } from 'node:fs/promises'
import { createSeededRandom } from '@quorumlite/runtime'
import { ClassicLevel } from 'classic-level'
import { expect, test } from 'vitest'
import { rewriteTables } from '../../../../packages/core/storage/src/leveldb/rewrite-tables.ts'
import { createMarkers, findInFiles } from '../../../support/find-markers.ts'
import { Scratch } from '../../../support/node-directory.ts'
import { SEED } from '../../../support/seed.ts'

type Level = ClassicLevel<Uint8Array, Uint8Array>

const keyOf = (number: number): Buffer => Buffer.of(0, 0, number >> 8, number & 0xff)

/** Small files, so that a few megabytes take several levels and steps. */
async function openLevel(location: string): Promise<Level> {
  const sizes = { writeBufferSize: 256 << 10, maxFileSize: 1 << 20 }
  const level: Level = new ClassicLevel(location, {
    keyEncoding: 'view',
    valueEncoding: 'view',
    ...sizes,
  })
  await level.open()
  return level
}

function stepsOf(level: Level): AsyncGenerator<void> {
  const touch = async (keys: readonly Uint8Array[]): Promise<void> => {
    const batch = level.batch()
    for (const key of keys) {
      const value = level.getSync(key)
      if (value) batch.put(key, value)
      else batch.del(key)
    }
    await batch.write()
  }
  return rewriteTables({ level, touch, listFiles: () => readdir(level.location) })
}

test('erases a value that shares its table with its deletion, which compactRange does not', async () => {
  await using scratch = await Scratch.create('rewrite')
  await using level = await openLevel(scratch.path)
  const markers = createMarkers(10)
  await level.put(keyOf(1), Buffer.from(markers.join()))
  await level.del(keyOf(1))
  for (let i = 0; i < 2; i++) await level.compactRange(keyOf(0), keyOf(0xffff))
  expect(findInFiles(scratch.path, markers)).toHaveLength(1)
  for await (const _ of stepsOf(level));
  expect(findInFiles(scratch.path, markers)).toEqual([])
})

test('erases all replaced values of a random history, and keeps all others, while writes continue', async () => {
  const random = createSeededRandom(SEED)
  await using scratch = await Scratch.create('rewrite')
  await using level = await openLevel(scratch.path)
  const markers = createMarkers(4)
  const expected = new Map<number, Buffer | undefined>()
  const write = (number: number, value: Buffer | undefined): Promise<void> => {
    expected.set(number, value)
    return value ? level.put(keyOf(number), value) : level.del(keyOf(number))
  }
  const replace = (number: number): Promise<void> =>
    write(number, random.next() < 0.5 ? randomBytes(4096) : undefined)
  const secret: number[] = []
  for (let number = 0; number < 6_000; number++) {
    const isSecret = random.next() < 0.05
    if (isSecret) secret.push(number)
    await write(
      number,
      Buffer.concat([randomBytes(4096), Buffer.from(isSecret ? markers.join() : '')]),
    )
    // Some are replaced at once, and others many tables later.
    if (isSecret && random.next() < 0.5) await replace(secret.pop()!)
  }
  for (const number of secret) await replace(number)
  expect(findInFiles(scratch.path, markers).length).toBeGreaterThan(5)
  let steps = 0
  for await (const _ of stepsOf(level)) {
    steps++
    for (let i = 0; i < 50; i++) await replace(Math.floor(random.next() * 7_000))
  }
  expect(steps).toBeGreaterThan(1)
  expect(findInFiles(scratch.path, markers)).toEqual([])
  const differs = ([number, value]: [number, Buffer | undefined]): boolean => {
    const found = level.getSync(keyOf(number))
    return value && found ? !value.equals(found) : value !== found
  }
  expect([...expected].filter(differs).map(([number]) => number)).toEqual([])
})

test('does not end while an iterator keeps a replaced table on disk', async () => {
  await using scratch = await Scratch.create('rewrite')
  await using level = await openLevel(scratch.path)
  const markers = createMarkers(10)
  await level.put(keyOf(1), Buffer.from(markers.join()))
  await level.compactRange(keyOf(0), keyOf(2))
  await level.del(keyOf(1))
  const iterator = level.keys()
  await iterator.next()
  const steps = stepsOf(level)
  for (let i = 0; i < 5; i++) expect((await steps.next()).done).toBe(false)
  await iterator.close()
  for await (const _ of steps);
  expect(findInFiles(scratch.path, markers)).toEqual([])
})
