import assert from 'node:assert'
import { fileURLToPath } from 'node:url'
import type { ImportFile } from '@quorumlite/client'
import {
  convertDatabaseFile,
  FILE_VERSION,
  isDatabaseFile,
  readFileHeader,
  setRollbackMode,
  SqliteError,
} from '@quorumlite/sqlite'
import { libsqlHint, PAGE_BYTES, QuorumliteError } from '@quorumlite/wire'
import { isPageSize, unreadable, type FileContent } from './file-content.ts'
import { readCommitted } from './read-committed-file.ts'
import { TemporaryFile } from './temporary-file.ts'

const CHUNK_BYTES = 256 * 1024

/**
 * Opens an SQLite file of any size for `Client.importDatabase`, in the same way as
 * `quorumlite load`. Commits in the `-wal` file are included, an incomplete transaction in the
 * `-journal` file is excluded, and other page sizes and encodings are converted. The source files
 * are not modified.
 *
 * A conversion writes a temporary file and blocks the calling thread. If no conversion is required,
 * the import rereads the source files, and fails if they have changed.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if the file does not exist; UNSUPPORTED_DATABASE_FILE,
 * including when the file is empty or is modified while it is being read
 * @example
 * await client.importDatabase('main', await readDatabaseFile('app.db'))
 */
export async function readDatabaseFile(path: string | URL): Promise<ImportFile> {
  const name = path instanceof URL && path.protocol === 'file:' ? fileURLToPath(path) : path
  if (typeof name !== 'string') {
    throw new QuorumliteError('INVALID_ARGUMENT', 'invalid path: expected a string or a file URL')
  }
  const file = await readCommitted(name)
  if (!isDatabaseFile(file.read(0, PAGE_BYTES)))
    throw unreadable('it is not an SQLite 3 database, or it is encrypted')
  return toImportable(file)
}

/**
 * Gives a database file the layout that nodes import. `file` includes the commits of its WAL.
 *
 * @throws QuorumliteError UNSUPPORTED_DATABASE_FILE
 */
export async function toImportable(file: FileContent): Promise<ImportFile> {
  const header = readFileHeader(file.read(0, PAGE_BYTES))
  if (!header) throw unreadable('it is truncated')
  const { pageBytes, readVersion, reservedBytes, isUtf8 } = header
  if (readVersion > FILE_VERSION.wal)
    throw unreadable('it uses a newer file format that is not supported')
  if (!isPageSize(pageBytes))
    throw unreadable(`it is corrupt (invalid page size of ${pageBytes} bytes)`)
  // SQLite ignores bytes after the last whole page. If a page was cut off, the header states more
  // pages than the file has, which the node refuses.
  const size = file.size - (file.size % pageBytes)
  if (size === 0) throw unreadable('it is truncated')
  const read = (offset: number, length: number): Buffer => {
    const bytes = file.read(offset, length)
    if (offset === 0) setRollbackMode(bytes)
    return bytes
  }
  const hasLayout = pageBytes === PAGE_BYTES && reservedBytes === 0 && isUtf8
  return toStreamed(hasLayout ? { size, read } : await convert({ size, read }))
}

async function convert(file: FileContent): Promise<FileContent> {
  const target = new TemporaryFile()
  const source = {
    read: (into: Uint8Array, offset: number) => into.set(file.read(offset, into.length)),
    write: () => assert.fail('the source is read-only'),
    close() {},
  }
  try {
    return target.content(await convertDatabaseFile(source, file.size, target))
  } catch (cause) {
    target.close()
    if (!(cause instanceof SqliteError)) throw cause
    const { code, message, hint } = unreadable(`conversion failed (${cause.message})`)
    throw new QuorumliteError(code, message, { cause, hint: libsqlHint(cause.message) ?? hint })
  }
}

function toStreamed(file: FileContent): ImportFile {
  const { size } = file
  async function* stream(): AsyncIterable<Uint8Array> {
    for (let at = 0; at < size; at += CHUNK_BYTES)
      yield file.read(at, Math.min(CHUNK_BYTES, size - at))
  }
  return { size, stream }
}
