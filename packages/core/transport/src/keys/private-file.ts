// Reads and writes files that hold secrets. Such a file must not be accessible by all users, and is
// written atomically.

import { randomUUID } from 'node:crypto'
import { chmod, chown, link, open, readFile, realpath, rename, rm, stat } from 'node:fs/promises'
import path from 'node:path'
import { syncDirectory, syncFile } from '@quorumlite/runtime'
import { checkOption, QuorumliteError, looksLikeKey, rule } from '@quorumlite/wire'

/**
 * The file's bytes, or undefined if there is none.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if it cannot be read, or if others than its owner and
 * its group may read or write it.
 */
export async function readPrivateFile(file: string): Promise<Uint8Array | undefined> {
  try {
    const { mode } = await stat(file)
    // The group may have access: Kubernetes grants it to mounted secrets and to all files of a
    // volume (`fsGroup`). Windows has no permission bits for group and others.
    if ((mode & 0o007) !== 0 && process.platform !== 'win32') {
      const octal = (mode & 0o777).toString(8)
      throw new QuorumliteError(
        'INVALID_ARGUMENT',
        `${file} is accessible by other users (mode ${octal})`,
        {
          hint: `Restrict access to the owner: chmod 600 ${file}`,
        },
      )
    }
    return await readFile(file)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    if (error instanceof QuorumliteError) throw error
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      `cannot read ${file}: ${(error as Error).message}`,
      {
        cause: error,
        hint: 'Make sure that the path points to a file, and that this process has permission to read it.',
      },
    )
  }
}

/**
 * Creates the file, durably, with mode 0600. Returns false, and changes nothing, if it exists.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if its directory cannot be written to.
 */
export async function createPrivateFile(file: string, bytes: Uint8Array): Promise<boolean> {
  if (looksLikeKey(file)) {
    throw new QuorumliteError(
      'INVALID_ARGUMENT',
      'invalid file name: the value looks like a secret or token',
    )
  }
  checkOption('file', file, rule.path)
  try {
    // Unlike rename(), link() fails if the file exists, so that only one of two processes creates
    // it.
    await writeAtomically(file, bytes, (temporary) => link(temporary, file))
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false
    throw error
  }
}

/**
 * Replaces the content of a file, durably. Owner and mode stay, so that a service can read what
 * root has written.
 *
 * @throws QuorumliteError INVALID_ARGUMENT if its directory cannot be written to.
 */
export async function replacePrivateFile(file: string, bytes: Uint8Array): Promise<void> {
  const target = await realpath(file)
  const { uid, gid, mode } = await stat(target)
  await writeAtomically(target, bytes, async (temporary) => {
    await chown(temporary, uid, gid)
    await chmod(temporary, mode)
    await rename(temporary, target)
  })
}

async function writeAtomically(
  file: string,
  bytes: Uint8Array,
  publish: (temporary: string) => Promise<void>,
): Promise<void> {
  const directory = path.dirname(file)
  const temporary = path.join(directory, `.${path.basename(file)}.${randomUUID()}`)
  const handle = await open(temporary, 'wx', 0o600).catch((cause: Error) => {
    throw new QuorumliteError('INVALID_ARGUMENT', `cannot create ${file}: ${cause.message}`, {
      cause,
      hint: `Make sure that ${directory} exists, and that this process has permission to write to it.`,
    })
  })
  try {
    await handle.writeFile(bytes)
    await syncFile(handle)
    await handle.close()
    await publish(temporary)
  } finally {
    await handle.close()
    await rm(temporary, { force: true })
  }
  await syncDirectory(directory)
}
