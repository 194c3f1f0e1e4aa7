import * as fs from 'node:fs'
import { crc32 } from 'node:zlib'
import { QuorumliteError } from '@quorumlite/wire'
import type { FileContent } from './file-content.ts'
import { rollBack } from './rollback-journal.ts'
import { applyWal } from './write-ahead-log.ts'

const BLOCK_BYTES = 16 * 1024

/**
 * The bytes that SQLite would read from a path now: with the commits of its WAL, and without the
 * changes that its hot journal undoes. No file is changed.
 *
 * @throws QuorumliteError INVALID_ARGUMENT, UNSUPPORTED_DATABASE_FILE; so does each later read
 */
export async function readCommitted(path: string): Promise<FileContent> {
  if (!fs.existsSync(path) || !fs.statSync(path).isFile()) {
    throw new QuorumliteError('INVALID_ARGUMENT', `${path} does not exist or is not a file`)
  }
  // SQLite keeps the other files beside the target of a symbolic link. Only the native function
  // resolves `..` after a link as the system does.
  const real = fs.realpathSync.native(path)
  // Node cannot take SQLite's file locks. Instead each file is read twice: if none has changed,
  // they show one moment. The caller's reads are the second pass over the database file.
  const journal = await UnchangedFile.open(real, '-journal')
  const wal = await UnchangedFile.open(real, '-wal')
  const file = await UnchangedFile.open(real, '')
  journal.requireEqual(await UnchangedFile.open(real, '-journal'))
  wal.requireEqual(await UnchangedFile.open(real, '-wal'))
  // SQLite deletes the WAL and the journal of an empty database, so they are ignored.
  if (file.size === 0) return file
  const rolledBack = rollBack(file, journal)
  return rolledBack.size === 0 ? rolledBack : applyWal(rolledBack, wal)
}

/**
 * A file that must not change while it is read. It remembers a checksum of each block, and refuses
 * to read a block that has changed since. It keeps no file open.
 */
class UnchangedFile implements FileContent {
  size = 0
  readonly #database: string
  readonly #path: string
  readonly #checksums: number[] = []

  private constructor(database: string, suffix: string) {
    this.#database = database
    this.#path = database + suffix
  }

  /** Reads the file once, to compute its checksums. A missing file counts as empty. */
  static async open(database: string, suffix: string): Promise<UnchangedFile> {
    const file = new UnchangedFile(database, suffix)
    try {
      for await (const chunk of fs.createReadStream(file.#path, { highWaterMark: 1 << 20 }))
        file.#add(chunk as Buffer)
    } catch (cause) {
      const { code } = cause as NodeJS.ErrnoException
      if (code !== 'ENOENT' && code !== 'ENAMETOOLONG') throw file.#unreadable(cause)
    }
    return file
  }

  read(offset: number, length: number): Buffer {
    const end = Math.min(offset + length, this.size)
    if (end <= offset) return Buffer.alloc(0)
    const start = offset - (offset % BLOCK_BYTES)
    const blocksEnd = Math.min(Math.ceil(end / BLOCK_BYTES) * BLOCK_BYTES, this.size)
    const blocks = Buffer.alloc(blocksEnd - start)
    this.#fill(blocks, start)
    for (let at = 0; at < blocks.length; at += BLOCK_BYTES) {
      const checksum = crc32(blocks.subarray(at, at + BLOCK_BYTES))
      if (checksum !== this.#checksums[(start + at) / BLOCK_BYTES]) throw this.#changed()
    }
    return blocks.subarray(offset - start, end - start)
  }

  requireEqual(other: UnchangedFile): void {
    const isEqual = this.#checksums.every((checksum, i) => checksum === other.#checksums[i])
    if (!isEqual || this.size !== other.size) throw this.#changed()
  }

  #add(chunk: Buffer): void {
    for (let at = 0; at < chunk.length;) {
      const block = Math.floor(this.size / BLOCK_BYTES)
      const part = chunk.subarray(at, at + BLOCK_BYTES - (this.size % BLOCK_BYTES))
      this.#checksums[block] = crc32(part, this.#checksums[block] ?? 0)
      this.size += part.length
      at += part.length
    }
  }

  #fill(into: Buffer, offset: number): void {
    let fd: number | undefined
    try {
      fd = fs.openSync(this.#path, 'r')
      for (let done = 0, count = 1; done < into.length && count > 0; done += count)
        count = fs.readSync(fd, into, done, into.length - done, offset + done)
    } catch (cause) {
      const isGone = (cause as NodeJS.ErrnoException).code === 'ENOENT'
      throw isGone ? this.#changed() : this.#unreadable(cause)
    } finally {
      if (fd !== undefined) fs.closeSync(fd)
    }
  }

  #changed(): QuorumliteError {
    const message = `${this.#path} changed while it was being read`
    const hint = `Stop the program that is writing to the database, or load a copy made with: sqlite3 ${this.#database} '.backup copy.db'`
    return new QuorumliteError('UNSUPPORTED_DATABASE_FILE', message, { hint })
  }

  #unreadable(cause: unknown): QuorumliteError {
    const message = `${this.#path} cannot be read: ${(cause as Error).message}`
    return new QuorumliteError('INVALID_ARGUMENT', message, { cause })
  }
}
