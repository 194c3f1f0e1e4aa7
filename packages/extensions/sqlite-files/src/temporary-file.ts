import { randomUUID } from 'node:crypto'
import { closeSync, openSync, readSync, unlinkSync, writeSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ScratchFile } from '@quorumlite/sqlite'
import { QuorumliteError } from '@quorumlite/wire'
import type { FileContent } from './file-content.ts'

const unused = new FinalizationRegistry(closeSync)

/**
 * A temporary file that has been unlinked. Its space is freed by `close`, at the end of the
 * process, or when this object is garbage-collected.
 */
export class TemporaryFile implements ScratchFile {
  readonly #fd: number

  constructor() {
    const path = join(tmpdir(), `quorumlite-${randomUUID()}`)
    this.#fd = attempt(() => openSync(path, 'wx+', 0o600))
    unused.register(this, this.#fd, this)
    unlinkSync(path)
  }

  /**
   * Reads at an offset. The part of `into` that lies beyond the end of the file stays unchanged.
   */
  read(into: Uint8Array, offset: number): void {
    for (let done = 0, count = 1; done < into.length && count > 0; done += count)
      count = attempt(() => readSync(this.#fd, into, done, into.length - done, offset + done))
  }

  write(bytes: Uint8Array, offset: number): void {
    for (let done = 0; done < bytes.length;)
      done += attempt(() => writeSync(this.#fd, bytes, done, bytes.length - done, offset + done))
  }

  /** Returns a view of the first `size` bytes of the file. */
  content(size: number): FileContent {
    const read = (offset: number, length: number): Buffer => {
      const bytes = Buffer.alloc(Math.min(length, size - offset))
      this.read(bytes, offset)
      return bytes
    }
    return { size, read }
  }

  close(): void {
    if (unused.unregister(this)) closeSync(this.#fd)
  }
}

function attempt(operation: () => number): number {
  try {
    return operation()
  } catch (cause) {
    const message = `I/O error on a temporary file in ${tmpdir()}: ${(cause as Error).message}`
    const hint =
      'Loading a script or converting a file requires about as much temporary space as the input. Set TMPDIR to use a different directory.'
    throw new QuorumliteError('DISK_FULL', message, { cause, hint })
  }
}
