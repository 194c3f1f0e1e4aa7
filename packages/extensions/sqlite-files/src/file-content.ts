// What the readers of a database file, its WAL and its journal share.
import { QuorumliteError } from '@quorumlite/wire'

/** Content that is read when it is needed. */
export interface FileContent {
  readonly size: number
  /** Returns a new buffer, which is shorter than `length` only at the end of the content. */
  read(offset: number, length: number): Buffer
}

export function isPageSize(bytes: number): boolean {
  return bytes >= 512 && bytes <= 65_536 && (bytes & (bytes - 1)) === 0
}

/**
 * Returns `file`, truncated or extended with zeros to `pageCount`, with some pages replaced from
 * `log`, a WAL or a journal. `offsets` gives the offsets of those pages in `log`, by page number.
 */
export function withPages(
  file: FileContent,
  { pageCount, pageBytes }: { readonly pageCount: number; readonly pageBytes: number },
  log: FileContent,
  offsets: ReadonlyMap<number, number>,
): FileContent {
  const size = pageCount * pageBytes
  const read = (offset: number, length: number): Buffer => {
    const bytes = Buffer.alloc(Math.max(0, Math.min(length, size - offset)))
    file.read(offset, bytes.length).copy(bytes)
    for (let done = 0; done < bytes.length;) {
      const within = (offset + done) % pageBytes
      const at = offsets.get((offset + done - within) / pageBytes + 1)
      if (at !== undefined) log.read(at + within, pageBytes - within).copy(bytes, done)
      done += pageBytes - within
    }
    return bytes
  }
  return { size, read }
}

export function unreadable(why: string, cause?: unknown): QuorumliteError {
  const message = `cannot load the database file: ${why}`
  const hint = 'Load an SQLite 3 file that passes `PRAGMA integrity_check` in the sqlite3 shell.'
  return new QuorumliteError('UNSUPPORTED_DATABASE_FILE', message, { cause, hint })
}
