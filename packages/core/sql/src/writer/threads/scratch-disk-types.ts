import type { ScratchFile } from '@quorumlite/sqlite'
import { QuorumliteError } from '@quorumlite/wire'

/** Where write threads keep their files. */
export interface ScratchDisk {
  create(): ScratchFile
  freeBytes(): number
  /**
   * Creates the file for an upload. It is asynchronous because the replica, which writes it, must
   * not wait for the disk.
   */
  createUpload(): Promise<UploadFile>
  /**
   * Reads an upload in a write thread. After the file was closed, it throws or reads other bytes.
   */
  readUpload(id: number, into: Uint8Array, offset: number): void
}

/** A scratch file that one thread writes, and others read by its `id`. */
export interface UploadFile {
  readonly id: number
  write(bytes: Uint8Array, offset: number): Promise<void>
  /** Returns the free space on the disk that holds the file. */
  freeBytes(): Promise<number>
  close(): Promise<void>
}

export const DISK_HINT =
  'Nothing was changed. Free space on the disk of the leader: a long write needs room for the pages that it changes, twice, and for its sorts.'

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
