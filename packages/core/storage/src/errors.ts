// Turns errors of the disk and of LevelDB into QuorumliteErrors, which say what to do.

import { isCorruption } from '@quorumlite/pages'
import { DESCRIPTOR_HINT, isDescriptorShortage } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'

const REJOIN =
  'This disk has lost acknowledged data, so the node cannot safely continue. Move the data directory elsewhere, ' +
  'and let the node rejoin the cluster with a new ID. If no other node has the data, restore a backup.'
const REJOIN_OR_SALVAGE =
  'Acknowledged writes may be missing from this disk. If the rest of the cluster is healthy, move the data directory ' +
  'elsewhere and let the node rejoin the cluster. For a single node, restore a backup, or make a copy of the directory and run ' +
  "'quorumlite recover --salvage --data DIR' to recover the writes up to the point of corruption."

/**
 * Builds a STORAGE_DAMAGED error. `what` names the row, record or file, and `why` says what is
 * wrong with it.
 */
export function corrupted(what: string, why: string, cause?: unknown): QuorumliteError {
  return new QuorumliteError('STORAGE_DAMAGED', `${what} is corrupt: ${why}`, {
    hint: REJOIN,
    ...(cause === undefined ? {} : { cause }),
  })
}

/** Returns the same error, with the advice for a storage whose checkpoint can be salvaged. */
export function withSalvageHint({ code, message }: QuorumliteError): QuorumliteError {
  return new QuorumliteError(code, message, { hint: REJOIN_OR_SALVAGE })
}

export function lost(why: string): QuorumliteError {
  const message = `the node's data was deleted, moved or replaced while it was running: ${why}`
  return new QuorumliteError('STORAGE_LOST', message)
}

export function locked(location: string, cause: unknown): QuorumliteError {
  return new QuorumliteError('STORAGE_LOCKED', `the data directory ${location} is in use`, {
    cause,
    hint: 'Another process, or another node in this process, has the directory open. Stop that node, or use a different directory.',
  })
}

export function checkpointSuperseded(): QuorumliteError {
  const message = 'a snapshot was installed during the checkpoint'
  const hint = 'Discard this checkpoint, because the installed snapshot is newer.'
  return new QuorumliteError('ABORTED', message, { hint })
}

export function closed(): QuorumliteError {
  return new QuorumliteError('CLOSED', "the node's storage is closed")
}

/** Builds the error for a failed write. All later writes are rejected with the same error. */
export function writeFailed(cause: unknown): QuorumliteError {
  if (cause instanceof QuorumliteError) return cause
  if (isDescriptorShortage(cause)) return outOfDescriptors('cannot write to the storage', cause)
  // After a compaction has met a damaged table, LevelDB refuses all writes.
  if (isCorruption(cause)) {
    return corrupted('a LevelDB table', messageOf(cause), cause)
  }
  if (isDiskFull(cause)) {
    return new QuorumliteError('DISK_FULL', `the disk is full: ${messageOf(cause)}`, { cause })
  }
  // A busy node can run into a deleted directory before the periodic check does.
  if (/no such file or directory/i.test(messageOf(cause))) return lost(messageOf(cause))
  return new QuorumliteError('NODE_FAILED', `disk write failed: ${messageOf(cause)}`, {
    cause,
    retryable: false,
    hint:
      'The node has stopped writing because it cannot tell which data reached the disk. Check the disk, then restart ' +
      'the node to recover from its log.',
  })
}

/** Classifies the innermost cause of an error from opening the storage. */
export function openFailed(location: string, error: unknown): QuorumliteError {
  if (error instanceof QuorumliteError) return error
  const cause = rootCause(error)
  const code = (cause as { code?: unknown }).code
  const message = messageOf(cause)
  // LevelDB reports any failure to open its lock file as LEVEL_LOCKED.
  if (isDescriptorShortage(cause)) return outOfDescriptors(`cannot open ${location}`, cause)
  if (code === 'LEVEL_LOCKED') return locked(location, cause)
  if (isCorruption(cause)) return corrupted(`the database in ${location}`, message, cause)
  if (isDiskFull(cause)) {
    return new QuorumliteError('DISK_FULL', `cannot open ${location}: ${message}`, { cause })
  }
  if (code === 'EACCES' || code === 'EPERM' || /permission denied/i.test(message)) {
    return new QuorumliteError('INVALID_ARGUMENT', `cannot open ${location}: ${message}`, {
      cause,
      hint: 'Make sure that the user running the node has read and write permission on the data directory.',
    })
  }
  if (
    code === 'ENOTDIR' ||
    code === 'EEXIST' ||
    code === 'EROFS' ||
    /read-only file system/i.test(message)
  ) {
    return new QuorumliteError('INVALID_ARGUMENT', `cannot open ${location}: ${message}`, {
      cause,
      hint: 'Make sure that the data directory path points to a writable directory.',
    })
  }
  return new QuorumliteError('NODE_FAILED', `cannot open ${location}: ${message}`, {
    cause,
    retryable: false,
    hint: 'Check the disk, then restart the node.',
  })
}

/** Builds the error for a failed read. `what` names the row or record that could not be read. */
export function readFailed(what: string, error: unknown): QuorumliteError {
  if (error instanceof QuorumliteError) return error
  const code = (error as { code?: unknown }).code
  if (code === 'LEVEL_DATABASE_NOT_OPEN' || code === 'LEVEL_ITERATOR_NOT_OPEN') return closed()
  if (isDescriptorShortage(error)) return outOfDescriptors(`cannot read ${what}`, error)
  if (isCorruption(error)) return corrupted(what, messageOf(error), error)
  return new QuorumliteError('NODE_FAILED', `cannot read ${what}: ${messageOf(error)}`, {
    cause: error,
    retryable: false,
    hint: 'Check the disk, then restart the node to recover from its log.',
  })
}

export function isDiskFull(error: unknown): boolean {
  const code = (error as { code?: unknown }).code
  return code === 'ENOSPC' || /no space left on device|quota exceeded/i.test(messageOf(error))
}

function outOfDescriptors(what: string, cause: unknown): QuorumliteError {
  const message = `${what}: ${messageOf(cause)}`
  return new QuorumliteError('NODE_FAILED', message, { cause, hint: DESCRIPTOR_HINT })
}

function rootCause(error: unknown): unknown {
  let cause = error
  while (cause instanceof Error && cause.cause !== undefined) cause = cause.cause
  return cause
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
