import { fsync } from 'node:fs'
import { mkdir, open, writeFile } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { promisify } from 'node:util'
import { syncDirectory } from '@quorumlite/runtime'
import { QuorumliteError } from '@quorumlite/wire'

/** Creates a file that only its owner may read. Its name is durable after `syncDirectory`. */
export async function writeDurably(
  path: string,
  content: string | AsyncIterable<Uint8Array>,
): Promise<void> {
  const output = await open(path, 'wx', 0o600)
  try {
    await writeFile(output, content)
    await promisify(fsync)(output.fd)
  } finally {
    await output.close()
  }
}

/** Creates the directory and its parents, if necessary. */
export async function makeDirectory(path: string): Promise<void> {
  const first = await mkdir(resolve(path), { recursive: true, mode: 0o700 })
  if (first === undefined) return
  for (let made = resolve(path); made.length >= first.length; made = dirname(made))
    await syncDirectory(dirname(made))
}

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
