import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs'
import { QuorumliteError } from '@quorumlite/wire'
import { rollBack } from './rollback-journal.ts'
import { applyWal } from './write-ahead-log.ts'

const NO_BYTES = Buffer.alloc(0)

/**
 * The bytes that SQLite would read from a path: with the commits of its WAL, and without the
 * changes that its hot journal undoes. No file is changed.
 *
 * @throws QuorumliteError INVALID_ARGUMENT, UNSUPPORTED_DATABASE_FILE
 */
export function readCommitted(path: string): Buffer {
  if (!existsSync(path) || !statSync(path).isFile()) {
    throw new QuorumliteError('INVALID_ARGUMENT', `there is no file ${path}`)
  }
  // SQLite keeps the other files beside the target of a symbolic link. Only the native function
  // resolves `..` after a link as the system does.
  const real = realpathSync.native(path)
  const [file = NO_BYTES, journal = NO_BYTES, wal = NO_BYTES] = readUnchanged([
    real,
    `${real}-journal`,
    `${real}-wal`,
  ])
  // SQLite deletes the other files of an empty database.
  if (file.length === 0) return file
  const rolledBack = rollBack(file, journal)
  return rolledBack.length === 0 ? rolledBack : applyWal(rolledBack, wal)
}

/** Node cannot take SQLite's file locks. Files that are the same in two passes are of one moment. */
function readUnchanged(paths: readonly string[]): Buffer[] {
  const contents = paths.map(readIfPresent)
  const changed = paths.find((path, i) => !readIfPresent(path).equals(contents[i]!))
  if (changed === undefined) return contents
  throw new QuorumliteError('UNSUPPORTED_DATABASE_FILE', `${changed} changed while it was read`, {
    hint: `Stop the program that writes to it, or load a copy: sqlite3 ${paths[0]} '.backup copy.db'`,
  })
}

function readIfPresent(path: string): Buffer {
  try {
    return readFileSync(path)
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'ENAMETOOLONG') return NO_BYTES
    throw new QuorumliteError('INVALID_ARGUMENT', `${path} cannot be read: ${message}`, { cause })
  }
}
