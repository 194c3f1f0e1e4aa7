import { join } from 'node:path'

import { temporaryDirectory } from '@quorumlite/harness/temporary-directory'
import type { PageMap, Subtree } from '@quorumlite/pages'
import { type SimulatedDisk, createSimulatedDisk } from '@quorumlite/testing'
import { openStorage } from '@quorumlite/storage'
import { MemoryLevel } from 'memory-level'
import type { StorageFixture } from '../../conformance/storage-fixtures.ts'

export async function levelFixture(): Promise<StorageFixture> {
  const directory = temporaryDirectory()
  return {
    open: (options = {}) => openStorage({ location: join(directory.location, 'data'), ...options }),
    [Symbol.asyncDispose]: async () => directory[Symbol.dispose](),
  }
}

export async function simulatedFixture(): Promise<StorageFixture> {
  const disk = createSimulatedDisk({ random: { next: () => 0.5 } })
  return {
    open: (options = {}) => openStorage({ ...disk.open(), ...options }),
    [Symbol.asyncDispose]: async () => {},
  }
}

export async function memoryFixture(): Promise<StorageFixture> {
  // They keep their content when they are closed and opened again.
  const [level, blocks] = [memoryLevel(), memoryLevel()]
  const disk = createSimulatedDisk({ random: { next: () => 0.5 } })
  return {
    open: (options = {}) => openStorage({ level, blocks, files: disk.open().files, ...options }),
    [Symbol.asyncDispose]: () => level.close(),
  }
}

function memoryLevel(): MemoryLevel<Uint8Array, Uint8Array> {
  return new MemoryLevel({ storeEncoding: 'view', keyEncoding: 'view', valueEncoding: 'view' })
}

export function blockKey(block: number): Buffer {
  const key = Buffer.alloc(6)
  key.writeUIntBE(block, 0, 6)
  return key
}

/** The numbers of the durable blocks, in order and without the GC statistics. */
export function storedBlocks(disk: SimulatedDisk): number[] {
  const blocks: number[] = []
  disk.corrupt((key) => void blocks.push(Buffer.from(key).readUIntBE(0, 6)), 'blocks')
  return blocks.filter((block) => block > 0)
}

/** The numbers of the blocks of these maps, in order. */
export async function reachableBlocks(maps: readonly PageMap[]): Promise<number[]> {
  const found = new Set<number>()
  const visit = async (map: PageMap, tree: Subtree | undefined): Promise<void> => {
    if (!tree || found.has(tree.block)) return
    found.add(tree.block)
    if (tree.depth > 0) for (const child of await map.children(tree)) await visit(map, child)
  }
  for (const map of maps) await visit(map, map.root)
  return [...found].sort((a, b) => a - b)
}

/** A separate generator, so that a printed seed always replays the same test. */
export function seededRandom(seed: number): { next(): number; integer(max: number): number } {
  let state = seed >>> 0
  const next = (): number => {
    state = (state + 0x6d2b79f5) >>> 0
    let mixed = Math.imul(state ^ (state >>> 15), state | 1)
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61)) ^ mixed
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32
  }
  return { next, integer: (max) => Math.floor(next() * max) }
}
