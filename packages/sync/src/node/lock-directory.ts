// Keeps two devices from using the same files. Node has no call that locks a file, so this takes
// something else that the system releases when the process ends.

import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { constants } from 'node:fs'
import { open } from 'node:fs/promises'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { SyncError } from '../api/sync-error.ts'

/** The flag of `open` that takes an exclusive lock, on macOS and the BSDs. */
const O_EXLOCK = 0x20

/**
 * Locks a directory by its real path, and resolves with the function that unlocks it.
 *
 * @throws SyncError STORAGE_LOCKED
 */
export async function lockDirectory(path: string): Promise<() => Promise<void>> {
  try {
    const hasNamedSockets = process.platform === 'linux' || process.platform === 'win32'
    return await (hasNamedSockets ? lockBySocket(path) : lockByFile(path))
  } catch (cause) {
    if (!['EADDRINUSE', 'EAGAIN'].includes((cause as NodeJS.ErrnoException).code!)) throw cause
    throw new SyncError('STORAGE_LOCKED', `another device has opened ${path}`, { cause })
  }
}

async function lockBySocket(path: string): Promise<() => Promise<void>> {
  const name = `quorumlite-sync-${createHash('sha256').update(path).digest('hex')}`
  const prefix = process.platform === 'win32' ? '\\\\?\\pipe\\' : '\0'
  const server = createServer((socket) => socket.destroy()).unref()
  // Without `exclusive`, the workers of `node:cluster` would share the socket.
  await once(server.listen({ path: prefix + name, exclusive: true }), 'listening')
  return async () => void (await once(server.close(), 'close'))
}

async function lockByFile(path: string): Promise<() => Promise<void>> {
  const { O_CREAT, O_RDWR, O_NONBLOCK } = constants
  const file = await open(join(path, 'lock'), O_CREAT | O_RDWR | O_NONBLOCK | O_EXLOCK)
  return () => file.close()
}
