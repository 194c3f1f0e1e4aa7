// SQLite's `-shm` file is left out of snapshots, because SQLite writes it through mmap, and rebuilds
// it after a crash: https://sqlite.org/walformat.html#the_wal_index_file_format

import { type BigIntStats, closeSync, openSync, readSync } from 'node:fs'
import { basename } from 'node:path/posix'
import { isDatabaseFile } from '../program/inspection.ts'
import { LOCATION_BYTES_MAX, READ_FLAGS, statOf } from './file-system.ts'
import { type Path, ROOT } from './records.ts'

const NAME_BYTES_MAX = 255
/** An index begins with its version, or with zeros until SQLite has filled it. */
const FIRST_WORDS = new Set([3_007_000, 0])

/**
 * The name alone does not tell, since an upload can have any name.
 *
 * @param location an absolute path, with one character for each byte
 */
export function isWalIndex(location: string, stats: BigIntStats): boolean {
  if (!location.endsWith('-shm') || !stats.isFile()) return false
  // SQLite cuts a new index to 3 bytes, and then extends it page by page.
  if (stats.size !== 3n && stats.size % 4_096n !== 0n) return false
  const locate = (ending: string): Buffer =>
    Buffer.from(location.replace(/-shm$/, ending), 'latin1')
  if (!FIRST_WORDS.has(readFirstWord(locate('-shm')))) return false
  // An encrypted database is only recognised by its WAL.
  if (statOf(locate('-wal'))?.isFile()) return true
  return statOf(locate(''))?.isFile() === true && isDatabaseFile(locate(''))
}

/** Returns the path of the index that a database or a WAL at this path would have. */
export function walIndexOf(directory: string, path: Path): Path | undefined {
  const index = path.replace(/(-wal)?$/, '-shm')
  const locationBytes = Buffer.byteLength(`${directory}/`) + index.length
  const isLegal = basename(index).length <= NAME_BYTES_MAX && locationBytes <= LOCATION_BYTES_MAX
  return isLegal && path !== ROOT ? index : undefined
}

function readFirstWord(location: Buffer): number {
  const word = new Uint32Array(1)
  const fd = openSync(location, READ_FLAGS)
  try {
    readSync(fd, word)
    return word[0] ?? 0
  } finally {
    closeSync(fd)
  }
}
