// Turns errors of the disk and of LevelDB into QuorumliteErrors, which say what to do.

import { isCorruption } from '@quorumlite/pages'
import { QuorumliteError } from '@quorumlite/wire'

const REJOIN =
  'Acknowledged data was lost on this disk, so the node must not continue with it: move the data directory away, ' +
  'and let the node rejoin from a peer under a new id. If no other node has the data, restore a backup.'
const REJOIN_OR_SALVAGE =
  'Acknowledged writes may be missing from this disk. If the rest of the cluster is healthy, move the data directory ' +
  'away and let the node rejoin from a peer. For a single node, restore a backup, or copy the directory and run ' +
  "'quorumlite recover --salvage --data DIR' to keep the writes up to the damage."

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
    hint: 'Another process, or another node in this process, has opened it: stop that node, or use another directory.',
  })
}

export function checkpointSuperseded(): QuorumliteError {
  const message = 'a snapshot was installed during the checkpoint'
  const hint = 'Drop this checkpoint; the installed snapshot is newer.'
  return new QuorumliteError('ABORTED', message, { hint })
}

export function closed(): QuorumliteError {
  return new QuorumliteError('CLOSED', 'the storage is closed')
}

/** Builds the error for a failed write. All later writes are rejected with the same error. */
export function writeFailed(cause: unknown): QuorumliteError {
  if (cause instanceof QuorumliteError) return cause
  // After a compaction has met a damaged table, LevelDB refuses all writes.
  if (isCorruption(cause)) {
    return corrupted('a table of LevelDB', messageOf(cause), cause)
  }
  if (isDiskFull(cause)) {
    return new QuorumliteError('DISK_FULL', `the disk is full: ${messageOf(cause)}`, { cause })
  }
  // A busy node can run into a deleted directory before the periodic check does.
  if (/no such file or directory/i.test(messageOf(cause))) return lost(messageOf(cause))
  return new QuorumliteError('NODE_FAILED', `a write failed: ${messageOf(cause)}`, {
    cause,
    retryable: false,
    hint:
      'It is unknown what reached the disk, so nothing more is written. Check the disk, then restart the node: it ' +
      'recovers from its log.',
  })
}

/** Classifies the innermost cause of an error from opening the storage. */
export function openFailed(location: string, error: unknown): QuorumliteError {
  if (error instanceof QuorumliteError) return error
  const cause = rootCause(error)
  const code = (cause as { code?: unknown }).code
  const message = messageOf(cause)
  if (code === 'LEVEL_LOCKED') return locked(location, cause)
  if (isCorruption(cause)) return corrupted(`the database in ${location}`, message, cause)
  if (isDiskFull(cause)) {
    return new QuorumliteError('DISK_FULL', `cannot open ${location}: ${message}`, { cause })
  }
  if (code === 'EACCES' || code === 'EPERM' || /permission denied/i.test(message)) {
    return new QuorumliteError('INVALID_ARGUMENT', `cannot open ${location}: ${message}`, {
      cause,
      hint: 'Give the user that runs the node read and write permission for its data directory.',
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
      hint: 'The data directory has to be a writable directory.',
    })
  }
  return new QuorumliteError('NODE_FAILED', `cannot open ${location}: ${message}`, {
    cause,
    retryable: false,
    hint: 'Check the disk, then start the node again.',
  })
}

/** Builds the error for a failed read. `what` names the row or record that could not be read. */
export function readFailed(what: string, error: unknown): QuorumliteError {
  if (error instanceof QuorumliteError) return error
  const code = (error as { code?: unknown }).code
  if (code === 'LEVEL_DATABASE_NOT_OPEN' || code === 'LEVEL_ITERATOR_NOT_OPEN') return closed()
  if (isCorruption(error)) return corrupted(what, messageOf(error), error)
  return new QuorumliteError('NODE_FAILED', `cannot read ${what}: ${messageOf(error)}`, {
    cause: error,
    retryable: false,
    hint: 'Check the disk, then restart the node: it recovers from its log.',
  })
}

export function isDiskFull(error: unknown): boolean {
  const code = (error as { code?: unknown }).code
  return code === 'ENOSPC' || /no space left on device|quota exceeded/i.test(messageOf(error))
}

function rootCause(error: unknown): unknown {
  let cause = error
  while (cause instanceof Error && cause.cause !== undefined) cause = cause.cause
  return cause
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
