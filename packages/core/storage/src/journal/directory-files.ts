// Journal segments as files of a directory.

import { close, constants, fdatasync, openSync, readSync, write, writeSync, fsync } from 'node:fs'
import { open, readdir, rename, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'

import { syncDirectory } from '@quorumlite/runtime'
import type { JournalFile, JournalFiles } from './journal-file-types.ts'

/**
 * On Linux, O_DSYNC makes write and sync one call of the thread pool. Other systems lack the flag,
 * or do not flush the disk's cache with it.
 */
const SYNCED_WRITE_FLAG: number | undefined =
  process.platform === 'linux' ? constants.O_DSYNC : undefined
/**
 * New files are synced in steps of this size, so that other writes to the disk are not delayed for
 * long.
 */
const STEP_BYTES = 256 * 1024
/**
 * New files are filled with zeros one page at a time. Linux caches a larger write as one unit, and
 * would later write that whole unit to disk for each record.
 */
const ZERO_PAGE = new Uint8Array(4096)

export interface DirectoryFilesOptions {
  /** If true, `rewrite` does nothing, and all other changes are rejected. */
  readonly readOnly?: boolean
}

/** Returns the journal files in the directory `location`, which must exist. */
export function journalDirectory(
  location: string,
  { readOnly = false }: DirectoryFilesOptions = {},
): JournalFiles {
  return new DirectoryFiles(location, readOnly)
}

class DirectoryFiles implements JournalFiles {
  readonly #location: string
  readonly #readOnly: boolean

  constructor(location: string, readOnly: boolean) {
    this.#location = location
    this.#readOnly = readOnly
  }

  async list(): Promise<{ number: number; size: number }[]> {
    const numbers = (await readdir(this.#location))
      .map((name) => Number(/^(\d+)\.journal$/.exec(name)?.[1] ?? Number.NaN))
      .filter((number) => !Number.isNaN(number))
      .sort((a, b) => a - b)
    return await Promise.all(
      numbers.map(async (number) => ({ number, size: (await stat(this.#path(number))).size })),
    )
  }

  async read(number: number, scratch: Uint8Array): Promise<Uint8Array | undefined> {
    const file = await open(this.#path(number), 'r').catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return undefined
      throw error
    })
    if (file === undefined) return undefined
    try {
      const { size } = await file.stat()
      const bytes = size <= scratch.length ? scratch.subarray(0, size) : new Uint8Array(size)
      let length = 0
      while (length < size) {
        const { bytesRead } = await file.read(bytes, length, size - length, length)
        if (bytesRead === 0) break
        length += bytesRead
      }
      return bytes.subarray(0, length)
    } finally {
      await file.close()
    }
  }

  async rewrite(number: number, bytes: Uint8Array, offset: number): Promise<void> {
    if (this.#readOnly) return
    const file = this.open(number)
    try {
      await file.write(bytes, offset)
    } finally {
      file.close()
    }
  }

  async create(number: number, size: number, reuse?: number): Promise<void> {
    this.#assertWritable()
    if (reuse === undefined) {
      await this.#writeZeros(number, size).catch(async (error: unknown) => {
        // Frees the space of the incomplete file if the disk is full.
        await this.remove(number)
        throw error
      })
    } else {
      await rename(this.#path(reuse), this.#path(number))
    }
    await syncDirectory(this.#location)
  }

  async #writeZeros(number: number, size: number): Promise<void> {
    const file = await open(this.#path(number), 'w')
    try {
      for (let offset = 0; offset < size;) {
        const stepEnd = Math.min(offset + STEP_BYTES, size)
        while (offset < stepEnd) {
          const length = Math.min(ZERO_PAGE.length, stepEnd - offset)
          offset += writeSync(file.fd, ZERO_PAGE, 0, length, offset)
        }
        await promisify(fdatasync)(file.fd)
      }
      await promisify(fsync)(file.fd)
    } finally {
      await file.close()
    }
  }

  async remove(number: number): Promise<void> {
    this.#assertWritable()
    await rm(this.#path(number), { force: true })
  }

  open(number: number): JournalFile {
    return new SegmentFile(this.#path(number), this.#readOnly)
  }

  #path(number: number): string {
    return join(this.#location, `${String(number).padStart(8, '0')}.journal`)
  }

  #assertWritable(): void {
    if (this.#readOnly) throw new Error('the journal was opened for reading')
  }
}

class SegmentFile implements JournalFile {
  readonly #file: number
  #isClosed = false

  constructor(path: string, readOnly: boolean) {
    const flags = readOnly ? constants.O_RDONLY : constants.O_RDWR | (SYNCED_WRITE_FLAG ?? 0)
    this.#file = openSync(path, flags)
  }

  write(bytes: Uint8Array, offset: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const settle = (error: Error | null): void => (error ? reject(error) : resolve())
      const writeFrom = (done: number): void => {
        write(this.#file, bytes, done, bytes.length - done, offset + done, (error, written) => {
          if (error) reject(error)
          else if (done + written < bytes.length) writeFrom(done + written)
          else if (SYNCED_WRITE_FLAG === undefined) fdatasync(this.#file, settle)
          else resolve()
        })
      }
      writeFrom(0)
    })
  }

  readSync(offset: number, length: number): Uint8Array {
    const bytes = Buffer.allocUnsafeSlow(length)
    let done = 0
    while (done < length) {
      const read = readSync(this.#file, bytes, done, length - done, offset + done)
      if (read === 0) break
      done += read
    }
    return bytes.subarray(0, done)
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    // All writes were synced, so an error of close() does not matter.
    close(this.#file, () => undefined)
  }
}
