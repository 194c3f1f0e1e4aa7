import { open, readdir, stat } from 'node:fs/promises'

import type { DiskQueue } from '../disk-queue.ts'

/**
 * Reads files by path, as a restart would. Each method resolves with undefined if the path does not
 * exist, and rejects on any other error. Each system call is queued separately, so that a check of
 * a slow disk neither delays writes for long nor looks like a stall.
 */
export class FileReader {
  readonly #disk: DiskQueue

  constructor(disk: DiskQueue) {
    this.#disk = disk
  }

  list(path: string): Promise<string[] | undefined> {
    return this.#disk.run('read', () => readdir(path)).catch(ignoreMissing)
  }

  async size(path: string): Promise<number | undefined> {
    return (await this.#disk.run('read', () => stat(path)).catch(ignoreMissing))?.size
  }

  /** Returns a text that changes when the file is written or replaced. */
  async version(path: string): Promise<string | undefined> {
    const read = this.#disk.run('read', () => stat(path, { bigint: true }))
    const found = await read.catch(ignoreMissing)
    return found && [found.dev, found.ino, found.size, found.mtimeNs, found.ctimeNs].join()
  }

  /** Returns fewer than `length` bytes only at the end of the file. */
  async read(path: string, offset: number, length: number): Promise<Buffer | undefined> {
    const file = await this.#disk.run('read', () => open(path, 'r')).catch(ignoreMissing)
    if (!file) return undefined
    try {
      const bytes = Buffer.alloc(length)
      let done = 0
      while (done < length) {
        const next = () => file.read(bytes, done, length - done, offset + done)
        const { bytesRead } = await this.#disk.run('read', next)
        if (bytesRead === 0) break
        done += bytesRead
      }
      return bytes.subarray(0, done)
    } finally {
      await this.#disk.run('read', () => file.close())
    }
  }
}

function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT' && error.code !== 'ENOTDIR') throw error
}
