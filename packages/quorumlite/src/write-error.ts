import { QuorumliteError } from '@quorumlite/wire'

const SPACE_CODES: ReadonlySet<unknown> = new Set(['ENOSPC', 'EDQUOT', 'EFBIG'])

export function toWriteError(path: string, cause: unknown): QuorumliteError {
  if (cause instanceof QuorumliteError) return cause
  const { code, message } = cause as NodeJS.ErrnoException
  if (SPACE_CODES.has(code)) {
    const hint = 'Free space on that disk, or write to another one. Incomplete files were removed.'
    const why = `there is not enough disk space for ${path}: ${message}`
    return new QuorumliteError('DISK_FULL', why, { cause, hint })
  }
  return new QuorumliteError('INVALID_ARGUMENT', `${path} cannot be written: ${message}`, {
    cause,
    hint: 'Name a path in an existing directory with write permission.',
  })
}
