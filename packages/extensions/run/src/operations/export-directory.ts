import { existsSync, mkdtempSync, readdirSync, renameSync, rmdirSync, rmSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import type { Database } from '@quorumlite/client'
import { syncDirectory } from '@quorumlite/runtime'
import { QuorumliteError, toFileError } from '@quorumlite/wire'
import { type RestoreOptions, restoreSnapshot } from '../directory/restore.ts'
import { createTree, type TreeSize } from '../directory/tree.ts'
import { SnapshotReader, withSnapshot } from '../store/snapshot-reader.ts'
import { readState, type StoreReader } from '../store/store.ts'

interface ExportResult extends TreeSize {
  /** The newest version of the program that may have written the files. */
  readonly appVersion?: string
}

/**
 * Writes the newest snapshot to a new directory, which appears when all blocks have matched their
 * hashes and are on disk. The program keeps running.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if the directory has files; NOT_FOUND, STORAGE_DAMAGED
 */
export function exportDirectory(
  db: Database,
  directory: string,
  options: RestoreOptions,
): Promise<ExportResult> {
  return withSnapshot(db, options.signal, (snapshot) => write(snapshot, directory, options))
}

/** Like `exportDirectory`, but reads an immutable copy of the database, such as an archived one. */
export async function exportPastDirectory(
  past: StoreReader,
  directory: string,
  options: RestoreOptions,
): Promise<ExportResult> {
  return write(new SnapshotReader(past, await readState(past)), directory, options)
}

async function write(
  snapshot: SnapshotReader,
  given: string,
  options: RestoreOptions,
): Promise<ExportResult> {
  const directory = resolve(given)
  if (snapshot.state.published === 0) {
    throw new QuorumliteError(
      'NOT_FOUND',
      "the program's directory had not been imported yet at that time",
      {
        hint: 'Choose a later time.',
      },
    )
  }
  let temporary: string | undefined
  try {
    if (existsSync(directory) && readdirSync(directory).length > 0) {
      throw new QuorumliteError('INVALID_ARGUMENT', `${directory} is not empty`, {
        hint: 'Specify a directory that does not exist yet.',
      })
    }
    temporary = mkdtempSync(`${directory}.tmp-`)
    const tree = await createTree(temporary, snapshot.state)
    await restoreSnapshot(tree, await snapshot.whole(), options)
    await tree.makeDurable()
    // Windows cannot rename a directory over an empty one.
    if (process.platform === 'win32' && existsSync(directory)) rmdirSync(directory)
    renameSync(temporary, directory)
    await syncDirectory(dirname(directory))
    const { appVersion } = snapshot.state
    return { ...tree.size(), ...(appVersion && { appVersion }) }
  } catch (error) {
    if (temporary) rmSync(temporary, { recursive: true, force: true })
    throw toFileError(directory, error)
  }
}
