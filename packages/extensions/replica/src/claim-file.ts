// Opens the replica's file, provided that it is new or a replica, and that no other process
// maintains it.
//
// Only SQLite opens an existing file here, because closing any other descriptor would release the
// locks of this process: https://sqlite.org/howtocorrupt.html#posix_close_bug

import { chmodSync, existsSync, realpathSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { QuorumliteError, toFileError } from '@quorumlite/wire'
import {
  fileErrorOf,
  type NativeConnection,
  type OpenNative,
  selectValue,
} from './native-sqlite.ts'

export interface ClaimedFile {
  /** The real path, from which SQLite derives the names of the WAL and its index. */
  readonly path: string
  readonly connection: NativeConnection
  /** Whether the file, its WAL or the WAL's index has been deleted or replaced. */
  hasMoved(): boolean
  /**
   * Closes the file. It is deleted if it has lost its WAL or, with `discards`, if `claimFile` has
   * created it.
   */
  release(discards: boolean): void
}

/** The `application_id` in the header of each replica: "QLRP". */
const APPLICATION_ID = 0x514c5250
const WAL_SUFFIXES = ['-wal', '-shm']
/** A reader can hold a lock briefly: while it recovers the WAL, or as the last one to close. */
export const BUSY_TIMEOUT = 'pragma busy_timeout = 3000'

/** @throws QuorumliteError INVALID_ARGUMENT, STORAGE_LOCKED, DISK_FULL */
export function claimFile(given: string, mode: number | undefined, open: OpenNative): ClaimedFile {
  const opened: NativeConnection[] = []
  try {
    const isNew = createEmpty(given)
    const path = realpathSync(given)
    refuseForeignFile(path, open)
    createEmpty(`${path}-lock`)
    opened.push(open(`${path}-lock`))
    takeLock(path, opened[0]!)
    // A reader of a deleted file may still be using these, and SQLite would share them with it.
    if (statSync(path).size === 0)
      for (const suffix of WAL_SUFFIXES) rmSync(path + suffix, { force: true })
    if (mode !== undefined)
      for (const file of ['', ...WAL_SUFFIXES].map((suffix) => path + suffix))
        if (existsSync(file)) chmodSync(file, mode)
    opened.push(open(path))
    const [lock, connection] = opened as [NativeConnection, NativeConnection]
    configure(connection)
    const inodes = inodesOf(path)
    const hasMoved = (): boolean => inodesOf(path).join() !== inodes.join()
    const release = (discards: boolean): void => {
      // Without its WAL, the file may have only some pages of a transaction.
      const isDeleted = inodesOf(path)[0] === inodes[0] && (hasMoved() || (discards && isNew))
      try {
        if (isDeleted || hasMoved()) connection.close()
        else closeKeepingWal(path, connection, open)
      } finally {
        lock.close()
      }
      if (!isDeleted) return
      for (const suffix of ['', '-lock', ...WAL_SUFFIXES]) rmSync(path + suffix, { force: true })
    }
    return { path, connection, hasMoved, release }
  } catch (error) {
    for (const each of opened.toReversed()) each.close()
    throw toFileError(given, error)
  }
}

function inodesOf(path: string): (bigint | undefined)[] {
  return ['', ...WAL_SUFFIXES].map(
    (suffix) => statSync(path + suffix, { bigint: true, throwIfNoEntry: false })?.ino,
  )
}

/** Creates a file that only its owner can read. Returns false if it exists. */
function createEmpty(path: string): boolean {
  // Readers such as better-sqlite3 would trim the name, and so open another file.
  if (path !== path.trimEnd()) throw refusal(path, 'its name ends with a space')
  try {
    writeFileSync(path, '', { flag: 'wx', mode: 0o600 })
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false
    throw error
  }
}

function refuseForeignFile(path: string, open: OpenNative): void {
  const stats = statSync(path)
  if (!stats.isFile()) throw refusal(path, 'it is not a regular file')
  if (stats.size === 0) return
  const reader = open(path, { readOnly: true })
  try {
    reader.exec(BUSY_TIMEOUT)
    if (selectValue(reader, 'pragma application_id') === APPLICATION_ID) return
  } catch (error) {
    if (fileErrorOf(error) !== 'NOTADB') throw error
  } finally {
    reader.close()
  }
  throw refusal(path, 'it exists, and is not a replica')
}

export function refusal(path: string, reason: string): QuorumliteError {
  return new QuorumliteError('INVALID_ARGUMENT', `refusing to write ${path}: ${reason}`, {
    hint: 'Choose another file, or delete this one if you no longer need it.',
  })
}

/** Node cannot lock a file, but SQLite can. The system releases the lock if the process dies. */
function takeLock(path: string, lock: NativeConnection): void {
  try {
    lock.exec('pragma busy_timeout = 100; pragma journal_mode = memory; begin exclusive')
  } catch (cause) {
    if (fileErrorOf(cause) !== 'BUSY') throw cause
    throw new QuorumliteError('STORAGE_LOCKED', `another replica is already writing ${path}`, {
      cause,
      hint: 'Stop the other replica, or choose another file.',
    })
  }
}

function configure(connection: NativeConnection): void {
  connection.exec(BUSY_TIMEOUT)
  // The mark is the first write, and has no journal, so a crash cannot leave a file that is refused.
  if (selectValue(connection, 'pragma application_id') !== APPLICATION_ID)
    connection.exec(`pragma journal_mode = memory; pragma application_id = ${APPLICATION_ID}`)
  if (selectValue(connection, 'pragma journal_mode = wal') !== 'wal')
    throw new QuorumliteError(
      'REPLICA_FAILED',
      "the file system does not support SQLite's WAL mode",
    )
  // A power failure can undo the last transactions, but each includes its cursor. The database has
  // enforced the constraints, and the feed includes the effects of foreign key actions.
  connection.exec(`pragma synchronous = normal; pragma secure_delete = on;
    pragma foreign_keys = off; pragma ignore_check_constraints = on; pragma cache_size = -32000`)
  // The first read creates the WAL and its index.
  selectValue(connection, 'pragma schema_version')
}

/**
 * The last connection to close deletes the WAL and its index, unless it is read-only. A reader that
 * may not write to the directory needs both files: https://sqlite.org/wal.html#readonly
 */
function closeKeepingWal(path: string, writer: NativeConnection, open: OpenNative): void {
  let last: NativeConnection | undefined
  try {
    last = open(path, { readOnly: true })
    selectValue(last, 'pragma schema_version')
  } catch (error) {
    if (!fileErrorOf(error)) throw error
  } finally {
    writer.close()
    last?.close()
  }
}
