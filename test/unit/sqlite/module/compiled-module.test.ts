// The parts of the module that the native tests do not compile: its allocator, and the vector code of its hash.
import { createSeededRandom } from '@quorumlite/runtime'
import { createEngine, loadModule } from '@quorumlite/sqlite'
import { expect, test } from 'vitest'
import { ScratchHandles } from '../../../../packages/core/sqlite/src/module/scratch-handles.ts'
import type { Exports } from '../../../../packages/core/sqlite/src/module/abi.ts'
import { instantiate } from '../../../../packages/core/sqlite/src/module/instantiate.ts'
import { SEED } from '../../../support/seed.ts'

interface Allocator extends Exports {
  realloc(address: number, bytes: number): number
  aligned_alloc(alignment: number, bytes: number): number
}

test.each<[number, (i: number) => number, string]>([
  [1, () => 0, 'eca1fdafb7b0bd2a'],
  [77, (i) => i * 7 + (i >> 8), 'a727be61094659e8'],
  [1048575, (i) => (i * i) >> 3, '5ec5236268ce14e6'],
])('the hash of page %i is XXH3_64bits_withSeed of libxxhash', async (pgno, byteAt, hash) => {
  using engine = await createEngine()
  const page = Uint8Array.from({ length: 4096 }, (_, i) => byteAt(i))
  expect(engine.matchesHash(pgno, page, Buffer.from(hash, 'hex').toReversed())).toBe(true)
})

test('allocated blocks are aligned, keep their content, and are freed', async () => {
  const { exports, memory } = instantiate({
    module: await loadModule(),
    keptInputs: () => undefined,
    poll: () => 0,
    watchdog: () => undefined,
    callFunction: () => undefined,
    newKey: (_connection, _table, _flags, key) => key,
    rowChanged: () => 1,
    readPage: () => -1,
    scratch: new ScratchHandles(() => expect.unreachable()),
    onUnwound: (cause) => cause as Error,
  })
  const heap = exports as Allocator
  const random = createSeededRandom(SEED)
  const draw = (below: number): number => Math.floor(random.next() * below)
  const bytesAt = (at: number, size: number): Buffer => Buffer.from(memory.buffer, at, size)
  const out = heap.malloc(256)
  const usedBytes = (): number => {
    heap.ql_memory(out)
    return bytesAt(out, 16).readDoubleLE(8)
  }
  const before = usedBytes()
  const blocks = new Map<number, { at: number; size: number }>()
  for (let round = 0; round < 10_000; round++) {
    const mark = draw(256)
    const old = blocks.get(mark)
    const size = 1 + draw([16, 200, 5000, 300_000][draw(4)]!)
    const isAligned = !old && draw(10) === 0
    const at = isAligned ? heap.aligned_alloc(4096, size) : heap.realloc(old?.at ?? 0, size)
    expect(at % (isAligned ? 4096 : 8)).toBe(0)
    const kept = Math.min(size, old?.size ?? 0)
    expect(bytesAt(at, kept).equals(Buffer.alloc(kept, mark))).toBe(true)
    bytesAt(at, size).fill(mark)
    blocks.set(mark, { at, size })
    const freed = draw(512)
    heap.free(blocks.get(freed)?.at ?? 0)
    blocks.delete(freed)
  }
  for (const { at } of blocks.values()) heap.free(at)
  expect(usedBytes()).toBe(before)
})
