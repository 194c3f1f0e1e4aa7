// The LevelDB of the blocks. All threads of a node use one instance of it, each by a handle of its own.

import type { ClassicLevel } from 'classic-level'

import { BlockPages } from './block-pages.ts'
import { readBlockSync } from './block-store.ts'

/**
 * The first handle opens the files, and **has to be closed last**, also if threads are terminated:
 * classic-level 3.0 frees LevelDB's block cache with it, which the other handles still use.
 */
export async function openBlockLevel(
  location: string,
): Promise<ClassicLevel<Uint8Array, Uint8Array>> {
  // A process that only connects to a cluster needs no native addon.
  const addon = await import('classic-level')
  const level = new addon.ClassicLevel<Uint8Array, Uint8Array>(location, {
    keyEncoding: 'view',
    valueEncoding: 'view',
    multithreading: true,
    // They are mapped, and need no file descriptors. A read that has to open its table takes six
    // times as long.
    maxOpenFiles: 1_000,
  })
  await level.open()
  return level
}

export interface OpenBlocks {
  readonly pages: BlockPages
  /** Not needed in a worker: its end closes the handle. */
  close(): Promise<void>
}

/** Opens a handle for the engine of this thread. */
export async function openBlocks(location: string): Promise<OpenBlocks> {
  const level = await openBlockLevel(location)
  return {
    pages: new BlockPages((block) => readBlockSync(level, block)),
    close: () => level.close(),
  }
}
