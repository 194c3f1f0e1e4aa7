import { QuorumliteError } from '@quorumlite/wire'
import { describePaths, type Path } from '../directory/records.ts'
import type { RootAttributes } from '../directory/root-attributes.ts'
import type { ScanOptions } from '../directory/scan.ts'
import { Snapshotter } from '../directory/snapshotter.ts'
import type { Tree } from '../directory/tree.ts'
import { findDatabaseWriter } from '../program/inspection.ts'
import { SnapshotWriter } from './snapshot-writer.ts'
import type { Store, StoreState } from './store.ts'

const STOP_IT = 'Stop the program that is using the directory, then try again. Nothing was changed.'

/** @throws QuorumliteError DIRECTORY_REFUSED if a process writes to a database in the directory */
export function assertUnused(directory: string): void {
  const writer = findDatabaseWriter(directory)
  if (!writer) return
  const message = `${writer.path} is open for writing in process ${writer.pid}`
  throw new QuorumliteError('DIRECTORY_REFUSED', message, { hint: STOP_IT })
}

/**
 * Stores a directory as the first snapshot of a store, and releases the claim. It only reads the
 * directory, and a store shows either all of it or nothing.
 *
 * @param tree a tree without entries
 * @throws QuorumliteError DIRECTORY_REFUSED if its files keep changing
 */
export async function importDirectory(
  store: Store,
  claimed: StoreState,
  tree: Tree,
  root: RootAttributes | null,
  options: Omit<ScanOptions, 'watcher'>,
): Promise<void> {
  // Hard links take a few scans even if nothing writes.
  let scansLeft = 5
  const pause = (changing: ReadonlySet<Path>): void => {
    if (scansLeft-- > 0) return
    const message = `files in ${tree.directory} keep changing: ${describePaths([...changing])}`
    throw new QuorumliteError('DIRECTORY_REFUSED', message, { hint: STOP_IT })
  }
  using snapshotter = new Snapshotter(tree, { pause, resume: () => undefined }, options)
  const writer = await SnapshotWriter.open(store.db, claimed)
  await snapshotter.take(writer)
  await writer.publish(tree.exclusions.patterns, root)
  await store.release(claimed.token)
}
