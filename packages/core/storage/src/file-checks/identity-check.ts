import { randomBytes } from 'node:crypto'
import { closeSync, fstat, fsync, openSync, write } from 'node:fs'
import { stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { promisify } from 'node:util'

import type { DiskQueue } from '../disk-queue.ts'
import { FileReader } from './file-reader.ts'

const NONCE_BYTES = 16

/**
 * Detects that a directory was replaced, even by an exact copy. It keeps a marker file open, and
 * checks that the marker's path still leads to that file.
 */
export class IdentityCheck {
  readonly #path: string
  readonly #disk: DiskQueue
  readonly #descriptor: number
  /** The inode that the path had when it last proved to be the open file. */
  #verifiedInode: string | undefined

  constructor(path: string, disk: DiskQueue) {
    this.#path = path
    this.#disk = disk
    this.#descriptor = openSync(path, 'r+')
  }

  /** Rejects if the marker is missing. That alone loses no data. */
  async findLoss(): Promise<string | undefined> {
    const disk = this.#disk
    const atPath = inodeOf(await disk.run('read', () => stat(this.#path, { bigint: true })))
    if (atPath === this.#verifiedInode) return undefined
    const opened = await disk.run('read', () =>
      promisify(fstat)(this.#descriptor, { bigint: true }),
    )
    if (atPath !== inodeOf(opened) && !(await this.#showsWrites()))
      return `${dirname(this.#path)} is now a different directory`
    this.#verifiedInode = atPath
    return undefined
  }

  close(): void {
    try {
      closeSync(this.#descriptor)
    } catch {
      // NFS reports here that the file is gone. The descriptor is released anyway.
    }
  }

  /**
   * Whether a write to the open file can be read through the path. Different inode numbers are not
   * proof, because SMB, FUSE and overlay file systems can renumber a file.
   */
  async #showsWrites(): Promise<boolean> {
    const disk = this.#disk
    const nonce = randomBytes(NONCE_BYTES)
    await disk.run('write', () => promisify(write)(this.#descriptor, nonce, 0, NONCE_BYTES, 0))
    await disk.run('write', () => promisify(fsync)(this.#descriptor))
    const found = await new FileReader(disk).read(this.#path, 0, NONCE_BYTES)
    return found?.equals(nonce) ?? false
  }
}

function inodeOf({ dev, ino }: { readonly dev: bigint; readonly ino: bigint }): string {
  return `${dev}-${ino}`
}
