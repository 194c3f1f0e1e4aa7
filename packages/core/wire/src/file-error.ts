import { QuorumliteError } from './errors.ts'

const SPACE_CODES: ReadonlySet<unknown> = new Set(['ENOSPC', 'EDQUOT', 'EFBIG'])

/**
 * Converts the failure to write a file that a user has asked for, such as an export or a restored
 * database. A QuorumliteError, and an error without a code (a bug, or one of a callback), are
 * returned as they are.
 */
export function toFileError(path: string, cause: unknown): unknown {
  const { code, message } = Object(cause) as NodeJS.ErrnoException
  if (cause instanceof QuorumliteError || code === undefined) return cause
  if (SPACE_CODES.has(code)) {
    const hint =
      "Free space on that disk, or write to another one. A restore keeps temporary files in $TMPDIR or the option 'scratchDirectory'. Incomplete files were removed."
    const why = `there is not enough disk space for ${path}: ${message}`
    return new QuorumliteError('DISK_FULL', why, { cause, hint })
  }
  return new QuorumliteError('INVALID_ARGUMENT', `${path} cannot be written: ${message}`, {
    cause,
    hint: 'Name a path in an existing directory with write permission.',
  })
}
