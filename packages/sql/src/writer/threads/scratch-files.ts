import type { ScratchFile } from '@quorumlite/sqlite'
import { limitExceeded, QuorumliteError } from '@quorumlite/wire'

/** Where write threads keep their files. */
export interface ScratchDisk {
  create(): ScratchFile
  freeBytes(): number
  /** For the replica, which must not wait for the disk. */
  createUpload(): Promise<UploadFile>
  /** For write threads. After the file was closed, it throws or reads other bytes. */
  readUpload(id: number, into: Uint8Array, offset: number): void
}

/** A scratch file that one thread writes, and others read by its `id`. */
export interface UploadFile {
  readonly id: number
  write(bytes: Uint8Array, offset: number): Promise<void>
  /** Of its disk. */
  freeBytes(): Promise<number>
  close(): Promise<void>
}

/** The free space is read again after this many written bytes. */
const CHECK_BYTES = 1024 * 1024
/** Left above the reserve, because each thread writes `CHECK_BYTES` between two checks. */
const MARGIN_BYTES = 8 * CHECK_BYTES
const DISK_HINT =
  'Nothing was changed. Free space on the disk of the leader: a long write needs room for the pages that it changes, twice, and for its sorts.'

/**
 * Returns a function that creates files which never take the reserve of the disk: below it, the
 * leader would refuse the writes of all databases.
 */
export function aboveReserve(disk: ScratchDisk, reserveBytes: number): () => ScratchFile {
  let uncheckedBytes = 0
  const admit = (bytes: number): void => {
    uncheckedBytes -= bytes
    if (reserveBytes === 0 || uncheckedBytes >= 0) return
    if (disk.freeBytes() < reserveBytes + MARGIN_BYTES) {
      const message = `the scratch files of the write would leave less than ${reserveBytes} bytes free on the disk`
      throw limitExceeded('DISK_LOW', 'diskReserveBytes', message, { hint: DISK_HINT })
    }
    uncheckedBytes = CHECK_BYTES
  }
  return () => {
    const file = disk.create()
    uncheckedBytes = 0
    return {
      read: (into, offset) => file.read(into, offset),
      write: (bytes, offset) => {
        admit(bytes.length)
        file.write(bytes, offset)
      },
      close: () => file.close(),
    }
  }
}

/** Converts what a scratch file has thrown. */
export function scratchError(cause: unknown): QuorumliteError {
  if (cause instanceof QuorumliteError) return cause
  const { code, message } = cause as NodeJS.ErrnoException
  const isFull = code === 'ENOSPC' || code === 'EDQUOT'
  const hint = isFull
    ? DISK_HINT
    : 'Nothing was changed. Check the disk of the leader, and that it can create files in its data directory.'
  const text = `a scratch file of the write failed: ${message}`
  return new QuorumliteError('DISK_LOW', text, { cause, hint, retryable: isFull })
}
