import { readdir, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'

/**
 * Whether any thread of this process has locked the LevelDB directory. Trying the lock is no way to
 * find out: POSIX releases it when the process closes any descriptor of the file, as LevelDB does
 * after a failed attempt. Always false without Linux's /proc.
 */
export async function holdsLock(location: string): Promise<boolean> {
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
