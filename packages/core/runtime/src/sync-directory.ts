import { fsync } from 'node:fs'
import { mkdir, open } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { promisify } from 'node:util'

/** Makes the names of new files in a directory durable. */
export async function syncDirectory(location: string): Promise<void> {
  // Windows cannot open a directory as a file.
  if (process.platform === 'win32') return
  const directory = await open(location, 'r')
  try {
    await promisify(fsync)(directory.fd)
  } finally {
    await directory.close()
  }
}

/**
 * Creates a directory and its missing parents, for their owner only, and makes their names durable.
 * Otherwise a power failure could remove them together with the files that were synced in them.
 */
export async function createDirectory(
  location: string,
  sync: (parent: string) => Promise<void> = syncDirectory,
): Promise<void> {
  const last = resolve(location)
  const first = await mkdir(last, { recursive: true, mode: 0o700 })
  if (first === undefined) return
  for (let made = last; made.length >= first.length; made = dirname(made)) await sync(dirname(made))
}
