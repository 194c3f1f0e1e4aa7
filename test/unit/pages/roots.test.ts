import {
  BlockPages,
  BlockStore,
  GarbageCollector,
  PageMap,
  type Roots,
  RootWriter,
} from '@quorumlite/pages'
import { createSimulatedDisk } from '@quorumlite/testing'
import { beforeEach, expect, it } from 'vitest'

import { seededRandom } from '../storage/fixtures.ts'

let blocks: BlockStore
let roots: Roots
let root: Uint8Array

/** Nine pages of one byte, below two levels of map blocks. Nothing retains them. */
beforeEach(async () => {
  const level = createSimulatedDisk({ random: seededRandom(1) }).openLevel('blocks')
  const onWriteFailed = (cause: unknown): Error => cause as Error
  blocks = await BlockStore.open(level, { fanOut: 3, nextBlock: 1, onWriteFailed })
  using writer = new RootWriter(blocks, new Map())
  const page = { database: 1, hash: new Uint8Array(8) }
  await writer.write(
    Array.from({ length: 9 }, (_, i) => ({ ...page, pgno: i + 1, data: Uint8Array.of(i + 1) })),
  )
  roots = await writer.persist()
  root = new PageMap(blocks, 1, roots.get(1)).encodedRoot
  return () => level.close()
})

function read(source: BlockPages, pgno: number): number | undefined {
  const page = new Uint8Array(1)
  return source.read(root, pgno, new Uint8Array(8), page) ? page[0] : undefined
}

it.each([
  ['missing', 0, () => undefined],
  ['missing', 1, () => undefined],
  ['missing', 2, () => undefined],
  ['does not match', 0, (bytes?: Uint8Array) => bytes?.map(() => 0)],
  ['does not match', 1, (bytes?: Uint8Array) => bytes?.subarray(0, 32)],
])('BlockPages reports "%s" at level %i, and does not keep that block', (why, level, damage) => {
  let reads = 0
  const source = new BlockPages((block) =>
    reads++ === level ? damage(blocks.readSync(block)) : blocks.readSync(block),
  )
  expect(() => read(source, 5)).toThrow(why)
  expect(read(source, 5)).toBe(5)
})

it('BlockPages reads each map block once', () => {
  let reads = 0
  const source = new BlockPages((block) => (reads++, blocks.readSync(block)))
  for (let pgno = 1; pgno <= 9; pgno++) expect(read(source, pgno)).toBe(pgno)
  expect(read(source, 10)).toBeUndefined()
  expect(reads).toBe(9 + 4)
})

it('a pass leaves a range with little garbage, unless it was requested', async () => {
  const collector = new GarbageCollector(blocks)
  const hasAfterPass = async (block: number): Promise<boolean> => {
    while (collector.mayHaveWork) await collector.step()
    return blocks.readSync(block) !== undefined
  }
  const pages = Array.from({ length: 400 }, (_, i) => ({
    database: 1,
    pgno: i + 1,
    data: Uint8Array.of(0),
    hash: new Uint8Array(8),
  }))
  const replaced = blocks.nextBlock + 300
  {
    using writer = new RootWriter(blocks, new Map())
    await writer.write([...pages, pages[300]!])
    blocks.retain((await writer.persist()).values())
  }
  expect(await hasAfterPass(replaced)).toBe(true)
  // The pages of the first writer.
  expect(await hasAfterPass(1)).toBe(false)
  collector.request()
  expect(await hasAfterPass(replaced)).toBe(false)
})

it('a writer retains the root of setRoot until it is disposed', async () => {
  const readAfterCollection = async (): Promise<number | undefined> => {
    const collector = new GarbageCollector(blocks)
    for (collector.request(); collector.mayHaveWork;) await collector.step()
    return read(new BlockPages((block) => blocks.readSync(block)), 5)
  }
  {
    using writer = new RootWriter(blocks, new Map())
    writer.setRoot(2, root)
    expect(await readAfterCollection()).toBe(5)
    expect(await writer.persist()).toEqual(new Map([[2, roots.get(1)]]))
  }
  await expect(readAfterCollection()).rejects.toThrow('is missing')
})
