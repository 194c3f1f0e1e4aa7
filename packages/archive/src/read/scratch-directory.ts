import { mkdir, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { QuorumliteError } from '@quorumlite/wire'

export interface ScratchDirectory extends AsyncDisposable {
  readonly path: string
}

/**
 * Creates a temporary directory that only its owner may read. Disposing of it deletes it with its
 * files.
 */
export async function createScratchDirectory(parent: string = tmpdir()): Promise<ScratchDirectory> {
  try {
    await mkdir(parent, { recursive: true, mode: 0o700 })
    const path = await mkdtemp(join(parent, '.quorumlite-restore-'))
    return { path, [Symbol.asyncDispose]: () => rm(path, { recursive: true, force: true }) }
  } catch (cause) {
    throw toWriteError(parent, cause)
  }
}

const SPACE_CODES: ReadonlySet<unknown> = new Set(['ENOSPC', 'EDQUOT', 'EFBIG'])

/**
 * Converts the error of a system call to DISK_FULL or INVALID_ARGUMENT. Other errors are returned
 * unchanged.
 */
export function toWriteError(path: string, cause: unknown): unknown {
  const { code, message, syscall } = cause as NodeJS.ErrnoException
  if (!syscall) return cause
  if (SPACE_CODES.has(code)) {
    const hint =
      "Free space on that disk, or write to another one: temporary files go to $TMPDIR or the option 'scratchDirectory'. Incomplete files were removed."
    const why = `there is not enough disk space for ${path}: ${message}`
    return new QuorumliteError('DISK_FULL', why, { cause, hint })
  }
  return new QuorumliteError('INVALID_ARGUMENT', `${path} cannot be written: ${message}`, {
    cause,
    hint: 'Name a path in an existing directory with write permission.',
  })
}
