import { randomBytes } from 'node:crypto'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import type { Database } from '@quorumlite/client'
import { syncDirectory } from '@quorumlite/runtime'
import { QuorumliteError, toFileError } from '@quorumlite/wire'
import { APP_VERSION_FILE } from '../directory/exclusions.ts'
import { LOCATION_BYTES_MAX, syncLocation } from '../directory/file-system.ts'
import { describePaths, type Path } from '../directory/records.ts'
import { type RestoreOptions, restoreSnapshot } from '../directory/restore.ts'
import { createTree, type TreeSize } from '../directory/tree.ts'
import { SnapshotReader, withSnapshot } from '../store/snapshot-reader.ts'
import { readState, type StoreReader } from '../store/store.ts'

const TEMPORARY_SUFFIX_BYTES = '.tmp-XXXXXX'.length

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
    const whole = await snapshot.whole()
    temporary = createTemporary(directory, [...whole.entries.keys()])
    const tree = await createTree(temporary, snapshot.state)
    await restoreSnapshot(tree, whole, options)
    const { appVersion } = snapshot.state
    if (appVersion) await writeAppVersion(temporary, appVersion)
    await tree.makeDurable()
    // Windows cannot rename a directory over an empty one.
    if (process.platform === 'win32' && existsSync(directory)) rmdirSync(directory)
    renameSync(temporary, directory)
    await syncDirectory(dirname(directory))
    return { ...tree.size(), ...(appVersion && { appVersion }) }
  } catch (error) {
    if (temporary) rmSync(temporary, { recursive: true, force: true })
    throw toFileError(directory, error)
  }
}

/** Creates a sibling of `directory` whose name leaves room for the longest of the paths. */
function createTemporary(directory: string, paths: readonly Path[]): string {
  const longest = paths.reduce((a, b) => (b.length > a.length ? b : a), '')
  const directoryBytesMax = LOCATION_BYTES_MAX - `/${longest}`.length
  const spareBytes = directoryBytesMax - Buffer.byteLength(directory)
  if (spareBytes < 0) {
    const message = `this path would be longer than ${LOCATION_BYTES_MAX} bytes in ${directory}: ${describePaths([longest])}`
    throw new QuorumliteError('INVALID_ARGUMENT', message, {
      hint: `Run 'quorumlite program export' with a directory whose absolute path is at most ${directoryBytesMax} bytes long.`,
    })
  }
  if (spareBytes >= TEMPORARY_SUFFIX_BYTES) return mkdtempSync(`${directory}.tmp-`)
  const nameBytes = Buffer.byteLength(basename(directory))
  const name = randomBytes(nameBytes).toString('hex').slice(0, nameBytes)
  const temporary = join(dirname(directory), name)
  mkdirSync(temporary, { mode: 0o700 })
  return temporary
}

async function writeAppVersion(directory: string, appVersion: string): Promise<void> {
  const file = join(directory, APP_VERSION_FILE)
  // A hostile record could have put a symbolic link here.
  rmSync(file, { recursive: true, force: true })
  writeFileSync(file, `${appVersion}\n`, { flag: 'wx' })
  await syncLocation(Buffer.from(file))
}
