// Opens the LevelDB that stores the blocks. All threads of a node share one instance of it, and
// each thread has its own handle.

import type { ClassicLevel } from 'classic-level'

import { BlockPages } from './block-pages.ts'
import { readBlockSync } from './block-store.ts'

/**
 * Opens a handle of the LevelDB at `location`. The first handle opens the files, and **has to be
 * closed last**, even if threads are terminated. When it is closed, classic-level 3.0 frees
 * LevelDB's block cache, which the other handles still use.
 */
export async function openBlockLevel(
  location: string,
): Promise<ClassicLevel<Uint8Array, Uint8Array>> {
  // The import is dynamic, so that a process that only connects to a cluster needs no native addon.
  const addon = await import('classic-level')
  const level = new addon.ClassicLevel<Uint8Array, Uint8Array>(location, {
    keyEncoding: 'view',
    valueEncoding: 'view',
    multithreading: true,
    // Open tables are memory-mapped and need no file descriptors, so the limit can be high. A read
    // that first has to open its table takes six times as long.
    maxOpenFiles: 1_000,
  })
  await level.open()
  return level
}

export interface OpenBlocks {
  readonly pages: BlockPages
  /**
   * Closes the handle. A worker need not call this, because the handle is closed when the worker
   * ends.
   */
  close(): Promise<void>
}

/** Opens a handle through which the SQLite engine of this thread reads pages. */
export async function openBlocks(location: string): Promise<OpenBlocks> {
  const level = await openBlockLevel(location)
  return {
    pages: new BlockPages((block) => readBlockSync(level, block)),
    close: () => level.close(),
  }
}
