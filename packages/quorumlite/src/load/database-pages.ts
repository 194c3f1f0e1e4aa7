// What the readers of a database file, its WAL and its journal share.
import { QuorumliteError } from '@quorumlite/wire'

/** Node reads no larger files. */
const FILE_BYTES_MAX = 2 ** 31 - 1

export function isPageSize(bytes: number): boolean {
  return bytes >= 512 && bytes <= 65_536 && (bytes & (bytes - 1)) === 0
}

/** Truncates a file, or extends it with zeros. The result may share its memory. */
export function resize(file: Buffer, bytes: number): Buffer {
  if (bytes > FILE_BYTES_MAX) throw unreadable(`it has ${bytes} bytes, more than 2 GiB`)
  return bytes <= file.length ? file.subarray(0, bytes) : Buffer.concat([file], bytes)
}

export function unreadable(why: string, cause?: unknown): QuorumliteError {
  const message = `the database file cannot be loaded: ${why}`
  const hint = 'Load an SQLite 3 file that passes `PRAGMA integrity_check` in the sqlite3 shell.'
  return new QuorumliteError('UNSUPPORTED_DATABASE_FILE', message, { cause, hint })
}
