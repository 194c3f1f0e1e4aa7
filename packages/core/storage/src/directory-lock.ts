// Keeps a data directory from being opened twice. LevelDB's file lock refuses other processes, and
// this file refuses a second use within this process.

import { readdir, readFile, stat } from 'node:fs/promises'
import { join, resolve } from 'node:path'

import { locked } from './errors.ts'
import type { StorageLevel } from './storage-types.ts'

/**
 * Directories that this thread has opened: a file lock does not apply to the process that holds it.
 */
const openHere = new Set<string>()

/** Throws STORAGE_LOCKED if this process has the storage at `location` open. */
export async function assertNotOpenHere(location: string): Promise<void> {
  if (openHere.has(resolve(location)) || (await holdsLock(location)))
    throw locked(location, new Error('this process has opened it'))
}

/** Makes `assertNotOpenHere` refuse `location` for as long as `level` is open. */
export function trackWhileOpen(location: string, level: StorageLevel): void {
  const path = resolve(location)
  level.on('open', () => openHere.add(path))
  level.on('closed', () => openHere.delete(path))
}

/**
 * Whether any thread of this process has locked the LevelDB directory. Trying the lock is no way to
 * find out: POSIX releases it when the process closes any descriptor of the file, as LevelDB does
 * after a failed attempt. Always false without Linux's /proc.
 */
async function holdsLock(location: string): Promise<boolean> {
  const lock = await stat(join(location, 'LOCK')).catch(() => undefined)
  if (!lock) return false
  const descriptors = await readdir('/proc/self/fd').catch(() => [])
  const isLock = async (descriptor: string): Promise<boolean> => {
    const { dev, ino } = await stat(`/proc/self/fd/${descriptor}`)
    if (dev !== lock.dev || ino !== lock.ino) return false
    // A descriptor that was inherited from the parent process has no lock.
    return (await readFile(`/proc/self/fdinfo/${descriptor}`, 'utf8')).includes('lock:')
  }
  // Errors are ignored, because a descriptor may be closed while it is inspected.
  const found = await Promise.all(descriptors.map((each) => isLock(each).catch(() => false)))
  return found.includes(true)
}
