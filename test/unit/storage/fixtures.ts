import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { createSimulatedDisk } from '@quorumlite/testing'
import { openStorage } from '@quorumlite/storage'
import { MemoryLevel } from 'memory-level'
import type { StorageFixture } from '../../conformance/storage-fixtures.ts'

/** A directory that is deleted after the test. */
export async function temporaryDirectory(): Promise<{ location: string } & AsyncDisposable> {
  const location = await mkdtemp(join(tmpdir(), 'quorumlite-storage-'))
  return {
    location,
    [Symbol.asyncDispose]: () => rm(location, { recursive: true, force: true }),
  }
}

export async function levelFixture(): Promise<StorageFixture> {
  const directory = await temporaryDirectory()
  return {
    open: (options = {}) => openStorage({ location: join(directory.location, 'data'), ...options }),
    [Symbol.asyncDispose]: () => directory[Symbol.asyncDispose](),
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
  // Keeps its content when it is closed and opened again.
  const level = new MemoryLevel<Uint8Array, Uint8Array>({
    storeEncoding: 'view',
    keyEncoding: 'view',
    valueEncoding: 'view',
  })
  const disk = createSimulatedDisk({ random: { next: () => 0.5 } })
  return {
    open: (options = {}) => openStorage({ level, files: disk.open().files, ...options }),
    [Symbol.asyncDispose]: () => level.close(),
  }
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
