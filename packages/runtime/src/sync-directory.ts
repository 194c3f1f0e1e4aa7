import { fsync } from 'node:fs'
import { open } from 'node:fs/promises'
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
