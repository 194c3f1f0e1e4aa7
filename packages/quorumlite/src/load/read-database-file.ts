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
import { PAGE_BYTES, QuorumliteError } from '@quorumlite/wire'
import { isPageSize, unreadable, type FileContent } from './file-content.ts'
import { readCommitted } from './read-committed-file.ts'
import { TemporaryFile } from './temporary-file.ts'

const CHUNK_BYTES = 256 * 1024

/**
 * Opens an SQLite file of any size for `Client.importDatabase`, as `quorumlite load` does: with the
 * commits of its `-wal` file, without the incomplete transaction of its `-journal` file, and
 * converted from other page sizes and encodings. It changes no file. A conversion writes a
 * temporary file, and blocks the thread. Otherwise the import reads the files again, and fails if
 * they have changed.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if there is no such file; UNSUPPORTED_DATABASE_FILE,
 * also for an empty file, and if a program writes to it meanwhile
 * @example
 * await client.importDatabase('main', await readDatabaseFile('app.db'))
 */
export async function readDatabaseFile(path: string | URL): Promise<ImportFile> {
  const name = path instanceof URL && path.protocol === 'file:' ? fileURLToPath(path) : path
  if (typeof name !== 'string') {
    throw new QuorumliteError('INVALID_ARGUMENT', 'the path is neither a string nor a file URL')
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
  if (!header) throw unreadable('it was cut off')
  const { pageBytes, readVersion, reservedBytes, isUtf8 } = header
  if (readVersion > FILE_VERSION.wal) throw unreadable('it has a newer file format')
  if (!isPageSize(pageBytes)) throw unreadable(`it is damaged (pages of ${pageBytes} bytes)`)
  // SQLite ignores bytes after the last whole page. If a page was cut off, the header states more
  // pages than the file has, which the node refuses.
  const size = file.size - (file.size % pageBytes)
  if (size === 0) throw unreadable('it was cut off')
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
    write: () => assert.fail('the source is only read'),
    close() {},
  }
  try {
    return target.content(await convertDatabaseFile(source, file.size, target))
  } catch (cause) {
    target.close()
    if (!(cause instanceof SqliteError)) throw cause
    throw unreadable(`converting it failed (${cause.message})`, cause)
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
