import { isDescriptorShortage } from '@quorumlite/runtime'
import type { ScratchFile } from '@quorumlite/sqlite'
import { QuorumliteError } from '@quorumlite/wire'
import { outOfDescriptors } from '../../execution/errors.ts'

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
  'No changes were made. Free up disk space on the leader. A long write requires twice the size of the pages it changes, plus space for sorting.'

/** Converts what a scratch file has thrown. */
export function scratchError(cause: unknown): QuorumliteError {
  if (cause instanceof QuorumliteError) return cause
  const { code, message } = cause as NodeJS.ErrnoException
  const isFull = code === 'ENOSPC' || code === 'EDQUOT'
  const hint = isFull
    ? DISK_HINT
    : "No changes were made. Check the leader's disk, and make sure that the leader can create files in its data directory."
  const text = `scratch file I/O failed during the write: ${message}`
  if (isDescriptorShortage(cause)) return outOfDescriptors(text, cause)
  return new QuorumliteError('DISK_LOW', text, { cause, hint, retryable: isFull })
}
