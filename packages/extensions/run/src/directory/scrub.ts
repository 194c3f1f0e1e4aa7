// The slow scan, which finds the changes that a snapshot cannot see: writes through a hard link that
// was made outside the directory, and through the mappings of processes that cannot be inspected.

import { closeSync, openSync } from 'node:fs'
import { hasVanished, isInaccessible, READ_FLAGS, readBlocks, stampOf } from './file-system.ts'
import { BLOCK_BYTES, blockCountOf, type Path, ROOT } from './records.ts'
import type { Snapshotter } from './snapshotter.ts'
import type { Entry, Tree } from './tree.ts'

export interface ScrubOptions {
  /** Resolves when a snapshot has seen all events of the changes so far. */
  readonly settle: () => Promise<void>
  /** Called after each piece of work, to limit its rate. It may throw to end the pass. */
  readonly pace: (bytes: number) => Promise<void>
  readonly onMissed: (path: Path) => void
}

/** Compares all files once. The next snapshot stores those that have changed without an event. */
export async function scrub(snapshotter: Snapshotter, options: ScrubOptions): Promise<void> {
  const { tree } = snapshotter
  const pending = [ROOT]
  for (let path = pending.pop(); path !== undefined; path = pending.pop()) {
    try {
      if (path !== ROOT) await check(snapshotter, path, options)
      if (!tree.isDirectory(path)) continue
      for (const child of new Set([...tree.childrenOf(path), ...tree.list(path)]))
        pending.push(child)
    } catch (error) {
      if (isInaccessible(error)) snapshotter.suspect(path)
      else if (!hasVanished(error)) throw error
    }
  }
}

async function check(snapshotter: Snapshotter, path: Path, options: ScrubOptions): Promise<void> {
  const { tree } = snapshotter
  await options.pace(BLOCK_BYTES)
  const entry = tree.entries.get(path)
  // A scan replaces the entry of each path that it visits, so the same entry means no event.
  const isUnvisited = (): boolean => tree.entries.get(path) === entry
  // A scan may have been reading the file during the first comparison, so it takes two.
  for (let attempt = 0; attempt < 2; attempt++) {
    if (!(await differs(tree, path, entry, options))) {
      // A new hard link changes only the stamp. The scan then begins to watch the file itself.
      const stats = entry?.file && tree.statIfKept(path)
      if (stats && stampOf(stats) !== entry.file?.stamp) snapshotter.suspect(path)
      return
    }
    await options.settle()
    if (!isUnvisited()) return
  }
  snapshotter.suspect(path)
  // A path without an entry may be a journal, which comes and goes between the snapshots.
  if (entry) options.onMissed(path)
}

async function differs(
  tree: Tree,
  path: Path,
  entry: Entry | undefined,
  { pace }: ScrubOptions,
): Promise<boolean> {
  const stats = tree.statIfKept(path)
  if (!stats || !entry) return stats !== entry
  if (!entry.file) return stats.isFile()
  if (!stats.isFile() || Number(stats.size) !== entry.size) return true
  if (entry.size === 0) return false
  const fd = openSync(tree.locate(path), READ_FLAGS)
  try {
    const end = blockCountOf(entry.size)
    for (let number = 0; number < end;) {
      const blocks = readBlocks(fd, entry.size, number, end)
      for (const block of blocks) if (tree.hash(block) !== entry.file.hashes[number++]) return true
      await pace(blocks.length * BLOCK_BYTES)
    }
    return false
  } finally {
    closeSync(fd)
  }
}
